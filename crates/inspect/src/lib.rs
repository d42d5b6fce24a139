//! Handles the UI's requests: runs those for the local broker, and passes the others to a connection or the playground.
//!
//! Queries of the local broker do bounded work, because they run on its core thread. Actions take the same path as
//! client commands, and are rejected if the state that the user saw has changed.

pub mod activity;
mod adds;
mod admin;
mod alerts;
pub mod compose;
mod core_backend;
mod core_requests;
mod demo;
mod history;
mod inspector;
mod jobs;
mod keys;
mod local_admin;
mod local_changes;
mod local_queries;
mod local_recovery;
mod query;
pub mod rest;
mod running_changes;
mod saved_jobs;
mod saved_list;
mod server;
mod whatif;

pub use crate::admin::http::HttpHost;
pub use crate::admin::overview::StartupFailure;
pub use crate::admin::settings::{SaveSettings, SavedSettings, Settings};
pub use crate::alerts::local_keys::stuck_keys;
pub use crate::inspector::Inspector;

pub use crate::query::local_key::are_stuck;
pub use crate::server::LocalServer;
pub use crate::server::redis_lists::RedisLists;

#[cfg(test)]
mod testing;
