//! Runs a broker in the current process: the sockets, and one thread that owns the engine and its database.
//!
//! No response is sent before its effect is committed. A connection's commands take effect in the order in which they arrived. Every buffer
//! that a client can fill is bounded (see [`common::limits`]). The core ([`core::Core`]) has no thread, socket or clock, so a simulation
//! can drive it. Decisions belong to `engine`, encoding to `wire`, and SQL to `store`. Other crates build the UI's data from [`CoreView`].

pub mod add_log;
mod broker;
pub mod common;
mod conditional;
pub mod core;
mod data_file;
mod demo;
mod handle;
pub mod http_config;
pub mod keyspace;
pub mod load;
mod net;
pub mod observe;
pub mod outbox;
mod redis_clients;
mod scheduler;
mod settings;
pub mod signals;
pub mod stepped;
pub mod testing;
mod webhook;

pub use crate::common::clock::TimeSource;
pub use crate::common::config::{BrokerConfig, DataLocation};
pub use crate::common::error::{BrokerDown, DataError, ListenError, StartError, TestingError, TokensError};
pub use crate::common::explainer::Explainer;
pub use crate::common::progress::Progress;
pub use crate::common::rate::Rate;
pub use crate::core::message::CallResponse;
pub use crate::net::handoff::RedisConnection;
pub use crate::observe::core_view::CoreView;
pub use crate::webhook::body::RaisedAlert;
pub use broker::{Broker, STACK_BYTES};
pub use data_file::restore_offline;
pub use handle::{BrokerHandle, BrokerStatus};
pub use onceover_store::{
    DATA_FORMAT, StoreError, alerts as alert_store, check_backup_source, check_backup_target, owner_only_options,
    with_suffix,
};
pub use onceover_wire::canonical::{canonical_hash, canonical_json};
pub use onceover_wire::frame::FRAME_PAYLOAD_BYTES_MAX;
pub use onceover_wire::request::RejectedAdd;
