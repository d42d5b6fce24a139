//! A Redis-compatible server for developing and testing BullMQ programs.
//!
//! [`Server`] turns the bytes of clients into replies and changed rows, without any I/O. [`RedisService`] runs it on a thread with
//! sockets, and gives the rows to a [`Host`] to commit. No reply or message leaves before every earlier change is committed.

mod blocking;
mod client;
mod commands;
mod group_commit;
mod host;
mod limits;
mod listener;
mod output;
mod port;
mod queue_index;
mod recorder;
mod recovery;
mod report;
pub mod resp;
mod server;
mod service;
mod socket;
mod state;
mod testing;
mod watchdog;

pub use crate::client::{ClientId, Entrance};
pub use crate::host::{CommitError, DataVersion, Host};
pub use crate::limits::Limits;
pub use crate::listener::StartError;
pub use crate::report::{ClientReport, DatabaseReport, Report};
pub use crate::server::{Progress, Server};
pub use crate::service::{RedisService, RedisStatus};
pub use crate::testing::RedisWorkload;

#[cfg(test)]
mod listener_tests;
#[cfg(test)]
mod server_tests;
