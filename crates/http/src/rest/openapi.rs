//! Generates the OpenAPI document from the route tables and `docs/commands.md`. That file is generated from the decoder, so the
//! document always matches what the broker accepts.

use crate::rest::ingest;
use crate::rest::routes::{ROUTES, Route, With};
use crate::rest::views::{VIEWS, View};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use serde_json::{Map, Value, json};
use std::sync::LazyLock;

/// A Markdown table with one row per command, starting with its name and its typed fields.
const COMMANDS: &str = include_str!("../../../../docs/commands.md");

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
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Onceover",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "The Onceover HTTP API. See docs/commands.md for a description of each command and its fields.",
        },
        "servers": [{ "url": "/" }],
        "security": [{}, { "token": [] }],
        "paths": paths,
        "components": {
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer" } },
            "schemas": {
                "Add": add(),
                "Done": {
                    "type": "object",
                    "properties": { "ok": { "const": true } },
                    "required": ["ok"],
                },
                "Refused": {
                    "type": "object",
                    "properties": { "ok": { "const": false }, "error": { "type": "string" } },
                    "required": ["ok", "error"],
                },
            },
        },
    })
}

fn command_operation(route: &Route) -> Value {
    let names = in_path(route.path);
    let query: &[&str] = match route.with {
        With::ListQuery => &["state", "limit", "offset"],
        With::NumbersQuery => &["start", "end"],
        _ => &[],
    };
    let success = json!({ "description": "Success", "content": as_json(&schema("Done")) });
    let error = json!({ "description": "Error", "content": as_json(&schema("Refused")) });
    let responses = match route.error_status {
        200 => {
            json!({ "200": { "description": "Success or error", "content": as_json(&json!({ "oneOf": [schema("Done"), schema("Refused")] })) } })
        }
        status => json!({ "200": success, status.to_string(): error }),
    };
    let mut operation = json!({
        "operationId": route.cmd,
        "summary": format!("Run the {} command", route.cmd),
        "parameters": parameters(&names, query),
        "responses": responses,
    });
    if route.method != "GET" && route.with != With::Nothing {
        operation["requestBody"] = json!({ "content": as_json(&body(route, &names)) });
    }
    operation
}

fn view_operation(view: &View) -> Value {
    let words = view.path.split(|char: char| !char.is_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.fold(view.method.to_lowercase(), |name, word| format!("{name}_{word}"));
    let mut operation = json!({
        "operationId": name,
        "summary": view.about,
        "parameters": parameters(&in_path(view.path), view.query),
        "responses": { "default": { "description": view.about } },
    });
    if view.path == ingest::PATH {
        let example = json!({ "id": "evt_1", "type": "invoice.paid", "data": { "object": { "id": "in_1" } } });
        let content = json!({ "application/json": { "schema": {}, "example": example } });
        operation["requestBody"] =
            json!({ "description": "The payload: any JSON value", "required": true, "content": content });
        operation["responses"] = json!({
            "200": { "description": "Success", "content": as_json(&schema("Done")) },
            "400": { "description": "Error", "content": as_json(&schema("Refused")) },
        });
    }
    operation
}

fn body(route: &Route, in_path: &[&str]) -> Value {
    match route.with {
        With::Add => schema("Add"),
        With::Batch => json!({
            "type": "object",
            "properties": { "jobs": { "type": "array", "items": schema("Add") } },
            "required": ["jobs"],
        }),
        _ => object(&fields_of(route.cmd).filter(|field| !in_path.contains(&field.name)).collect::<Vec<_>>()),
    }
}

/// Builds the schema of an add: the fields of `PUSH`, and the aliases `attempts` and `deduplication`.
fn add() -> Value {
    let fields: Vec<Field> = fields_of("PUSH").filter(|field| field.name != "queue").collect();
    let mut add = object(&fields);
    add["properties"]["attempts"] = json!({ "type": "integer", "description": "Alias of maxAttempts" });
    add["properties"]["deduplication"] = json!({
        "type": "object",
        "properties": {
            "id": { "type": "string" },
            "ttl": { "type": "number" },
            "extend": { "type": "boolean" },
            "replace": { "type": "boolean" },
            "keepLastIfActive": { "type": "boolean" },
        },
    });
    add
}

/// A field of a command, as `docs/commands.md` lists it.
struct Field<'t> {
    name: &'t str,
    kind: &'t str,
    required: bool,
}

/// Returns a command's top-level fields, without nested ones such as `filter.limit`.
fn fields_of(cmd: &str) -> impl Iterator<Item = Field<'static>> {
    let start = format!("| `{cmd}` | ");
    let row = COMMANDS.lines().find_map(|line| line.strip_prefix(&start)).unwrap_or_default();
    let fields = row.split(" | ").next().unwrap_or_default().split(" · ");
    fields.filter_map(|field| {
        let (name, kind) = field.strip_prefix('`')?.split_once("` ")?;
        let required_kind = kind.strip_suffix(", required");
        (!name.contains('.')).then(|| Field {
            name,
            kind: required_kind.unwrap_or(kind),
            required: required_kind.is_some(),
        })
    })
}

fn object(fields: &[Field<'_>]) -> Value {
    let properties: Map<String, Value> = fields.iter().map(|field| (field.name.to_owned(), kind(field.kind))).collect();
    let required: Vec<&str> = fields.iter().filter(|field| field.required).map(|field| field.name).collect();
    json!({ "type": "object", "properties": properties, "required": required })
}

fn kind(kind: &str) -> Value {
    match kind {
        "ID" | "string" | "queue name" | "group ID" => json!({ "type": "string" }),
        "boolean" => json!({ "type": "boolean" }),
        "list" => json!({ "type": "array" }),
        "list of strings" => json!({ "type": "array", "items": { "type": "string" } }),
        "object" => json!({ "type": "object" }),
        "value" | "any value" => json!({}),
        number => {
            let name = if number.starts_with("integer") { "integer" } else { "number" };
            json!({ "type": name, "description": number })
        }
    }
}

fn in_path(path: &str) -> Vec<&str> {
    path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}')).collect()
}

fn parameters(in_path: &[&str], query: &[&str]) -> Vec<Value> {
    let path = in_path.iter().map(|name| (name, "path"));
    let all = path.chain(query.iter().map(|name| (name, "query")));
    let parameter = |(name, location)| json!({ "name": name, "in": location, "required": location == "path", "schema": { "type": "string" } });
    all.map(parameter).collect()
}

fn schema(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

fn as_json(schema: &Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

#[cfg(test)]
#[path = "openapi_tests.rs"]
mod openapi_tests;
