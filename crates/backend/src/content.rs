//! Values that can be too large to read with their row: payloads, results, errors and log lines.

/// A value stored on a server. One that is not loaded is unknown: it is neither empty, nor equal to or different from another.
#[derive(Clone, Debug, PartialEq, Eq)]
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

impl Content {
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

/// Formats a size as the UI does: `850 B`, `64.0 KiB`, `1.5 MiB`.
pub fn format_bytes(bytes: u64) -> String {
    match bytes {
        0..1024 => format!("{bytes} B"),
        1024..1_048_576 => format!("{:.1} KiB", bytes as f64 / 1024.0),
        _ => format!("{:.1} MiB", bytes as f64 / 1_048_576.0),
    }
}
