//! Connections to Redis, and reads that stay within its limits.

pub mod address;
pub mod atomic;
pub mod budget;
pub mod cache;
pub mod cluster;
pub mod connection;
pub mod each;
pub mod error;
pub mod event_cache;
pub mod events;
pub mod garbage;
pub mod identify;
pub mod keyspace;
pub mod mistyped;
pub mod pin;
pub mod probe;
pub mod ranges;
pub mod redirect;
pub mod rejection;
pub mod replica;
pub mod sentinel;
pub mod servers;
pub mod socket;
pub mod topology;
pub mod value;
