//! Repairs JSON that JavaScript writes, but serde rejects.

/// Replaces unpaired surrogate escapes, which occur when a string is cut inside an emoji. Returns `None` if there are none.
pub fn replace_lone_surrogates(text: &[u8]) -> Option<Vec<u8>> {
    let unit = |text: &[u8]| {
        let digits = text.strip_prefix(b"\\u")?.get(..4)?;
        u16::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
    };
    let (mut repaired, mut at, mut surrogates) = (text.to_vec(), 0, 0);
    while at < repaired.len() {
        let next = repaired.get(at + 6..).and_then(unit);
        match unit(&repaired[at..]) {
            Some(0xd800..=0xdbff) if matches!(next, Some(0xdc00..=0xdfff)) => at += 12,
            Some(0xd800..=0xdfff) => {
                repaired[at + 2..at + 6].copy_from_slice(b"fffd");
                (at, surrogates) = (at + 6, surrogates + 1);
            }
            // Skip both characters of any other escape, because the second may also be a backslash.
            Some(_) | None => at += if repaired[at] == b'\\' { 2 } else { 1 },
        }
    }
    (surrogates > 0).then_some(repaired)
}

/// Applies [`replace_lone_surrogates`] to a string.
pub fn repair_json(json: &str) -> String {
    let repaired = replace_lone_surrogates(json.as_bytes()).and_then(|bytes| String::from_utf8(bytes).ok());
    repaired.unwrap_or_else(|| json.to_owned())
}
