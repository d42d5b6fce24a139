//! Parses each field of a cron expression into the set of values that it matches.
//!
//! Lists, ranges, steps and names follow the observed behavior of bunqueue 2.9.5: `5/10` means every tenth value from 5 to the field's
//! maximum, but is rejected for seconds. Extensions from other cron dialects (`L`, `W`, `#`, `?`, years, `@reboot`) are rejected.

use super::{InvalidPattern, truncated};

const MONTHS: &[&str] = &[
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: &[&str] = &["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
/// Days of each month in a leap year.
const MONTH_DAYS: [u32; 12] = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

const SHORTCUTS: [(&str, &str); 7] = [
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
    ("@monthly", "0 0 1 * *"),
    ("@weekly", "0 0 * * 0"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@hourly", "0 * * * *"),
];

/// The valid range and value names of a field.
struct Kind {
    name: &'static str,
    min: u32,
    max: u32,
    names: &'static [&'static str],
}

const fn kind(name: &'static str, min: u32, max: u32, names: &'static [&'static str]) -> Kind {
    Kind { name, min, max, names }
}

const SECONDS: Kind = kind("seconds", 0, 59, &[]);
const KINDS: [Kind; 5] = [
    kind("minute", 0, 59, &[]),
    kind("hour", 0, 23, &[]),
    kind("day of month", 1, 31, &[]),
    kind("month", 1, 12, MONTHS),
    kind("day of week", 0, 7, WEEKDAYS),
];

/// The values that a field matches, as a bit set: bit 5 is set if the field matches 5.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Field {
    values: u64,
    /// Whether the field is exactly `*`. If neither the day of the month nor the weekday is `*`, a date has to match only one of them.
    star: bool,
}

/// The six fields of a cron expression.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Fields {
    seconds: Field,
    minutes: Field,
    hours: Field,
    days: Field,
    months: Field,
    weekdays: Field,
}

/// The values that each field of a cron pattern matches, in ascending order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldValues {
    pub seconds: Vec<usize>,
    pub minutes: Vec<usize>,
    pub hours: Vec<usize>,
    /// `None` for `*`. If neither `days` nor `weekdays` is `*`, a date has to match only one of them.
    pub days: Option<Vec<usize>>,
    pub months: Vec<usize>,
    /// 1 is Monday and 7 is Sunday. `None` for `*`.
    pub weekdays: Option<Vec<usize>>,
}

/// Expands a shortcut such as `@daily`. Returns any other text unchanged.
fn expand_shortcut(text: &str) -> &str {
    let known = SHORTCUTS.iter().find(|(name, _)| name.eq_ignore_ascii_case(text.trim()));
    known.map_or(text, |(_, meaning)| meaning)
}

/// Parses an expression with five or six fields, or a shortcut.
pub(super) fn parse(text: &str) -> Result<Fields, InvalidPattern> {
    let parts: Vec<&str> = expand_shortcut(text).split_whitespace().collect();
    let (seconds, rest) = match parts.len() {
        5 => (Field { values: 1, star: false }, &parts[..]),
        6 => (field(parts[0], &SECONDS)?, &parts[1..]),
        _ => {
            return Err(InvalidPattern(
                "Cron expression must have 5 fields, or 6 fields with leading seconds".to_owned(),
            ));
        }
    };
    let [minute, hour, day, month, weekday] = &KINDS;
    Ok(Fields {
        seconds,
        minutes: field(rest[0], minute)?,
        hours: field(rest[1], hour)?,
        days: field(rest[2], day)?,
        months: field(rest[3], month)?,
        weekdays: field(rest[4], weekday)?,
    })
}

impl Fields {
    /// Returns whether no date in any year matches, as with February 30.
    pub(super) fn never_matches(&self) -> bool {
        let first_day = self.days.values.trailing_zeros();
        let is_long_enough = |(at, days): (usize, &u32)| self.months.values >> (at + 1) & 1 == 1 && *days >= first_day;
        self.weekdays.star && !MONTH_DAYS.iter().enumerate().any(is_long_enough)
    }

    /// Returns whether the pattern matches every hour or every minute, which makes it an interval instead of a time of day.
    pub(super) fn interval(&self) -> bool {
        self.hours.values == all(&KINDS[1]) || self.minutes.values == all(&KINDS[0])
    }

    /// Returns the number of occurrences in a matching minute, hour and day.
    pub(super) fn frequencies(&self) -> [u64; 3] {
        let [seconds, minutes, hours] =
            [self.seconds, self.minutes, self.hours].map(|field| u64::from(field.values.count_ones()));
        [seconds, seconds * minutes, seconds * minutes * hours]
    }

    pub(super) fn values(&self) -> FieldValues {
        let from_monday = (1..=7).filter(|day| self.weekdays.values >> (day % 7) & 1 == 1).collect();
        FieldValues {
            seconds: self.seconds.list(),
            minutes: self.minutes.list(),
            hours: self.hours.list(),
            days: (!self.days.star).then(|| self.days.list()),
            months: self.months.list(),
            weekdays: (!self.weekdays.star).then_some(from_monday),
        }
    }

    /// Returns the equivalent cron expression that uses only `*` and lists of numbers.
    pub(super) fn normalized(&self) -> String {
        let Fields { seconds, minutes, hours, days, months, weekdays } = self;
        [seconds, minutes, hours, days, months, weekdays].map(Field::normalized).join(" ")
    }
}

impl Field {
    fn normalized(&self) -> String {
        if self.star {
            return "*".to_owned();
        }
        self.list().iter().map(usize::to_string).collect::<Vec<_>>().join(",")
    }

    fn list(&self) -> Vec<usize> {
        (0..64).filter(|value| self.values >> value & 1 == 1).collect()
    }
}

fn all(kind: &Kind) -> u64 {
    (kind.min..=kind.max).fold(0, |values, value| values | 1 << value)
}

fn field(text: &str, kind: &Kind) -> Result<Field, InvalidPattern> {
    let mut field = Field { values: 0, star: text == "*" };
    for item in text.split(',') {
        let (range, step) = match item.split_once('/') {
            Some((range, step)) => (
                range,
                Some(
                    number(step)
                        .filter(|step| *step > 0)
                        .ok_or_else(|| invalid(text, kind, "a step must be a number of at least 1"))?,
                ),
            ),
            None => (item, None),
        };
        let (first, last) = if range == "*" {
            (kind.min, kind.max)
        } else if let Some((first, last)) = range.split_once('-') {
            (value(first, text, kind)?, value(last, text, kind)?)
        } else {
            let first = value(range, text, kind)?;
            match step {
                Some(_) if kind.name == SECONDS.name => {
                    return Err(invalid(text, kind, "steps require a wildcard or range"));
                }
                Some(_) => (first, kind.max),
                None => (first, first),
            }
        };
        if first > last {
            return Err(invalid(text, kind, "range start must not exceed range end"));
        }
        for value in (first..=last).step_by(step.unwrap_or(1) as usize) {
            field.values |= 1 << value;
        }
    }
    if kind.max == 7 {
        // 7 also means Sunday.
        field.values = (field.values | field.values >> 7 & 1) & 0x7f;
    }
    Ok(field)
}

/// Parses digits only, with no sign or whitespace. Returns `u32::MAX` on overflow, which is out of range for every field.
fn number(text: &str) -> Option<u32> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| text.parse().unwrap_or(u32::MAX))
}

fn value(text: &str, field: &str, kind: &Kind) -> Result<u32, InvalidPattern> {
    let names =
        kind.names.iter().position(|name| name.eq_ignore_ascii_case(text) || name[..3].eq_ignore_ascii_case(text));
    let found = names.map(|at| at as u32 + kind.min).or_else(|| number(text));
    found
        .filter(|found| (kind.min..=kind.max).contains(found))
        .ok_or_else(|| invalid(field, kind, &format!("values must be between {} and {}", kind.min, kind.max)))
}

fn invalid(text: &str, kind: &Kind, reason: &str) -> InvalidPattern {
    InvalidPattern(format!("Invalid cron {} field \"{}\": {reason}", kind.name, truncated(text)))
}
