//! The routes for deduplication keys and the add log (docs/http.md, "Keys and adds").

use crate::rest::body::read;
use crate::rest::call::{Call, JsonResponse, run_command};
use crate::rest::routes::{query, typed_query};
use crate::rest::{Rest, command_failed, param, respond};
use axum::extract::{RawPathParams, Request, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use onceover_broker::{BrokerDown, CoreView};
use onceover_engine::api::command::{Command, KeyCommand};
use onceover_explain::api::view::RefusalCode;
use onceover_inspect::{add_for_replay, are_stuck};
use serde_json::{Value, json};
use std::sync::Arc;

pub const KEYS_QUERY: &[&str] = &["queue", "after", "offset", "limit"];
pub const ADDS_QUERY: &[&str] = &["queue", "after", "before", "limit"];
pub const RELEASE_QUERY: &[&str] = &["owner"];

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
    let call = typed_query("ListDeduplicationKeys", &uri, KEYS_QUERY);
    success(read_keys(&rest, &params.iter().fold(call, |call, (name, value)| call.text(name, value))).await?)
}

fn not_held(queue: &str, key: &str) -> Rejection {
    reject(StatusCode::NOT_FOUND, &format!("No job holds key `{key}` in queue `{queue}`"))
}

pub async fn get_key(State(rest): State<Arc<Rest>>, params: RawPathParams) -> Result<Response, Rejection> {
    let (queue, key) = (param(&params, "queue"), param(&params, "key"));
    let call = Call::new("ListDeduplicationKeys").text("queue", queue).text("key", key);
    match read_keys(&rest, &call).await?["keys"].get_mut(0) {
        Some(row) => success(row.take()),
        None => Err(not_held(queue, key)),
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
    if body.has_fields() {
        return Err(reject(StatusCode::BAD_REQUEST, "This route takes no body. Pass the expected owner as ?owner=ID"));
    }
    let (queue, key): (Arc<str>, Arc<str>) = (param(&params, "queue").into(), param(&params, "key").into());
    let (held_in, held) = (Arc::clone(&queue), Arc::clone(&key));
    let owner = move |core: &CoreView<'_>| {
        core.engine.key(&held_in, &held, core.now).map(|entry| (entry.owner_id.clone(), entry.owner))
    };
    let (owner, generation) = rest.broker.view(owner).await?.ok_or_else(|| not_held(&queue, &key))?;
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
    success(data(&rest, &typed_query("ListAdds", &uri, ADDS_QUERY).json("asc", &ascending.into())).await?)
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
    let add = rest.broker.view(move |core| add_for_replay(core, seq)).await?.map_err(|(code, text)| {
        reject(if code == RefusalCode::Gone { StatusCode::NOT_FOUND } else { StatusCode::CONFLICT }, &text)
    })?;
    let response = run_command(Command::Push { add, replay_of: Some(seq) }, &rest.broker).await?;
    Ok(respond(if response.ok { StatusCode::OK } else { StatusCode::BAD_REQUEST }, &response))
}
