//! Describes the bodies and responses of the testing routes.

use super::fields;
use super::responses::{as_json, done, error, success};
use crate::rest::testing::{
    CLOCK, FAULT_COUNT_MAX, FAULTS, IDLE, IDLE_TIMEOUT_DEFAULT_MS, IDLE_TIMEOUT_MAX_MS, JOBS, NEXT_DUE, REDIS_ADDS,
    REDIS_KEYS, RESET, START_TIME_MAX, STATUS, TIMESTAMP_MAX,
};
use onceover_broker::common::limits::CLOCK_STEP_MAX;
use onceover_engine::model::fault::Fault;
use onceover_wire::schema::Kind;
use serde_json::{Value, json};

/// Completes the operation of a testing route. Does nothing for other routes.
pub fn describe(path: &str, operation: &mut Value) {
    let (integer, queue, fault) =
        (json!({ "type": "integer" }), fields::kind(&Kind::Queue), json!({ "enum": Fault::ALL }));
    let clock = done(json!({ "now": integer, "offsetMs": integer }), &["now", "offsetMs"]);
    let pending = list_of(&json!({ "queue": queue, "fault": fault, "count": integer }));
    let time = |maximum: i64| json!({ "type": "integer", "minimum": 0, "maximum": maximum });
    let (properties, required, response): (Value, &[&str], Value) = match path {
        RESET => (json!({ "now": time(START_TIME_MAX), "frozen": { "type": "boolean" } }), &[], clock),
        STATUS => {
            let status = json!({ "activity": integer, "faults": pending, "redis": { "type": "object" } });
            (json!({}), &[], done(status, &["activity", "faults", "redis"]))
        }
        CLOCK => {
            let advance = json!({ "type": "integer", "minimum": 0, "maximum": CLOCK_STEP_MAX });
            (json!({ "advanceMs": advance }), &["advanceMs"], clock)
        }
        IDLE | NEXT_DUE => {
            operation["responses"]["408"] = not_idle();
            let timeout = up_to(IDLE_TIMEOUT_MAX_MS, IDLE_TIMEOUT_DEFAULT_MS);
            let mut properties = json!({ "timeoutMs": timeout, "queue": queue });
            if path == IDLE {
                (properties, &[], done(json!({ "idle": { "const": true } }), &["idle"]))
            } else {
                properties["dueBy"] = time(TIMESTAMP_MAX);
                let due = json!({ "nextDueMs": { "type": ["integer", "null"] }, "now": integer, "activity": integer });
                (properties, &[], done(due, &["nextDueMs"]))
            }
        }
        JOBS | REDIS_ADDS | REDIS_KEYS => {
            operation["responses"]["500"] = error("The list could not be read completely");
            let mut properties = json!({ "queue": queue });
            if path == JOBS {
                properties["removed"] = json!({ "type": "boolean" });
            }
            (properties, &[], done(json!({ "rows": list_of(&json!({ "queue": { "type": "string" } })) }), &["rows"]))
        }
        FAULTS => {
            let properties = json!({ "queue": queue, "fault": fault, "count": up_to(FAULT_COUNT_MAX, 1) });
            (properties, &["queue", "fault"], done(json!({ "faults": pending }), &["faults"]))
        }
        _ => return,
    };
    let body =
        json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": false });
    operation["requestBody"] = json!({ "required": !required.is_empty(), "content": as_json(&body) });
    operation["responses"]["200"] = success(&response);
    operation["responses"]["409"] = error("The broker was not started with --ephemeral");
}

fn not_idle() -> Value {
    let (string, integer) = (json!({ "type": "string" }), json!({ "type": "integer" }));
    let ids = json!({ "type": "array", "items": string });
    let queues = list_of(&json!({ "queue": string, "ready": integer, "active": integer, "activeJobIds": ids }));
    let properties = json!({ "ok": { "const": false }, "error": string, "idle": { "const": false }, "queues": queues });
    json!({
        "description": "Jobs were still ready or active after timeoutMs, or the body did not arrive in time",
        "content": as_json(&json!({ "type": "object", "properties": properties, "required": ["ok", "error"] })),
    })
}

fn up_to(maximum: u32, default: u32) -> Value {
    json!({ "type": "integer", "minimum": 0, "maximum": maximum, "default": default })
}

fn list_of(properties: &Value) -> Value {
    json!({ "type": "array", "items": { "type": "object", "properties": properties } })
}
