//! Values that can be too large to read with their row: payloads, results, errors and log lines.

use crate::exact_json::parse_unrounded;
use data_encoding::HEXLOWER;
use sha1::{Digest, Sha1};
use std::borrow::Cow;

/// A value stored on a server. One that is not loaded is unknown: it is neither empty, nor equal to or different from another.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Content {
    /// The complete text.
    Loaded(String),
    /// The value exists, but was not read or not kept. [`crate::Backend::load_job`] fetches it.
    NotLoaded {
        /// Its size, if the server reports it.
        bytes: Option<u64>,
        /// The start of the text; empty if none of it was read.
        preview: String,
    },
}

/// Returns the SHA-1 of a text in hexadecimal, which a Redis script can compute too.
pub fn digest(text: &str) -> String {
    HEXLOWER.encode(&Sha1::digest(text.as_bytes()))
}

impl Content {
    /// Returns the [`digest`] of a loaded value.
    pub fn digest(&self) -> Option<String> {
        self.text().map(digest)
    }

    /// Creates a value of which at most the size is known.
    #[must_use]
    pub fn not_loaded(bytes: Option<u64>) -> Content {
        Content::NotLoaded { bytes, preview: String::new() }
    }

    /// Returns the complete text, if it is loaded.
    pub fn text(&self) -> Option<&str> {
        match self {
            Content::Loaded(text) => Some(text),
            Content::NotLoaded { .. } => None,
        }
    }

    /// Returns as much of the text as is known, which may be nothing.
    pub fn known_text(&self) -> &str {
        match self {
            Content::Loaded(text) | Content::NotLoaded { preview: text, .. } => text,
        }
    }

    /// Returns the known text of a JSON value with its escapes decoded, so that a search does not depend on the producer's encoder.
    pub fn decoded_json(&self) -> Cow<'_, str> {
        decode_escapes(self.known_text())
    }

    /// Returns the size of the complete value, if it is known.
    pub fn bytes(&self) -> Option<u64> {
        match self {
            Content::Loaded(text) => Some(text.len() as u64),
            Content::NotLoaded { bytes, .. } => *bytes,
        }
    }

    /// Returns whether the complete text is available.
    pub fn is_loaded(&self) -> bool {
        matches!(self, Content::Loaded(_))
    }

    /// Returns whether both values are loaded and equal as JSON, which ignores spacing and the order of fields.
    /// Values with a number that parsing would round must have the same text.
    pub fn is_same_json(&self, other: &Content) -> bool {
        let Some((first, second)) = self.text().zip(other.text()) else { return false };
        // Most payloads that differ have other digits or letters, which is cheaper to find than to parse them.
        let checksum = |text: &str| text.bytes().filter(u8::is_ascii_alphanumeric).map(u64::from).sum::<u64>();
        let may_be_same = checksum(first) == checksum(second) || first.contains('\\') || second.contains('\\');
        first == second
            || (may_be_same && parse_unrounded(first).is_some_and(|first| Some(first) == parse_unrounded(second)))
    }

    /// Frees all but the first `max_bytes` of the text, and remembers the size.
    pub fn truncate(&mut self, max_bytes: usize) {
        let text = self.known_text();
        if text.len() > max_bytes {
            let preview = text[..text.floor_char_boundary(max_bytes)].to_owned();
            *self = Content::NotLoaded { bytes: self.bytes(), preview };
        }
    }
}

impl Default for Content {
    fn default() -> Content {
        Content::Loaded(String::new())
    }
}

impl From<String> for Content {
    fn from(text: String) -> Content {
        Content::Loaded(text)
    }
}

impl From<&str> for Content {
    fn from(text: &str) -> Content {
        Content::Loaded(text.to_owned())
    }
}

/// Replaces JSON escapes with their characters. Anything that is not a complete escape is kept, because the text may be truncated.
pub fn decode_escapes(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return Cow::Borrowed(text);
    }
    let (mut decoded, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(start) = rest.find('\\') {
        let (character, length) = parse_escape(&rest[start..]).unwrap_or(('\\', 1));
        decoded.push_str(&rest[..start]);
        decoded.push(character);
        rest = &rest[start + length..];
    }
    Cow::Owned(decoded + rest)
}

/// Returns the character of the escape at the start of `text`, and the escape's length.
fn parse_escape(text: &str) -> Option<(char, usize)> {
    let unit = |at: usize| {
        let digits = text.get(at..at + 6)?.strip_prefix("\\u").filter(|digits| !digits.starts_with('+'))?;
        u16::from_str_radix(digits, 16).ok()
    };
    let character = match text.as_bytes().get(1)? {
        byte @ (b'"' | b'\\' | b'/') => char::from(*byte),
        b'b' => '\u{8}',
        b'f' => '\u{c}',
        b'n' => '\n',
        b'r' => '\r',
        b't' => '\t',
        _ => {
            let character = char::decode_utf16([unit(0)?].into_iter().chain(unit(6))).next()?.ok()?;
            return Some((character, 6 * character.len_utf16()));
        }
    };
    Some((character, 2))
}

/// Formats a size as the UI does: `850 B`, `64.0 KiB`, `1.5 MiB`.
pub fn format_bytes(bytes: u64) -> String {
    match bytes {
        0..1024 => format!("{bytes} B"),
        1024..1_048_576 => format!("{:.1} KiB", bytes as f64 / 1024.0),
        _ => format!("{:.1} MiB", bytes as f64 / 1_048_576.0),
    }
}
