//! What arbitrary bytes do to the broker: three programs for a fuzzer, and the replay of what it found.
//!
//! [`frames`] reads a byte stream, cut anywhere, as frames of requests. [`requests`] reads bytes as a script of whole
//! requests with hostile values, of passing time, lost connections and restarts, and runs it through decoding, engine and
//! encoding. Both panic at the first thing that must not be; neither knows what the right answer to a request is, that is
//! the business of the other tests. [`redis`] does the same for the Redis server.
//!
//! `cargo +nightly fuzz run requests --features libfuzzer` searches for new inputs; `cargo test -p onceover-fuzz` replays those
//! that are packed in `corpus/`. CONTRIBUTING.md, "Fuzzing" explains how to unpack and update them.

pub mod frames;
pub mod memory;
pub mod redis;
pub mod requests;
mod source;
mod values;
mod world;
