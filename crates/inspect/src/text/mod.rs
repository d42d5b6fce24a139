//! Sentences and numbers for people.

pub mod duration;
pub(crate) mod explain;
pub(crate) mod fold;
pub(crate) mod hidden;
pub(crate) mod notes;
pub(crate) mod options;
mod owner;
pub mod rule;
pub(crate) mod short;
pub(crate) mod words;
