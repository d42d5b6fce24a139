//! What a window asks of a broker and is told, the same for the desktop window and for a browser.
//!
//! Guarantees: every text about a decision is made here, from what the engine recorded at the moment of deciding; payloads
//! are shown without loss; a question is bounded and short, because it runs on the core thread; an action takes the path
//! that clients' commands take and is refused when what was on the screen has changed.
//!
//! It keeps no state of the broker, knows no host and no socket, and decides nothing about jobs or keys.

pub mod actions;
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

pub use crate::admin::http::HttpHost;
pub use crate::admin::overview::Closed;
pub use crate::admin::settings::{Keeper, Kept, Settings};
pub use crate::inspector::Inspector;
pub use crate::remote::Connections;
pub use crate::text::{duration, rule};

#[cfg(test)]
mod testing;
#[cfg(test)]
mod typescript_tests;
