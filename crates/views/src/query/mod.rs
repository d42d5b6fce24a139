//! Building blocks for queries: filters, pagination, limits and stored plans.

pub mod filter;
pub mod filter_choices;
mod filter_json;
mod filter_numbers;
pub mod filter_times;
mod filter_tokens;
pub mod job_errors;
pub mod limits;
pub mod paging;
pub mod plan_store;
