//! Job lists, details and actions for the local broker.

pub(crate) mod actions;
pub(crate) mod allowed;
pub(crate) mod detail;
mod record;
pub(crate) mod removed;
pub(crate) mod row;
