//! MessagePack in place: values are read where they lie in the frame, nothing is built.
//!
//! [`Reader`] steps through bytes of any origin: it never panics, never allocates and never nests deeper than
//! [`DEPTH_MAX`]. [`Raw`] is the span of exactly one value that a reader has already walked through; everything that
//! is asked of it afterwards cannot fail for reasons of form.
//!
//! Texts are handed out as bytes. Whether they are UTF-8 is asked only where a request field is read, because payloads
//! travel through the broker as they came. The writer is in [`mod@write`], maps of request fields in `decode::fields`.

pub mod read;
pub mod write;

pub use read::{Array, Map, Raw, Reader, Token, Value};

/// Deepest nesting of arrays and maps, the outermost counted as 1. The decoders of clients take twice as much, and answers wrap
/// a payload into more.
pub const DEPTH_MAX: usize = 512;

/// Levels that an answer has around a payload, at most.
pub const ANSWER_LEVELS_MAX: usize = 16;

/// Extension type that JavaScript clients use for `undefined`. It means "absent" wherever it occurs.
pub const EXT_UNDEFINED: i8 = 0;

/// Why bytes cannot be taken as one value. `Display` goes on behind the name of what they are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// Cut short, or an unassigned type byte.
    #[error("is not one MessagePack value")]
    Bytes,
    /// More than [`DEPTH_MAX`].
    #[error("is nested deeper than {DEPTH_MAX} levels")]
    Depth,
    /// A map's key that no text can stand for.
    #[error("has a list or an object as a key")]
    Key,
}
