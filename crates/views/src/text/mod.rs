//! Sentences and formatted values, shared by the UI, the command line and MCP.

pub mod blocker;
pub mod callers;
pub mod content;
pub mod decision;
pub mod diagnosis;
pub mod duration;
pub mod fold;
pub mod key;
pub mod notes;
pub mod options;
pub mod plan;
pub mod queue;
pub mod queue_health;
pub mod record;
pub mod rule;
pub mod schedule;
pub mod shell;
pub mod status;
mod versions;
pub mod words;

pub use words::{exact_duration, plural, visible};
