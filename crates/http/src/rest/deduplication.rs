//! The routes for deduplication keys and the add log (docs/http.md, "Keys and adds").

use crate::rest::body::read;
use crate::rest::call::{Call, JsonResponse, run_command};
use crate::rest::routes::{query, typed_query};
use crate::rest::{Rest, command_failed, param, respond, systems};
use axum::extract::{RawPathParams, Request, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use onceover_broker::observe::monitor;
use onceover_broker::{BrokerDown, CoreView};
use onceover_engine::api::command::{Command, KeyCommand};
use onceover_inspect::are_stuck;
use onceover_inspect::rest::{Keys, add_for_replay, bunqueue_name, explain_adds};
use onceover_views::api::view::ApiErrorCode;
use onceover_wire::decode;
use onceover_wire::request::{Request as Decoded, Systems};
use serde_json::{Value, json};
use std::pin::Pin;
use std::sync::Arc;

pub const KEYS_QUERY: &[&str] = &["queue", "after", "offset", "limit", "system"];
pub const ADDS_QUERY: &[&str] = &["queue", "after", "before", "limit", "system", "removed", "jobId"];
pub const RELEASE_QUERY: &[&str] = &["owner"];
/// The page size of a key list that includes BullMQ queues.
const KEYS_DEFAULT: usize = 100;
const KEYS_MAX: usize = 1_000;

/// A request that ends with an error response.
pub struct Rejection(pub Box<Response>);

impl IntoResponse for Rejection {
    fn into_response(self) -> Response {
        *self.0
    }
}

impl From<BrokerDown> for Rejection {
    fn from(error: BrokerDown) -> Rejection {
        Rejection(Box::new(command_failed(&error)))
    }
}

pub fn reject(status: StatusCode, text: &str) -> Rejection {
    Rejection(Box::new(respond(status, &JsonResponse::error(text))))
}

pub fn success(body: Value) -> Result<Response, Rejection> {
    Ok(respond(StatusCode::OK, &JsonResponse::ok(body)))
}

/// Rejects unknown query parameters. A misspelled filter or condition would otherwise select too much.
pub fn check_query(uri: &Uri, known: &[&str]) -> Result<(), Rejection> {
    let Some((name, _)) = query(uri).find(|(name, _)| !known.contains(&name.as_str())) else { return Ok(()) };
    let text = format!("Unknown query parameter `{name}`. This route accepts: {}", known.join(", "));
    Err(reject(StatusCode::BAD_REQUEST, &text))
}

/// Runs a query and returns its `data`.
async fn data(rest: &Rest, call: &Call) -> Result<Value, Rejection> {
    match call.run(&rest.broker).await? {
        response if response.ok => Ok(response.to_value()["data"].take()),
        response => Err(Rejection(Box::new(respond(StatusCode::BAD_REQUEST, &response)))),
    }
}

/// Runs `ListDeduplicationKeys`, and adds `stuck` to each key.
async fn read_keys(rest: &Rest, call: &Call) -> Result<Value, Rejection> {
    let mut page = data(rest, call).await?;
    let rows = page["keys"].as_array_mut().map_or(&mut [][..], Vec::as_mut_slice);
    let text = |row: &Value, name: &str| row[name].as_str().unwrap_or_default().to_owned();
    let keys: Vec<(String, String)> = rows.iter().map(|row| (text(row, "queue"), text(row, "key"))).collect();
    let stuck = rest.broker.view(move |core| are_stuck(core, &keys)).await?;
    rows.iter_mut().zip(stuck).for_each(|(row, stuck)| row["stuck"] = stuck.into());
    Ok(page)
}

pub async fn list_keys(State(rest): State<Arc<Rest>>, params: RawPathParams, uri: Uri) -> Result<Response, Rejection> {
    check_query(&uri, KEYS_QUERY)?;
    let queue = params.iter().next().map(|(_, queue)| queue.to_owned()).or_else(|| systems::value(&uri, "queue"));
    let systems = systems::read(&uri, queue.as_deref())?;
    if systems != Systems::Bunqueue {
        return success(all_keys(&rest, &uri, systems, queue.as_deref().filter(|queue| !queue.is_empty())).await?);
    }
    let call = typed_query("ListDeduplicationKeys", &uri, &["after", "offset", "limit"]);
    success(read_keys(&rest, &call.json("queue", &queue.into())).await?)
}

/// Returns a page of a list that has bunqueue's keys, followed by those of BullMQ and Bull.
async fn all_keys(rest: &Rest, uri: &Uri, systems: Systems, queue: Option<&str>) -> Result<Value, Rejection> {
    let invalid = |text: &str| reject(StatusCode::BAD_REQUEST, text);
    let count = |name: &str, default: usize| {
        systems::value(uri, name).map_or(Ok(default), |text| {
            text.parse().map_err(|_| invalid(&format!("{name} must be a whole number, 0 or more")))
        })
    };
    let (offset, limit, after) =
        (count("offset", 0)?, count("limit", KEYS_DEFAULT)?.min(KEYS_MAX), systems::value(uri, "after"));
    let cursor = after.as_deref().filter(|after| after.starts_with(Keys::START));
    if after.as_ref().is_some_and(|after| offset > 0 || (cursor.is_none() && after.parse::<u64>().is_err())) {
        return Err(invalid("after must be the `next` of an earlier page, without offset"));
    }
    let call = typed_query("ListDeduplicationKeys", uri, if cursor.is_some() { &[] } else { &["after", "offset"] });
    let call = call.json("limit", &limit.into()).json("queue", &queue.and_then(bunqueue_name).or(queue).into());
    // bunqueue rejects many names that BullMQ allows.
    let has_bunqueue = systems == Systems::All && decode(&call.frame()).result.is_ok();
    let mut page = if has_bunqueue { read_keys(rest, &call).await? } else { json!({ "now": rest.broker.now() }) };
    let (keys, total) = (Keys::read(&rest.server, systems, queue).await?, page["total"].as_u64().unwrap_or(0) as usize);
    if cursor.is_some() || page["next"].is_null() {
        let own = page["keys"].as_array().filter(|_| cursor.is_none()).cloned().unwrap_or_default();
        let (rows, next) = keys
            .page(cursor.unwrap_or(Keys::START), offset.saturating_sub(total), limit.saturating_sub(own.len()))
            .map_err(|error| invalid(&error.message))?;
        (page["keys"], page["next"]) = ([own, rows].concat().into(), next.into());
    }
    (page["total"], page["note"]) = ((total + keys.total()).into(), keys.note.into());
    Ok(page)
}

/// Rejects the ID of a BullMQ queue, whose key would otherwise be reported as free.
fn require_bunqueue(params: &RawPathParams) -> Result<(), Rejection> {
    let text = "This route is only for bunqueue queues. Use GET /queues/:queue/why/:key or `onceoverd release`";
    bunqueue_name(param(params, "queue")).map(drop).ok_or_else(|| reject(StatusCode::BAD_REQUEST, text))
}

/// Also points to a BullMQ queue with this name, in which the key may be held.
async fn not_held(rest: &Rest, queue: &str, key: &str) -> Rejection {
    let mut text = format!("No job holds key `{key}` in queue `{queue}`");
    if let Ok(namesakes) = rest.server.namesakes(queue).await
        && let Some(other) = namesakes.all().iter().find(|id| bunqueue_name(id).is_none())
    {
        text = format!(
            "No bunqueue job holds key `{key}` in queue `{queue}`. For `{other}`, use GET /queues/:queue/why/:key or `onceoverd release`"
        );
    }
    reject(StatusCode::NOT_FOUND, &text)
}

pub async fn get_key(State(rest): State<Arc<Rest>>, params: RawPathParams) -> Result<Response, Rejection> {
    require_bunqueue(&params)?;
    let (queue, key) = (param(&params, "queue"), param(&params, "key"));
    let call = Call::new("ListDeduplicationKeys").text("queue", queue).text("key", key);
    match read_keys(&rest, &call).await?["keys"].get_mut(0) {
        Some(row) => success(row.take()),
        None => Err(not_held(&rest, queue, key).await),
    }
}

/// Releases a key. With `?owner=ID`, it is released only if that job holds it.
pub async fn release_key(
    State(rest): State<Arc<Rest>>,
    params: RawPathParams,
    request: Request,
) -> Result<Response, Rejection> {
    let (uri, body, _permit) = read(&rest, request).await.map_err(Rejection)?;
    check_query(&uri, RELEASE_QUERY)?;
    require_bunqueue(&params)?;
    if body.has_fields() {
        return Err(reject(StatusCode::BAD_REQUEST, "This route takes no body. Pass the expected owner as ?owner=ID"));
    }
    let (queue, key): (Arc<str>, Arc<str>) = (param(&params, "queue").into(), param(&params, "key").into());
    let (held_in, held) = (Arc::clone(&queue), Arc::clone(&key));
    let owner = move |core: &CoreView<'_>| {
        core.engine.key(&held_in, &held, core.now).map(|entry| (entry.owner_id.clone(), entry.owner))
    };
    let Some((owner, generation)) = rest.broker.view(owner).await? else {
        return Err(not_held(&rest, &queue, &key).await);
    };
    let id = owner.to_string();
    if let Some((_, expected)) = query(&uri).find(|(_, expected)| *expected != id) {
        let error = JsonResponse::error(&format!("Key `{key}` is held by job `{id}`, not by `{expected}`"));
        return Ok(respond(StatusCode::CONFLICT, &error.with("jobId", &id.into())));
    }
    // The engine rejects the release if the key has changed hands since it was read.
    match run_command(Command::Key(KeyCommand::ReleaseKey { queue, key, owner, generation }), &rest.broker).await? {
        response if response.ok => success(json!({ "released": true, "jobId": id })),
        response => Ok(respond(StatusCode::CONFLICT, &response)),
    }
}

/// Lists adds, newest first. With `after`, it lists them oldest first, so that a client can follow the log without gaps.
pub async fn list_adds(State(rest): State<Arc<Rest>>, uri: Uri) -> Result<Response, Rejection> {
    check_query(&uri, ADDS_QUERY)?;
    let ascending = query(&uri).any(|(name, _)| name == "after");
    let mut call = typed_query("ListAdds", &uri, ADDS_QUERY).json("asc", &ascending.into());
    match systems::value(&uri, "removed").as_deref() {
        Some(value @ ("true" | "false")) => call = call.json("removed", &(value == "true").into()),
        Some(_) => return Err(reject(StatusCode::BAD_REQUEST, "removed must be true or false")),
        None => {}
    }
    if systems::read(&uri, systems::value(&uri, "queue").as_deref())? == Systems::All {
        call = call.text("system", "all");
    }
    let Ok(Decoded::Monitor(query)) = decode(&call.frame()).result else { return success(data(&rest, &call).await?) };
    let page = move |core: &CoreView<'_>| {
        let mut page = monitor::response(core, &query)["data"].take();
        explain_adds(core, &mut page);
        page
    };
    success(rest.broker.view(page).await?)
}

/// Sends a logged add again, and responds as for any add.
pub async fn replay(
    State(rest): State<Arc<Rest>>,
    params: RawPathParams,
    request: Request,
) -> Result<Response, Rejection> {
    let (_, body, _permit) = read(&rest, request).await.map_err(Rejection)?;
    if body.has_fields() {
        let text = "A replay sends the same add and takes no body. To change the add, use POST /queues/:queue/jobs";
        return Err(reject(StatusCode::BAD_REQUEST, text));
    }
    let seq = param(&params, "seq").parse();
    let seq = seq.map_err(|_| reject(StatusCode::BAD_REQUEST, "seq must be the number of an add"))?;
    let replay = add_for_replay(&rest.inspector, seq).await.map_err(|error| match error.code {
        ApiErrorCode::NotFound => reject(StatusCode::NOT_FOUND, &error.message),
        ApiErrorCode::Refused => reject(StatusCode::CONFLICT, &error.message),
        _ => reject(StatusCode::SERVICE_UNAVAILABLE, &error.message),
    })?;
    let send = |may_delete| -> Pin<Box<dyn Future<Output = _> + Send>> {
        let mut add = replay.add.clone();
        add.set_may_delete(may_delete);
        Box::pin(run_command(Command::Push { add, replay_of: Some(seq) }, &rest.broker))
    };
    let (response, warning) = replay.send(send, JsonResponse::to_value).await?;
    if let Some(warning) = warning {
        tracing::warn!(seq, ?warning, "a replay deleted a job that was not saved");
    }
    Ok(respond(if response.ok { StatusCode::OK } else { StatusCode::BAD_REQUEST }, &response))
}
