//! Alerts about queues and keys, their log and their mutes (docs/monitoring.md, "Alerts").
//!
//! The local broker and each remote connection pass their queues' metrics to a `Tracker` every few seconds.

mod kinds;
pub(crate) mod local;
mod local_jobs;
pub(crate) mod local_keys;
mod log;
pub(crate) mod monitor;
mod mutes;
mod notifications;
pub(crate) mod remote;
mod sampler;
pub(crate) mod tracker;

#[cfg(test)]
mod local_tests;
#[cfg(test)]
mod tracker_tests;
