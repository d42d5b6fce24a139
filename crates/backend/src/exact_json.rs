//! Parses JSON for a comparison. `serde_json` rounds long numbers, so two different payloads can parse to the same value.

use serde_json::Value;

/// A double keeps every number with up to this many digits.
const SAFE_DIGITS: usize = 15;

/// Returns `None` if the text is not JSON, or if parsing would round one of its numbers.
pub fn parse_unrounded(json: &str) -> Option<Value> {
    let value = json.parse().ok()?;
    let bytes = json.as_bytes();
    let mut is_in_string = false;
    let mut at = 0;
    while at < bytes.len() {
        let mut length = 1;
        match bytes[at] {
            b'\\' => length = 2,
            b'"' => is_in_string = !is_in_string,
            b'-' | b'0'..=b'9' if !is_in_string => {
                length = bytes[at..].iter().take_while(|byte| b"0123456789+-.eE".contains(byte)).count();
                if is_rounded(&json[at..at + length]) {
                    return None;
                }
            }
            _ => {}
        }
        at += length;
    }
    Some(value)
}

fn is_rounded(literal: &str) -> bool {
    if literal.len() <= SAFE_DIGITS || literal.parse::<i64>().is_ok() || literal.parse::<u64>().is_ok() {
        return false;
    }
    let Ok(double) = literal.parse::<f64>() else { return true };
    significant_digits(literal) != significant_digits(&format!("{double:e}"))
}

fn significant_digits(number: &str) -> String {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    mantissa.replace(['-', '.'], "").trim_matches('0').to_owned()
}

#[cfg(test)]
#[path = "exact_json_tests.rs"]
mod exact_json_tests;
