//! Answers of Redis as texts and numbers.

use redis::Value;

/// A text; none for nil and for what is no text.
pub fn text(value: &Value) -> Option<String> {
    match value {
        Value::BulkString(bytes) => String::from_utf8(bytes.clone()).ok(),
        Value::SimpleString(text) => Some(text.clone()),
        Value::Int(number) => Some(number.to_string()),
        _ => None,
    }
}

/// A number, written as one or as text.
pub fn number(value: &Value) -> Option<i64> {
    match value {
        Value::Int(number) => Some(*number),
        Value::BulkString(bytes) => std::str::from_utf8(bytes).ok()?.parse().ok(),
        _ => None,
    }
}

/// A list; empty for nil.
pub fn list(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        _ => &[],
    }
}

/// Returns the bytes of all strings in a response.
pub fn size(value: &Value) -> usize {
    match value {
        Value::BulkString(bytes) => bytes.len(),
        Value::Array(items) => items.iter().map(size).sum(),
        _ => 0,
    }
}

/// Whether there is anything.
pub fn is_present(value: &Value) -> bool {
    !matches!(value, Value::Nil | Value::ServerError(_))
}

/// The answer to `TIME`, in ms.
pub fn time_ms(time: &Value) -> i64 {
    match list(time) {
        [seconds, micros] => number(seconds).unwrap_or(0) * 1_000 + number(micros).unwrap_or(0) / 1_000,
        _ => 0,
    }
}
