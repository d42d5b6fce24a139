//! Guarded changes on a backend, shared by the UI, the command line and MCP.
//!
//! A front end reads the keys or jobs, previews the change for its user, and passes them in exactly as they were read. The
//! backend applies each change only if its target is still the same. The result is a [`Report`].

pub mod adds;
pub mod jobs;
pub mod keys;
pub mod queue_name;
pub mod queues;
mod report;

pub use report::{ActionError, Report, SkipReason};

#[cfg(test)]
mod actions_tests;
