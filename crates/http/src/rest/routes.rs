//! The routes that map to one command each, and how a request becomes that command (docs/http.md, "Routes").
//!
//! Path parameters are fields of the command. Unlike in bunqueue, all of them are percent-decoded, and all fields of a body are
//! passed on, so `dedup` works for every add.

use crate::rest::call::{Body, Call};
use With::{Add, Batch, Clean, Concurrency, Config, ListQuery, Nothing, NumbersQuery, Rule, Schedule};
use axum::http::Uri;
use onceover_wire::schema::{Kind, fields_of};
use serde_json::{Value, json};

pub struct Route {
    /// GET, POST, PUT or DELETE.
    pub method: &'static str,
    /// The path, with the command's fields in braces.
    pub path: &'static str,
    pub cmd: &'static str,
    /// The HTTP status if the command is rejected.
    pub error_status: u16,
    pub with: With,
}

/// Where the fields that are not in the path come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum With {
    Nothing,
    Body,
    /// An add. `name` has a default, and `attempts` is an alias of `maxAttempts`.
    Add,
    /// A bulk add. `attempts` is an alias of `maxAttempts` in each job.
    Batch,
    /// A schedule. `jobName` has a default.
    Schedule,
    /// A deduplication rule. The body is required.
    Rule,
    /// `state`, `limit` and `grace`, which is 0 unless it is a number.
    Clean,
    /// `concurrency` or `limit`.
    Concurrency,
    /// `{config: …}`, or the same fields at the top level.
    Config,
    /// States, limit and offset in the query.
    ListQuery,
    NumbersQuery,
}

const fn route(method: &'static str, path: &'static str, cmd: &'static str, error_status: u16, with: With) -> Route {
    Route { method, path, cmd, error_status, with }
}

#[rustfmt::skip]
pub const ROUTES: &[Route] = &[
    route("GET", "/ping", "Ping", 200, Nothing),
    route("GET", "/queues", "ListQueues", 200, Nothing),
    route("POST", "/queues/{queue}/jobs", "PUSH", 400, Add),
    route("POST", "/queues/{queue}/jobs/bulk", "PUSHB", 400, Batch),
    route("GET", "/queues/{queue}/jobs/list", "GetJobs", 200, ListQuery),
    route("GET", "/queues/{queue}/counts", "GetJobCounts", 200, Nothing),
    route("GET", "/queues/{queue}/count", "Count", 200, Nothing),
    route("GET", "/queues/{queue}/priority-counts", "GetCountsPerPriority", 200, Nothing),
    route("GET", "/queues/{queue}/paused", "IsPaused", 200, Nothing),
    route("POST", "/queues/{queue}/pause", "Pause", 200, Nothing),
    route("POST", "/queues/{queue}/resume", "Resume", 200, Nothing),
    route("POST", "/queues/{queue}/drain", "Drain", 200, Nothing),
    route("POST", "/queues/{queue}/obliterate", "Obliterate", 200, Nothing),
    route("POST", "/queues/{queue}/clean", "Clean", 200, Clean),
    route("POST", "/queues/{queue}/promote-jobs", "PromoteJobs", 200, With::Body),
    route("POST", "/queues/{queue}/retry-completed", "RetryCompleted", 200, With::Body),
    route("POST", "/queues/{queue}/dlq/retry", "RetryDlq", 200, With::Body),
    route("POST", "/queues/{queue}/dlq/purge", "PurgeDlq", 200, Nothing),
    route("PUT", "/queues/{queue}/rate-limit", "RateLimit", 200, With::Body),
    route("DELETE", "/queues/{queue}/rate-limit", "RateLimitClear", 200, Nothing),
    route("PUT", "/queues/{queue}/concurrency", "SetConcurrency", 200, Concurrency),
    route("DELETE", "/queues/{queue}/concurrency", "ClearConcurrency", 200, Nothing),
    route("GET", "/deduplication-rules", "ListDeduplicationRules", 200, Nothing),
    route("GET", "/queues/{queue}/deduplication-rule", "GetDeduplicationRule", 200, Nothing),
    route("PUT", "/queues/{queue}/deduplication-rule", "SetDeduplicationRule", 400, Rule),
    route("DELETE", "/queues/{queue}/deduplication-rule", "RemoveDeduplicationRule", 200, Nothing),
    route("GET", "/queues/{queue}/stall-config", "GetStallConfig", 200, Nothing),
    route("PUT", "/queues/{queue}/stall-config", "SetStallConfig", 200, Config),
    route("GET", "/queues/{queue}/dlq-config", "GetDlqConfig", 200, Nothing),
    route("PUT", "/queues/{queue}/dlq-config", "SetDlqConfig", 200, Config),
    route("GET", "/jobs/{id}", "GetJob", 404, Nothing),
    route("DELETE", "/jobs/{id}", "Cancel", 200, Nothing),
    route("GET", "/jobs/custom/{customId}", "GetJobByCustomId", 404, Nothing),
    route("GET", "/jobs/{id}/state", "GetState", 404, Nothing),
    route("GET", "/jobs/{id}/result", "GetResult", 404, Nothing),
    route("GET", "/jobs/{id}/progress", "GetProgress", 404, Nothing),
    route("GET", "/jobs/{id}/children", "GetChildrenValues", 404, Nothing),
    route("POST", "/jobs/{id}/ack", "ACK", 400, With::Body),
    route("POST", "/jobs/{id}/fail", "FAIL", 400, With::Body),
    route("POST", "/jobs/{id}/promote", "Promote", 400, Nothing),
    route("POST", "/jobs/{id}/discard", "Discard", 400, With::Body),
    route("PUT", "/jobs/{id}/data", "Update", 400, With::Body),
    route("PUT", "/jobs/{id}/priority", "ChangePriority", 400, With::Body),
    route("PUT", "/jobs/{id}/delay", "ChangeDelay", 400, With::Body),
    route("POST", "/jobs/{id}/progress", "Progress", 400, With::Body),
    route("POST", "/jobs/{id}/move-to-delayed", "MoveToDelayed", 400, With::Body),
    route("POST", "/jobs/{id}/move-to-wait", "MoveToWait", 400, With::Body),
    route("GET", "/jobs/{id}/logs", "GetLogs", 200, NumbersQuery),
    route("POST", "/jobs/{id}/logs", "AddLog", 400, With::Body),
    route("DELETE", "/jobs/{id}/logs", "ClearLogs", 200, With::Body),
    route("POST", "/jobs/{id}/heartbeat", "JobHeartbeat", 400, With::Body),
    route("POST", "/jobs/{id}/wait", "WaitJob", 200, With::Body),
    route("POST", "/jobs/{id}/extend-lock", "ExtendLock", 400, With::Body),
    route("POST", "/jobs/ack-batch", "ACKB", 400, With::Body),
    route("POST", "/jobs/heartbeat-batch", "JobHeartbeatB", 400, With::Body),
    route("POST", "/jobs/extend-locks", "ExtendLocks", 400, With::Body),
    route("GET", "/crons", "CronList", 200, Nothing),
    route("POST", "/crons", "Cron", 400, Schedule),
    route("GET", "/crons/{name}", "CronGet", 404, Nothing),
    route("DELETE", "/crons/{name}", "CronDelete", 404, Nothing),
    route("GET", "/webhooks", "ListWebhooks", 200, Nothing),
    route("POST", "/webhooks", "AddWebhook", 400, With::Body),
    route("DELETE", "/webhooks/{webhookId}", "RemoveWebhook", 404, Nothing),
    route("PUT", "/webhooks/{id}/enabled", "SetWebhookEnabled", 400, With::Body),
    route("GET", "/workers", "ListWorkers", 200, Nothing),
    route("POST", "/workers", "RegisterWorker", 400, With::Body),
    route("DELETE", "/workers/{workerId}", "UnregisterWorker", 404, Nothing),
    route("POST", "/workers/{id}/heartbeat", "Heartbeat", 200, With::Body),
];

/// Builds the command for a request. Path parameters are set last, so that the body cannot override them.
pub fn call(route: &Route, params: &[(&str, &str)], uri: &Uri, body: &Body) -> Call {
    let call = Call::new(route.cmd);
    let call = match route.with {
        Nothing => call,
        With::Body | Rule => call.copy_all(body),
        Add => {
            let call = call.text("name", "default").copy_all(body);
            if body.has("maxAttempts") { call } else { call.rename("attempts", "maxAttempts") }
        }
        Batch => call.copy_adds(body, "attempts", "maxAttempts"),
        Schedule => call.text("jobName", "default").copy_all(body),
        Clean => {
            let call = call.copy(body, &["state", "limit"]);
            call.json("grace", &json!(body.number("grace").unwrap_or(0.0)))
        }
        Concurrency => call.copy(body, &["limit"]).copy_as(body, "concurrency", "limit"),
        Config if body.has("config") => call.copy(body, &["config"]),
        Config => call.nest(body, "config"),
        ListQuery => list_query(route.cmd, uri),
        NumbersQuery => typed_query(route.cmd, uri, &["start", "end"]),
    };
    params.iter().fold(call, |call, (name, value)| call.text(name, value))
}

/// Rejects bodies that the command would accept but that are almost certainly mistakes.
pub fn check(route: &Route, body: &Body) -> Result<(), String> {
    const ADVICE: &str = "Put the payload in `data`, or POST it unchanged to /queues/:queue/ingest.";
    match route.with {
        Add if body.is_empty() => Err(format!("The body is empty. {ADVICE}")),
        Add if body.is_bare_payload() => Err(format!("The body is not an add: it has no `data`. {ADVICE}")),
        Batch => body
            .bare_payload_in_batch()
            .map_or(Ok(()), |at| Err(format!("jobs[{at}] is not an add: it has no `data`. {ADVICE}"))),
        Rule if body.is_empty() => {
            Err(r#"The body is empty. Send a rule such as {"same": ["id"]}, or {} to compare the entire payload."#
                .to_owned())
        }
        _ => Ok(()),
    }
}

/// Adds `limit`, `offset` and the states, from any number of comma-separated `state`, `status` or `states` parameters.
fn list_query(cmd: &str, uri: &Uri) -> Call {
    let states: Vec<Value> = query(uri)
        .filter(|(name, _)| matches!(name.as_str(), "state" | "status" | "states"))
        .flat_map(|(_, value)| value.split(',').map(|state| json!(state.trim())).collect::<Vec<_>>())
        .filter(|state| *state != "")
        .collect();
    let call = typed_query(cmd, uri, &["limit", "offset"]);
    if states.is_empty() { call } else { call.json("state", &Value::Array(states)) }
}

/// Builds a command from the named query parameters. A value that should be a number but is not is passed on as text, so that the
/// command reports it.
pub fn typed_query(cmd: &str, uri: &Uri, names: &[&str]) -> Call {
    let fields = fields_of(cmd).unwrap_or_default();
    query(uri).filter(|(name, _)| names.contains(&name.as_str())).fold(Call::new(cmd), |call, (name, value)| {
        let is_number = fields.iter().any(|field| field.name == name && matches!(field.kind, Kind::Number(_)));
        match value.parse::<i64>() {
            Ok(number) if is_number => call.json(&name, &json!(number)),
            Ok(_) | Err(_) => call.text(&name, &value),
        }
    })
}

/// Returns the decoded query parameters.
pub fn query(uri: &Uri) -> impl Iterator<Item = (String, String)> {
    let pairs = url::form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    pairs.map(|(name, value)| (name.into_owned(), value.into_owned()))
}

/// Returns a query parameter clamped to `bounds`, using `default` if it is missing or not a number.
pub fn number(uri: &Uri, name: &str, default: usize, bounds: std::ops::RangeInclusive<usize>) -> usize {
    let given = query(uri).find(|(given, _)| given == name).and_then(|(_, value)| value.parse().ok());
    given.unwrap_or(default).clamp(*bounds.start(), *bounds.end())
}
