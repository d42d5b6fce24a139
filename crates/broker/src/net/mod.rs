//! Networking: the listener and its client connections.

pub mod certificate;
mod connection;
pub(crate) mod handoff;
mod in_flight;
pub(crate) mod listener;
mod mapped_payload;
mod partial_frames;
pub(crate) mod peer_process;
mod rate_limit;
mod reader;
mod request_filter;
pub(crate) mod tls;
