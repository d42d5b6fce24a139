//! Finds the servers that hold the queues: a single server, the primary behind a Sentinel, or the primaries of a
//! cluster.

use crate::transport::address::{Address, Settings};
use crate::transport::connection::{Connection, Retry};
use crate::transport::error::REDIS_MIN;
use crate::transport::identify::{self, Identity, Mode};
use crate::transport::keyspace::Keyspace;
use crate::transport::pin::Pin;
use crate::transport::ranges::EVAL_COMMANDS;
use crate::transport::replica::{self, Role};
use crate::transport::sentinel::Sentinels;
use crate::transport::topology::{Kind, Topology};
use onceover_backend::{BoxFuture, Error};
use std::sync::Arc;

#[derive(Clone)]
enum Deployment {
    Single(Connection),
    Managed(Arc<Topology>),
}

#[derive(Clone, Debug)]
pub struct ServerInfo {
    /// The product, version and address.
    pub title: String,
    /// The product and version, if the server reports one.
    pub version: Option<String>,
    /// Whether the server records every add.
    pub has_add_log: bool,
    /// See [`Settings::is_local`].
    pub is_local: bool,
    /// Whether `ONCEOVER QUEUES` can replace a scan.
    pub has_queue_index: bool,
    /// The `maxmemory-policy`, if the server can evict keys.
    pub eviction_policy: Option<String>,
    /// Says that the server is older than the minimum.
    pub version_warning: Option<String>,
}

/// The servers behind one address. Clones share their connections.
#[derive(Clone)]
pub struct Servers {
    /// Server information from the first connection.
    pub info: ServerInfo,
    pub pin: Arc<Pin>,
    deployment: Deployment,
}

impl Servers {
    /// Connects and detects the topology.
    pub fn open(settings: &Settings) -> BoxFuture<'_, Result<Servers, Error>> {
        Box::pin(async move {
            let address = Address::new(settings)?;
            let (conn, identity) = identify::connect(&address, &settings.sentinel_login).await?;
            let pin = Pin::new(identity.mode);
            let conn = if identity.mode == Mode::Sentinel { conn } else { conn.pinned(&pin).await? };
            let (deployment, info) = match identity.mode {
                Mode::Single if settings.is_local => {
                    let title = crate::transport::address::LOCAL_TITLE.to_owned();
                    (Deployment::Single(conn), ServerInfo { title, is_local: true, ..ServerInfo::new(identity, "") })
                }
                Mode::Single => {
                    let label = if identity.is_replica == Some(true) { " (replica)" } else { "" };
                    (Deployment::Single(conn), ServerInfo::new(identity, &format!("at {address}{label}")))
                }
                Mode::Cluster => {
                    let kind = Kind::Cluster { is_seed_primary: identity.is_replica == Some(false) };
                    let info = ServerInfo::new(identity, &format!("at {address}"));
                    (Deployment::Managed(Topology::open(address, kind, &pin, &conn).await?), info)
                }
                Mode::Sentinel => {
                    let sentinels = Sentinels::discover(conn.clone(), settings.master.as_deref()).await?;
                    // The primary's own address would be wrong after a failover.
                    let location = format!("at {address}#{} (Sentinel)", sentinels.master);
                    let topology = Topology::open(address, Kind::Sentinel(sentinels), &pin, &conn).await?;
                    let identity = identify::identify(&topology.server_for("").await?).await?;
                    (Deployment::Managed(topology), ServerInfo::new(identity, &location))
                }
            };
            Ok(Servers { info, pin, deployment })
        })
    }

    /// Returns the servers that hold queues now. On a cluster, this costs a round trip to each of them.
    pub fn all(&self) -> BoxFuture<'_, Result<Vec<Connection>, Error>> {
        Box::pin(async move {
            match &self.deployment {
                Deployment::Single(conn) => Ok(vec![conn.clone()]),
                Deployment::Managed(topology) => topology.primaries().await,
            }
        })
    }

    /// Returns one of the servers, for a command without keys.
    pub async fn any(&self) -> Result<Connection, Error> {
        match self.known().into_iter().find(|conn| !conn.is_lost()) {
            Some(conn) => Ok(conn),
            None => self.for_key("").await,
        }
    }

    /// Returns the server that holds a queue.
    pub async fn for_queue(&self, keyspace: &Keyspace) -> Result<Connection, Error> {
        self.for_key(&keyspace.key("meta")).await
    }

    /// See [`Writer::reach_primary`](onceover_backend::Writer::reach_primary).
    pub async fn reach_primary(&self, keyspace: &Keyspace) -> Result<(), Error> {
        let Deployment::Managed(topology) = &self.deployment else { return Ok(()) };
        // This call reads a cluster's slots again, and the next one waits for a Sentinel's failover.
        topology.primaries().await?;
        let conn = topology.current(&self.for_queue(keyspace).await?, Retry::No).await?;
        conn.query_one(redis::cmd("EXISTS").arg(keyspace.key("meta"))).await?;
        Ok(())
    }

    /// Returns the same connection, or looks up the queue's server again if it was lost.
    pub async fn reconnect_if_lost(&self, conn: &Connection, keyspace: &Keyspace) -> Result<Connection, Error> {
        if conn.is_lost() { self.for_queue(keyspace).await } else { Ok(conn.clone()) }
    }

    /// Returns the server's last known role. A Sentinel or a cluster always leads to primaries.
    pub fn role(&self) -> Role {
        match &self.deployment {
            Deployment::Single(conn) => conn.cache().role,
            Deployment::Managed(_) => Role::Primary,
        }
    }

    /// Reads the server's role again.
    pub async fn refresh_role(&self) -> Result<Role, Error> {
        match &self.deployment {
            Deployment::Single(conn) => replica::refresh(conn).await,
            Deployment::Managed(_) => Ok(Role::Primary),
        }
    }

    /// Returns a warning if reads are slow because this user was denied the commands that check sizes.
    pub fn missing_permissions(&self) -> Option<String> {
        let conns = self.known();
        let is_denied =
            |commands: &[&str]| conns.iter().any(|conn| commands.iter().all(|command| conn.is_denied(command)));
        let missing = [
            (is_denied(&["HSTRLEN"]), "`+hstrlen`"),
            (is_denied(&EVAL_COMMANDS), "`+eval_ro` (`+eval` before Redis 7)"),
        ];
        let missing: Vec<&str> =
            missing.into_iter().filter_map(|(is_missing, name)| is_missing.then_some(name)).collect();
        (!missing.is_empty()).then(|| {
            format!(
                "This Redis user does not have permission to check the size of values. Reading is slower, and stops \
                 when Redis is low on memory. Grant {}.",
                missing.join(" and ")
            )
        })
    }

    /// Returns a warning if a server that does not evict keys is out of memory.
    pub fn memory_warning(&self) -> Option<String> {
        let full = self.known().into_iter().find(Connection::is_full);
        full.filter(|_| self.info.eviction_policy.is_none()).map(|conn| {
            format!(
                "Redis at {} is full: it has reached `maxmemory` and rejects new jobs. Raise `maxmemory`, or remove \
                 finished jobs with `onceoverd remove ADDRESS --queue QUEUE --state completed --all`.",
                conn.address
            )
        })
    }

    /// Returns a warning while a cluster is moving slots.
    pub fn resharding_warning(&self) -> Option<String> {
        let is_resharding =
            matches!(&self.deployment, Deployment::Managed(topology) if topology.layout().is_resharding);
        let warning = "The Redis cluster is resharding. A scan can miss keys that move to another node while it runs.";
        is_resharding.then(|| warning.to_owned())
    }

    fn for_key<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Connection, Error>> {
        Box::pin(async move {
            match &self.deployment {
                Deployment::Single(conn) => Ok(conn.clone()),
                Deployment::Managed(topology) => topology.server_for(key).await,
            }
        })
    }

    /// Returns the last known servers, without a request.
    pub fn known(&self) -> Vec<Connection> {
        match &self.deployment {
            Deployment::Single(conn) => vec![conn.clone()],
            Deployment::Managed(topology) => topology.layout().primaries,
        }
    }
}

impl ServerInfo {
    fn new(identity: Identity, location: &str) -> ServerInfo {
        let Identity { product, redis_version, is_onceover, has_queue_index, eviction_policy, .. } = identity;
        let numbers = |version: &str| version.split('.').map(str::parse).collect::<Result<Vec<u32>, _>>().ok();
        let is_old = redis_version.as_deref().and_then(numbers).is_some_and(|found| Some(found) < numbers(REDIS_MIN));
        let version_warning = is_old.then(|| {
            format!(
                "{product} is not supported. Keys, adds, job details and most changes need Redis {REDIS_MIN} or later."
            )
        });
        ServerInfo {
            title: format!("{product} {location}"),
            version: product.contains(|c: char| c.is_ascii_digit()).then_some(product),
            has_add_log: is_onceover,
            is_local: false,
            has_queue_index,
            eviction_policy,
            version_warning,
        }
    }
}
