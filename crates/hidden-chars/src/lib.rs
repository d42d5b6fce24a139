//! Detects characters that are invisible or change the text direction. `ui/src/lib/hidden.ts` has the same list.

/// Starts an emoji flag, which continues with tag characters.
const FLAG: char = '\u{1f3f4}';

/// Pairs each character with whether it must be replaced for display. Line breaks and tabs are not flagged.
pub fn flag_hidden(text: &str) -> impl Iterator<Item = (char, bool)> {
    let mut before = '\0';
    text.char_indices().map(move |(at, character)| {
        let after = || text[at + character.len_utf8()..].chars().next();
        let hidden = is_hidden(character) && !is_joiner(before, character, after);
        before = character;
        (character, hidden)
    })
}

/// Returns a visible symbol for a control character or one that [`flag_hidden`] has flagged, and any other character unchanged.
#[must_use]
pub fn control_symbol(character: char, is_hidden: bool) -> char {
    match character {
        '\u{0}'..='\u{1f}' => char::from_u32(0x2400 + character as u32).unwrap_or('\u{fffd}'),
        '\u{7f}' => '\u{2421}',
        _ if is_hidden => '\u{fffd}',
        other => other,
    }
}

fn is_hidden(character: char) -> bool {
    matches!(character,
        '\u{7f}'..='\u{9f}'
        | '\u{ad}'
        | '\u{34f}'
        | '\u{61c}'
        | '\u{115f}'..='\u{1160}'
        | '\u{200b}'..='\u{200f}'
        | '\u{2028}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{3164}'
        | '\u{feff}'
        | '\u{ffa0}'
        | '\u{fff9}'..='\u{fffb}'
        | '\u{e0000}'..='\u{e007f}')
}

/// Returns whether an invisible character is a legitimate joiner, as in Persian words and emoji sequences.
fn is_joiner(before: char, character: char, after: impl Fn() -> Option<char>) -> bool {
    match character {
        '\u{e0000}'.. => before == FLAG || before >= '\u{e0000}',
        '\u{200c}' | '\u{200d}' => uses_joiners(before) && after().is_some_and(uses_joiners),
        _ => false,
    }
}

/// Returns whether the character is an emoji or belongs to a script that uses joiners.
fn uses_joiners(character: char) -> bool {
    matches!(character,
        '\u{600}'..='\u{1cff}'
        | '\u{2190}'..='\u{2bff}'
        | '\u{fe0f}'
        | '\u{10a00}'..='\u{11fff}'
        | '\u{1f000}'..='\u{1faff}')
}

#[cfg(test)]
#[path = "hidden_tests.rs"]
mod hidden_tests;
