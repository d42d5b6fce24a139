//! Alarms: what somebody should be told without having asked (docs/history.md, "Alerts").

pub(crate) mod own;
pub(crate) mod watch;
