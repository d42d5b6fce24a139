//! Rewords the JSON parser's errors for the author of a scenario, who does not know our Rust types.

use serde_json::{Error, Value};

/// Describes an error in `text`, in the style of the validation errors. `path` is the field that was being read.
pub fn describe(text: &str, path: &str, error: &Error) -> String {
    let line = error.line();
    let column = error.column();
    if error.is_eof() {
        return "the JSON is incomplete. Check for a missing closing bracket or quote".to_owned();
    }
    if !error.is_data() && serde_json::from_str::<Value>(text).is_err() {
        return format!(
            "the text is not valid JSON at line {line}, column {column}. Check the commas, quotes and brackets there"
        );
    }
    let message = error.to_string();
    let problem = reword(message.trim_end_matches(&format!(" at line {line} column {column}")));
    match path {
        // The error is not specific to a field.
        "." | "?" => problem,
        field => format!("{field}: {problem}"),
    }
}

fn reword(message: &str) -> String {
    // The parser reports this syntax error for valid JSON that has a number or `null` in place of an enum's name.
    if message == "expected value" {
        return "expected text in double quotes".to_owned();
    }
    let Some((found, expected)) = message.rsplit_once(", expected ") else { return message.to_owned() };
    if found.starts_with("unknown ") {
        return format!("{}. Use {expected}", found.replacen("unknown variant", "unknown value", 1));
    }
    let expected = match expected {
        "u8" => "a whole number from 0 to 255",
        "u32" => "a whole number from 0 to 4294967295",
        "u64" | "usize" => "a whole number that is not negative",
        "a string" | "variant identifier" => "text in double quotes",
        "a boolean" => "`true` or `false`",
        "a sequence" => "a list in square brackets",
        _ if expected.contains("struct ") || expected.contains("enum ") => "an object in curly braces",
        _ => expected,
    };
    format!("expected {expected}")
}
