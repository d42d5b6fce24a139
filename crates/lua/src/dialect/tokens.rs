//! Splits a script into the tokens of Lua 5.1.

use std::ops::Range;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Name,
    Number,
    String,
    /// A keyword, an operator, or text that is no token.
    Symbol,
    End,
}

/// Returns the first token at or after `start`.
pub(super) fn next(source: &[u8], mut start: usize) -> (Kind, Range<usize>) {
    loop {
        let rest = &source[start..];
        start += match rest {
            [b' ' | b'\t'..=b'\r', ..] => 1,
            [b'-', b'-', comment @ ..] => {
                2 + long_bracket_len(comment).unwrap_or_else(|| span(comment, |byte| !matches!(byte, b'\n' | b'\r')))
            }
            _ => {
                let (kind, len) = token(rest);
                return (kind, start..start + len);
            }
        };
    }
}

fn token(text: &[u8]) -> (Kind, usize) {
    match text {
        [] => (Kind::End, 0),
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => number(text),
        [b'a'..=b'z' | b'A'..=b'Z' | b'_', ..] => {
            let len = span(text, is_word);
            (if is_keyword(&text[..len]) { Kind::Symbol } else { Kind::Name }, len)
        }
        [quote @ (b'"' | b'\''), ..] => {
            let mut len = 1;
            while len < text.len() && text[len] != *quote {
                len += if text[len] == b'\\' { 2 } else { 1 };
            }
            (Kind::String, text.len().min(len + 1))
        }
        [b'.', b'.', b'.', ..] => (Kind::Symbol, 3),
        [b'.', b'.', ..] | [b'=' | b'~' | b'<' | b'>', b'=', ..] => (Kind::Symbol, 2),
        _ => long_bracket_len(text).map_or((Kind::Symbol, 1), |len| (Kind::String, len)),
    }
}

fn number(text: &[u8]) -> (Kind, usize) {
    let mut len = span(text, |byte| byte.is_ascii_digit() || byte == b'.');
    if matches!(text[len..], [b'e' | b'E', b'+' | b'-', ..]) {
        len += 2;
    }
    len += span(&text[len..], is_word);
    let is_valid = match &text[..len] {
        [b'0', b'x' | b'X', digits @ ..] => digits.iter().all(u8::is_ascii_hexdigit),
        digits => digits.iter().all(|byte| byte.is_ascii_digit() || b".eE+-".contains(byte)),
    };
    (if is_valid { Kind::Number } else { Kind::Symbol }, len)
}

/// Returns the length of `[[…]]` or `[==[…]==]` at the start. If it is not closed, it has the rest of the text.
fn long_bracket_len(text: &[u8]) -> Option<usize> {
    let level_at = |at: usize, bracket: u8| {
        let level = (*text.get(at)? == bracket).then(|| span(&text[at + 1..], |byte| byte == b'='))?;
        (*text.get(at + 1 + level)? == bracket).then_some(level)
    };
    let level = level_at(0, b'[')?;
    let close = (level + 2..text.len()).find(|at| level_at(*at, b']') == Some(level));
    Some(close.map_or(text.len(), |at| at + level + 2))
}

fn span(text: &[u8], accepts: impl Fn(u8) -> bool) -> usize {
    text.iter().position(|byte| !accepts(*byte)).unwrap_or(text.len())
}

fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

fn is_keyword(word: &[u8]) -> bool {
    matches!(word, b"and" | b"break" | b"do" | b"else" | b"elseif" | b"end" | b"false" | b"for" | b"function" | b"if")
        || matches!(word, b"in" | b"local" | b"nil" | b"not" | b"or" | b"repeat" | b"return" | b"then" | b"true")
        || matches!(word, b"until" | b"while")
}
