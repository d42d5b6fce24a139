//! Converts the table of command fields to JSON Schema.

use onceover_wire::schema::{Field, Kind, Number};
use serde_json::{Map, Value, json};

pub fn object<'f>(fields: impl IntoIterator<Item = &'f Field>) -> Value {
    let fields: Vec<&Field> = fields.into_iter().filter(|field| field.is_accepted()).collect();
    let properties: Map<String, Value> =
        fields.iter().map(|field| (field.name.to_owned(), kind(&field.kind))).collect();
    let required: Vec<&str> = fields.iter().filter(|field| field.required).map(|field| field.name).collect();
    json!({ "type": "object", "properties": properties, "required": required })
}

pub fn kind(of: &Kind) -> Value {
    match of {
        Kind::Queue => json!({ "type": "string", "pattern": "^[A-Za-z0-9_.:-]+$", "maxLength": 256 }),
        Kind::Id | Kind::Text => json!({ "type": "string" }),
        Kind::Choice(choices) => json!({ "type": "string", "enum": choices }),
        Kind::Flag => json!({ "type": "boolean" }),
        Kind::Number(range) => number(range),
        Kind::Any => json!({}),
        Kind::List(element) => json!({ "type": "array", "items": kind(element) }),
        Kind::Object(fields) => object(fields),
        Kind::Either(kinds) => json!({ "oneOf": [kind(&kinds[0]), kind(&kinds[1])] }),
        Kind::Unused => json!({ "description": "Accepted for compatibility; has no effect" }),
        Kind::Rejected => json!(false),
    }
}

/// States only the bounds beyond which a value is rejected.
fn number(range: &Number) -> Value {
    let mut schema = json!({ "type": if range.integer { "integer" } else { "number" } });
    if range.min > i64::MIN && !range.raises_to_min {
        schema["minimum"] = range.min.into();
    }
    if range.max < i64::MAX && !range.lowers_to_max {
        schema["maximum"] = range.max.into();
    }
    schema
}
