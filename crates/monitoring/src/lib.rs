//! Alerts and history, computed from the metrics that the local broker or a connection supplies.

pub mod alerts;
pub mod history;
