//! The response schemas of the OpenAPI document.

use onceover_engine::model::fault::Fault;
use serde_json::{Value, json};

pub fn schema(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

pub fn as_json(schema: &Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

pub fn success(schema: &Value) -> Value {
    json!({ "description": "Success", "content": as_json(schema) })
}

pub fn error(description: &str) -> Value {
    json!({ "description": description, "content": as_json(&schema("Refused")) })
}

/// Describes status 200 of a route that also reports errors with it, as bunqueue does.
pub fn success_or_error() -> Value {
    let either = json!({ "oneOf": [schema("Done"), schema("Refused")] });
    json!({ "description": "Success or error", "content": as_json(&either) })
}

/// Returns the errors that do not depend on what a route does.
pub fn common(has_body: bool, has_path_parameters: bool) -> Value {
    let mut responses = json!({
        "401": error("The token is missing or wrong"),
        "403": error("The token is read-only, or the origin or host is not allowed"),
        "503": error("The broker has stopped, cannot write to its database, or has too many connections"),
    });
    if has_body || has_path_parameters {
        responses["400"] = error("The request is invalid");
    }
    if has_body {
        responses["408"] = error("The body did not arrive in time");
        responses["413"] = error("The body is too large");
        responses["415"] = error("The body is not JSON");
    }
    responses
}

/// Builds the schema of a successful response with these fields.
pub fn done(mut properties: Value, required: &[&str]) -> Value {
    properties["ok"] = json!({ "const": true });
    properties["note"] = note();
    json!({ "type": "object", "properties": properties, "required": ([&["ok"], required].concat()) })
}

fn note() -> Value {
    let description = "What the response leaves out, such as a BullMQ queue with the same name";
    json!({ "type": ["string", "null"], "description": description })
}

fn of_type(name: &str) -> Value {
    json!({ "type": name })
}

fn nullable(name: &str) -> Value {
    json!({ "type": [name, "null"] })
}

fn list(items: &Value) -> Value {
    json!({ "type": "array", "items": items })
}

/// Returns the named schemas.
pub fn schemas() -> Value {
    let (string, integer, boolean) = (of_type("string"), of_type("integer"), of_type("boolean"));
    let decision = json!({
        "type": "object",
        "properties": { "code": string, "why": string, "payloadDiscarded": boolean },
        "required": ["code", "why"],
    });
    let key = json!({
        "queue": string, "key": string, "jobId": string, "state": string, "stuck": boolean, "hits": nullable("integer"),
        "queueId": string, "kind": { "enum": ["key", "job-id"] }, "note": note(),
        "ttl": nullable("integer"), "remainingMs": nullable("integer"), "expiresAt": nullable("integer"), "registeredAt": nullable("integer"),
    });
    let callers = list(&json!({ "type": "object", "properties": { "file": string, "line": integer } }));
    let logged_add = json!({
        "seq": integer, "at": integer, "client": string, "queue": nullable("string"), "name": nullable("string"),
        "deduplicationId": nullable("string"), "customId": nullable("string"), "jobId": nullable("string"),
        "decision": string, "why": string, "data": {}, "ignored": list(&string), "payloadDiscarded": boolean,
        "fault": { "enum": Fault::ALL }, "queueId": string, "ownerState": string, "late": boolean, "advice": string,
        "end": { "type": "object" }, "overwrittenData": {}, "status": string, "record": { "type": "object" },
        "callers": callers, "firstCallers": callers,
    });
    let keys = json!({
        "keys": list(&schema("Key")), "total": integer, "next": { "type": ["integer", "string", "null"] }, "now": integer,
    });
    let adds = json!({
        "adds": list(&schema("LoggedAdd")), "hasMore": boolean, "oldest": nullable("integer"), "newest": integer, "now": integer,
        "dropped": integer, "gaps": list(&json!({ "type": "object" })),
        "flushes": list(&json!({ "type": "object" })),
    });
    json!({
        "Done": done(json!({}), &[]),
        "Refused": {
            "type": "object",
            "properties": { "ok": { "const": false }, "error": string, "decision": decision, "decisions": list(&decision), "note": note() },
            "required": ["ok", "error"],
        },
        "Added": done(json!({ "id": string, "decision": decision, "ignored": list(&string) }), &["id", "decision"]),
        "AddedBatch": done(json!({ "ids": list(&string), "decisions": list(&decision), "ignored": list(&string) }), &["ids"]),
        "Key": { "type": "object", "properties": key, "required": ["queue", "key", "jobId", "state", "stuck", "remainingMs"] },
        "KeyPage": done(keys, &["keys", "total", "next"]),
        "Released": done(json!({ "released": boolean, "jobId": string }), &["released", "jobId"]),
        "LoggedAdd": { "type": "object", "properties": logged_add, "required": ["seq", "at", "queue", "decision"] },
        "AddPage": done(adds, &["adds", "hasMore", "newest"]),
    })
}
