//! Routes that do not map to a single command: health checks, metrics, combined responses and long polling (docs/http.md,
//! "Routes").

use crate::listener::Connection;
use crate::rest::call::{Call, JsonResponse};
use crate::rest::routes::{number, query};
use crate::rest::{
    Rest, commands, deduplication as dedup, events, ingest, openapi, param, pull, respond, search, systems, testing,
    unavailable, websocket, why,
};
use axum::Extension;
use axum::extract::{RawPathParams, State};
use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, delete, get, post};
use onceover_broker::CoreView;
use onceover_broker::observe::{monitor, prometheus};
use serde_json::{Value, json};
use std::sync::Arc;

type Shared = State<Arc<Rest>>;

/// The media type of Prometheus's text format.
pub const PROMETHEUS_MEDIA_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
/// The default and maximum page size for dead letters.
const DEAD_LETTERS_DEFAULT: usize = 100;
const DEAD_LETTERS_MAX: usize = 1_000;

pub struct View {
    /// GET, POST or DELETE.
    pub method: &'static str,
    /// The path, with parameters in braces.
    pub path: &'static str,
    /// The query parameters that the route accepts.
    pub query: &'static [&'static str],
    /// The summary in the OpenAPI document and the manual.
    pub about: &'static str,
    pub handler: fn() -> MethodRouter<Arc<Rest>>,
}

type Handler = fn() -> MethodRouter<Arc<Rest>>;

const fn get_view(path: &'static str, query: &'static [&'static str], about: &'static str, handler: Handler) -> View {
    View { method: "GET", path, query, about, handler }
}

const fn post_view(path: &'static str, about: &'static str, handler: Handler) -> View {
    View { method: "POST", path, query: &[], about, handler }
}

pub const KEY_PATH: &str = "/queues/{queue}/deduplication-keys/{key}";
const PAGE: &[&str] = &["limit", "offset"];

#[rustfmt::skip]
pub const VIEWS: &[View] = &[
    get_view("/live", &[], "Returns `OK` while the process is running", || get(live)),
    get_view("/healthz", &[], "Returns `OK` while the process is running", || get(live)),
    get_view("/ready", &[], "Returns 503 while the database is not writable", || get(ready)),
    get_view("/health", &[], "Job counts, connection counts and memory usage. Returns 503 while the database is not writable", || get(health)),
    get_view("/prometheus", &[], "Prometheus metrics, with bunqueue's metric names", || get(prometheus)),
    get_view("/metrics", &[], "Totals as JSON, or the same as `/prometheus` if the client accepts `text/plain`", || get(metrics)),
    get_view("/stats", &[], "Counts, rates and memory usage", || get(stats)),
    get_view("/storage", &[], "Whether the database is writable", || get(storage)),
    get_view("/heapstats", &[], "Memory usage and the number of jobs in memory", || get(heapstats)),
    post_view("/gc", "Reports memory usage. Accepted for compatibility with bunqueue, and frees no memory", || post(gc)),
    get_view("/dashboard", &[], "Broker overview: counts, rates, workers and schedules", || get(dashboard)),
    get_view("/dashboard/queues", PAGE, "A page of queues with their job counts", || get(dashboard_queues)),
    get_view("/dashboard/queues/{queue}", &["includeJobs"], "One queue, including its first jobs if `includeJobs=true`", || get(dashboard_queue)),
    get_view("/queues/summary", &[systems::PARAMETER], "All queues with their job counts, as a JSON array", || get(systems::summary)),
    get_view("/queues/{queue}/workers", &[], "A queue's workers", || get(queue_workers)),
    get_view("/queues/{queue}/dlq", PAGE, "A page of dead letters and the total count", || get(dead_letters)),
    get_view("/queues/{queue}/dlq/stats", &[], "Dead letter counts by failure reason", || get(dead_letter_stats)),
    get_view(search::PATH, search::QUERY, "A page of the jobs that match `filter`", || get(search::jobs)),
    get_view(why::PATH, &[], "Whether a key or job ID is blocking new jobs, with the reason and suggested fixes", || get(why::explain)),
    View { query: ingest::QUERY, ..post_view(ingest::PATH, "Adds a job with the request body as its payload, for incoming webhooks", || post(ingest::add)) },
    get_view("/queues/{queue}/jobs", pull::QUERY, "Pulls a job, for bunqueue's HTTP workers. Requires write permission", || get(pull::with_get)),
    get_view("/deduplication-keys", dedup::KEYS_QUERY, "A page of the held keys, in the order they were acquired", || get(dedup::list_keys)),
    get_view("/queues/{queue}/deduplication-keys", &["after", "offset", "limit", "system"], "A page of one queue's keys", || get(dedup::list_keys)),
    get_view(KEY_PATH, &[], "One key and its owner, or 404 if the key is free", || get(dedup::get_key)),
    View { method: "DELETE", ..get_view(KEY_PATH, dedup::RELEASE_QUERY, "Releases a key. If you pass `owner`, returns 409 when a different job holds the key", || delete(dedup::release_key)) },
    get_view("/adds", dedup::ADDS_QUERY, "A page of the add log, with each decision and its explanation", || get(dedup::list_adds)),
    post_view("/adds/{seq}/replay", "Sends a logged add again with the same payload and options", || post(dedup::replay)),
    post_view("/queues/{queue}/jobs/pull", "Runs `PULL`. The maximum `timeout` is 60,000ms", || post(pull::one)),
    post_view("/queues/{queue}/jobs/pull-batch", "Runs `PULLB`. The maximum `timeout` is 60,000ms", || post(pull::batch)),
    post_view("/commands/{cmd}", "Runs any command except `PULL` and `PULLB`, with its fields in the body", || post(commands::run)),
    get_view("/events", &[], "Server-sent events", || get(events::open)),
    get_view("/events/queues/{queue}", &[], "Server-sent events, excluding job events from other queues", || get(events::open)),
    get_view("/ws", &[], "WebSocket for events and commands", || get(websocket::open)),
    get_view("/ws/queues/{queue}", &[], "WebSocket that excludes job events from other queues", || get(websocket::open)),
    post_view(testing::RESET, "Deletes all data and returns the clock to real time. Clients stay connected", || post(testing::reset)),
    post_view(testing::CLOCK, "Moves the clock forward by `advanceMs`", || post(testing::clock)),
    post_view(testing::IDLE, "Waits until no job is ready or active", || post(testing::idle)),
    post_view(testing::NEXT_DUE, "Waits until no job can run without time passing, and returns the time until one can", || post(testing::next_due)),
    post_view(testing::JOBS, "All jobs, including those of BullMQ and Bull", || post(testing::jobs)),
    post_view(testing::REDIS_ADDS, "The logged adds of BullMQ and Bull", || post(testing::redis_adds)),
    post_view(testing::REDIS_KEYS, "The held keys of BullMQ and Bull", || post(testing::redis_keys)),
    post_view(testing::FAULTS, "Injects a fault into a queue's next adds or acknowledgments", || post(testing::faults)),
    post_view(testing::STATUS, "The pending faults, and the activity of clients", || post(testing::status)),
    get_view("/openapi.json", &[], "The OpenAPI document for these routes", || get(openapi::document)),
];

async fn live() -> &'static str {
    "OK"
}

/// Runs a query on the core and responds with its fields.
async fn view(rest: &Rest, query: impl FnOnce(&CoreView<'_>) -> Value + Send + 'static) -> Response {
    match rest.broker.view(query).await {
        Ok(body) => respond(StatusCode::OK, &JsonResponse::ok(body)),
        Err(error) => unavailable(&error.to_string()),
    }
}

async fn health(State(rest): Shared, connection: Option<Extension<Connection>>, headers: HeaderMap) -> Response {
    let may_see_details = rest.may_see_details(&headers, connection.as_deref());
    match rest.broker.view_without_log(monitor::health).await {
        Ok((is_healthy, body)) => {
            let status = if is_healthy { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
            let body = if may_see_details { body } else { json!({ "ok": is_healthy, "status": body["status"] }) };
            respond(status, &JsonResponse::ok(body))
        }
        Err(error) => unavailable(&error.to_string()),
    }
}

async fn ready(State(rest): Shared, connection: Option<Extension<Connection>>, headers: HeaderMap) -> Response {
    let readiness = rest
        .broker
        .view_without_log(|core| core.write_error.is_none().then_some(()).ok_or_else(|| monitor::storage(core)))
        .await;
    match readiness {
        Ok(Ok(())) => respond(StatusCode::OK, &JsonResponse::ok(json!({ "ready": true }))),
        Ok(Err(storage)) => {
            let mut body = json!({ "ok": false, "ready": false });
            if rest.may_see_details(&headers, connection.as_deref()) {
                body["storage"] = storage;
            }
            respond(StatusCode::SERVICE_UNAVAILABLE, &JsonResponse::ok(body))
        }
        Err(error) => unavailable(&error.to_string()),
    }
}

async fn prometheus(State(rest): Shared) -> Response {
    let redis = match onceover_inspect::rest::metrics(&rest.server).await {
        Ok(redis) => redis,
        Err(error) => return unavailable(&error.message),
    };
    let findings = match rest.inspector.findings_metrics().await {
        Ok(findings) => findings,
        Err(error) => return unavailable(&error.message),
    };
    let text = move |core: &CoreView<'_>| {
        let stuck = onceover_inspect::stuck_keys(core);
        prometheus::text(core, &redis)
            + &prometheus::stuck_keys(core, &redis, |queue| stuck.get(&queue.id).copied().unwrap_or(0))
    };
    match rest.broker.view(text).await {
        Ok(text) => ([(CONTENT_TYPE, PROMETHEUS_MEDIA_TYPE)], text + &findings).into_response(),
        Err(error) => unavailable(&error.to_string()),
    }
}

/// Responds with Prometheus metrics if the client accepts text, otherwise with bunqueue's totals as JSON.
async fn metrics(rest: Shared, headers: HeaderMap) -> Response {
    let accept = headers.get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if accept.contains("text/plain") || accept.contains("openmetrics") {
        return prometheus(rest).await;
    }
    view(&rest, |core| json!({ "metrics": monitor::totals(core) })).await
}

async fn stats(State(rest): Shared) -> Response {
    let body = |core: &CoreView<'_>| json!({ "stats": monitor::stats(core), "memory": monitor::memory(), "collections": monitor::collections(core) });
    view(&rest, body).await
}

/// Responds in bunqueue's format. There is no garbage-collected heap, so jobs are counted as its objects.
async fn heapstats(State(rest): Shared) -> Response {
    let body = |core: &CoreView<'_>| {
        json!({
            "memory": monitor::memory(),
            "heap": { "objectCount": core.engine.jobs_len(), "protectedCount": 0, "globalCount": 0 },
            "collections": monitor::collections(core),
            "topObjectTypes": [],
        })
    };
    view(&rest, body).await
}

async fn gc(State(rest): Shared) -> Response {
    let before = monitor::memory();
    match Call::new("CompactMemory").run(&rest.broker).await {
        Ok(_) => respond(StatusCode::OK, &JsonResponse::ok(json!({ "before": before, "after": monitor::memory() }))),
        Err(error) => unavailable(&error.to_string()),
    }
}

/// Responds without the `data` wrapper that the command has.
async fn storage(State(rest): Shared) -> Response {
    view(&rest, monitor::storage).await
}

async fn dashboard(State(rest): Shared) -> Response {
    view(&rest, monitor::dashboard).await
}

async fn dashboard_queues(State(rest): Shared, uri: Uri) -> Response {
    let (limit, offset) = (number(&uri, "limit", 100, 1..=500), number(&uri, "offset", 0, 0..=usize::MAX));
    let body = move |core: &CoreView<'_>| {
        let queues = monitor::queue_list(core);
        let total = queues.len();
        let page: Vec<Value> = queues.into_iter().skip(offset).take(limit).collect();
        json!({ "queues": page, "total": total, "limit": limit, "offset": offset, "timestamp": core.now.0 })
    };
    view(&rest, body).await
}

/// Responds without the `data` wrapper that the command has.
async fn dashboard_queue(State(rest): Shared, params: RawPathParams, uri: Uri) -> Response {
    let with_jobs = query(&uri).any(|(name, value)| name == "includeJobs" && value == "true");
    let call =
        Call::new("DashboardQueue").text("queue", param(&params, "queue")).json("includeJobs", &json!(with_jobs));
    unwrapped(&rest, &call, StatusCode::BAD_REQUEST, |mut json| json["data"].take()).await
}

async fn queue_workers(State(rest): Shared, params: RawPathParams) -> Response {
    let queue = param(&params, "queue").to_owned();
    let body = move |core: &CoreView<'_>| {
        let serving = core.engine.workers().filter(|worker| worker.queues.iter().any(|name| **name == *queue));
        json!({ "workers": serving.map(monitor::short_worker).collect::<Vec<_>>() })
    };
    view(&rest, body).await
}

/// Responds with a page of dead letters and their total count.
async fn dead_letters(State(rest): Shared, params: RawPathParams, uri: Uri) -> Response {
    let queue = param(&params, "queue");
    let filter = json!({
        "limit": number(&uri, "limit", DEAD_LETTERS_DEFAULT, 1..=DEAD_LETTERS_MAX),
        "offset": number(&uri, "offset", 0, 0..=usize::MAX),
    });
    let page = Call::new("Dlq").text("queue", queue).json("filter", &filter).run(&rest.broker).await;
    let stats = Call::new("GetDlqStats").text("queue", queue).run(&rest.broker).await;
    match (page, stats) {
        (Ok(page), Ok(stats)) if page.ok && stats.ok => {
            let (mut page, stats) = (page.to_value(), stats.to_value());
            let body = json!({ "entries": page["entries"].take(), "total": stats["data"]["stats"]["total"] });
            respond(StatusCode::OK, &JsonResponse::ok(body))
        }
        (Ok(page), Ok(stats)) => respond(StatusCode::OK, if page.ok { &stats } else { &page }),
        (Err(error), _) | (_, Err(error)) => unavailable(&error.to_string()),
    }
}

/// Responds without the `data` wrapper that the command has.
async fn dead_letter_stats(State(rest): Shared, params: RawPathParams) -> Response {
    let call = Call::new("GetDlqStats").text("queue", param(&params, "queue"));
    unwrapped(&rest, &call, StatusCode::OK, |mut json| json!({ "stats": json["data"]["stats"].take() })).await
}

async fn unwrapped(rest: &Rest, call: &Call, error_status: StatusCode, body: fn(Value) -> Value) -> Response {
    match call.run(&rest.broker).await {
        Ok(response) if response.ok => respond(StatusCode::OK, &JsonResponse::ok(body(response.to_value()))),
        Ok(response) => respond(error_status, &response),
        Err(error) => unavailable(&error.to_string()),
    }
}
