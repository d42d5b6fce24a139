//! Zero-copy MessagePack: values are read directly from the frame, without building a tree.
//!
//! [`Reader`] accepts untrusted bytes: it never panics, never allocates and never nests deeper than [`DEPTH_MAX`]. [`Raw`] is the span of
//! exactly one value that a reader has validated, so later operations on it cannot fail because of malformed input.
//!
//! Strings are returned as bytes. The reader does not check UTF-8, because payloads pass through the broker, so request fields are checked
//! when they are read. The writer is in [`mod@write`], and the getters for request fields are in `decode::fields`.

pub mod read;
pub mod write;

pub use read::{Array, Map, Raw, Reader, Token, Value};

/// The maximum nesting of arrays and maps, counting the outermost as 1. Client decoders accept twice as much, which leaves room for the
/// levels that a response adds.
pub const DEPTH_MAX: usize = 512;

/// The most nesting levels that a response adds around a payload.
pub const RESPONSE_LEVELS_MAX: usize = 16;

/// Extension type that JavaScript clients use for `undefined`. It means "absent" wherever it occurs.
pub const EXT_UNDEFINED: i8 = 0;

/// Why bytes are not one valid value. The `Display` text is meant to follow the name of the input.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// The input is truncated, or has an unassigned type byte.
    #[error("is not one MessagePack value")]
    Bytes,
    /// The nesting exceeds [`DEPTH_MAX`].
    #[error("is nested deeper than {DEPTH_MAX} levels")]
    Depth,
    /// A map key has no string form.
    #[error("has a list or an object as a key")]
    Key,
}
