//! Formatting of durations, IDs and counts.

use super::*;

#[test]
fn durations_have_at_most_two_parts_and_always_a_unit() {
    let table = [
        (0, "0s"),
        (850, "850ms"),
        (2_049, "2s"),
        (2_449, "2.4s"),
        (41_900, "41s"),
        (188_000, "3m 8s"),
        (7_500_000, "2h 5m"),
        (259_200_000, "3d"),
        (446_400_000, "5d 4h"),
    ];
    for (ms, text) in table {
        assert_eq!(duration(Millis(ms)), text);
    }
    assert_eq!(duration(Millis(-5)), "0s");
}

#[test]
fn time_left_is_rounded_up() {
    let table = [
        (0, "100ms"),
        (1, "100ms"),
        (1_000, "1s"),
        (1_320, "1.4s"),
        (2_999, "3s"),
        (9_999, "10s"),
        (40_001, "41s"),
        (59_999, "1m"),
        (600_000, "10m"),
    ];
    for (ms, text) in table {
        assert_eq!(remaining_time(Millis(ms)), text);
    }
}

#[test]
fn settings_read_as_people_write_them() {
    let table = [
        (500, "500ms"),
        (1_500, "1.5s"),
        (1_550, "1,550ms"),
        (60_000, "1m"),
        (600_000, "10m"),
        (3_600_000, "1h"),
        (90_000, "1m 30s"),
        (3_601_000, "3,601s"),
        (86_460_000, "1,441m"),
    ];
    for (ms, text) in table {
        assert_eq!(exact_duration(Millis(ms)), text);
    }
}

#[test]
fn ages() {
    let table = [(-3, "just now"), (999, "just now"), (2_400, "2s ago"), (61_000, "1m 1s ago")];
    for (ms, text) in table {
        assert_eq!(ago(Millis(ms)), text);
    }
}

#[test]
fn generated_ids_are_shortened_custom_ids_are_not() {
    assert_eq!(short_id(&JobId::parse("0192f0c1-1111-7222-8333-4444b0a1b2c3")), "…a1b2c3");
    assert_eq!(short_id(&JobId::parse("order-123")), "`order-123`");
}

#[test]
fn direction_and_control_characters_are_shown() {
    assert_eq!(code("a\n\u{202e}b"), "`a␊\u{fffd}b`");
    assert_eq!(code("x` in `q`. It was released by `admin"), "`xˋ in ˋqˋ. It was released by ˋadmin`");
}

#[test]
fn long_texts_keep_both_ends() {
    let long = format!("{}{}", "ä".repeat(100_000), "b".repeat(200));
    assert_eq!(elide_middle(&long), Some(format!("{}…{}", "ä".repeat(200), "b".repeat(200))));
    assert_eq!(code(&long), format!("`{}…{}`", "ä".repeat(40), "b".repeat(40)));
    assert_eq!(code(&"ä".repeat(400)).chars().count(), 402);
    for length in [0, 1, 399, 400] {
        assert_eq!(elide_middle(&"ä".repeat(length)), None);
    }
    assert!(elide_middle(&"ä".repeat(401)).is_some());
}

#[test]
fn counts_are_grouped() {
    let table = [(0, "0"), (999, "999"), (1_000, "1,000"), (1_234_567, "1,234,567")];
    for (number, text) in table {
        assert_eq!(count(number), text);
    }
    assert_eq!(plural(1, "add"), "1 add");
    assert_eq!(plural(2_000, "add"), "2,000 adds");
}
