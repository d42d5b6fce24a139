//! Places elsewhere: queue systems that belong to somebody else, asked through `onceover-backend`.
//!
//! A place answers the requests of the window with the views that the own broker has, so that no list knows where it is. What
//! was read stays here (`known`), and windows are answered from it. Nothing runs by itself: a place is read a little further each
//! time a window asks it to, so one that nobody looks at is left alone.

mod adds;
mod alerts;
mod cache;
mod changes;
mod connection;
mod connections;
mod flow;
mod history;
mod job;
mod jobs;
mod keys;
mod log;
mod names;
mod poller;
mod queues;
mod release;

pub use connections::{Connections, Opener, parse_address};

#[cfg(test)]
pub(crate) mod testing;
