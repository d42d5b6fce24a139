//! `GET /jobs`: searches the broker's jobs with the filter language of the UI.

use crate::rest::deduplication::{Rejection, check_query, reject, success};
use crate::rest::routes::query;
use crate::rest::{Rest, systems};
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use onceover_inspect::rest::jobs as search_jobs;
use onceover_views::api::request::JobsQuery;
use onceover_views::api::view::ApiErrorCode;
use onceover_views::query::filter::exact_key_filter;
use onceover_views::query::filter_times::{TimeZone, with_utc_offsets};
use serde_json::{Value, json};
use std::num::NonZeroU32;
use std::sync::Arc;

pub const PATH: &str = "/jobs";
pub const QUERY: &[&str] = &["filter", "queue", "limit", "cursor", "system"];
const LIMIT_DEFAULT: u32 = 100;

pub async fn jobs(State(rest): State<Arc<Rest>>, uri: Uri) -> Result<Response, Rejection> {
    check_query(&uri, QUERY)?;
    let values = |name: &str| -> Vec<String> {
        query(&uri).filter(|(given, _)| given == name).map(|(_, value)| value).collect()
    };
    let limit = values("limit").pop().map_or(Ok(LIMIT_DEFAULT), |limit| limit.parse().map(NonZeroU32::get));
    let text = values("filter").join(" ");
    let mut request = JobsQuery {
        queue: values("queue").pop(),
        filter: with_utc_offsets(&text, rest.broker.now().0, &TimeZone::UTC),
        after: values("cursor").pop(),
        limit: limit.map_err(|_| reject(StatusCode::BAD_REQUEST, "limit must be a number above 0"))?,
        ..JobsQuery::default()
    };
    let systems = systems::read(&uri, request.queue.as_deref())?;
    let mut page = search_jobs(&rest.inspector, systems, &request).await;
    if page.as_ref().is_err_and(|error| error.code == ApiErrorCode::BadFilter) {
        request.filter = exact_key_filter(&text);
        let is_found = |page: &Value| !page["jobs"][0].is_null() || request.after.is_some();
        page = search_jobs(&rest.inspector, systems, &request).await.ok().filter(is_found).map_or(page, Ok);
    }
    let mut page = page.map_err(|error| match error.code {
        ApiErrorCode::BadFilter => reject(StatusCode::BAD_REQUEST, &format!("Invalid filter: {}", error.message)),
        ApiErrorCode::BadRequest => reject(StatusCode::BAD_REQUEST, "cursor must be the `next` of an earlier page"),
        _ => reject(StatusCode::SERVICE_UNAVAILABLE, &error.message),
    })?;
    if systems::value(&uri, systems::PARAMETER).is_none()
        && let Some(note) = super::namesakes::note(&rest, request.queue.as_deref()).await
    {
        page["note"] = format!("{note} {}", page["note"].as_str().unwrap_or_default()).trim_end().into();
    }
    success(page)
}

/// Returns the OpenAPI schema of a page.
pub fn schema() -> Value {
    let (text, optional) = (json!({ "type": "string" }), json!({ "type": ["string", "null"] }));
    let job = json!({ "type": "object", "properties": { "id": text, "queue": text, "queueId": text, "name": text, "state": text, "key": optional } });
    json!({
        "type": "object",
        "properties": { "ok": { "const": true }, "jobs": { "type": "array", "items": job }, "next": optional, "note": optional },
        "required": ["ok", "jobs", "next"],
    })
}
