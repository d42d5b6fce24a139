//! Webhook delivery, which runs outside the core.

pub(crate) mod body;
pub(crate) mod delivery;
mod http;
