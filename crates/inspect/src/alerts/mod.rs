//! Alarms: what somebody should be told without having asked (docs/history.md, "Alerts").

pub(crate) mod local;
pub(crate) mod watch;
