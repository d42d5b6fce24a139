//! The size limit of a tool result. Clients reject results above about 25,000 tokens.

/// The limit for a result's text, as encoded in JSON. With the rest of the message, it stays below 50,000 bytes.
const RESULT_BYTES_MAX: usize = 48_000;
/// The limit that tools apply themselves, by leaving out whole rows. The rest is room for their notes.
pub const BODY_BYTES_MAX: usize = 42_000;
/// Bytes that are kept from the end of a truncated result, which has the notes on what is missing.
const TAIL_BYTES: usize = 2_000;

/// Returns the size of escaped text inside a JSON string.
pub fn encoded_len(text: &str) -> usize {
    text.len() + text.bytes().filter(|byte| matches!(byte, b'"' | b'\\' | b'\n' | b'\t')).count()
}

/// Cuts the middle out of a result that is too large, and says so.
pub fn limit(text: String) -> String {
    if encoded_len(&text) <= RESULT_BYTES_MAX {
        return text;
    }
    let mut used = 0;
    let overflow = text.char_indices().find(|(at, character)| {
        used += encoded_len(&text[*at..at + character.len_utf8()]);
        used > BODY_BYTES_MAX
    });
    let start = overflow.map_or(0, |(at, _)| at);
    let end = text.ceil_char_boundary(text.len() - TAIL_BYTES).max(start);
    let cut = text[start..end].chars().count();
    format!(
        "{}\n[Truncated: {cut} characters were cut here to keep the result under 50,000. To get the rest, narrow the request, or \
         run the matching onceoverd command, such as `onceoverd jobs --queue QUEUE --id ID`.]\n{}",
        &text[..start],
        &text[end..]
    )
}

#[cfg(test)]
mod size_tests {
    use super::limit;

    #[test]
    fn any_text_fits_and_keeps_its_last_note() {
        for filler in ["a", "\"", "\\\n", "注", "😀"] {
            let limited = limit(filler.repeat(60_000) + "The last note.");
            assert!(serde_json::to_string(&limited).unwrap().len() < 49_000, "{filler}");
            assert!(limited.contains("[Truncated: ") && limited.ends_with("The last note."), "{filler}");
        }
        assert_eq!(limit("a".repeat(48_000)).len(), 48_000);
    }
}
