//! Alerts about queues and keys, their log and their mutes (docs/monitoring.md, "Alerts").
//!
//! The local broker and each remote connection pass their queues' findings to a `Tracker` every few seconds.

mod kinds;
mod log;
pub mod metrics;
pub mod monitor;
mod mutes;
mod notifications;
pub mod remote;
mod sampler;
pub mod tracker;

pub use kinds::AlertKindExt;
pub use mutes::MuteTarget;
pub use notifications::AlertCauseExt;

#[cfg(test)]
mod tracker_tests;
