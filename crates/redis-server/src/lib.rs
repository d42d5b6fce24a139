//! A Redis-compatible server for developing and testing BullMQ programs.
//!
//! [`Server`] turns the bytes of clients into replies and changed rows, without any I/O. [`Listener`] runs it on a thread with
//! sockets, and gives the rows to a [`Host`] to commit. No reply or message leaves before every earlier change is committed.

mod blocking;
mod client;
mod commands;
mod host;
mod limits;
mod listener;
mod output;
mod port;
mod recorder;
mod recovery;
pub mod resp;
mod server;
mod socket;
mod state;
mod testing;

pub use crate::client::ClientId;
pub use crate::host::{CommitError, DataVersion, Host, Usage};
pub use crate::limits::Limits;
pub use crate::listener::{Listener, StartError};
pub use crate::port::{PortStatus, RedisPort};
pub use crate::server::{Progress, Server};
pub use crate::testing::RedisWorkload;

#[cfg(test)]
mod listener_tests;
#[cfg(test)]
mod server_tests;
