//! Deduplication key lists and details for the local broker.

pub(crate) mod alert_groups;
pub(crate) mod health;
pub(crate) mod history;
pub(crate) mod job_ids;
pub(crate) mod row;
pub(crate) mod search;

#[cfg(test)]
mod actions_tests;
#[cfg(test)]
mod stuck_tests;
