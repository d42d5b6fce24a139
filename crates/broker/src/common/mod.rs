//! Types and utilities shared by all parts of the broker.

pub(crate) mod access;
pub mod client;
pub mod clock;
pub mod config;
pub(crate) mod crypto;
pub(crate) mod error;
pub(crate) mod explainer;
pub mod limits;
pub mod long_wait;
pub mod loopback;
pub(crate) mod open_files;
pub mod progress;
pub(crate) mod rate;
pub mod replay_claims;
pub mod secret;
pub mod time_zone;
