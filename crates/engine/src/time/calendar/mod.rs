//! Calendar patterns: which moments a cron text names, in which time zone (docs/queues.md, "Schedules").
//!
//! The grammar is bunqueue's and is read in `calendar/fields.rs`. The search through the calendar is a library's; which
//! moments a time of day means where the clock is changed is decided here, as bunqueue decides it:
//!
//! - Of the times that do not exist that day (the clock went ahead) the first comes later by as much as the clock went ahead,
//!   unless another comes before that.
//! - A time that exists twice (the clock went back) comes once, the first time; but both times where every hour or every
//!   minute is meant, for these patterns mean an interval.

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

/// Longest time by which a zone's clock is set ahead or back; the longest of today is two hours.
const CLOCK_CHANGE_MAX: TimeDelta = TimeDelta::hours(3);
/// Times of day checked for one answer: every second of such a change, twice.
const STEPS_MAX: usize = 2 * 3 * 3_600;
/// Longest text in bytes; all that is useful is far shorter.
const TEXT_MAX: usize = 1_024;

/// A cron text and the name of the zone it is meant in. Equal when both texts are.
#[derive(Clone)]
pub struct Pattern {
    text: Arc<str>,
    zone: Option<Arc<str>>,
    search: Arc<Search>,
}

/// What is prepared once for each pattern.
struct Search {
    cron: Cron,
    fields: fields::Fields,
    /// Every hour or every minute is meant.
    interval: bool,
    /// The occurrences in a matching minute, hour and day.
    frequencies: [u64; 3],
}

/// Why a text is no pattern; `Display` is what clients are told, without the words before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadPattern(String);

impl fmt::Display for BadPattern {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl Pattern {
    /// The pattern of a text. Without a zone the broker's own is meant; whether there is one of that name is for
    /// [`Pattern::check`] to say.
    ///
    /// # Errors
    /// The text is none, or no moment ever fits it.
    pub fn parse(text: &str, zone: Option<&str>) -> Result<Pattern, BadPattern> {
        if text.len() > TEXT_MAX {
            return Err(BadPattern(format!("Cron expression must have at most {TEXT_MAX} characters")));
        }
        let fields = fields::read(text)?;
        if fields.never() {
            return Err(BadPattern("Cron expression has no future occurrences".to_owned()));
        }
        let parser = CronParser::builder().seconds(Seconds::Required).year(Year::Disallowed).build();
        let cron = parser.parse(&fields.normal()).map_err(|why| BadPattern(why.to_string()))?;
        let search = Arc::new(Search { cron, fields, interval: fields.interval(), frequencies: fields.frequencies() });
        Ok(Pattern { text: Arc::from(text), zone: zone.map(Arc::from), search })
    }

    /// The text as it was given.
    pub fn text(&self) -> &Arc<str> {
        &self.text
    }

    /// The zone's name as it was given.
    pub fn zone(&self) -> Option<&Arc<str>> {
        self.zone.as_ref()
    }

    /// Whether its zone is known.
    ///
    /// # Errors
    /// It is not.
    pub fn check(&self, zones: &Zones) -> Result<(), BadPattern> {
        self.zone.as_ref().map_or(Ok(()), |name| zones.check(name))
    }

    /// Returns the values that each field matches, with ranges, steps and names expanded.
    pub fn values(&self) -> FieldValues {
        self.search.fields.values()
    }

    /// The first moment after `after`, in whole seconds; none when the calendar ends before it. It is the same from wherever one
    /// looks, as long as no moment lies in between.
    pub fn next(&self, after: Timestamp, zones: &Zones) -> Option<Timestamp> {
        // A name that was known when it was saved may be missing on another machine.
        let named = self.zone.as_ref().and_then(|name| zones.find(name));
        let next = self.next_second(after.0.div_euclid(1_000), named.as_ref().unwrap_or(&zones.own.rules));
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
        // Times of day that the clock will pass a second time, or that it passed by, lie before the time of day that it is now.
        let around = [Some(utc), utc.checked_sub_signed(CLOCK_CHANGE_MAX), utc.checked_add_signed(CLOCK_CHANGE_MAX)];
        let lowest = around.into_iter().flatten().filter_map(shift).min()?;
        let mut time = utc.naive_utc().checked_add_signed(TimeDelta::seconds(lowest.into()))?;
        let (mut best, first_after_gap): (Option<i64>, _) = (None, OnceCell::new());
        for _ in 0..STEPS_MAX {
            let Ok(next) = self.search.cron.find_next_occurrence(&time, false) else { break };
            time = next;
            let (moments, is_last) = self.moments(zone, time, after, &first_after_gap);
            best = moments.into_iter().flatten().chain(best).min();
            if is_last {
                break;
            }
        }
        best
    }

    /// The moments after `after` that a time of day means, and whether every later time of day means later ones.
    fn moments(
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
            // The clock went ahead over it: it is read with the difference to UTC from before. Of these the first counts, so once
            // the clock is past the change, only what is in the minute of that one is left to come.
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

/// When the clock was changed last, at this moment or before.
fn change_before(zone: &TimeZone, at: i64) -> i64 {
    let until = jiff::Timestamp::from_second(at.saturating_add(1)).ok();
    let change = until.and_then(|until| zone.preceding(until).next());
    change.map_or(i64::MAX, |change| change.timestamp().as_second())
}

/// A client's text, as much of it as an error needs.
fn shortened(text: &str) -> String {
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

/// A pattern as it is stored.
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
