//! Queries, exports and actions for the add log of the local broker.

pub(crate) mod actions;
pub(crate) mod export;
pub mod lost;
pub(crate) mod row;
pub(crate) mod search;
