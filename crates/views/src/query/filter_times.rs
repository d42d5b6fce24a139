//! Completes the dates and times in a filter for the command line, MCP and the HTTP API. The UI does that in
//! `ui/src/lib/filterInput.ts`, because only the browser knows its time zone.

use jiff::Timestamp;
pub use jiff::tz::TimeZone;
use regex::{Captures, Regex};
use std::sync::LazyLock;

const VALUE: &str = r"([<>=]*)([0-9]{4}-[0-9]{2}-[0-9]{2}|today|yesterday)?(?:[T ]?([0-9]{1,2}):([0-9]{2}(?::[0-9]{2}(?:\.[0-9]+)?)?))?";

/// The patterns of a term, which skips quoted text, and of one of its values.
static PATTERNS: LazyLock<[Regex; 2]> = LazyLock::new(|| {
    let field = r"(?:^|\s)-?(?:time|added|finished|ended):";
    let term = format!(r#""(?:[^"\\]|\\.)*"|(?<field>{field})(?<values>(?:{VALUE},)*{VALUE})(?<rest>[^\s"]*)"#);
    [&term, VALUE].map(|pattern| Regex::new(&format!("(?i){pattern}")).expect("the pattern is valid"))
});

/// Gives each date or time without a UTC offset that of `zone`, and replaces `today` and `yesterday` with their dates. A time
/// without a date means today. `now` is in Unix milliseconds.
pub fn with_utc_offsets(filter: &str, now: i64, zone: &TimeZone) -> String {
    let [term, value] = &*PATTERNS;
    let complete_value = |found: &Captures<'_>| complete(found, now, zone).unwrap_or_else(|| found[0].to_owned());
    let complete_term = |found: &Captures<'_>| match found.name("rest") {
        Some(rest) if rest.is_empty() => {
            found["field"].to_owned() + &value.replace_all(&found["values"], complete_value)
        }
        _ => found[0].to_owned(),
    };
    term.replace_all(filter, complete_term).into_owned()
}

fn complete(value: &Captures<'_>, now: i64, zone: &TimeZone) -> Option<String> {
    let today = Timestamp::from_millisecond(now).ok()?.to_zoned_datetime(zone.clone()).date();
    let clock = value.get(3).map(|hour| format!("T{:0>2}:{}", hour.as_str(), &value[4]));
    let date = match value.get(2).map(|day| day.as_str().to_lowercase()).as_deref() {
        None if clock.is_none() => return None,
        None | Some("today") => today,
        Some("yesterday") => today.yesterday().ok()?,
        Some(date) => date.parse().ok()?,
    };
    let local = format!("{date}{}", clock.unwrap_or_default());
    let minutes = zone.to_offset(zone.to_timestamp(local.parse().ok()?).ok()?).seconds() / 60;
    let sign = if minutes < 0 { '-' } else { '+' };
    Some(format!("{}{local}{sign}{:02}:{:02}", &value[1], minutes.abs() / 60, minutes.abs() % 60))
}
