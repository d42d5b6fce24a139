//! The queries, explanations and actions shared by all front ends, for the local broker and for remote backends.
//!
//! Decisions are explained here, from what the engine recorded when it made them. Payloads are displayed without loss.
//! Queries of the local broker do bounded work, because they run on its core thread. Actions take the same path as
//! client commands, and are rejected if the state that the user saw has changed.
//!
//! This crate holds no broker state, does not depend on a particular host or transport, and makes no decisions about
//! jobs or keys.

pub mod actions;
pub mod activity;
mod adds;
mod admin;
mod alerts;
pub mod api;
pub mod compose;
mod history;
mod inspector;
mod jobs;
mod keys;
mod payload;
mod playground;
mod query;
mod remote;
pub mod text;
mod whatif;
pub mod why;

pub use crate::adds::actions::add_for_replay;
pub use crate::adds::row::explain_invalid_add;
pub use crate::admin::http::HttpHost;
pub use crate::admin::overview::StartupFailure;
pub use crate::admin::settings::{SaveSettings, SavedSettings, Settings};
pub use crate::alerts::local_keys::stuck_keys;
pub use crate::inspector::Inspector;
pub use crate::query::local_key::are_stuck;
pub use crate::remote::port_lists::PortLists;
pub use crate::remote::{Connections, Keychain, KeychainFuture};
pub use crate::text::{duration, rule};

#[cfg(test)]
mod testing;
#[cfg(test)]
mod typescript_tests;
