//! Redis data types and their commands: strings, hashes, lists, sets, sorted sets, streams and expirations.
//!
//! The keyspace reads no clock, file or socket. Its owner sets the time, executes commands, and stores the [`Change`]s that they
//! report. A command takes time in proportion to the size of a collection only if it does in Redis.

mod change;
mod changed_names;
mod commands;
mod context;
mod glob;
mod keyspace;
mod load;
pub mod number;
mod reply;
mod types;
mod undo;

pub use crate::change::{Change, KeyId, KeyRow, Kind};
pub use crate::commands::{Access, Command, has_arity};
pub use crate::context::Wait;
pub use crate::glob::matches as glob_matches;
pub use crate::keyspace::{DATABASES, Keyspace};
pub use crate::load::LoadError;
pub use crate::reply::{Error, Reply};
pub use crate::types::{pack_fields, unpack_fields};
pub use crate::undo::Savepoint;

/// A binary-safe string. Replies and changes share it with the keyspace.
pub type Bytes = std::sync::Arc<[u8]>;

/// The largest string that a command may build.
pub const STRING_BYTES_MAX: usize = 64 << 20;

#[cfg(test)]
mod keyspace_tests;
