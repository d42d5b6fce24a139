//! Data about the broker for the UI, dashboards and metrics.

mod add_list;
pub(crate) mod change_hints;
pub mod connections;
pub(crate) mod core_view;
pub mod event_feed;
pub mod event_json;
pub mod health;
pub(crate) mod history;
mod identity;
pub mod last_minute;
pub(crate) mod metrics;
pub mod monitor;
mod per_minute;
mod process;
pub mod prometheus;
pub(crate) mod redis_queues;
