//! The rows of the key, job and add lists.
//!
//! The local broker and each connection supply facts, in which an unknown value is `None`. Filtering, ranking and building a row are
//! written once, here, so the two sides cannot disagree.

pub mod add;
pub mod alert_codes;
mod excerpt;
pub mod finding;
pub mod flow;
pub mod job;
pub mod key;
pub mod key_warnings;
pub mod lifecycle;
pub mod names;
pub mod remote;
pub mod values;
