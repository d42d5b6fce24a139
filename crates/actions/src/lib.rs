//! Guarded changes on a backend, shared by the UI, the command line and MCP.
//!
//! A front end reads the keys or jobs, makes a [`Plan`](onceover_backend::Plan) for them, shows it to its user, and then applies it.
//! A target that has changed since it was read is skipped. The result is a [`Report`].

pub mod adds;
pub mod exact_copies;
pub mod jobs;
pub mod keys;
pub mod patterns;
pub mod queue_name;
pub mod queues;
pub mod recovery;
mod redis_name;
mod report;
pub mod saved;
pub mod ui;
pub mod why;

pub use report::{ActionError, Report, SkipReason};
