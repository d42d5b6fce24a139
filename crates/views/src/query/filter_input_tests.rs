//! Tests for filters as people type and paste them.

use super::*;
use crate::payload;
use crate::query::filter_choices::{DECISION, STATE};

const FIELDS: Fields<&str> = &[
    ("queue", Kind::Text, "mails"),
    ("name", Kind::Text, "Ada's welcome"),
    ("state", STATE, "waiting"),
    ("decision", DECISION, "existing.key"),
    ("added", Kind::Timestamp, ""),
];
const DATA: &str =
    r#"{"user": "Zoe Li", "n": 42, "tags": ["a", -7], "to": {"ok": true, "at": null, "x": 1.5}, "e": {}, "z": "n"}"#;
/// 2026-12-24T09:30:15Z
const ADDED: i64 = 1_798_104_615_000;

/// A job whose payload is MessagePack, as on the local broker, or JSON text, as on a remote server.
struct Job {
    is_local: bool,
}

impl Row<&str> for Job {
    fn text(&self, value: &str, predicate: &mut dyn FnMut(&str) -> bool) -> bool {
        predicate(value)
    }

    fn number(&self, _: &str) -> Option<i64> {
        Some(ADDED)
    }

    fn has_word(&self, word: &Needle) -> bool {
        let in_data = match self.is_local {
            true => payload::contains(&payload::parse(DATA, None).unwrap(), word),
            false => payload::search::json_contains(&DATA.into(), word),
        };
        in_data || word.is_in(b"Ada's welcome") || word.is_in(b"order:7")
    }
}

fn check(matching: &[&str], others: &[&str]) {
    for (texts, expected) in [(matching, true), (others, false)] {
        for (text, is_local) in texts.iter().flat_map(|text| [(text, true), (text, false)]) {
            let filter = Filter::parse(text, FIELDS).unwrap();
            assert_eq!(filter.accepts(&Job { is_local }), expected, "{text}, local: {is_local}");
        }
    }
}

#[test]
fn single_and_typographic_quotes() {
    check(
        &[
            "“Ada's welcome”",
            "queue:'mails'",
            "queue:‘a’,‘mails’",
            "name:'Ada's welcome'",
            "„zoe li“",
            "Ada's",
            "-'li zoe'",
        ],
        &["“welcome Ada”", "'Ada", "queue:\"'mails'\""],
    );
}

#[test]
fn fields_pasted_from_a_payload() {
    check(
        &[r#""n":42"#, r#""user": "zoe li","#, r#"{"n":42,"ok":true}"#, "'x': 1.5", r#"-"n": 4"#, DATA],
        &[
            r#""n":4"#,
            r#""order":7"#,
            r#""user": "Zoe""#,
            r#""a": -7"#,
            r#""ok": false"#,
            r#"{"n": 42, "x": 1}"#,
            r#""n":42 queue:a,b"#,
        ],
    );
}

#[test]
fn fields_as_other_programs_print_them() {
    let spellings = [
        r#""n" : N"#,
        "\u{feff}\"n\":\u{a0}N;\r\n",
        "“n”：N",
        r#"{\"n\":N}"#,
        r#"}, [{"\u006e": N.0}],"#,
        "{ n: N, user: 'Zoe Li' }",
        "{'n': N, 'to': {'ok': True, 'x': 1.50",
    ];
    for text in spellings {
        check(&[&text.replace('N', "42")], &[&text.replace('N', "4")]);
    }
}

#[test]
fn empty_and_nested_values_are_compared() {
    check(
        &[r#""e": {}"#, r#""tags": ["a", -7]"#, r#""to": {"at": None}"#, r#""to": {"#, r#""user":"#],
        &[r#""user": """#, r#""to": {}"#, r#""tags": []"#, r#""tags": [42]"#, r#""to": {"n": 42}"#, r#""use":"#],
    );
}

#[test]
fn a_malformed_field_is_an_error_in_a_filter_and_among_plain_words() {
    let nested = format!(r#""n": {}1"#, "[".repeat(10_000));
    for text in [r#""n": "4"#, r#"n": 4"#, r#""n": 1,000"#, r#"{"n": }"#, r#"-{"n": 1, "x": 2}"#, &nested] {
        assert!(Filter::parse(text, FIELDS).is_err(), "{text}");
        assert!(Filter::parse("", FIELDS).unwrap().with_words(text).is_err(), "{text}");
    }
}

#[test]
fn plain_words_match_decoded_text() {
    let stored = r#"{"a":"M\u00dcller \ud83d\ude00 a\/b C:\\new \"x\"","lone":"\ud83d","cut":"\u00"#.into();
    let finds = |word| payload::search::json_contains(&stored, &Needle::plain(word).unwrap());
    for word in ["müller", "😀", "a/b", r"C:\new", r"C:\\new", r"M\u00fcller", "\"x\"", r"\ud83d"] {
        assert!(finds(word), "{word}");
    }
    assert!(!finds("00dc") && !finds("m*r"));
}

#[test]
fn a_truncated_number_does_not_match_its_start() {
    let filter = Filter::parse(r#""n": 4"#, FIELDS).unwrap();
    let finds = |text: &str| payload::search::json_contains(&text.into(), filter.words().next().unwrap());
    assert!(finds(r#"{"n":4,"#) && !finds(r#"{"n":4"#));
}

#[test]
fn every_digit_of_a_long_decimal_counts() {
    let finds = |term: &str, number: &str| {
        let filter = Filter::parse(&format!(r#""n": {term}"#), FIELDS).unwrap();
        let stored = format!(r#"{{"a": [1, -2, 3.5], "n": {number}}}"#);
        payload::search::json_contains(&stored.as_str().into(), filter.words().next().unwrap())
    };
    let numbers = ["1234567890.12345678901231", "1234567890.12345678901232", "1234567890.1234567"];
    for term in numbers {
        assert_eq!(numbers.map(|number| finds(term, number)), numbers.map(|number| number == term), "{term}");
    }
    assert!(finds("0.1", "0.10000000000000001") && finds("0.10000000000000001", "0.1"));
}

#[test]
fn times_get_the_offset_of_their_date() {
    use crate::query::filter_times::{TimeZone, with_utc_offsets};
    let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
    for (text, expected) in [
        ("added:Today,yesterday a", "added:2026-12-24+01:00,2026-12-23+01:00 a"),
        ("-time:>9:15 ended:<2026-07-01 10:00", "-time:>2026-12-24T09:15+01:00 ended:<2026-07-01T10:00+02:00"),
        (r#"added:2026-12-24T09:30Z "a added:today""#, r#"added:2026-12-24T09:30Z "a added:today""#),
    ] {
        assert_eq!(with_utc_offsets(text, ADDED, &zone), expected);
    }
}

#[test]
fn wildcards_and_ellipses_in_words() {
    check(
        &["welc*", "*come", "ada*come", "…lcome", "Ada…come", "*"],
        &["come*ada", "user*tags", "tru", "{", "\"welc*\""],
    );
}

#[test]
fn a_date_or_minute_covers_its_whole_period() {
    check(
        &[
            "added:2026-12-24",
            "added:>=2026-12-24",
            "added:<=2026-12-24",
            "added:2026-12-24T10:30+01:00",
            "added:2026-12-23-10:00",
        ],
        &["added:>2026-12-24", "added:<2026-12-24", "added:>2026-12-24T09:30", "added:2026-12-24T09:30:14Z"],
    );
    for text in ["added:24.12.2026", "added:2026-13-01", "added:2026-12-2é", "added:today"] {
        assert!(Filter::parse(text, FIELDS).unwrap_err().message.contains("is not a date or time"), "{text}");
    }
}

#[test]
fn an_unknown_choice_lists_the_valid_ones() {
    check(&["state:wait*", "state:WAITING,failed", "decision:existing.key"], &["state:failed", "decision:returned"]);
    let error = |text| Filter::parse(text, FIELDS).unwrap_err().message;
    assert!(error("state:failed,wait").starts_with("state: unknown value \"wait\". Use one of: waiting, "));
    assert!(error("-decision:duplicate").contains("deduplicated"));
}

#[test]
fn a_field_that_a_server_does_not_report_is_refused() {
    let parse = |text| Filter::parse(text, FIELDS).unwrap().refuse_unreported(&["mails"]);
    assert_eq!(parse("-queue:a").unwrap_err().message, "queue: this field is available only on the local broker.");
    assert!(parse("queue name:a").is_ok());
}
