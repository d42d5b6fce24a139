//! Checks the arguments of every tool against its schema, and converts them to the declared types.
//!
//! Assistants send `7` for `"7"` and `null` for an omitted argument, so a value is accepted in any form that has one meaning.

use rmcp::model::{JsonObject, Tool};
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::HashMap;

/// The largest integer that a JSON number represents exactly.
const EXACT_INTEGER_MAX: f64 = 9_007_199_254_740_991.0;
/// Characters of an unknown argument's name that an error repeats.
const NAME_CHARS_MAX: usize = 60;

/// Rewrites a generated schema to the subset that all clients accept: one type per argument, and no Rust number formats.
pub fn portable(schema: &JsonObject) -> JsonObject {
    let mut schema = schema.clone();
    let properties = schema.get_mut("properties").and_then(Value::as_object_mut);
    for property in properties.into_iter().flat_map(JsonObject::values_mut).filter_map(Value::as_object_mut) {
        let types = property.get("type").and_then(Value::as_array);
        if let Some(kind) = types.and_then(|types| types.iter().find(|kind| *kind != "null")).cloned() {
            property.insert("type".to_owned(), kind);
        }
        property.retain(|name, value| name != "format" && !value.is_null());
    }
    schema.insert("additionalProperties".to_owned(), false.into());
    schema
}

/// Returns a tool call whose `data` argument is a JSON value with that value as text. The SDK would round its numbers.
pub fn with_data_as_text(message: &RawValue) -> Option<Value> {
    let mut data = message;
    for name in ["params", "arguments", "data"] {
        data = serde_json::from_str::<HashMap<String, &RawValue>>(data.get()).ok()?.remove(name)?;
    }
    let mut call: Value = serde_json::from_str(message.get()).ok()?;
    if call["method"] != "tools/call" || data.get() == "null" || data.get().starts_with('"') {
        return None;
    }
    call["params"]["arguments"]["data"] = data.get().into();
    Some(call)
}

/// Returns the arguments in the types of the tool's portable schema, or an error that names the argument.
pub fn normalize(tool: &Tool, arguments: JsonObject) -> Result<JsonObject, String> {
    let none = JsonObject::new();
    let properties = tool.input_schema.get("properties").and_then(Value::as_object).unwrap_or(&none);
    let required = tool.input_schema.get("required").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
    let usage = || match properties.keys().map(String::as_str).collect::<Vec<_>>().join(", ") {
        names if names.is_empty() => format!("{} takes no arguments.", tool.name),
        names => format!("The arguments of {} are: {names}.", tool.name),
    };
    let mut normalized = JsonObject::new();
    for (name, value) in arguments {
        let Some(property) = properties.get(&name) else {
            let name: String = name.chars().take(NAME_CHARS_MAX).collect();
            return Err(format!("Unknown argument {name:?}. {}", usage()));
        };
        let is_omitted = value.is_null() || (value == "" && property["type"] != "string");
        if !is_omitted {
            let converted = convert(property["type"].as_str(), value);
            normalized.insert(name.clone(), converted.map_err(|expected| format!("{name} must be {expected}."))?);
        }
    }
    match required.iter().filter_map(Value::as_str).find(|name| !normalized.contains_key(*name)) {
        Some(name) => Err(format!("The required argument {name} is missing. {}", usage())),
        None => Ok(normalized),
    }
}

/// Converts a value to a JSON Schema type. The error describes what was expected.
fn convert(kind: Option<&str>, value: Value) -> Result<Value, &'static str> {
    let text = match &value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) if number.is_f64() => {
            number.as_f64().filter(|number| number.abs() <= EXACT_INTEGER_MAX).map(|number| number.to_string())
        }
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    };
    match kind {
        Some("string") => text.map(Value::from).ok_or("a string"),
        Some("integer") => {
            text.and_then(|text| text.trim().parse::<u64>().ok()).map(Value::from).ok_or("a whole number, 0 or more")
        }
        Some("boolean") => match text.unwrap_or_default().trim().to_lowercase().as_str() {
            "true" | "1" | "yes" => Ok(true.into()),
            "false" | "0" | "no" => Ok(false.into()),
            _ => Err("true or false"),
        },
        _ => Ok(value),
    }
}
