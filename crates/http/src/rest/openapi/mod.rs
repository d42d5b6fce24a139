//! Generates the OpenAPI document from the route tables and the table of command fields.

mod fields;
mod responses;
mod testing;

use crate::rest::routes::{ROUTES, Route, With};
use crate::rest::views::{KEY_PATH, VIEWS, View};
use crate::rest::{idempotency, ingest, search, systems, why};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use onceover_wire::decode::command_names;
use onceover_wire::request::Systems;
use onceover_wire::schema::{Field, fields_of};
use responses::{as_json, error, schema, success, success_or_error};
use serde_json::{Map, Value, json};
use std::sync::LazyLock;

pub async fn document() -> Response {
    static TEXT: LazyLock<String> = LazyLock::new(|| build().to_string());
    ([(CONTENT_TYPE, "application/json")], TEXT.as_str()).into_response()
}

fn build() -> Value {
    let mut paths = Map::new();
    let operations = ROUTES.iter().map(|route| (route.path, route.method, command_operation(route)));
    for (path, method, operation) in
        operations.chain(VIEWS.iter().map(|view| (view.path, view.method, view_operation(view))))
    {
        let path = paths.entry(path).or_insert_with(|| json!({}));
        path[method.to_lowercase()] = operation;
    }
    let mut schemas = responses::schemas();
    schemas["Add"] = add();
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Onceover",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "The Onceover HTTP API. See docs/commands.md for a description of each command and its fields.",
        },
        // Relative to this document, so that it is also right under a proxy's sub-path.
        "servers": [{ "url": "." }],
        "security": [{}, { "token": [] }],
        "paths": paths,
        "components": { "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } }, "schemas": schemas },
    })
}

fn command_operation(route: &Route) -> Value {
    let query: &[&str] = match route.with {
        With::ListQuery => &["state", "limit", "offset"],
        With::NumbersQuery => &["start", "end"],
        _ if systems::applies_to(route.cmd) => &[systems::PARAMETER],
        _ => &[],
    };
    let mut operation = json!({
        "operationId": route.cmd,
        "summary": format!("Run the {} command", route.cmd),
        "parameters": parameters(route.path, query, matches!(route.with, With::Add | With::Batch)),
        "responses": responses::common(true, route.path.contains('{')),
    });
    operation["responses"]["200"] = match route.with {
        _ if route.error_status == 200 => success_or_error(),
        With::Add => success(&schema("Added")),
        With::Batch => success(&schema("AddedBatch")),
        _ => success(&schema("Done")),
    };
    if systems::applies_to(route.cmd) {
        operation["responses"]["400"] = error("A parameter is invalid");
    }
    if route.error_status != 200 {
        operation["responses"][route.error_status.to_string()] = error("The command was rejected");
    }
    if route.method != "GET" && route.with != With::Nothing {
        operation["requestBody"] = json!({ "content": as_json(&body(route)) });
    }
    operation
}

fn view_operation(view: &View) -> Value {
    let words = view.path.split(|char: char| !char.is_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.fold(view.method.to_lowercase(), |name, word| format!("{name}_{word}"));
    let mut operation = json!({
        "operationId": name,
        "summary": view.about,
        "parameters": parameters(view.path, view.query, view.path == ingest::PATH),
        "responses": responses::common(view.method != "GET", view.path.contains('{')),
    });
    for (status, response) in view_responses(view) {
        operation["responses"][status.to_string()] = response;
    }
    testing::describe(view.path, &mut operation);
    let content = match view.path {
        ingest::PATH => {
            let example = json!({ "id": "evt_1", "type": "invoice.paid", "data": { "object": { "id": "in_1" } } });
            let content = json!({ "application/json": { "schema": {}, "example": example } });
            operation["requestBody"] = json!({ "description": "The payload: any JSON value", "required": true });
            content
        }
        "/queues/{queue}/jobs/pull" => as_json(&fields::object(fields_beside("PULL", view.path))),
        "/queues/{queue}/jobs/pull-batch" => as_json(&fields::object(fields_beside("PULLB", view.path))),
        "/commands/{cmd}" => as_json(&json!({ "type": "object" })),
        _ => return operation,
    };
    operation["requestBody"]["content"] = content;
    operation
}

/// Returns a view's responses by status, apart from the common errors.
fn view_responses(view: &View) -> Vec<(u16, Value)> {
    let ok = |name| (200, success(&schema(name)));
    let content = |types: &[&str]| {
        let content: Map<String, Value> = types.iter().map(|name| ((*name).to_owned(), json!({}))).collect();
        (200, json!({ "description": "Success", "content": content }))
    };
    let (invalid, free) = ((400, error("A parameter is invalid")), (404, error("The key is free")));
    match (view.method, view.path) {
        (_, "/live" | "/healthz" | "/prometheus") => vec![content(&["text/plain"])],
        (_, "/metrics") => vec![content(&["application/json", "text/plain"])],
        (_, "/health" | "/ready") => {
            vec![ok("Done"), (503, json!({ "description": "Not healthy", "content": as_json(&json!({})) }))]
        }
        (_, "/queues/summary") => vec![content(&["application/json"]), invalid],
        (_, "/openapi.json") => vec![content(&["application/json"])],
        (_, path) if path.starts_with("/events") => vec![content(&["text/event-stream"])],
        (_, path) if path.starts_with("/ws") => {
            vec![
                (101, json!({ "description": "A WebSocket" })),
                (426, error("The request is not a WebSocket handshake")),
            ]
        }
        (_, path) if path.ends_with("/deduplication-keys") => vec![ok("KeyPage"), invalid],
        ("GET", KEY_PATH) => vec![ok("Key"), free],
        (_, KEY_PATH) => vec![ok("Released"), free, (409, error("Another job holds the key"))],
        (_, why::PATH) => vec![(200, success(&why::schema())), (404, error("The queue is unknown"))],
        (_, search::PATH) => vec![(200, success(&search::schema())), invalid],
        (_, "/adds") => vec![ok("AddPage"), invalid],
        (_, "/adds/{seq}/replay") => {
            vec![ok("Added"), (404, error("The add is not in the log")), (409, error("The add cannot be replayed"))]
        }
        (_, ingest::PATH) => vec![ok("Added")],
        _ => vec![(200, success_or_error())],
    }
}

/// Returns the fields of a command that are not path parameters.
fn fields_beside(cmd: &str, path: &'static str) -> impl Iterator<Item = &'static Field> {
    fields_of(cmd).unwrap_or_default().iter().filter(move |field| !in_path(path).any(|name| name == field.name))
}

fn body(route: &Route) -> Value {
    let mut body = fields::object(fields_beside(route.cmd, route.path));
    match route.with {
        With::Add => return schema("Add"),
        With::Batch => body["properties"]["jobs"]["items"] = schema("Add"),
        // `grace` has a default here.
        With::Clean => body["required"] = json!([]),
        _ => {}
    }
    body
}

/// Builds the schema of an add: the fields of `PUSH`, and the alias `attempts`.
fn add() -> Value {
    let mut add = fields::object(fields_beside("PUSH", "{queue}"));
    add["properties"]["attempts"] = json!({ "type": "integer", "description": "Alias of maxAttempts" });
    add
}

fn in_path(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter_map(|part| part.strip_circumfix('{', '}'))
}

fn parameters(path: &str, query: &[&str], adds_jobs: bool) -> Vec<Value> {
    let parameter = |name: &str, location: &str| {
        let schema = match name {
            "queue" if query.contains(&systems::PARAMETER) || path == why::PATH => {
                json!({ "type": "string", "description": "A name, or an ID such as mail@bullmq" })
            }
            systems::PARAMETER => json!({ "type": "string", "enum": Systems::NAMES, "default": "bunqueue" }),
            "after" if path.ends_with("/deduplication-keys") => json!({ "type": ["integer", "string"] }),
            "queue" => fields::kind(&onceover_wire::schema::Kind::Queue),
            "cmd" => json!({ "type": "string", "enum": command_names().collect::<Vec<_>>() }),
            "seq" | "limit" | "offset" | "after" | "before" | "start" | "end" | "timeout" | "lockTtl" => {
                json!({ "type": "integer" })
            }
            "includeJobs" => json!({ "type": "boolean" }),
            _ => json!({ "type": "string" }),
        };
        json!({ "name": name, "in": location, "required": location == "path", "schema": schema })
    };
    let header = adds_jobs.then(|| parameter(idempotency::HEADER, "header"));
    let query = query.iter().map(|name| parameter(name, "query"));
    in_path(path).map(|name| parameter(name, "path")).chain(query).chain(header).collect()
}

#[cfg(test)]
#[path = "openapi_tests.rs"]
mod openapi_tests;
