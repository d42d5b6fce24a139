//! Tests of escaping and table layout. `tests/cli/test_terminal.py` covers real terminals and write errors.

use crate::escape::{escape, json_line};
use crate::table::Table;
use crate::{Style, Text};
use serde_json::Value;
use unicode_width::UnicodeWidthStr;

const UUID: &str = "019b5875-7a3c-7000-8000-0123456789ab";
const SENTENCE: &str = "Stuck: job 90378 no longer exists, and the key has no TTL.";

fn lines<const N: usize>(heading: [&str; N], rows: &[[&str; N]], width: Option<usize>) -> Vec<String> {
    Table::new(heading, rows.iter().copied(), width).lines().map(|line| line.render(false)).collect()
}

#[test]
fn control_and_bidirectional_characters_are_replaced() {
    assert_eq!(escape("a\x1b[2J\r\u{9b}\u{202e}\u{2066}`b`\n\tc"), "a␛[2J␍���`b`\n\tc");
    assert_eq!(Text::styled(Style::Bad, "\x1b").then("x").render(true), "\x1b[31m␛\x1b[0mx");
}

#[test]
fn wrapped_text_keeps_its_styles() {
    let text = Text::from("one ").then(Text::styled(Style::Bad, "two three")).then(" 注文");
    let lines: Vec<String> = text.wrapped(12).iter().map(|line| line.render(true)).collect();
    assert_eq!(lines, ["one \x1b[31mtwo\x1b[0m", "  \x1b[31mthree\x1b[0m 注文"]);
}

#[test]
fn json_keeps_its_value_on_one_safe_line() {
    let json = "{ \"a b\\\\\" :\r\n\t[ \"\\\" \u{9b}\u{202e}\u{e0041}é\" , 1.50 ] }";
    let line = json_line(json);
    assert_eq!(line, r#"{"a b\\":["\" \u009b\u202e\udb40\udc41é",1.50]}"#);
    assert_eq!(serde_json::from_str::<Value>(&line).unwrap(), serde_json::from_str::<Value>(json).unwrap());
}

#[test]
fn a_piped_table_has_one_complete_line_per_row() {
    let long = "k".repeat(50);
    let table = lines(["KEY", "STATUS"], &[["注文", "a\nb"], [&long, SENTENCE]], None);
    assert_eq!(table, ["KEY   STATUS", "注文  a␊b", &format!("{long}  {SENTENCE}")]);
}

#[test]
fn the_last_column_wraps_or_moves_below_its_row() {
    let table = |width| lines(["KEY", "QUEUE", "STATUS"], &[["order-42", "orders", SENTENCE]], Some(width));
    assert_eq!(
        table(52)[1..],
        ["order-42  orders  Stuck: job 90378 no longer exists,", "                  and the key has no TTL."]
    );
    assert_eq!(
        table(40)[2..],
        ["order-42  orders", "  Stuck: job 90378 no longer exists, and", "  the key has no TTL."]
    );
}

#[test]
fn a_short_last_column_moves_before_the_first_is_shortened() {
    let table = lines(["QUEUE", "WAITING", "STATUS"], &[["bull:notifications", "3", "paused"]], Some(30));
    assert_eq!(table[2..], ["bull:notifications  3", "  paused"]);
}

#[test]
fn cells_are_shortened_before_headings() {
    let heading = ["QUEUE", "WAITING", "ACTIVE", "DELAYED", "PARENTS", "FAILED", "COMPLETED", "WORKERS", "STATUS"];
    let row = ["bull:customer-notifications", "3", "0", "0", "0", "0", "12", "1", "paused"];
    for width in 68..120 {
        let table = lines(heading, &[row], Some(width));
        assert!(table[0].split_whitespace().take(8).eq(heading[..8].iter().copied()), "{width}: {table:#?}");
    }
}

#[test]
fn tables_fit_any_width_and_keep_ids_whole_at_80_columns() {
    let heading = ["ID", "QUEUE", "NAME", "STATE", "ADDED", "ERROR OR PAYLOAD"];
    let rows = [
        [UUID, "notifications", "send-email", "completed", "2026-12-26 01:55:54.123", SENTENCE],
        ["注文注文注文", "❤️❤️❤️❤️❤️❤️❤️❤️", "", "failed", "", "注文注文注文注文注文注文注文注文注文注文注文注文"],
    ];
    for width in 1..200 {
        let table = lines(heading, &rows, Some(width));
        assert!(table.iter().all(|line| line.width() <= width), "{width}: {table:#?}");
        assert!(width < 80 || table.iter().any(|line| line.starts_with(UUID)), "{width}: {table:#?}");
    }
}
