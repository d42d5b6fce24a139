//! Counts a queue's workers by the names that they give their Redis connections.

use crate::connection::Connection;
use crate::error;
use crate::keyspace::Keyspace;
use crate::replica::Role;
use crate::value::text;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use onceover_backend::Error;
use redis::cmd;
use std::collections::HashMap;

/// Maximum number of clients for which `CLIENT LIST` is sent, which then takes about 1ms.
const CLIENTS_MAX: usize = 500;
/// Bytes that `CLIENT LIST` returns per client, roughly.
const CLIENT_BYTES: usize = 400;
/// A Python worker names both of its connections.
const PYTHON_CONNECTIONS: u64 = 2;

/// The number of connections with each name, or `None` if the server does not report its clients or has too many.
pub struct Workers(Option<HashMap<String, u64>>);

impl Workers {
    pub async fn read(conn: &Connection) -> Result<Workers, Error> {
        // Workers connect to the primary.
        if conn.cache().role != Role::Primary {
            return Ok(Workers(None));
        }
        let clients_max = CLIENTS_MAX.min(conn.headroom().await?.budget() / CLIENT_BYTES);
        let info = optional(conn, "INFO", "clients").await?.unwrap_or_default();
        let clients = info.lines().find_map(|line| line.strip_prefix("connected_clients:")?.trim().parse().ok());
        if clients.is_none_or(|clients: usize| clients > clients_max) {
            return Ok(Workers(None));
        }
        Ok(Workers(
            optional(conn, "CLIENT", "LIST").await?.map(|clients| count_names(&clients, conn.address.database())),
        ))
    }

    /// Returns the number of a queue's workers, if it is known.
    pub fn count(&self, keyspace: &Keyspace) -> Option<u64> {
        let (names, base) = (self.0.as_ref()?, keyspace.base());
        // Node.js encodes the queue name in Base64, and Python does not. Any colon could be the one before the name.
        let encoded = |(colon, _)| format!("{}:{}", &base[..colon], STANDARD.encode(&base[colon + 1..]));
        let node: u64 = base.match_indices(':').map(encoded).filter_map(|name| names.get(&name)).sum();
        Some(node + names.get(base).map_or(0, |python| python.div_ceil(PYTHON_CONNECTIONS)))
    }
}

/// Counts the connection names of one database in the response to `CLIENT LIST`, without the suffix of a named worker.
fn count_names(clients: &str, database: i64) -> HashMap<String, u64> {
    fn field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
        line.split(' ').find_map(|field| field.strip_prefix(name))
    }
    let mut counts = HashMap::new();
    let lines = clients.lines().filter(|line| field(line, "db=").is_none_or(|number| number.parse() == Ok(database)));
    for name in lines.filter_map(|line| field(line, "name=")) {
        let skip = name.find(':').map_or(0, |colon| colon + 1);
        let end = name[skip..].find(":w:").map_or(name.len(), |suffix| skip + suffix);
        *counts.entry(name[..end].to_owned()).or_default() += 1;
    }
    counts
}

/// Sends a command that the server may refuse.
async fn optional(conn: &Connection, name: &'static str, arg: &str) -> Result<Option<String>, Error> {
    if conn.is_denied(name) {
        return Ok(None);
    }
    let response = conn.try_query_one(cmd(name).arg(arg)).await?;
    if error::is_unavailable(&response) {
        conn.deny(name);
    }
    Ok(text(&response))
}

#[cfg(test)]
#[path = "workers_tests.rs"]
mod workers_tests;
