//! Describes when a schedule runs, such as "Weekdays at 09:00".

use crate::text::words::{join_list, period};
use onceover_engine::model::schedule::Timing;
use onceover_engine::time::Millis;
use onceover_engine::time::calendar::{FieldValues, Pattern};

const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
const WEEKDAYS: [&str; 7] = ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
/// Maximum number of times of day that are listed one by one.
const TIMES_MAX: usize = 4;

/// Describes a schedule's interval or cron pattern, without its time zone.
pub fn describe(timing: &Timing) -> String {
    match timing {
        Timing::Every(interval) => format!("Every {}", period(*interval)),
        Timing::Calendar(pattern) => describe_cron(&pattern.values()),
    }
}

/// Describes a pattern of BullMQ, Bull or a remote broker. Returns `None` for an extension such as `L` or `#`, and if the libraries
/// disagree about the meaning.
pub fn describe_pattern(text: &str) -> Option<String> {
    let cron = Pattern::parse(&text.replace('?', "*"), None).ok()?.values();
    // Some versions treat a field that lists every day as `*`, so that only the other field decides.
    if let (Some(days), Some(weekdays)) = (&cron.days, &cron.weekdays)
        && (days.len() >= 28 || weekdays.len() == 7)
    {
        return None;
    }
    Some(describe_cron(&cron))
}

fn describe_cron(cron: &FieldValues) -> String {
    let interval = interval(cron);
    let times = times_of_day(cron).filter(|_| interval.is_none());
    let has_times = times.is_some();
    let time = interval.or(times).unwrap_or_else(|| time_fields(cron));
    let months = (cron.months.len() < 12).then(|| list(&cron.months, |month| MONTHS[month - 1].to_owned()));
    let in_months = months.as_ref().map_or_else(String::new, |months| format!(" in {months}"));
    let on_days = |days: &[usize]| {
        let any_month = if days.iter().all(|day| *day <= 28) { "each month" } else { "the month" };
        format!("on the {} of {}", list(days, ordinal), months.as_deref().unwrap_or(any_month))
    };
    let (days, weekdays) = (cron.days.as_deref(), cron.weekdays.as_deref());
    let is_daily = days.is_some_and(|days| days.len() == 31) || weekdays.is_some_and(|days| days.len() == 7);
    let mut text = match if is_daily { (None, None) } else { (days, weekdays.map(weekday_names)) } {
        (None, None) if has_times => format!("daily {time}{in_months}"),
        (None, None) => format!("{time}{in_months}"),
        (None, Some(weekdays)) if has_times => format!("{weekdays} {time}{in_months}"),
        (None, Some(weekdays)) => format!("{time} on {weekdays}{in_months}"),
        (Some(days), None) => format!("{time} {}", on_days(days)),
        (Some(days), Some(weekdays)) => format!("{time} {} and on {weekdays}{in_months}", on_days(days)),
    };
    text[..1].make_ascii_uppercase();
    text
}

/// Describes evenly spaced runs, such as "every 5 minutes from 09:00 to 17:55".
fn interval(cron: &FieldValues) -> Option<String> {
    let (seconds, minutes, hours) = (&cron.seconds[..], &cron.minutes[..], &cron.hours[..]);
    let every = |seconds: usize| format!("every {}", period(Millis(seconds as i64 * 1_000)));
    let text = match (seconds, step(minutes, 60), step(hours, 24)) {
        ([0], Some(step), _) => every(step * 60),
        ([0], None, Some(step)) if minutes == [0] => return Some(every(step * 3_600)),
        ([0], None, Some(step)) if minutes.len() <= TIMES_MAX => {
            let past = join_list(minutes.iter().map(|minute| format!(":{minute:02}")), "and");
            return Some(format!("{} at {past}", every(step * 3_600)));
        }
        ([0], None, _) if minutes.len() == 1 && ranges(hours).len() == 1 && hours.len() > 2 => every(3_600),
        (_, Some(1), _) => every(step(seconds, 60)?),
        _ => return None,
    };
    if hours.len() == 24 {
        return Some(text);
    }
    let (first_minute, last_minute, last_second) = (*minutes.first()?, *minutes.last()?, *seconds.last()?);
    let spans = ranges(hours).into_iter().map(|(first, last)| {
        format!("from {} to {}", clock(first, first_minute, 0), clock(last, last_minute, last_second))
    });
    (spans.len() <= 2).then(|| format!("{text} {}", join_list(spans, "and")))
}

/// Lists a few times of day, such as "at 09:00 and 17:30".
fn times_of_day(cron: &FieldValues) -> Option<String> {
    let &[second] = &cron.seconds[..] else { return None };
    let times = cron.hours.iter().flat_map(|&hour| cron.minutes.iter().map(move |&minute| clock(hour, minute, second)));
    (cron.hours.len() * cron.minutes.len() <= TIMES_MAX).then(|| format!("at {}", join_list(times, "and")))
}

/// Describes any time of day field by field, such as "at minutes 5 through 10 of every hour".
fn time_fields(cron: &FieldValues) -> String {
    let field = |values: &[usize], unit: &str, all: usize| match values {
        _ if values.len() == all => format!("every {unit}"),
        [value] => format!("{unit} {value}"),
        _ => format!("{unit}s {}", list(values, |value| value.to_string())),
    };
    let parts = [
        (cron.seconds != [0]).then(|| field(&cron.seconds, "second", 60)),
        Some(field(&cron.minutes, "minute", 60)),
        (cron.minutes.len() < 60 || cron.hours.len() < 24).then(|| field(&cron.hours, "hour", 24)),
    ];
    let text = parts.into_iter().flatten().collect::<Vec<_>>().join(" of ");
    let smallest_unit = if cron.seconds == [0] { &cron.minutes } else { &cron.seconds };
    if smallest_unit.len() == 60 { text } else { format!("at {text}") }
}

/// Returns the distance between the values if they start at 0 and divide `cycle` evenly. `*/7` minutes do not.
fn step(values: &[usize], cycle: usize) -> Option<usize> {
    let step = *values.get(1)?;
    (step * values.len() == cycle && values.iter().enumerate().all(|(at, value)| *value == at * step)).then_some(step)
}

/// Returns the first and last value of each run of consecutive values.
fn ranges(values: &[usize]) -> Vec<(usize, usize)> {
    values.chunk_by(|a, b| a + 1 == *b).map(|run| (run[0], run[run.len() - 1])).collect()
}

/// Lists values by name, and shortens three or more consecutive values to a range.
fn list(values: &[usize], name: impl Fn(usize) -> String) -> String {
    let items = ranges(values).into_iter().flat_map(|(first, last)| match last - first {
        0 | 1 => (first..=last).map(&name).collect(),
        _ => vec![format!("{} through {}", name(first), name(last))],
    });
    join_list(items, "and")
}

fn weekday_names(days: &[usize]) -> String {
    match days {
        [1, 2, 3, 4, 5] => "weekdays".to_owned(),
        [6, 7] => "weekends".to_owned(),
        _ => list(days, |day| format!("{}s", WEEKDAYS[day % 7])),
    }
}

fn ordinal(day: usize) -> String {
    let suffix = match day {
        1 | 21 | 31 => "st",
        2 | 22 => "nd",
        3 | 23 => "rd",
        _ => "th",
    };
    format!("{day}{suffix}")
}

fn clock(hour: usize, minute: usize, second: usize) -> String {
    if second == 0 { format!("{hour:02}:{minute:02}") } else { format!("{hour:02}:{minute:02}:{second:02}") }
}

#[cfg(test)]
#[path = "schedule_tests.rs"]
mod schedule_tests;
