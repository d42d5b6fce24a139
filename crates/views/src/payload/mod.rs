//! Displays, edits and searches MessagePack payloads without losing information.
//!
//! The broker treats payloads as opaque. They come from clients, so depth and output size are limited here. A truncated or
//! malformed payload is displayed as far as it can be read, with a marker where it ends.

mod date;
mod edit;
mod field;
mod merge;
mod parse;
pub mod search;
pub mod show;

use onceover_wire::json::AsJson;
use onceover_wire::msgpack::Raw;

pub use edit::{edit, export};
pub use field::{JsonField, JsonValue};
pub use parse::{parse, parse_exact, parse_for_reading};
pub use search::{Needle, contains, find};
pub use show::{line, quoted, text, utc};

/// The MessagePack type byte of a 32-bit float, which the reader widens to 64 bits.
const FLOAT32: u8 = 0xca;
/// The extension type in which [`parse_for_reading`] keeps the text of a long decimal, from the range that MessagePack reserves.
const LONG_DECIMAL: i8 = -62;

/// Formats a payload as indented JSON, as the HTTP API represents it. Returns `None` unless it is exactly one MessagePack
/// value.
pub fn json(payload: &[u8]) -> Option<String> {
    serde_json::to_string_pretty(&AsJson(Raw::parse(payload).ok()?)).ok()
}

/// Returns whether the broker would rewrite a payload so that every client can decode it.
pub fn is_converted_by_broker(payload: &[u8]) -> bool {
    onceover_wire::read_normalized(&mut onceover_wire::msgpack::Reader::new(payload)).is_none()
}

#[cfg(test)]
#[path = "payload_tests.rs"]
mod payload_tests;
