//! Alerts about queues that need attention (docs/history.md, "Alerts").

pub(crate) mod local;
pub(crate) mod monitor;
