//! A client for the protocol that Onceover and bunqueue share, over TCP or through Onceover's HTTP API.
//!
//! [`Client`] also implements the reads and changes that work the same way on both servers, and the `bunqueue` and `onceover` modules
//! have the others. [`BrokerBackend`] combines them into a backend.
//!
//! Reads change nothing, and a change is applied only if the key or job still matches what was read.

mod address;
mod backend;
mod bulk_lock;
mod bunqueue;
mod cache;
mod change;
mod checked;
mod clean;
mod connection;
mod copies;
mod dead_letters;
mod dependencies;
mod edit;
mod flow_nodes;
mod flow_push;
mod group;
mod identity;
mod intent;
mod job;
mod job_list;
mod job_search;
mod link;
mod links;
mod listed_options;
mod old_jobs;
mod onceover;
mod packed;
mod page_size;
mod pages;
mod parent_ids;
pub mod parse;
mod pipeline;
mod push;
mod queue;
mod rate_limit;
mod replay;
mod response;
mod retry_dependencies;
mod runs;
mod subscription;
mod timing;
mod transport;
mod twins;
mod watch;

pub use crate::address::{Address, Security};
pub use crate::backend::BrokerBackend;
pub use crate::bunqueue::deferred::can_be_deleted_by_any_add as can_any_add_delete_deferred_add;
pub use crate::bunqueue::keys::find as find_key;
pub use crate::bunqueue::postgres::is_in_use as uses_postgres;
pub use crate::cache::Row;
pub use crate::connection::Connection;
pub use crate::copies::{copy_options, packed_copy};
pub use crate::dependencies::{DEPENDENCIES_MAX, refresh_limit};
pub use crate::flow_nodes::flow_node;
pub use crate::flow_push::FlowPush;
pub use crate::identity::Identity;
pub use crate::job_list::{JobList, PAGE_ROWS_MAX, unfinished_jobs};
pub use crate::link::{Link, base_path};
pub use crate::onceover::logged_add::original_of_logged;
pub use crate::onceover::redis::RedisSummary;
pub use crate::onceover::rules::RuleClient;
pub use crate::onceover::rules::add_key;
pub use crate::page_size::SizedPage;
pub use crate::pages::single_page;
pub use crate::push::Push;
pub use crate::response::{Rejection, Response};
pub use crate::subscription::{AddEvent, Subscription};

use crate::bunqueue::features::{Feature, MissingFeatures};
use crate::cache::Cache;
use crate::links::LinkCache;
use onceover_backend::{BoxFuture, Error, ErrorKind, IdentityCheck};
use parking_lot::{Mutex, MutexGuard};
use serde_json::json;
use std::sync::{Arc, OnceLock};

/// The server implementation, as reported in the response to `Hello`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerKind {
    Onceover,
    Bunqueue,
}

/// A client of one server. Clones share the connection and the cache.
#[derive(Clone)]
pub struct Client {
    connection: Arc<Connection>,
    cache: Arc<Mutex<Cache>>,
    links: Arc<LinkCache>,
    kind: ServerKind,
    missing_features: MissingFeatures,
    uses_postgres: Arc<OnceLock<bool>>,
    title: String,
    version: Option<String>,
}

impl Client {
    /// Connects, authenticates and identifies the server.
    pub fn connect(address: Address) -> BoxFuture<'static, Result<Client, Error>> {
        Box::pin(async move {
            let mut connection = Connection::new(address.clone());
            let mut hello = connection.query(json!({ "cmd": "Hello" })).await;
            if let Some(secure) = address.with_detected_tls().filter(|_| hello == Err(connection.tls_required())) {
                connection = Connection::new(secure);
                hello = connection.query(json!({ "cmd": "Hello" })).await;
            }
            let (hello, endpoint) = (hello?, connection.endpoint());
            // Onceover also reports `server: "bunqueue"`, which the official clients expect.
            let (kind, title) = match (hello["implementation"].as_str(), hello["server"].as_str()) {
                (Some("onceover"), _) => (ServerKind::Onceover, format!("Onceover at {endpoint}")),
                (_, Some("bunqueue")) => {
                    let version = hello["version"].as_str().unwrap_or_default();
                    (ServerKind::Bunqueue, format!("bunqueue {version} at {endpoint}"))
                }
                _ => {
                    let message = format!("{endpoint} is not an Onceover or bunqueue server.");
                    return Err(Error::new(ErrorKind::Forbidden, message));
                }
            };
            let version = hello["version"].as_str().filter(|_| kind == ServerKind::Bunqueue);
            let missing_features = MissingFeatures::detect(&connection, version.unwrap_or_default()).await?;
            Ok(Client {
                connection: Arc::new(connection),
                cache: Arc::default(),
                links: Arc::default(),
                kind,
                missing_features,
                uses_postgres: Arc::default(),
                title,
                version: version.map(|version| format!("bunqueue {version}")),
            })
        })
    }

    /// Returns a client with the same cache and its own connection, which opens on first use. Long tasks use one, so that other
    /// requests do not wait behind them.
    #[must_use]
    pub fn with_own_connection(&self) -> Client {
        Client { connection: Arc::new(self.connection.duplicate()), ..self.clone() }
    }

    /// Returns the record of the reconnects of this client and its clones.
    pub fn identity(&self) -> Arc<IdentityCheck> {
        Arc::clone(&self.connection.pin.check)
    }

    /// Returns the identity of the broker that this client is connected to.
    pub fn server_identity(&self) -> &Identity {
        self.connection.pin.first()
    }

    pub fn kind(&self) -> ServerKind {
        self.kind
    }

    fn lacks(&self, feature: Feature) -> bool {
        self.missing_features.contains(feature)
    }

    /// Returns the server's name and endpoint, without the token.
    pub fn title(&self) -> &str {
        &self.title
    }

    pub fn connection(&self) -> &Connection {
        &self.connection
    }

    /// Returns the server's time, in milliseconds since the Unix epoch.
    pub async fn now(&self) -> Result<i64, Error> {
        let response = self.connection.query(json!({ "cmd": "Ping" })).await?;
        let time = response["data"]["time"].as_f64().map(|time| time as i64);
        time.ok_or_else(|| Error::new(ErrorKind::Other, "The broker did not report its time."))
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache.lock()
    }
}
