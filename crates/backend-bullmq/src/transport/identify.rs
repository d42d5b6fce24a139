//! Finds out what kind of server listens at an address, even if `INFO` is denied or disabled.

use crate::transport::address::{Address, Login};
use crate::transport::connection::{Connection, Retry};
use crate::transport::error;
use crate::transport::replica::Role;
use crate::transport::value::{is_present, list, text};
use onceover_backend::{Error, ErrorKind};
use redis::{Pipeline, Value};
use std::collections::HashMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    Single,
    Sentinel,
    Cluster,
}

/// What a server reports about itself.
pub struct Identity {
    pub mode: Mode,
    /// The product, and its version if that is known.
    pub product: String,
    /// `None` if the version is unknown or the server is another product.
    pub redis_version: Option<String>,
    /// Whether the server is the Redis port of an Onceover broker.
    pub is_onceover: bool,
    pub has_queue_index: bool,
    /// `None` if the server does not report its role.
    pub is_replica: Option<bool>,
    /// The `maxmemory-policy`, if the server can evict keys.
    pub eviction_policy: Option<String>,
}

/// Connects and identifies the server. If the login or the database is rejected, also tries without them and then accepts only a
/// Sentinel, because they may be meant for the primary behind it.
pub async fn connect(address: &Address, sentinel_login: &Login) -> Result<(Connection, Identity), Error> {
    let has_sentinel_login = sentinel_login.password.is_some();
    let conn = Connection::new(address.clone());
    let error = match identify(&conn).await {
        Ok(identity) if identity.mode != Mode::Sentinel || !has_sentinel_login => return Ok((conn, identity)),
        Err(error) if error.kind == ErrorKind::Unreachable => return Err(error),
        result => result.err(),
    };
    let is_login_rejected = error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unauthenticated);
    let login = match (has_sentinel_login, is_login_rejected) {
        (true, _) => sentinel_login.clone(),
        (false, true) => Login::default(),
        (false, false) => address.login.clone(),
    };
    if let Some(error) = error.as_ref().filter(|_| login == address.login && address.database() == 0) {
        return Err(error.clone());
    }
    let sentinel = Connection::new(address.as_sentinel(login));
    match (identify(&sentinel).await, error) {
        (Ok(identity), _) if identity.mode == Mode::Sentinel => Ok((sentinel, identity)),
        (Err(cause), _) if has_sentinel_login && cause.kind == ErrorKind::Unauthenticated => {
            let message = format!(
                "Authentication failed for {}: it accepts neither the password nor the Sentinel password.",
                address.endpoint
            );
            Err(Error::sentinel_login(message))
        }
        (_, Some(error)) => Err(error),
        (result, None) => result.map(|identity| (sentinel, identity)),
    }
}

pub async fn identify(conn: &Connection) -> Result<Identity, Error> {
    let mut fields = read_info(conn).await?;
    if fields.is_empty() {
        fields = read_hello(conn).await?;
    }
    let field = |name: &str| fields.get(name).map(String::as_str);
    let mode = match field("redis_mode").or(field("server_mode")).or(field("mode")) {
        Some("sentinel") => Mode::Sentinel,
        Some("cluster") => Mode::Cluster,
        Some(_) => Mode::Single,
        None if is_present(&conn.command(&["CLUSTER", "SLOTS"]).await?) => Mode::Cluster,
        None if is_present(&conn.command(&["SENTINEL", "MASTERS"]).await?) => Mode::Sentinel,
        None => Mode::Single,
    };
    let onceover = field("onceover_version");
    let (name, version, is_redis) = match (field("valkey_version"), field("redis_version").or(field("version"))) {
        _ if onceover.is_some() => ("Onceover", onceover, false),
        (Some(version), _) => ("Valkey", Some(version), false),
        (None, Some(version)) if field("server") == Some("valkey") => ("Valkey", Some(version), false),
        (None, version) => ("Redis", version, true),
    };
    let policy = field("maxmemory_policy").filter(|policy| *policy != "noeviction" && field("maxmemory") != Some("0"));
    let is_replica = field("role").map(|role| matches!(role, "slave" | "replica"));
    if mode == Mode::Single {
        conn.cache().role = Role::parse(field("role"), field("master_link_status"));
    }
    Ok(Identity {
        mode,
        product: version.map_or_else(|| name.to_owned(), |version| format!("{name} {version}")),
        redis_version: version.filter(|_| is_redis).map(str::to_owned),
        is_onceover: onceover.is_some(),
        has_queue_index: field("queue_index").is_some(),
        is_replica,
        eviction_policy: policy.map(str::to_owned),
    })
}

/// Returns the fields of `INFO`, or none if it is unavailable.
async fn read_info(conn: &Connection) -> Result<HashMap<String, String>, Error> {
    let mut commands = Pipeline::new();
    for section in ["server", "memory", "replication"] {
        commands.cmd("INFO").arg(section);
    }
    let mut fields = HashMap::new();
    for response in conn.send(&commands, Retry::Yes).await? {
        let section = text(&optional(conn, response)?).unwrap_or_default();
        let pairs = section.lines().filter_map(|line| line.split_once(':'));
        fields.extend(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    Ok(fields)
}

/// Returns the fields of `HELLO`, which every user may run since Redis 6, or none if it is unavailable.
async fn read_hello(conn: &Connection) -> Result<HashMap<String, String>, Error> {
    let response = optional(conn, conn.command(&["HELLO", "2"]).await?)?;
    Ok(list(&response).as_chunks::<2>().0.iter().filter_map(|pair| text(&pair[0]).zip(text(&pair[1]))).collect())
}

fn optional(conn: &Connection, response: Value) -> Result<Value, Error> {
    if error::is_unavailable(&response) { Ok(Value::Nil) } else { conn.check(response) }
}
