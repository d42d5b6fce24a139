//! Descriptions of intervals and cron patterns.

use super::*;

fn check(table: &[(&str, &str)]) {
    for (pattern, text) in table {
        assert_eq!(describe(&Timing::Calendar(Pattern::parse(pattern, None).unwrap())), *text, "{pattern}");
    }
}

#[test]
fn an_interval_with_one_unit_is_spelled_out() {
    let table =
        [(3_600_000, "Every hour"), (30_000, "Every 30 seconds"), (90_000, "Every 1m 30s"), (500, "Every 500ms")];
    for (millis, text) in table {
        assert_eq!(describe(&Timing::Every(Millis(millis))), text);
    }
}

#[test]
fn times_of_day_and_weekdays() {
    check(&[
        ("0 3 * * *", "Daily at 03:00"),
        ("30 15 9 * * *", "Daily at 09:15:30"),
        ("30 9,17 * * *", "Daily at 09:30 and 17:30"),
        ("0 9 * * 1-5", "Weekdays at 09:00"),
        ("0 9 * * MON-friday", "Weekdays at 09:00"),
        ("0 9 * * 0,6", "Weekends at 09:00"),
        ("0 9 * * 7", "Sundays at 09:00"),
        ("0 9 * * sun,wed,fri", "Wednesdays, Fridays and Sundays at 09:00"),
        ("0 9 * * 1-4", "Mondays through Thursdays at 09:00"),
        ("0 9 * * 0-6", "Daily at 09:00"),
        ("0 9 * jun-aug 1", "Mondays at 09:00 in June through August"),
    ]);
}

#[test]
fn days_of_the_month() {
    check(&[
        ("0 0 1,15 * *", "At 00:00 on the 1st and 15th of each month"),
        ("0 0 2,5-7,11,23 * *", "At 00:00 on the 2nd, 5th through 7th, 11th and 23rd of each month"),
        ("0 0 31 * *", "At 00:00 on the 31st of the month"),
        ("0 0 1 */3 *", "At 00:00 on the 1st of January, April, July and October"),
    ]);
}

#[test]
fn a_date_matches_either_the_day_of_the_month_or_the_weekday() {
    check(&[
        ("0 0 13 * fri", "At 00:00 on the 13th of each month and on Fridays"),
        ("0 0 13 3 fri", "At 00:00 on the 13th of March and on Fridays in March"),
        ("0 0 1-31 * fri", "Daily at 00:00"),
    ]);
}

#[test]
fn evenly_spaced_runs() {
    check(&[
        ("* * * * * *", "Every second"),
        ("*/10 * * * * *", "Every 10 seconds"),
        ("* * * * *", "Every minute"),
        ("*/5 * * * *", "Every 5 minutes"),
        ("0 */6 * * *", "Every 6 hours"),
        ("15,45 * * * *", "Every hour at :15 and :45"),
        ("30 9-17 * * *", "Every hour from 09:30 to 17:30"),
        ("*/15 9-17 * * 1-5", "Every 15 minutes from 09:00 to 17:45 on weekdays"),
        ("* 9,14 * * *", "Every minute from 09:00 to 09:59 and from 14:00 to 14:59"),
    ]);
}

#[test]
fn uneven_steps_are_not_called_an_interval() {
    check(&[
        ("*/45 * * * *", "Every hour at :00 and :45"),
        ("5/10 * * * *", "At minutes 5, 15, 25, 35, 45 and 55 of every hour"),
        ("0 */5 * * *", "At minute 0 of hours 0, 5, 10, 15 and 20"),
        ("30 * * * * *", "At second 30 of every minute"),
        ("* 5 * * * *", "Every second of minute 5 of every hour"),
    ]);
}

#[test]
fn shortcuts() {
    check(&[
        ("@hourly", "Every hour"),
        (" @Midnight ", "Daily at 00:00"),
        ("@weekly", "Sundays at 00:00"),
        ("@monthly", "At 00:00 on the 1st of each month"),
        ("@yearly", "At 00:00 on the 1st of January"),
    ]);
}

#[test]
fn another_librarys_pattern_is_described_only_if_its_meaning_is_certain() {
    assert_eq!(describe_pattern("0 0 9 ? * MON-FRI").as_deref(), Some("Weekdays at 09:00"));
    for pattern in ["0 0 L * *", "0 0 * * 1#2", "0 0 */1 * 1", "0 0 5 * 0-7", "RRULE:FREQ=DAILY", ""] {
        assert_eq!(describe_pattern(pattern), None, "{pattern}");
    }
}
