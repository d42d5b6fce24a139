//! Alarms: what somebody should be told without having asked (docs/history.md, "Alarms").

pub(crate) mod own;
pub(crate) mod watch;
