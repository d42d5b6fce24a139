//! Sentences and formatted values, shared by the UI, the command line and MCP.

pub(crate) mod blocker;
pub mod content;
pub mod decision;
pub(crate) mod diagnosis;
pub mod duration;
pub(crate) mod fold;
pub(crate) mod hidden;
pub mod key;
pub(crate) mod notes;
pub(crate) mod options;
pub(crate) mod plan;
pub mod queue;
pub mod rule;
pub(crate) mod schedule;
pub(crate) mod shell;
pub(crate) mod words;

pub use hidden::{control_symbol, flag_hidden};
pub use words::{exact_duration, plural, visible};
