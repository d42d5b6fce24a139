//! Building blocks for queries: broker access, filters, pagination and key alerts.

pub(crate) mod core_access;
pub(crate) mod data;
pub(crate) mod filter;
pub(crate) mod filter_choices;
mod filter_numbers;
mod filter_tokens;
pub(crate) mod job_errors;
pub(crate) mod key_alerts;
pub(crate) mod limits;
pub(crate) mod local_key;
pub(crate) mod paging;
pub(crate) mod plan_store;
pub(crate) mod worker;
