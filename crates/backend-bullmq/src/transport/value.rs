//! Converts Redis responses to strings, numbers and lists.

use redis::Value;

/// Returns a string or integer as text. Returns `None` for other types and for invalid UTF-8.
pub fn text(value: &Value) -> Option<String> {
    match value {
        Value::BulkString(bytes) => String::from_utf8(bytes.clone()).ok(),
        Value::SimpleString(text) => Some(text.clone()),
        Value::Int(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Returns the bytes of a string that is not valid UTF-8.
pub fn undecodable(value: &Value) -> Option<&[u8]> {
    match value {
        Value::BulkString(bytes) if std::str::from_utf8(bytes).is_err() => Some(bytes),
        _ => None,
    }
}

/// Returns an integer, parsing it from a string if necessary.
pub fn number(value: &Value) -> Option<i64> {
    match value {
        Value::Int(number) => Some(*number),
        Value::BulkString(bytes) => std::str::from_utf8(bytes).ok()?.parse().ok(),
        _ => None,
    }
}

/// Returns the items of an array, or an empty slice for any other type.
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

/// Estimates the size of a response on the wire.
pub fn wire_size(value: &Value) -> usize {
    const FRAMING_BYTES: usize = 6;
    FRAMING_BYTES + if let Value::Array(items) = value { items.iter().map(wire_size).sum() } else { size(value) }
}

/// Returns whether a response is neither nil nor an error.
pub fn is_present(value: &Value) -> bool {
    !matches!(value, Value::Nil | Value::ServerError(_))
}

/// Converts the response to `TIME` to milliseconds.
pub fn time_ms(time: &Value) -> i64 {
    match list(time) {
        [seconds, micros] => number(seconds).unwrap_or(0) * 1_000 + number(micros).unwrap_or(0) / 1_000,
        _ => 0,
    }
}

/// Returns the scores and members in a response with `WITHSCORES`. Invalid UTF-8 is replaced.
pub fn scored(value: &Value) -> Vec<(i64, String)> {
    let entry = |pair: &[Value]| match pair {
        [Value::BulkString(member), score] => {
            Some((text(score)?.parse::<f64>().ok()? as i64, String::from_utf8_lossy(member).into_owned()))
        }
        _ => None,
    };
    list(value).chunks(2).filter_map(entry).collect()
}
