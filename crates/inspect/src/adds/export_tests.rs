//! Tests for the timestamp format and CSV escaping of exports.

use super::*;

#[test]
fn timestamps_sort_chronologically() {
    let texts = [0, 1, 500, 999, 1000, 61_500].map(|ms| format_timestamp(Timestamp(1_700_000_000_000 + ms)).unwrap());
    assert!(texts.is_sorted() && texts.iter().all(|text| text.len() == texts[0].len()), "{texts:?}");
    assert_eq!(texts[2], "2023-11-14T22:13:20.500Z");
}

#[test]
fn csv_cells_are_escaped() {
    let table = [
        ("plain", "plain"),
        ("a,b", "\"a,b\""),
        ("say \"hi\"", "\"say \"\"hi\"\"\""),
        ("two\nlines", "\"two\nlines\""),
        ("=1+1", "'=1+1"),
        ("-2", "'-2"),
        ("a;b", "\"a;b\""),
        ("a;=1+1;", "\"a;'=1+1;\""),
        ("a\t@b\r\n+c", "\"a\t'@b\r\n'+c\""),
        ("a; \"=1", "\"a;' \"\"=1\""),
        ("a-b=c", "a-b=c"),
        ("", ""),
    ];
    for (text, expected) in table {
        assert_eq!(csv_cell(text), expected);
    }
}
