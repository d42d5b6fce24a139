//! Finds a queue's workers by the names that they give their Redis connections.

use crate::transport::connection::Connection;
use crate::transport::error;
use crate::transport::keyspace::Keyspace;
use crate::transport::replica::Role;
use crate::transport::value::{list, number, text};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use onceover_backend::{Error, Instant, Queue, System, WorkerConnection};
use redis::cmd;
use std::cmp::Reverse;
use std::collections::HashMap;

/// Maximum number of clients for which `CLIENT LIST` is sent, which then takes about 1ms.
const CLIENTS_MAX: usize = 500;
/// The same for a read that is not repeated.
pub const CLIENTS_ONCE_MAX: usize = 2_500;
/// Bytes that `CLIENT LIST` returns per client, roughly.
const CLIENT_BYTES: usize = 400;
/// A Python worker names both of its connections.
const PYTHON_CONNECTIONS: u64 = 2;
/// The last command of the connection on which a worker waits for jobs.
const FETCHING_COMMANDS: [&str; 3] = ["brpoplpush", "bzpopmin", "client"];

/// The connections that have each name, or `None` if the server does not report its clients or has too many.
pub struct Workers(Option<HashMap<String, Named>>);

/// The connections with one name.
#[derive(Default)]
struct Named {
    all: u64,
    /// Those that wait for jobs, or have only been given their name.
    fetching: u64,
    /// The subscribers of the queue's `delayed` channel, if they were counted. Only Bull's workers subscribe to it.
    delay_listeners: Option<u64>,
    /// Each connection that has an address, and whether it is fetching.
    connections: Vec<(WorkerConnection, bool)>,
}

impl Named {
    /// Bull 4 names one connection of each worker. Bull 3 names other connections too, including those of producers.
    fn bull_workers(&self) -> Option<u64> {
        if self.all == self.fetching {
            return Some(self.fetching);
        }
        self.delay_listeners
            .map(|listeners| listeners.max(self.fetching))
            .or((self.fetching > 0).then_some(self.fetching))
    }
}

impl Workers {
    pub async fn read(conn: &Connection) -> Result<Workers, Error> {
        Workers::read_up_to(conn, CLIENTS_MAX).await
    }

    pub async fn read_up_to(conn: &Connection, clients_max: usize) -> Result<Workers, Error> {
        // Workers connect to the primary.
        if conn.cache().role != Role::Primary {
            return Ok(Workers(None));
        }
        let clients_max = clients_max.min(conn.headroom().await?.budget() / CLIENT_BYTES);
        let info = optional(conn, "INFO", "clients").await?.unwrap_or_default();
        let clients = info.lines().find_map(|line| line.strip_prefix("connected_clients:")?.trim().parse().ok());
        if clients.is_none_or(|clients: usize| clients > clients_max) {
            return Ok(Workers(None));
        }
        let Some(clients) = optional(conn, "CLIENT", "LIST").await? else { return Ok(Workers(None)) };
        let mut names = count_names(&clients, conn.address.database());
        count_delay_listeners(conn, &mut names).await?;
        Ok(Workers(Some(names)))
    }

    /// Returns the number of a queue's workers, if it is known.
    pub fn of(&self, queue: &Queue) -> Option<u64> {
        self.count(&Keyspace::from(&queue.name), is_bull(queue))
    }

    /// Returns one connection for each of a queue's workers that can be told from a producer, oldest first.
    pub fn connections(&self, queue: &Queue) -> Vec<WorkerConnection> {
        let Some(names) = &self.0 else { return Vec::new() };
        let keyspace = Keyspace::from(&queue.name);
        let mut found = Vec::new();
        if let Some(python) = names.get(keyspace.base()) {
            found.extend(&python.connections);
            found.sort_by_key(|(_, is_fetching)| !is_fetching);
            found.truncate(python.all.div_ceil(PYTHON_CONNECTIONS) as usize);
        }
        for named in node_names(keyspace.base()).filter_map(|name| names.get(&name)) {
            found.extend(named.connections.iter().filter(|(_, is_fetching)| *is_fetching || !is_bull(queue)));
        }
        found.sort_by_key(|(connection, _)| Reverse(connection.age.map(|(seconds, _)| seconds)));
        found.into_iter().map(|(connection, _)| connection.clone()).collect()
    }

    fn count(&self, keyspace: &Keyspace, is_bull: bool) -> Option<u64> {
        let names = self.0.as_ref()?;
        let mut workers = names.get(keyspace.base()).map_or(0, |python| python.all.div_ceil(PYTHON_CONNECTIONS));
        for named in node_names(keyspace.base()).filter_map(|name| names.get(&name)) {
            workers += if is_bull { named.bull_workers()? } else { named.all };
        }
        Some(workers)
    }
}

fn is_bull(queue: &Queue) -> bool {
    queue.written_by.as_deref() == Some(System::Bull.name())
}

/// Returns the connection names that Node.js workers can have. Unlike Python, they encode the queue name in Base64, and any colon could
/// be the one before that name.
fn node_names(base: &str) -> impl Iterator<Item = String> {
    base.match_indices(':').map(|(colon, _)| format!("{}:{}", &base[..colon], STANDARD.encode(&base[colon + 1..])))
}

/// Sends one command if any named connection does not fetch jobs, as with Bull 3.
async fn count_delay_listeners(conn: &Connection, names: &mut HashMap<String, Named>) -> Result<(), Error> {
    let mut command = cmd("PUBSUB");
    command.arg("NUMSUB");
    let mut asked = Vec::new();
    for (name, named) in names.iter_mut().filter(|(_, named)| named.all > named.fetching) {
        let Some((prefix, encoded)) = name.rsplit_once(':') else { continue };
        let Ok(queue) = STANDARD.decode(encoded) else { continue };
        command.arg(format!("{prefix}:{}:delayed", String::from_utf8_lossy(&queue)));
        asked.push(named);
    }
    if asked.is_empty() || conn.is_denied("PUBSUB") {
        return Ok(());
    }
    let response = conn.try_query_one(&command).await?;
    if error::is_unavailable(&response) {
        conn.deny("PUBSUB");
    }
    for (named, pair) in asked.into_iter().zip(list(&response).chunks(2)) {
        named.delay_listeners = pair.get(1).and_then(number).map(i64::unsigned_abs);
    }
    Ok(())
}

/// Counts the connection names of one database in the response to `CLIENT LIST`, without the suffix of a named worker.
fn count_names(clients: &str, database: i64) -> HashMap<String, Named> {
    fn field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
        line.split(' ').find_map(|field| field.strip_prefix(name))
    }
    let mut counts = HashMap::<String, Named>::new();
    let lines = clients.lines().filter(|line| field(line, "db=").is_none_or(|number| number.parse() == Ok(database)));
    for line in lines {
        let Some(name) = field(line, "name=") else { continue };
        let skip = name.find(':').map_or(0, |colon| colon + 1);
        let end = name[skip..].find(":w:").map_or(name.len(), |suffix| skip + suffix);
        let named = counts.entry(name[..end].to_owned()).or_default();
        let command = field(line, "cmd=").and_then(|command| command.split('|').next());
        named.all += 1;
        let is_fetching = command.is_none_or(|command| FETCHING_COMMANDS.contains(&command));
        named.fetching += u64::from(is_fetching);
        if let Some(address) = field(line, "addr=") {
            let connection = WorkerConnection {
                address: address.to_owned(),
                name: name[end..].strip_prefix(":w:").map(str::to_owned),
                age: field(line, "age=").and_then(|age| Some((age.parse().ok()?, Instant::now()))),
            };
            named.connections.push((connection, is_fetching));
        }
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
