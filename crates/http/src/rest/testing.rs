//! The routes of an ephemeral broker (docs/http.md, "Testing").
//!
//! Input is checked strictly, because a misspelled field would otherwise make a test pass without testing anything.

use crate::rest::body::read;
use crate::rest::call::{Call, JsonResponse};
use crate::rest::deduplication::{Rejection, reject, success};
use crate::rest::{Rest, respond};
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::Response;
use onceover_broker::TestingError;
use onceover_broker::common::limits::CLOCK_STEP_MAX;
use onceover_broker::testing::{BusyQueue, ClockState, PendingFault};
use onceover_engine::model::fault::Fault;
use onceover_engine::time::Millis;
use onceover_inspect::text::{exact_duration, plural};
use onceover_wire::decode;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use std::time::Duration;

pub const RESET: &str = "/testing/reset";
pub const CLOCK: &str = "/testing/clock";
pub const IDLE: &str = "/testing/idle";
pub const FAULTS: &str = "/testing/faults";

pub const IDLE_TIMEOUT_DEFAULT_MS: u32 = 5_000;
pub const IDLE_TIMEOUT_MAX_MS: u32 = 600_000;
pub const FAULT_COUNT_MAX: u32 = 10_000;
/// The busy queues that a timeout lists, and those that its message names.
const QUEUES_LISTED_MAX: usize = 100;
const QUEUES_NAMED_MAX: usize = 3;

type Result<T> = std::result::Result<T, Rejection>;

pub async fn reset(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    Fields::read(&rest, request, &[]).await?;
    clock_response(rest.broker.reset_in_memory().await?)
}

pub async fn clock(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["advanceMs"]).await?;
    let by = fields.integer("advanceMs", CLOCK_STEP_MAX.0)?.ok_or_else(|| missing("advanceMs"))?;
    clock_response(rest.broker.advance_clock(Millis(by)).await?)
}

pub async fn idle(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["timeoutMs", "queue"]).await?;
    let timeout = fields.integer("timeoutMs", IDLE_TIMEOUT_MAX_MS)?.unwrap_or(IDLE_TIMEOUT_DEFAULT_MS);
    let busy = rest.broker.wait_until_idle(fields.queue()?, Duration::from_millis(timeout.into())).await?;
    if busy.is_empty() {
        return success(json!({ "idle": true }));
    }
    let row = |BusyQueue { queue, ready, active, active_ids }: &BusyQueue| json!({ "queue": **queue, "ready": ready, "active": active, "activeJobIds": active_ids });
    let message = format!("Not idle after {}: {}.", exact_duration(Millis(timeout.into())), describe(&busy));
    let queues = busy.iter().take(QUEUES_LISTED_MAX).map(row).collect();
    Ok(respond(
        StatusCode::REQUEST_TIMEOUT,
        &JsonResponse::error(&message).with("idle", &json!(false)).with("queues", &queues),
    ))
}

pub async fn faults(State(rest): State<Arc<Rest>>, request: Request) -> Result<Response> {
    let fields = Fields::read(&rest, request, &["queue", "fault", "count"]).await?;
    let queue = fields.queue()?.ok_or_else(|| missing("queue"))?;
    let name = fields.0.get("fault").ok_or_else(|| missing("fault"))?;
    let fault = Fault::ALL.into_iter().find(|fault| name == fault.as_str());
    let fault =
        fault.ok_or_else(|| invalid(&format!("fault must be one of: {}", Fault::ALL.map(Fault::as_str).join(", "))))?;
    let count = fields.integer("count", FAULT_COUNT_MAX)?.unwrap_or(1);
    let pending = rest.broker.set_fault(PendingFault { queue, fault, count }).await?;
    let row = |PendingFault { queue, fault, count }: &PendingFault| json!({ "queue": **queue, "fault": fault, "count": count });
    success(json!({ "faults": pending.iter().map(row).collect::<Value>() }))
}

fn clock_response(ClockState { now, offset }: ClockState) -> Result<Response> {
    success(json!({ "now": now, "offsetMs": offset }))
}

/// Describes busy queues, such as "emails has 2 ready jobs and 1 active job".
fn describe(busy: &[BusyQueue]) -> String {
    let describe_queue = |queue: &BusyQueue| {
        let counts = [(queue.ready, "ready job"), (queue.active, "active job")];
        let counts: Vec<_> =
            counts.into_iter().filter(|(count, _)| *count > 0).map(|(count, noun)| plural(count, noun)).collect();
        format!("{} has {}", queue.queue, counts.join(" and "))
    };
    let mut parts: Vec<String> = busy.iter().take(QUEUES_NAMED_MAX).map(describe_queue).collect();
    if busy.len() > parts.len() {
        parts.push(format!("and {}", plural((busy.len() - parts.len()) as u64, "more queue")));
    }
    parts.join("; ")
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

    /// Returns `queue` if it is present. The protocol's decoder checks the name, as it does for every command.
    fn queue(&self) -> Result<Option<Arc<str>>> {
        let Some(value) = self.0.get("queue") else { return Ok(None) };
        let name = value.as_str().ok_or_else(|| invalid("queue must be a string"))?;
        match decode(&Call::new("Count").text("queue", name).frame()).result {
            Ok(_) => Ok(Some(name.into())),
            Err(error) => Err(invalid(&error.text)),
        }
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
