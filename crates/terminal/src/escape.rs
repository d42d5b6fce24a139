//! Makes text safe to print: no escape sequence, bidirectional control or other invisible character reaches the terminal.

use onceover_hidden_chars::{control_symbol, flag_hidden};

/// Replaces control and invisible characters with symbols, except line breaks and tabs.
#[must_use]
pub fn escape(text: &str) -> String {
    let replace = |(character, is_hidden)| match character {
        '\n' | '\t' => character,
        _ => control_symbol(character, is_hidden),
    };
    flag_hidden(text).map(replace).collect()
}

/// Replaces control and invisible characters with symbols, including line breaks and tabs.
pub fn single_line(text: &str) -> String {
    flag_hidden(text).map(|(character, is_hidden)| control_symbol(character, is_hidden)).collect()
}

/// Rewrites valid JSON without changing its value: removes whitespace between tokens, and writes invisible characters as `\uXXXX`.
///
/// A serializer's formatter cannot do this, because payloads are embedded as raw JSON to keep their numbers exact.
pub fn json_line(json: &str) -> String {
    let mut line = String::with_capacity(json.len());
    let (mut is_in_string, mut is_escaped) = (false, false);
    for (character, is_hidden) in flag_hidden(json) {
        if is_hidden {
            line.extend(character.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")));
        } else if is_in_string || !character.is_ascii_whitespace() {
            line.push(character);
        }
        is_in_string ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
    }
    line
}
