//! The routes of an ephemeral broker (docs/http.md, "Testing").
//!
//! Input is checked strictly, because a misspelled field would otherwise make a test pass without testing anything.

mod idle;
mod lists;

pub use idle::{idle, next_due, status};
pub use lists::{jobs, redis_adds, redis_keys};

use crate::rest::Rest;
use crate::rest::body::read;
use crate::rest::call::Call;
use crate::rest::deduplication::{Rejection, reject, success};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use onceover_broker::TestingError;
use onceover_broker::common::limits::CLOCK_STEP_MAX;
use onceover_broker::testing::{ClockStart, ClockState, PendingFault};
use onceover_engine::model::fault::{Fault, FaultCount};
use onceover_engine::time::{Millis, Timestamp};
use onceover_wire::decode;
use serde_json::{Map, Value, json};
use std::sync::Arc;

pub const RESET: &str = "/testing/reset";
pub const CLOCK: &str = "/testing/clock";
pub const IDLE: &str = "/testing/idle";
pub const NEXT_DUE: &str = "/testing/next-due";
pub const JOBS: &str = "/testing/jobs";
pub const REDIS_ADDS: &str = "/testing/redis/adds";
pub const REDIS_KEYS: &str = "/testing/redis/keys";
pub const FAULTS: &str = "/testing/faults";
pub const STATUS: &str = "/testing/status";

pub const IDLE_TIMEOUT_DEFAULT_MS: u32 = 5_000;
pub const IDLE_TIMEOUT_MAX_MS: u32 = 600_000;
pub const FAULT_COUNT_MAX: u32 = 10_000;
/// The start of the year 2100.
pub const START_TIME_MAX: i64 = 4_102_444_800_000;
/// The last time that a JavaScript `Date` can hold.
pub const TIMESTAMP_MAX: i64 = 8_640_000_000_000_000;
const REDIS_QUEUE_BYTES_MAX: usize = 1_024;

type Result<T> = std::result::Result<T, Rejection>;

pub async fn reset(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["now", "frozen"]).await?;
    let is_frozen = fields.0.get("frozen").map_or(Some(false), Value::as_bool);
    let start = ClockStart {
        at: fields.integer("now", START_TIME_MAX)?.map(Timestamp),
        is_frozen: is_frozen.ok_or_else(|| invalid("frozen must be true or false"))?,
    };
    clock_response(&rest, rest.broker.reset_in_memory(start).await?).await
}

pub async fn clock(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["advanceMs"]).await?;
    let by = fields.integer("advanceMs", CLOCK_STEP_MAX.0)?.ok_or_else(|| missing("advanceMs"))?;
    clock_response(&rest, rest.broker.advance_clock(Millis(by)).await?).await
}

pub async fn faults(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["queue", "fault", "count"]).await?;
    let queue = fields.queue(&rest)?.ok_or_else(|| missing("queue"))?;
    let name = fields.0.get("fault").ok_or_else(|| missing("fault"))?;
    let fault = Fault::ALL.into_iter().find(|fault| name == fault.as_str());
    let fault =
        fault.ok_or_else(|| invalid(&format!("fault must be one of: {}", Fault::ALL.map(Fault::as_str).join(", "))))?;
    let count = FaultCount::new(fields.integer("count", FAULT_COUNT_MAX)?.unwrap_or(1));
    rest.broker.set_fault(Arc::clone(&queue), fault, count.clone()).await?;
    if rest.server.redis().address().is_some() {
        // The first Redis client may connect later.
        rest.server.start_redis().await.map_err(|error| invalid(&error.message))?;
    }
    rest.server.redis().call(move |server| server.set_fault(queue, fault, count)).await;
    success(json!({ "faults": pending_faults(&rest).await? }))
}

async fn pending_faults(rest: &Rest) -> Result<Value> {
    let row = |PendingFault { queue, fault, count }: &PendingFault| json!({ "queue": **queue, "fault": fault, "count": count });
    Ok(rest.broker.pending_faults().await?.iter().map(row).collect())
}

async fn clock_response(rest: &Rest, ClockState { now, offset }: ClockState) -> Result<Response> {
    rest.server.redis().follow_broker().await;
    success(json!({ "now": now, "offsetMs": offset }))
}

/// The fields of a request body.
struct Fields(Map<String, Value>);

impl Fields {
    /// Reads the body and rejects unknown fields. A broker with a database file is refused first, whatever the body.
    async fn read(rest: &Rest, request: Request, known: &[&str]) -> Result<Fields> {
        let body = read(rest, request).await;
        if !rest.broker.is_ephemeral() {
            return Err(TestingError::NotEphemeral.into());
        }
        let (uri, body, _permit) = body.map_err(Rejection)?;
        if uri.query().is_some_and(|query| !query.is_empty()) {
            return Err(invalid("This route accepts no query parameters. Send its fields as JSON in the body"));
        }
        let fields = body.to_object();
        let Some(name) = fields.keys().find(|name| !known.contains(&name.as_str())) else { return Ok(Fields(fields)) };
        let accepted = if known.is_empty() { "no fields".to_owned() } else { known.join(", ") };
        Err(invalid(&format!("Unknown field `{name:.100}`. This route accepts {accepted}")))
    }

    /// Returns an integer from 0 to `max`, or `None` if the field is absent.
    fn integer<T: Copy + Into<i64> + TryFrom<i64>>(&self, name: &str, max: T) -> Result<Option<T>> {
        let Some(value) = self.0.get(name) else { return Ok(None) };
        let max: i64 = max.into();
        let number = value.as_f64().filter(|number| number.fract() == 0.0 && (0.0..=max as f64).contains(number));
        let number = number.and_then(|number| T::try_from(number as i64).ok());
        number.map(Some).ok_or_else(|| invalid(&format!("{name} must be an integer from 0 to {max}")))
    }

    /// Returns `queue` if it is present. The protocol's decoder checks the name, unless it may be that of a BullMQ queue.
    fn queue(&self, rest: &Rest) -> Result<Option<Arc<str>>> {
        let Some(value) = self.0.get("queue") else { return Ok(None) };
        let name = value.as_str().ok_or_else(|| invalid("queue must be a string"))?;
        if rest.server.redis().address().is_some() && (1..=REDIS_QUEUE_BYTES_MAX).contains(&name.len()) {
            return Ok(Some(name.into()));
        }
        decode(&Call::new("Count").text("queue", name).frame()).result.map_err(|error| invalid(&error.text))?;
        Ok(Some(name.into()))
    }
}

fn invalid(message: &str) -> Rejection {
    reject(StatusCode::BAD_REQUEST, message)
}

fn missing(name: &str) -> Rejection {
    invalid(&format!("{name} is required"))
}

impl From<TestingError> for Rejection {
    fn from(error: TestingError) -> Rejection {
        match error {
            TestingError::NotEphemeral => reject(StatusCode::CONFLICT, &error.to_string()),
            TestingError::StepTooLong | TestingError::OffsetTooLarge | TestingError::TooManyRuns => {
                invalid(&format!("advanceMs is too large. {error}"))
            }
            TestingError::TooManyFaults => invalid(&error.to_string()),
            TestingError::Down(error) => error.into(),
        }
    }
}
