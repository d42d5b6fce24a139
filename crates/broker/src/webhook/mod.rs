//! Calls of webhooks, outside of the core.

pub(crate) mod body;
pub(crate) mod delivery;
mod http;
