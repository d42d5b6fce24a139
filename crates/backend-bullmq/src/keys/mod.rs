//! Reads deduplication keys and job IDs, with their owners.

pub mod blockers;
pub mod bull_job_ids;
pub mod deferred_ids;
pub mod duplicates;
pub mod event_scan;
pub mod key_changes;
pub mod key_scan;
pub mod libraries;
pub mod lookup;
pub mod owners;
pub mod refresh;
pub mod renewals;
pub mod reused_owner;
pub mod stored_ids;
pub mod twins;
pub mod unfinished;
mod unfinished_ids;
