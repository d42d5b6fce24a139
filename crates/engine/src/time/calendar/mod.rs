//! Cron patterns and their occurrences in a time zone (docs/protocol.md, "Schedules").
//!
//! The grammar is bunqueue's and is parsed in `calendar/fields.rs`. A library searches the calendar. This module resolves local times
//! around clock changes, in the same way as bunqueue:
//!
//! - If the clock moves forward, the first skipped occurrence is delayed by the size of the change, unless another occurrence
//!   comes before that.
//! - If the clock moves back, a repeated local time occurs only the first time. Patterns that match every hour or every minute
//!   are intervals, so they occur both times.

mod fields;
pub(crate) mod zones;

use crate::time::{Millis, Timestamp};
use chrono::{DateTime, NaiveDateTime, TimeDelta};
use croner::Cron;
use croner::parser::{CronParser, Seconds, Year};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cell::OnceCell;
use std::fmt;
use std::sync::Arc;

pub use fields::FieldValues;
pub use zones::{Zone, Zones};

/// The largest supported clock change in either direction. The largest in use today is two hours.
const CLOCK_CHANGE_MAX: TimeDelta = TimeDelta::hours(3);
/// Maximum number of local times checked in one search: twice the number of seconds in the largest clock change.
const STEPS_MAX: usize = 2 * 3 * 3_600;
/// Maximum length of an expression in bytes. Useful expressions are far shorter.
const TEXT_MAX: usize = 1_024;

/// A cron expression and the name of its time zone. Two patterns are equal if both strings are equal.
#[derive(Clone)]
pub struct Pattern {
    text: Arc<str>,
    zone: Option<Arc<str>>,
    search: Arc<Search>,
}

/// Search data that is computed once per pattern.
struct Search {
    cron: Cron,
    fields: fields::Fields,
    /// Whether the pattern matches every hour or every minute.
    interval: bool,
    /// The number of occurrences in a matching minute, hour and day.
    frequencies: [u64; 3],
}

/// Why a pattern is invalid. `Display` produces the message for clients, without its prefix.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidPattern(String);

impl Pattern {
    /// Parses a cron expression. Without a `zone`, the broker's time zone applies. The zone name is validated separately, by
    /// [`Pattern::check`].
    ///
    /// # Errors
    /// Returns an error if the expression is invalid or can never match.
    pub fn parse(text: &str, zone: Option<&str>) -> Result<Pattern, InvalidPattern> {
        if text.len() > TEXT_MAX {
            return Err(InvalidPattern(format!("Cron expression must have at most {TEXT_MAX} characters")));
        }
        let fields = fields::parse(text)?;
        if fields.never_matches() {
            return Err(InvalidPattern("Cron expression has no future occurrences".to_owned()));
        }
        let parser = CronParser::builder().seconds(Seconds::Required).year(Year::Disallowed).build();
        let cron = parser.parse(&fields.normalized()).map_err(|reason| InvalidPattern(reason.to_string()))?;
        let search = Arc::new(Search { cron, fields, interval: fields.interval(), frequencies: fields.frequencies() });
        Ok(Pattern { text: Arc::from(text), zone: zone.map(Arc::from), search })
    }

    /// Returns the expression as the client sent it.
    pub fn text(&self) -> &Arc<str> {
        &self.text
    }

    /// Returns the time zone name as the client sent it.
    pub fn zone(&self) -> Option<&Arc<str>> {
        self.zone.as_ref()
    }

    /// Checks that the pattern's time zone exists.
    ///
    /// # Errors
    /// Returns an error if the zone is unknown.
    pub fn check(&self, zones: &Zones) -> Result<(), InvalidPattern> {
        self.zone.as_ref().map_or(Ok(()), |name| zones.check(name))
    }

    /// Returns the values that each field matches, with ranges, steps and names expanded.
    pub fn values(&self) -> FieldValues {
        self.search.fields.values()
    }

    /// Returns the first occurrence after `after`, on a whole second, or `None` if the calendar ends first. The result is the same for
    /// every `after` between two consecutive occurrences.
    pub fn next(&self, after: Timestamp, zones: &Zones) -> Option<Timestamp> {
        // A zone that existed when the pattern was saved may be missing on another machine.
        let named = self.zone.as_ref().and_then(|name| zones.find(name));
        let next = self.next_second(after.0.div_euclid(1_000), named.as_ref().unwrap_or(&zones.default_zone.rules));
        next.map(|second| Timestamp(second.saturating_mul(1_000)))
    }

    /// Returns an upper bound of the occurrences in any period of this length, ignoring daylight saving time.
    pub(crate) fn runs_within(&self, period: Millis) -> u64 {
        let [per_minute, per_hour, per_day] = self.search.frequencies;
        let bound = |unit_ms: u64, runs: u64| (period.0.unsigned_abs() / unit_ms + 1) * runs;
        bound(1_000, 1).min(bound(60_000, per_minute)).min(bound(3_600_000, per_hour)).min(bound(86_400_000, per_day))
    }

    fn next_second(&self, after: i64, zone: &TimeZone) -> Option<i64> {
        let utc = DateTime::from_timestamp(after, 0)?;
        let shift = |at: DateTime<chrono::Utc>| {
            let at = jiff::Timestamp::from_second(at.timestamp()).ok()?;
            Some(zone.to_offset(at).seconds())
        };
        // Start from the lowest nearby offset, because repeated and skipped local times can precede the current local time.
        let around = [Some(utc), utc.checked_sub_signed(CLOCK_CHANGE_MAX), utc.checked_add_signed(CLOCK_CHANGE_MAX)];
        let lowest = around.into_iter().flatten().filter_map(shift).min()?;
        let mut time = utc.naive_utc().checked_add_signed(TimeDelta::seconds(lowest.into()))?;
        let (mut best, first_after_gap): (Option<i64>, _) = (None, OnceCell::new());
        for _ in 0..STEPS_MAX {
            let Ok(next) = self.search.cron.find_next_occurrence(&time, false) else { break };
            time = next;
            let (times, is_last) = self.instants(zone, time, after, &first_after_gap);
            best = times.into_iter().flatten().chain(best).min();
            if is_last {
                break;
            }
        }
        best
    }

    /// Returns the instants after `after` that a local time maps to, and whether all later local times map to later instants.
    fn instants(
        &self,
        zone: &TimeZone,
        time: NaiveDateTime,
        after: i64,
        first_after_gap: &OnceCell<Option<i64>>,
    ) -> ([Option<i64>; 2], bool) {
        let local = time.and_utc().timestamp();
        let Ok(shown) = jiff::Timestamp::from_second(local) else { return ([None; 2], true) };
        let later = |offset: Offset| Some(local - i64::from(offset.seconds())).filter(|at| *at > after);
        match zone.to_ambiguous_timestamp(Offset::UTC.to_datetime(shown)).offset() {
            AmbiguousOffset::Unambiguous { offset } => ([later(offset), None], later(offset).is_some()),
            AmbiguousOffset::Fold { before, after: second } => {
                ([later(before), later(second).filter(|_| self.search.interval)], later(before).is_some())
            }
            // The clock skipped this time, so use the UTC offset from before the change. Only the first skipped occurrence counts, so
            // after the change, only occurrences in the same minute as that one remain.
            AmbiguousOffset::Gap { before, .. } => {
                let at = later(before).filter(|at| {
                    let change = change_before(zone, *at);
                    let first = || first_after_gap.get_or_init(|| self.next_second(change - 1, zone));
                    after < change || first().is_some_and(|first| first.div_euclid(60) == at.div_euclid(60))
                });
                ([at, None], false)
            }
        }
    }
}

/// Returns the time of the last clock change at or before `at`.
fn change_before(zone: &TimeZone, at: i64) -> i64 {
    let until = jiff::Timestamp::from_second(at.saturating_add(1)).ok();
    let change = until.and_then(|until| zone.preceding(until).next());
    change.map_or(i64::MAX, |change| change.timestamp().as_second())
}

/// Truncates client input for use in an error message.
fn truncated(text: &str) -> String {
    text.chars().take(80).collect()
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        self.text == other.text && self.zone == other.zone
    }
}

impl fmt::Debug for Pattern {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:?} in {:?}", self.text, self.zone)
    }
}

/// The serialized form of a pattern.
#[derive(Serialize, Deserialize)]
struct Stored {
    text: Arc<str>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    zone: Option<Arc<str>>,
}

impl Serialize for Pattern {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        Stored { text: self.text.clone(), zone: self.zone.clone() }.serialize(to)
    }
}

impl<'de> Deserialize<'de> for Pattern {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Pattern, D::Error> {
        let Stored { text, zone } = Stored::deserialize(from)?;
        Pattern::parse(&text, zone.as_deref()).map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
#[path = "calendar_tests.rs"]
mod calendar_tests;
