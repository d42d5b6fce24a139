//! Validates requests for changes and describes their results, for the local broker and for connections.

pub mod job_names;
pub mod jobs;
pub mod keys;
pub mod queues;
mod summary;
