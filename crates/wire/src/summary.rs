//! Summarizes a request for debugging.

use crate::msgpack::{Raw, Value};
use std::fmt::Write as _;

/// The most fields listed. A valid request has fewer.
const NAMES_MAX: usize = 40;
/// Names and values are truncated to this length.
const TEXT_CHARS_MAX: usize = 60;

/// Lists a request's field names. Includes only the values of `cmd` and `queue`, because any other could be a secret. Returns `None` if the
/// frame is not a map.
#[must_use]
pub fn summarize_request(frame: &[u8]) -> Option<String> {
    let Value::Map(fields) = Raw::parse(frame).ok()?.value() else { return None };
    let mut out = String::new();
    for (name, value) in fields.iter().take(NAMES_MAX) {
        let name = truncate(&name);
        let between = if out.is_empty() { "" } else { ", " };
        let _infallible = match value.value() {
            Value::Str(text) if matches!(name.as_str(), "cmd" | "queue") => {
                write!(out, "{between}{name}: \"{}\"", truncate(text))
            }
            _ => write!(out, "{between}{name}: …"),
        };
    }
    Some(out)
}

fn truncate(text: &[u8]) -> String {
    String::from_utf8_lossy(text).chars().take(TEXT_CHARS_MAX).collect()
}

#[cfg(test)]
mod outline_tests {
    use super::summarize_request;
    use crate::testing::pack;
    use serde_json::json;

    #[test]
    fn fields_are_listed_and_secrets_are_hidden() {
        let request = json!({"cmd": "auth", "queue": "mails", "token": "s3cret", "data": {"password": "s3cret"}});
        assert_eq!(
            summarize_request(&pack(&request)).as_deref(),
            Some(r#"cmd: "auth", data: …, queue: "mails", token: …"#)
        );
        assert_eq!(summarize_request(&pack(&json!(["s3cret"]))), None);
        assert_eq!(summarize_request(b"\xc1"), None);
        let long = summarize_request(&pack(&json!({"cmd": "x".repeat(1000)}))).unwrap();
        assert!(long.len() < 100, "{long}");
    }
}
