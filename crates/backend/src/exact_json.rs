//! Detects the numbers that `serde_json` rounds. Two different payloads that have them can parse to the same value.

use serde_json::Value;

/// A double keeps every number with up to this many digits.
const SAFE_DIGITS: usize = 15;
/// The exact value of a double has fewer significant digits than this.
const DOUBLE_DIGITS_MAX: usize = 800;

/// Returns `None` if the text is not JSON, or if parsing would round one of its numbers.
pub fn parse_unrounded(json: &str) -> Option<Value> {
    json.parse().ok().filter(|_| !numbers(json).any(is_rounded))
}

/// Returns whether a number with a fraction or an exponent is more precise than a double. Some languages print the double 0.1 as
/// 0.10000000000000001, which is not.
pub fn is_long_decimal(literal: &str) -> bool {
    if !is_rounded(literal) || !literal.contains(['.', 'e', 'E']) {
        return false;
    }
    let Ok(double) = literal.parse::<f64>() else { return false };
    let digits = significant_digits(literal);
    let precision = digits.len().saturating_sub(1).min(DOUBLE_DIGITS_MAX);
    digits != significant_digits(&format!("{double:.precision$e}"))
}

pub fn find_long_decimal(json: &str) -> Option<&str> {
    numbers(json).find(|literal| is_long_decimal(literal))
}

/// Returns the numbers of a JSON text as they are written.
pub fn numbers(json: &str) -> impl Iterator<Item = &str> {
    let bytes = json.as_bytes();
    let mut at = 0;
    std::iter::from_fn(move || {
        let mut is_in_string = false;
        loop {
            match bytes.get(at)? {
                b'\\' => at += 1,
                b'"' => is_in_string = !is_in_string,
                b'-' | b'0'..=b'9' if !is_in_string => break,
                _ => {}
            }
            at += 1;
        }
        let start = at;
        at += bytes[at..].iter().take_while(|byte| b"0123456789+-.eE".contains(byte)).count();
        Some(&json[start..at])
    })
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
