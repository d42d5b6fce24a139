//! The UI's actions on an ephemeral broker.

use crate::query::core_access::{broker_error, read_core};
use onceover_broker::testing::ClockStart;
use onceover_broker::{BrokerHandle, TestingError};
use onceover_engine::time::Millis;
use onceover_redis_server::RedisService;
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::RefusalCode;
use onceover_views::text::words::exact_duration;

pub async fn skip_ahead(broker: &BrokerHandle, redis: &RedisService, ms: u64) -> Outcome {
    let by = Millis(i64::try_from(ms).unwrap_or(i64::MAX));
    let result = broker.advance_clock(by).await;
    redis.follow_broker().await;
    report(broker, result.map(|_| format!("Skipped ahead {}.", exact_duration(by)))).await
}

pub async fn reset(broker: &BrokerHandle) -> Outcome {
    let result = broker.reset_in_memory(ClockStart::default()).await;
    report(
        broker,
        result.map(|_| "Reset the broker. All data was deleted, and the clock is back to real time.".to_owned()),
    )
    .await
}

async fn report(broker: &BrokerHandle, result: Result<String, TestingError>) -> Outcome {
    let result = match result {
        Ok(message) => done(message),
        Err(TestingError::Down(error)) => return Err(broker_error(broker, &error)),
        Err(error) => refused(RefusalCode::NotPossible, error.to_string()),
    };
    // Updates the handle's revision, which the action's result reports.
    read_core(broker, |_| result).await
}
