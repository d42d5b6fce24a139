//! Tests the limits on the number and length of lines.

use super::*;

#[test]
fn keeps_the_newest_lines_and_truncates_long_ones() {
    let tail = LogTail::default();
    for index in 0..LINES_MAX + 5 {
        tail.push(&format!("line {index}\n"));
    }
    assert_eq!((tail.lines().len(), tail.lines()[0].as_str()), (LINES_MAX, "line 5"));
    tail.push(&format!("{}\nlast", "é".repeat(LINE_BYTES_MAX)));
    let lines = tail.lines();
    assert_eq!((lines[LINES_MAX - 2].len(), lines[LINES_MAX - 1].as_str()), (LINE_BYTES_MAX, "last"));
}
