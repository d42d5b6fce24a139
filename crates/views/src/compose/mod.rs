//! Converts between the composer's drafts and the adds that clients send.

pub mod check;
pub mod draft;
pub mod notes;
pub mod send;
