//! Detection of invisible characters.

use super::*;

fn shown(text: &str) -> String {
    flag_hidden(text).map(|(character, hidden)| if hidden { '□' } else { character }).collect()
}

#[test]
fn invisible_characters_are_flagged_except_joiners() {
    let table = [
        ("a\u{202e}b", "a□b"),
        ("ad\u{200d}min\u{ad}\u{e0041}", "ad□min□□"),
        ("two\nlines\t", "two\nlines\t"),
        ("\u{200c}", "□"),
    ];
    for (text, wanted) in table {
        assert_eq!(shown(text), wanted);
    }
    for text in
        ["می\u{200c}خواهم", "क्\u{200d}ष", "👩\u{200d}💻 team", "❤\u{fe0f}\u{200d}🔥", "🏴\u{e0067}\u{e0062}\u{e007f}"]
    {
        assert_eq!(shown(text), text);
    }
}
