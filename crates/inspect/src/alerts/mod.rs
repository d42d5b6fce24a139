//! Checks the local broker for alerts.

pub(crate) mod local;
mod local_findings;
mod local_jobs;
pub(crate) mod local_keys;
mod metrics;

#[cfg(test)]
mod local_tests;
