//! bunqueue keeps a key or job ID that was sent as a number apart from the same digits in a string. Onceover shows both as text.

use serde_json::Value;

/// The greatest integer that JavaScript represents exactly.
const SAFE_MAX: u64 = (1 << 53) - 1;

/// Returns a key or job ID as text. bunqueue treats the number 0 as absent.
pub fn to_text(name: &Value) -> Option<String> {
    if let Some(text) = name.as_str() {
        return Some(text.to_owned());
    }
    name.as_f64().filter(|number| *number != 0.0).map(|number| number.to_string())
}

/// Returns the number that [`to_text`] would turn into this text.
pub fn from_text(text: &str) -> Option<Value> {
    let number: f64 = text.parse().ok()?;
    if !number.is_finite() || number == 0.0 || number.to_string() != text {
        return None;
    }
    let integer = text.parse::<i64>().ok().filter(|integer| integer.unsigned_abs() <= SAFE_MAX);
    Some(integer.map_or_else(|| number.into(), Value::from))
}

/// Returns each value that a server may hold for this text, starting with the string.
pub fn forms(text: &str) -> Vec<Value> {
    [text.into()].into_iter().chain(from_text(text)).collect()
}
