//! Decodes bytes into engine commands, and encodes the responses.
//!
//! This is the only crate that implements MessagePack and the frame format. It does no I/O and has no clock. The only input that it buffers
//! is the unfinished frame in a [`frame::FrameDecoder`]: a connection feeds it bytes and writes what it returns.
//!
//! Payloads (job data and results) are not deserialized. They are byte spans that are copied into responses. Arbitrary input cannot cause a
//! panic, nesting is limited, and memory use is proportional to the bytes received.

pub mod address_class;
pub mod call_site;
pub mod canonical;
pub mod decode;
pub mod encode;
mod envelope;
mod field_path;
mod fingerprint;
pub mod frame;
pub mod json;
mod json_size;
mod limits;
pub mod long_integer;
pub mod markers;
pub mod msgpack;
mod normalize;
pub mod request;
mod rule_key;
pub mod schema;
mod summary;
pub mod timestamp;

pub use crate::decode::MISSING_KEY;
pub use decode::decode;
pub use field_path::field_at;
pub use fingerprint::fingerprint;
pub use normalize::read_normalized;
pub use rule_key::{assign_rule_keys, rule_key};
pub use summary::summarize_request;

#[cfg(test)]
mod canonical_tests;
#[cfg(test)]
mod decode_add_tests;
#[cfg(test)]
mod decode_monitor_tests;
#[cfg(test)]
mod decode_rest_tests;
#[cfg(test)]
mod decode_tests;
#[cfg(test)]
mod decode_webhook_tests;
#[cfg(test)]
mod decode_work_tests;
#[cfg(test)]
mod encode_job_tests;
#[cfg(test)]
mod encode_tests;
#[cfg(test)]
mod envelope_tests;
#[cfg(test)]
mod fingerprint_tests;
#[cfg(test)]
mod frame_tests;
#[cfg(test)]
mod json_size_tests;
#[cfg(test)]
mod json_tests;
#[cfg(test)]
mod long_integer_tests;
#[cfg(test)]
mod msgpack_tests;
#[cfg(test)]
mod rule_key_tests;
#[cfg(test)]
mod testing;
