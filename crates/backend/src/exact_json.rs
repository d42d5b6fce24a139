//! Detects the numbers that `serde_json` rounds. Two different payloads that have them can parse to the same value.

use serde_json::Value;

/// A double keeps every number with up to this many digits.
const SAFE_DIGITS: usize = 15;

/// Returns `None` if the text is not JSON, or if parsing would round one of its numbers.
pub fn parse_unrounded(json: &str) -> Option<Value> {
    json.parse().ok().filter(|_| !has_number(json, is_rounded))
}

/// Returns whether parsing would round a number that has a fraction or an exponent.
pub fn has_long_decimal(json: &str) -> bool {
    has_number(json, |literal| literal.contains(['.', 'e', 'E']) && is_rounded(literal))
}

fn has_number(json: &str, is_match: impl Fn(&str) -> bool) -> bool {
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
                if is_match(&json[at..at + length]) {
                    return true;
                }
            }
            _ => {}
        }
        at += length;
    }
    false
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
