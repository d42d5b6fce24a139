//! Finds the servers that hold the queues: a single server, the primary behind a Sentinel, or the primaries of a
//! cluster.

use crate::address::Address;
use crate::connection::Connection;
use crate::error;
use crate::keyspace::Keyspace;
use crate::ranges::EVAL_COMMANDS;
use crate::value::{list, number, text};
use onceover_backend::{Error, ErrorKind};
use redis::{Pipeline, Value};
use std::sync::{Arc, Mutex, PoisonError};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Single,
    Sentinel,
    Cluster,
}

/// The servers discovered at an address.
#[derive(Clone)]
struct Topology {
    mode: Mode,
    conns: Vec<Connection>,
    info: ServerInfo,
}

#[derive(Clone, Debug)]
pub struct ServerInfo {
    /// The product, version and address.
    pub title: String,
    pub is_replica: bool,
    /// The `maxmemory-policy`, if the server can evict keys.
    pub eviction_policy: Option<String>,
}

/// The servers behind one address. Clones share their connections.
#[derive(Clone)]
pub struct Servers {
    address: Address,
    /// Server information from the first connection.
    pub info: ServerInfo,
    topology: Arc<Mutex<Topology>>,
}

impl Servers {
    /// Connects and detects the topology.
    pub async fn open(address: Address) -> Result<Servers, Error> {
        let topology = discover(&address).await?;
        Ok(Servers { address, info: topology.info.clone(), topology: Arc::new(Mutex::new(topology)) })
    }

    /// Returns the servers that hold queues, discovering them again if one was lost.
    pub async fn all(&self) -> Result<Vec<Connection>, Error> {
        let current = self.topology();
        if current.mode == Mode::Single || !current.conns.iter().any(Connection::is_lost) {
            return Ok(current.conns);
        }
        let topology = discover(&self.address).await?;
        let conns = topology.conns.clone();
        *self.topology.lock().unwrap_or_else(PoisonError::into_inner) = topology;
        Ok(conns)
    }

    /// Returns the server that holds a queue.
    pub async fn for_queue(&self, keyspace: &Keyspace) -> Result<Connection, Error> {
        let conns = self.all().await?;
        let first = conns.first().ok_or_else(|| Error::new(ErrorKind::Other, "The cluster has no servers."))?;
        if conns.len() == 1 {
            return Ok(first.clone());
        }
        // Any node either serves the key or redirects to the node that does.
        let mut command = Pipeline::new();
        command.cmd("EXISTS").arg(keyspace.key("meta"));
        let response = first.try_query(&command).await?.pop().unwrap_or_default();
        let moved = match &response {
            Value::ServerError(error) if error.code() == "MOVED" => error.details().unwrap_or_default().to_owned(),
            _ => return first.check(response).map(|_| first.clone()),
        };
        let (host, port) = moved.split(' ').nth(1).and_then(|target| target.rsplit_once(':')).unwrap_or_default();
        let current_host = first.address.host();
        let address = first
            .address
            .with_host(if host.is_empty() { &current_host } else { host }, port.parse().unwrap_or_default());
        let existing = conns.iter().find(|conn| conn.address.to_string() == address.to_string());
        Ok(existing.cloned().unwrap_or_else(|| Connection::new(address)))
    }

    /// Returns the same connection, or looks up the queue's server again if it was lost.
    pub async fn reconnect_if_lost(&self, conn: &Connection, keyspace: &Keyspace) -> Result<Connection, Error> {
        if conn.is_lost() { self.for_queue(keyspace).await } else { Ok(conn.clone()) }
    }

    /// Returns a warning if reads are slow because this user was denied the commands that check sizes.
    pub fn missing_permissions(&self) -> Option<String> {
        let conns = self.topology().conns;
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
        let full = self.topology().conns.into_iter().find(Connection::is_full);
        full.filter(|_| self.info.eviction_policy.is_none()).map(|conn| {
            format!(
                "Redis at {} is full: it has reached `maxmemory` and rejects new jobs. Raise `maxmemory`, or remove \
                 finished jobs with `onceoverd remove ADDRESS --queue QUEUE --state completed --all`.",
                conn.address
            )
        })
    }

    fn topology(&self) -> Topology {
        self.topology.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

async fn discover(address: &Address) -> Result<Topology, Error> {
    let (conn, info) = handshake(address).await?;
    let mode = info.field("redis_mode").or_else(|| info.field("server_mode")).unwrap_or_default();
    match mode {
        "sentinel" => {
            let conn = Connection::new(sentinel_primary(&conn, address).await?);
            let info = RawInfo::read(&conn).await?;
            Ok(Topology { mode: Mode::Sentinel, info: info.summarize(&conn.address), conns: vec![conn] })
        }
        "cluster" => {
            let mut summary = info.summarize(address);
            let conns = cluster_primaries(&conn).await?;
            summary.is_replica = false;
            Ok(Topology { mode: Mode::Cluster, info: summary, conns })
        }
        _ => Ok(Topology { mode: Mode::Single, info: info.summarize(address), conns: vec![conn] }),
    }
}

/// Connects and reads `INFO`. If authentication fails, tries again without credentials and accepts only a Sentinel,
/// because they may be meant for the servers behind it.
async fn handshake(address: &Address) -> Result<(Connection, RawInfo), Error> {
    let conn = Connection::new(address.clone());
    match RawInfo::read(&conn).await {
        Ok(info) => Ok((conn, info)),
        Err(error) if error.kind == ErrorKind::Unauthenticated => {
            let anonymous = Connection::new(address.without_login());
            match RawInfo::read(&anonymous).await {
                Ok(info) if info.field("redis_mode") == Some("sentinel") => Ok((anonymous, info)),
                _ => Err(error),
            }
        }
        Err(error) => Err(error),
    }
}

/// Returns the address of the primary that a Sentinel monitors.
async fn sentinel_primary(sentinel: &Connection, address: &Address) -> Result<Address, Error> {
    let mut command = Pipeline::new();
    command.cmd("SENTINEL").arg("MASTERS");
    let masters = sentinel.query(&command).await?;
    let masters: Vec<Vec<String>> =
        masters.iter().flat_map(list).map(|master| list(master).iter().filter_map(text).collect()).collect();
    let field = |master: &[String], name: &str| master.chunks(2).find(|pair| pair[0] == name)?.get(1).cloned();
    let master_names: Vec<String> = masters.iter().filter_map(|master| field(master, "name")).collect();
    let selected = match &address.master {
        Some(name) => masters.iter().find(|master| field(master, "name").as_ref() == Some(name)),
        None if masters.len() == 1 => masters.first(),
        None => None,
    };
    let Some(selected) = selected else {
        let text = match &master_names[..] {
            [] => format!("The Sentinel at {address} does not monitor any masters."),
            master_names => format!(
                "The Sentinel at {address} monitors {}. Add the master name to the address, for example #{}.",
                master_names.join(", "),
                master_names[0]
            ),
        };
        return Err(Error::new(ErrorKind::InvalidInput, text));
    };
    let port = field(selected, "port").and_then(|port| port.parse().ok()).unwrap_or_default();
    Ok(address.with_host(&field(selected, "ip").unwrap_or_default(), port))
}

/// Returns the primaries of a cluster.
async fn cluster_primaries(conn: &Connection) -> Result<Vec<Connection>, Error> {
    let mut command = Pipeline::new();
    command.cmd("CLUSTER").arg("SLOTS");
    let response = conn.query(&command).await?;
    let mut primaries: Vec<Connection> = Vec::new();
    for range in response.iter().flat_map(list) {
        let Some([host, port, ..]) = list(range).get(2).map(list) else { continue };
        // A node that does not know its own host name omits it.
        let host = text(host).filter(|host| !host.is_empty() && host != "?").unwrap_or_else(|| conn.address.host());
        let port = number(port).and_then(|port| u16::try_from(port).ok()).unwrap_or_default();
        let address = conn.address.with_host(&host, port);
        if !primaries.iter().any(|primary| primary.address.to_string() == address.to_string()) {
            primaries.push(Connection::new(address));
        }
    }
    Ok(primaries)
}

/// The text of an `INFO` response.
struct RawInfo(String);

impl RawInfo {
    async fn read(conn: &Connection) -> Result<RawInfo, Error> {
        let mut commands = Pipeline::new();
        for section in ["server", "memory", "replication"] {
            commands.cmd("INFO").arg(section);
        }
        let mut sections = String::new();
        for response in conn.try_query(&commands).await? {
            // Some managed services and ACLs deny `INFO`. Other missing permissions are reported when they matter.
            if !error::is_command_denied(&response) {
                sections.push_str(&text(&conn.check(response)?).unwrap_or_default());
            }
        }
        Ok(RawInfo(sections))
    }

    fn field(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    fn summarize(&self, address: &Address) -> ServerInfo {
        let server = match (self.field("valkey_version"), self.field("redis_version")) {
            (Some(version), _) => format!("Valkey {version}"),
            (None, Some(version)) => format!("Redis {version}"),
            (None, None) => "Redis".to_owned(),
        };
        let policy = self.field("maxmemory_policy").filter(|policy| *policy != "noeviction");
        ServerInfo {
            title: format!("{server} at {address}"),
            is_replica: self.field("role") == Some("slave"),
            eviction_policy: policy.filter(|_| self.field("maxmemory") != Some("0")).map(str::to_owned),
        }
    }
}
