//! Compares payloads without their incidental fields: timestamps and trace IDs, which describe the add and not the work.

use crate::exact_json::parse_unrounded;
use serde_json::Value;
use std::collections::BTreeMap;

/// Field names in lowercase, without punctuation.
const TRACE_NAMES: &str = "trace traceid traceparent tracestate tracecontext spanid parentspanid sentrytrace baggage \
    correlationid xcorrelationid";
const TIME_NAMES: &str = "timestamp ts time now at sentat";
/// Names such as `createdAt` are times too, except for these, which the program chooses.
const CHOSEN_TIME_NAMES: &str = "scheduledat plannedat expiredat delayedat";
const PATHS_MAX: usize = 8;
const DAY_MS: i64 = 86_400_000;
const MINUTE_MS: i64 = 60_000;
/// Timestamps from 2001 to 2286, in seconds.
const EPOCH_SECONDS: std::ops::Range<f64> = 1e9..1e10;
/// Above this, parsing may have rounded a number, so that different payloads would look equal.
const EXACT_FLOAT_MAX: f64 = 9e15;

/// A payload without its incidental fields.
pub struct Essence {
    pub rest: Value,
    /// The incidental fields, by path.
    pub removed: BTreeMap<String, Value>,
}

impl Essence {
    /// With `added_at`, a timestamp is incidental only if it is the time of the add. Returns `None` unless the text can be parsed exactly.
    pub fn of(json: &str, added_at: Option<i64>) -> Option<Essence> {
        let mut rest = parse_unrounded(json)?;
        let mut removed = BTreeMap::new();
        if !strip(&mut rest, "", added_at, &mut removed) {
            return None;
        }
        Some(Essence { rest, removed })
    }

    /// Returns whether the payload says nothing about the work.
    pub fn is_empty(&self) -> bool {
        is_empty(&self.rest)
    }
}

/// The paths of the first few fields in which two payloads differ.
#[derive(Debug, Default)]
pub struct Differences {
    pub paths: Vec<String>,
    /// Whether any difference is not incidental.
    pub is_change: bool,
}

impl Differences {
    /// Compares the payload that was `sent` at a time with the one that was `kept`. Returns `None` unless both can be parsed exactly.
    pub fn between(sent: &str, kept: &str, sent_at: i64) -> Option<Differences> {
        Essence::of(sent, None).and(Essence::of(kept, None))?;
        let mut differences = Differences::default();
        differences.compare("", &sent.parse().ok()?, &kept.parse().ok()?, sent_at);
        Some(differences)
    }

    fn compare(&mut self, parent: &str, sent: &Value, kept: &Value, sent_at: i64) {
        let (Value::Object(sent), Value::Object(kept)) = (sent, kept) else {
            self.is_change |= sent != kept;
            return;
        };
        for name in sent.keys().chain(kept.keys().filter(|name| !sent.contains_key(*name))) {
            let path = if parent.is_empty() { name.clone() } else { format!("{parent}.{name}") };
            match sent.get(name).zip(kept.get(name)) {
                Some((new, old)) if new == old => continue,
                Some((new, old)) if new.is_object() && old.is_object() => {
                    self.compare(&path, new, old, sent_at);
                    continue;
                }
                Some((new, old)) if is_incidental(name, new, Some(sent_at)) && is_incidental(name, old, None) => {}
                // A field that only one of them has, such as `deletedAt`, is a change too.
                _ => self.is_change = true,
            }
            if self.paths.len() < PATHS_MAX {
                self.paths.push(path);
            }
        }
    }
}

/// Returns whether a text contains the whole date of a timestamp, in any time zone, as `2026-12-31` or `20261231`.
pub fn has_date(text: &str, at: i64) -> bool {
    let times = [-DAY_MS, 0, DAY_MS].map(|offset| chrono::DateTime::from_timestamp_millis(at.saturating_add(offset)));
    let mut dates = times.into_iter().flatten().map(|time| time.date_naive().to_string());
    dates.any(|date| text.contains(&date) || text.contains(&date.replace('-', "")))
}

fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_object().is_some_and(|fields| fields.values().all(is_empty))
}

/// Returns false if the value has a number that may have been rounded.
fn strip(value: &mut Value, path: &str, added_at: Option<i64>, removed: &mut BTreeMap<String, Value>) -> bool {
    match value {
        Value::Number(number) => {
            !number.is_f64() || number.as_f64().is_some_and(|number| number.abs() < EXACT_FLOAT_MAX)
        }
        // The items of a list are data, even if they have timestamps.
        Value::Array(items) => items.iter().all(|item| strip(&mut item.clone(), "", None, &mut BTreeMap::new())),
        Value::Object(fields) => {
            let mut is_exact = true;
            fields.retain(|name, field| {
                let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                if is_incidental(name, field, added_at) {
                    removed.insert(path, field.take());
                    return false;
                }
                is_exact &= strip(field, &path, added_at, removed);
                true
            });
            is_exact
        }
        Value::Null | Value::Bool(_) | Value::String(_) => true,
    }
}

fn simplify(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|letter| letter.to_ascii_lowercase()).collect()
}

/// Returns whether a field holds a trace ID or the time of its add.
pub fn is_incidental(name: &str, value: &Value, added_at: Option<i64>) -> bool {
    let name = simplify(name);
    let is_in = |names: &str| names.split_whitespace().any(|known| known == name);
    if is_in(TRACE_NAMES) {
        return value.is_string();
    }
    if !is_in(TIME_NAMES) && (!name.ends_with("edat") || is_in(CHOSEN_TIME_NAMES)) {
        return false;
    }
    // A whole minute is a time that somebody chose, such as the start of an hourly report.
    timestamp(value).is_some_and(|at| {
        at % MINUTE_MS != 0 && added_at.is_none_or(|added_at| at.abs_diff(added_at) < MINUTE_MS as u64)
    })
}

/// Parses RFC 3339, Python's form of it without a zone, and epoch seconds or milliseconds.
fn timestamp(value: &Value) -> Option<i64> {
    if let Some(text) = value.as_str() {
        let zoned = chrono::DateTime::parse_from_rfc3339(text)
            .or_else(|_| chrono::DateTime::parse_from_rfc3339(&format!("{text}Z")));
        return zoned.ok().map(|time| time.timestamp_millis());
    }
    let number = value.as_f64()?;
    let seconds = [number, number / 1_000.0].into_iter().find(|seconds| EPOCH_SECONDS.contains(seconds))?;
    Some((seconds * 1_000.0).round() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_timestamps_and_trace_ids_are_incidental() {
        let cases: [(&str, &str, &str); 11] = [
            (r#"{"a":1,"sentAt":1798687089861}"#, r#"{"sentAt":1798687089999,"a":1}"#, "sentAt"),
            (r#"{"a":1,"meta":{"trace_id":"x"}}"#, r#"{"a":1,"meta":{"trace_id":"y"}}"#, "meta.trace_id"),
            (r#"{"a":1,"requestId":"x"}"#, r#"{"a":1,"requestId":"y"}"#, ""),
            (r#"{"created_at":"2026-12-31T03:18:01.5"}"#, r#"{"created_at":"2026-12-31T03:00:02Z"}"#, "created_at"),
            (r#"{"requestId":"x"}"#, r#"{"requestId":"y"}"#, ""),
            (r#"{"a":1,"requestId":7}"#, r#"{"a":1,"requestId":8}"#, ""),
            (r#"{"a":1,"traceId":"x"}"#, r#"{"a":2,"traceId":"y"}"#, ""),
            (r#"{"video":1,"timestamp":12.5}"#, r#"{"video":1,"timestamp":14}"#, ""),
            (r#"{"scheduledAt":1798687089861}"#, r#"{"scheduledAt":1798687089999}"#, ""),
            (r#"{"a":1}"#, r#"{"a":1,"deletedAt":1798687089861}"#, ""),
            (r#"{"a":[100000000000000000001],"trace":"x"}"#, r#"{"a":[100000000000000000002],"trace":"y"}"#, ""),
        ];
        for (first, second, paths) in cases {
            let found = Differences::between(first, second, 1_798_687_089_900).filter(|found| !found.is_change);
            assert_eq!(found.unwrap_or_default().paths.join(" "), paths, "{first}");
        }
    }

    #[test]
    fn a_timestamp_that_is_not_the_time_of_the_add_is_data() {
        let is_removed =
            |at: i64| Essence::of(&format!(r#"{{"ts":{at}}}"#), Some(1_798_686_000_200)).unwrap().is_empty();
        assert_eq!([1_798_686_000_150, 1_798_686_000_000, 1_798_586_000_150].map(is_removed), [true, false, false]);
    }
}
