//! Parses, displays and opens server addresses for every front end. This is the only crate that names the backends.
//!
//! ```
//! use onceover_connect::ServerUrl;
//!
//! let url = ServerUrl::parse("REDIS_URL='rediss://ada:secret@db:6380/2'")?;
//! assert_eq!(url.to_string(), "rediss://ada@db:6380/2");
//! assert_eq!(url.password(), Some("secret"));
//! # Ok::<(), onceover_connect::AddressError>(())
//! ```

mod all_queues;
mod certificate_folder;
mod detect;
mod postgres;
mod probe;
mod problem;
mod server_url;
mod survey;

pub use all_queues::{AllQueues, NamedQueue};
pub use detect::{Detected, detect};
pub use onceover_backend_bunqueue::RuleClient;
pub use onceover_tls::TlsOptions;
pub use problem::{Field, Problem};
pub use server_url::{AddressError, Protocol, Secrets, ServerUrl};
pub use survey::{Survey, survey};

use crate::server_url::{HostPort, Server};
use onceover_backend::{BoxFuture, Error, ErrorKind, Guarded, Result, Writer};
use onceover_backend_bullmq::{BullMq, Endpoint, Login, Settings};
use onceover_backend_bunqueue::{BrokerBackend, Client, Link, Security};
use std::sync::Arc;

pub const REDIS_PORT: u16 = 6379;
const BROKER_PORT: u16 = 6789;

/// The typed settings that an address stands for.
enum Target {
    Redis(Settings),
    Broker(onceover_backend_bunqueue::Address),
}

/// Connects to a server. The connection is read-only until [`Guarded::set_write_access`] is called.
pub fn open(url: &ServerUrl) -> BoxFuture<'_, Result<Guarded>> {
    Box::pin(async move {
        let backend: Arc<dyn Writer> = match target(url)? {
            Target::Redis(settings) => match BullMq::open(settings).await {
                Ok(backend) => Arc::new(backend),
                Err(error) => return Err(postgres::correct_error(url, error).await),
            },
            Target::Broker(address) => Arc::new(BrokerBackend::new(Client::connect(address).await?)),
        };
        Ok(Guarded::new(backend))
    })
}

/// Opens a database of this process's own Redis server, at its private address.
pub fn open_local(url: &ServerUrl) -> BoxFuture<'_, Result<Guarded>> {
    Box::pin(async move {
        let Target::Redis(settings) = target(url)? else {
            return Err(Error::new(ErrorKind::InvalidInput, "The address is not a Redis address."));
        };
        Ok(Guarded::new(Arc::new(BullMq::open(Settings { is_local: true, ..settings }).await?)))
    })
}

/// Connects to an Onceover broker to manage its deduplication rules.
pub async fn open_rules(url: &ServerUrl) -> Result<RuleClient> {
    let message = "Rules are available only on Onceover. With BullMQ, set a deduplication key on each add.";
    let address = broker_address(url)?.ok_or_else(|| Error::new(ErrorKind::Forbidden, message))?;
    Ok(RuleClient::new(Client::connect(address).await?))
}

/// Returns the protocol client's settings for a broker, or `None` for another kind of server. Fails if a link is incomplete.
pub fn broker_address(url: &ServerUrl) -> Result<Option<onceover_backend_bunqueue::Address>> {
    Ok(if let Target::Broker(address) = target(url)? { Some(address) } else { None })
}

fn target(url: &ServerUrl) -> Result<Target> {
    let ServerUrl { server, user, password, database, master, tls, sentinel_user, sentinel_password, nat, .. } =
        url.clone();
    let tcp = |at: HostPort| Endpoint::Tcp { host: at.host, port: at.port.unwrap_or(REDIS_PORT) };
    let endpoint = match server {
        Server::Redis(at) => tcp(at),
        Server::RedisSocket(path) => Endpoint::Unix(path.into()),
        Server::Bunqueue(at) => {
            let at = HostPort { port: at.port.or(Some(BROKER_PORT)), ..at }.to_string();
            let security =
                tls.map_or(if url.is_loopback_broker { Security::Detect } else { Security::Plain }, Security::Tls);
            return Ok(Target::Broker(onceover_backend_bunqueue::Address::Clients { at, token: password, security }));
        }
        Server::Link(link) => {
            let field = |name| server_url::link_field(&link, name).filter(|value| !value.is_empty());
            let token = field("token").or(password.as_deref());
            let link = Link::new(&link, token, server_url::link_field(&link, "cert"), tls.unwrap_or_default())?;
            return Ok(Target::Broker(onceover_backend_bunqueue::Address::Http(link)));
        }
    };
    if url.lacks_sentinel_password() {
        let message = "sentinelUsername needs a Sentinel password. Set REDIS_SENTINEL_PASSWORD, add sentinelPassword to the address, or remove sentinelUsername.";
        return Err(Error::sentinel_login(message));
    }
    Ok(Target::Redis(Settings {
        is_local: false,
        endpoint,
        tls,
        login: Login { user, password },
        database: database.unwrap_or(0),
        master,
        sentinel_login: Login { user: sentinel_user, password: sentinel_password },
        nat: nat.into_iter().map(|(announced, reachable)| (tcp(announced), tcp(reachable))).collect(),
    }))
}

#[cfg(test)]
mod target_tests;
