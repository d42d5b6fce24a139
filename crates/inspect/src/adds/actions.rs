//! Clears the add log.

use crate::query::core_access::{broker_error, read_core};
use onceover_broker::BrokerHandle;
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::RefusalCode;

/// Clears the add log without changing jobs or keys.
pub async fn clear_log(broker: &BrokerHandle) -> Outcome {
    broker.clear_log().map_err(|error| broker_error(broker, &error))?;
    // The core handles messages in order, so this read completes after the log is cleared.
    read_core(broker, |_| ()).await?;
    let Err(error) = broker.erase_deleted().await.map_err(|error| broker_error(broker, &error))? else {
        return Ok(done("Cleared the add log. Jobs and keys were not changed.".to_owned()));
    };
    let rest = if read_core(broker, |core| core.add_log.is_erasing()).await? {
        "The entries are still in the database, and can return after a restart."
    } else {
        "The entries were deleted, but payloads may still be readable in the database file."
    };
    let cause = error.to_string();
    let cause = cause.trim_end_matches('.');
    Ok(refused(
        RefusalCode::NotPossible,
        format!("Erasing the add log failed: {cause}. {rest} Fix the cause, and clear the log again."),
    ))
}
