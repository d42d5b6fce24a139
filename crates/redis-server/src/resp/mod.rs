//! The Redis protocol. Requests are flat arrays of strings, so the parser has no recursion.

mod encode;
mod parse;

pub(crate) use encode::{Encoder, Protocol};
pub use parse::{ParseError, Parser};
