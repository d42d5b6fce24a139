//! Parses the numbers, durations and timestamps in a filter, and compares rows with them.

use crate::api::view::ApiError;
use crate::query::filter::{Kind, bad_term};
use crate::text::duration::{DurationError, parse_duration, ungrouped};
use std::ops::RangeInclusive;

/// A comparison with a range of values, such as all the milliseconds of a day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Comparison {
    operator: Operator,
    first: i64,
    last: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Less,
    AtMost,
    Equal,
    AtLeast,
    Greater,
}

impl Comparison {
    pub fn matches(self, number: i64) -> bool {
        match self.operator {
            Operator::Less => number < self.first,
            Operator::AtMost => number <= self.last,
            Operator::Equal => (self.first..=self.last).contains(&number),
            Operator::AtLeast => number >= self.first,
            Operator::Greater => number > self.last,
        }
    }
}

/// Joins list items where the comma between them belongs to a number, as in `>1,000` or `<1,5s`.
pub fn rejoin_numbers(name: &str, kind: Kind, items: impl Iterator<Item = String>) -> Result<Vec<String>, ApiError> {
    let mut values: Vec<String> = Vec::new();
    for item in items {
        let Some(last) = values.last_mut().filter(|last| last.ends_with(|c: char| c.is_ascii_digit())) else {
            values.push(item);
            continue;
        };
        let joined = format!("{last},{item}");
        let is_grouped = ungrouped(joined.trim_start_matches(['<', '>', '=', '-'])).is_some();
        let is_one_number = last.starts_with(['<', '>']) || last.contains(',') || item.starts_with('0');
        match kind {
            // In a list of durations, a comma after a digit is part of a number.
            Kind::Duration => *last = joined,
            Kind::Number if is_grouped && is_one_number => *last = joined,
            Kind::Number if is_grouped => {
                let advice = format!("Write {last}{item} for one number, or {last},={item} for either of two.");
                return Err(bad_term(name, &format!("{joined:?} is ambiguous. {advice}")));
            }
            _ => values.push(item),
        }
    }
    Ok(values)
}

pub fn parse_comparison(name: &str, value: &str, kind: Kind) -> Result<Comparison, ApiError> {
    const OPERATORS: [(&str, Operator); 5] = [
        ("<=", Operator::AtMost),
        (">=", Operator::AtLeast),
        ("<", Operator::Less),
        (">", Operator::Greater),
        ("=", Operator::Equal),
    ];
    let found = OPERATORS.iter().find_map(|(sign, operator)| Some((value.strip_prefix(sign)?, *operator)));
    let (rest, operator) = found.unwrap_or((value, Operator::Equal));
    let range = match kind {
        Kind::Timestamp => parse_period(name, rest)?,
        Kind::Duration => parse_millis(name, rest).map(|ms| ms..=ms)?,
        _ => parse_number(name, rest).map(|number| number..=number)?,
    };
    Ok(Comparison { operator, first: *range.start(), last: *range.end() })
}

fn parse_number(name: &str, text: &str) -> Result<i64, ApiError> {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    // A point may be a decimal point, so it is not accepted as a thousands separator.
    let grouped = || Some(sign * ungrouped(digits).filter(|_| !text.contains('.'))?.parse::<i64>().ok()?);
    let number = text.parse().ok().or_else(grouped);
    number.ok_or_else(|| bad_term(name, &format!("{text:?} is not a whole number. Example: {name}:>100")))
}

fn parse_millis(name: &str, text: &str) -> Result<i64, ApiError> {
    parse_duration(text).map(u64::cast_signed).map_err(|error| match error {
        DurationError::Syntax => {
            bad_term(name, &format!("{text:?} is not a duration. Example: {name}:<10s, with ms, s, m, h or d."))
        }
        _ => bad_term(name, &format!("{text:?} must be {}.", error.expected())),
    })
}

/// Parses a date, a time with minutes or a full timestamp into the Unix milliseconds that it covers. Without an offset,
/// the text is in UTC; the UI appends its own offset.
fn parse_period(name: &str, text: &str) -> Result<RangeInclusive<i64>, ApiError> {
    const DATE: usize = "2026-12-24".len();
    const MINUTE: usize = "2026-12-24T03:00".len();
    let offset_at = text.get(DATE..).and_then(|time| time.find(['Z', 'z', '+', '-']));
    let (local, offset) = offset_at.map_or((text, "Z"), |at| text.split_at(DATE + at));
    let (padding, length) = match local.len() {
        DATE => ("T00:00:00", 86_400_000),
        MINUTE => (":00", 60_000),
        _ => ("", 1),
    };
    let start =
        onceover_wire::timestamp::from_text(format!("{local}{padding}{offset}").as_bytes()).ok_or_else(|| {
            bad_term(
                name,
                &format!("{text:?} is not a date or time. Example: {name}:>=2026-12-24 or {name}:>=2026-12-24T03:00"),
            )
        })?;
    Ok(start..=start + length - 1)
}
