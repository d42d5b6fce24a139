//! Reads what a key or job ID is made of.

use onceover_backend::Job;
use onceover_backend::scripted::is_uuid;
use std::collections::BTreeMap;

/// What JavaScript and Python write for a missing value, and whether that can also be part of a word.
const MISSING_VALUES: [(&str, bool); 6] = [
    ("undefined", false),
    ("[object Object]", false),
    ("Invalid Date", false),
    ("null", true),
    ("NaN", true),
    ("None", true),
];
/// A queue's rows of one kind are merged if they have more patterns than this.
const PATTERNS_MAX: usize = 5;
const PATTERN_CHARS_MAX: usize = 60;
pub const ANY: &str = "*";
const DAY_MS: u64 = 86_400_000;
/// The units in which programs count time since the epoch, in ms.
const TIME_UNITS: [u64; 12] =
    [1, 1_000, 5_000, 10_000, 30_000, 60_000, 300_000, 600_000, 900_000, 1_800_000, 3_600_000, DAY_MS];
const UUID_LENGTH: usize = 36;

/// Returns the missing value that is a whole part of the text, as in `user:undefined` or `vNaN`.
pub fn missing_value(text: &str) -> Option<&'static str> {
    // JSON, paths and mail addresses have these words for other reasons.
    let has_words = text.contains(['"', '@']) || text.contains("/dev/null") || text.starts_with('[');
    for (value, is_word) in MISSING_VALUES {
        for (start, _) in text.match_indices(value) {
            let rest = text[start..].trim_start_matches(value);
            let prefix = text[..start].rsplit(|letter: char| !letter.is_alphanumeric()).next().unwrap_or_default();
            let is_whole = !rest.starts_with(char::is_alphanumeric);
            if is_whole && (!is_word || (matches!(prefix, "" | "v") && !has_words)) {
                return Some(value);
            }
        }
    }
    None
}

/// Keeps the leading words of a text and replaces what varies, so that `sync-ada` and `sync-42-full` both become `sync-*`.
pub fn pattern(text: &str) -> String {
    let mut kept = 0;
    for part in text.split_inclusive(|letter: char| !letter.is_alphanumeric()) {
        let is_last = kept + part.len() == text.len();
        let starts_uuid = text.get(kept..kept + UUID_LENGTH).is_some_and(is_uuid);
        if part.contains(char::is_numeric)
            || text[kept..].starts_with('[')
            || starts_uuid
            || (is_last && kept > 0)
            || kept + part.len() > PATTERN_CHARS_MAX
        {
            return format!("{}{ANY}", &text[..kept]);
        }
        kept += part.len();
    }
    text.to_owned()
}

/// Groups items by a pattern, or all under `*` if that would give too many groups.
pub fn group<T>(items: impl IntoIterator<Item = T>, pattern: impl Fn(&T) -> String) -> BTreeMap<String, Vec<T>> {
    let mut groups: BTreeMap<String, Vec<T>> = BTreeMap::new();
    for item in items {
        groups.entry(pattern(&item)).or_default().push(item);
    }
    if groups.len() > PATTERNS_MAX {
        return BTreeMap::from([(ANY.to_owned(), groups.into_values().flatten().collect())]);
    }
    groups
}

/// Returns whether a job's ID says nothing about its task, because it is a UUID or a number that is not known to be custom.
pub fn is_arbitrary(job: &Job) -> bool {
    is_uuid(&job.id) || (job.id.parse::<u64>().is_ok() && job.links.has_generated_id != Some(false))
}

fn numbers(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_digit()).filter(|digits| !digits.is_empty())
}

fn is_time_near(digits: &str, at: i64) -> bool {
    let Ok(number) = digits.parse::<u64>() else { return false };
    TIME_UNITS.iter().any(|unit| number.saturating_mul(*unit).abs_diff(at.unsigned_abs()) < 2 * DAY_MS)
}

/// Returns whether a key or ID contains the time of its add, which makes it differ for equal tasks.
pub fn has_add_time(id: &str, at: i64) -> bool {
    // A count of days has five digits, as do many record numbers.
    numbers(id).any(|digits| digits.len() > 5 && is_time_near(digits, at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_value_is_a_whole_part() {
        for id in [
            "undefined",
            "vundefined",
            "a-undefinedundefined",
            "a:null:b",
            "page_NaN",
            "vNone",
            "u-[object Object]",
            "a-undefined.png",
        ] {
            assert!(missing_value(id).is_some(), "{id}");
        }
        for id in [
            "annulled-7",
            "nullable",
            "nonnull",
            "undefinedBehavior",
            "xNaN",
            "NaN3k",
            "Nonet",
            "none",
            r#"{"a":null}"#,
            "a.null@example.com",
        ] {
            assert_eq!(missing_value(id), None, "{id}");
        }
    }

    #[test]
    fn a_pattern_keeps_the_leading_words() {
        let uuid = "job-abcdefab-8c55-4a69-b395-a4bbe43d53dd";
        let ids = ["sync-ada", "sync-42-full", "backup", "p7-0", "send:mail:é", uuid, ""];
        assert_eq!(ids.map(pattern), ["sync-*", "sync-*", "backup", "*", "send:mail:*", "job-*", ""]);
    }
}
