//! Connections to remote servers, accessed through `onceover-backend`.
//!
//! A connection responds to the UI with the same view types as the local broker, mostly from its cache. It has no background
//! task: the UI drives the polling, so a server that is not being viewed receives no requests. The local server uses the same type
//! for each of its Redis databases, and updates it from commits instead (`local`).

mod activity;
mod adds;
mod administer;
mod alerts;
mod cache;
mod cached_key;
mod connection;
mod connections;
mod detail_source;
mod edit;
pub mod findings;
mod first_read;
mod flow;
mod history;
mod job;
mod job_order;
mod jobs;
mod key_history;
mod key_index;
mod key_limits;
mod key_summary;
mod key_table;
mod key_warnings;
mod keys;
mod late;
mod local;
mod local_keys;
mod log;
mod manual_runs;
mod omissions;
mod origin;
mod other_libraries;
mod poller;
mod queues;
mod recovery;
mod refresh_budget;
mod requeue;
mod row_source;
mod saved;
mod ticks;

pub use connection::Connection;
pub use connections::Connections;
pub use key_table::QueueKeyCounts;
pub use local::{LocalChanges, LocalCounts, LocalReader};
pub use saved::fields::{build_address, parse_address};
pub use saved::{Editor, Keychain, KeychainFuture};

#[cfg(test)]
mod actions_tests;
#[cfg(test)]
mod testing;
