//! Payloads for people: MessagePack to text and back, and a search in it, none of which loses anything.
//!
//! The broker itself never looks into a payload. Here it is read with bounds on depth and output, because a client chose
//! its content; a payload that is cut or broken is shown as far as it goes, and the text says where it ends.

mod edit;
mod merge;
mod parse;
pub(crate) mod search;
pub(crate) mod show;

use onceover_wire::json::AsJson;
use onceover_wire::msgpack::Raw;

pub use edit::edit;
pub use parse::{parse, parse_exact};
pub use search::{Needle, contains, find};
pub use show::{line, quoted, text, utc};

/// The MessagePack type byte of a 32-bit float, which the reader widens to 64 bits.
const FLOAT32: u8 = 0xca;

/// The payload as clients of the HTTP interface get it, over several lines. None when it is not one MessagePack value.
pub fn json(payload: &[u8]) -> Option<String> {
    serde_json::to_string_pretty(&AsJson(Raw::parse(payload).ok()?)).ok()
}

#[cfg(test)]
#[path = "payload_tests.rs"]
mod payload_tests;
