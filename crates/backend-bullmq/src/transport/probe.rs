//! Checks many queues for changes with one command, so that idle queues cost almost nothing.

use crate::transport::connection::Connection;
use crate::transport::error;
use crate::transport::keyspace::Keyspace;
use crate::transport::ranges::run_script;
use crate::transport::value::{list, number, size, text};
use onceover_backend::{Error, ErrorKind, LARGE_BYTES};
use redis::{Pipeline, Value, cmd};
use std::collections::{BTreeMap, HashSet};

const CHANGED_STREAMS: &str = include_str!("../scripts/changed_streams.lua");
/// Recorded like a denied command when a server accepts several keys in one command only if they share a hash tag.
const CROSS_SLOT: &str = "CROSSSLOT";
/// Queues per command. This takes Redis less than a millisecond.
const GROUP_MAX: usize = 500;
/// Queues per round trip if each needs a command of its own.
const SINGLES_MAX: usize = 100;
/// Groups per check, on a server that needs one per hash tag and on any other.
const TAGS_PER_CHECK: usize = 10;
const GROUPS_PER_CHECK: usize = 20;
/// A server that needs one group per hash tag is covered in this many checks, if `TAGS_PER_CHECK` allows.
const CHECKS_PER_ROUND: usize = 4;

/// Queues that one command can read together, as indexes into the caller's list.
pub struct Group {
    pub conn: Connection,
    pub members: Vec<usize>,
}

/// Splits queues into groups.
pub fn groups<'a>(queues: impl Iterator<Item = (usize, &'a Connection, &'a Keyspace)>) -> Vec<Group> {
    let mut servers: Vec<(&Connection, bool)> = Vec::new();
    let mut by_tag: BTreeMap<(usize, &str), Vec<usize>> = BTreeMap::new();
    for (index, conn, keyspace) in queues {
        let server = servers.iter().position(|(known, _)| known.is_same(conn)).unwrap_or_else(|| {
            servers.push((conn, conn.is_denied(CROSS_SLOT)));
            servers.len() - 1
        });
        by_tag.entry((server, if servers[server].1 { keyspace.hash_tag() } else { "" })).or_default().push(index);
    }
    let mut groups = Vec::new();
    for ((server, _), members) in by_tag {
        let conn = servers[server].0;
        let size = if conn.is_denied("MGET") { SINGLES_MAX } else { GROUP_MAX };
        groups.extend(members.chunks(size).map(|members| Group { conn: conn.clone(), members: members.to_vec() }));
    }
    groups
}

/// Takes turns among more groups than one check may read.
#[derive(Default)]
pub struct Rotation(usize);

impl Rotation {
    /// Returns the groups to read now.
    pub fn select(&mut self, mut groups: Vec<Group>) -> Vec<Group> {
        let any_denies = |command| groups.iter().any(|group| group.conn.is_denied(command));
        let count = match (any_denies(CROSS_SLOT), any_denies("MGET")) {
            (true, _) => groups.len().div_ceil(CHECKS_PER_ROUND).min(TAGS_PER_CHECK),
            (false, true) => 1,
            (false, false) => GROUPS_PER_CHECK,
        };
        let first = self.0 % groups.len().max(1);
        groups.rotate_left(first);
        groups.truncate(count);
        self.0 = first + groups.len();
        groups
    }
}

/// Reads strings with one `MGET`, or else with one `GET` each. Individual responses can be errors.
pub async fn strings(conn: &Connection, keys: &[String]) -> Result<Vec<Value>, Error> {
    if keys.len() > 1
        && let Some(Value::Array(values)) = multi_key(conn, "MGET", keys).await?
    {
        return Ok(values);
    }
    let mut values = Vec::with_capacity(keys.len());
    for keys in keys.chunks(SINGLES_MAX) {
        let mut commands = Pipeline::new();
        for key in keys {
            commands.cmd("GET").arg(key);
        }
        values.extend(conn.try_query(&commands).await?);
    }
    Ok(values)
}

/// Returns how many of the keys exist, or `None` if one command cannot check them all.
pub async fn count_existing(conn: &Connection, keys: &[String]) -> Result<Option<usize>, Error> {
    if keys.is_empty() {
        return Ok(Some(0));
    }
    let tag = |key: &String| Keyspace::new(key).hash_tag().to_owned();
    if conn.is_denied(CROSS_SLOT) && keys.iter().any(|key| tag(key) != tag(&keys[0])) {
        return Ok(None);
    }
    Ok(multi_key(conn, "EXISTS", keys).await?.as_ref().and_then(number).and_then(|count| count.try_into().ok()))
}

/// Returns for each queue whether it has had an event at or after a time, or `None` if one command cannot check them all.
pub async fn have_events(conn: &Connection, queues: &[(&Keyspace, i64)]) -> Result<Option<Vec<bool>>, Error> {
    if conn.is_denied("XREAD") {
        return Ok(None);
    }
    let streams: Vec<String> = queues.iter().map(|(keyspace, _)| keyspace.key("events")).collect();
    let ids: Vec<String> = queues.iter().map(|(_, since)| format!("{}-{}", since - 1, u32::MAX)).collect();
    let response = match run_script(conn, CHANGED_STREAMS, &streams, &ids).await? {
        Some(response @ Value::Array(_)) => response,
        _ => {
            // Without the script, the response has one entry of unknown size from each stream that has changed.
            if conn.headroom().await?.check_unsized_read("events", "+eval_ro").is_err() {
                return Ok(None);
            }
            let options = ["COUNT", "1", "STREAMS"].map(str::to_owned);
            let Some(response) = multi_key(conn, "XREAD", &[&options[..], &streams, &ids].concat()).await? else {
                return Ok(None);
            };
            if size(&response) > LARGE_BYTES {
                conn.deny("XREAD");
            }
            response
        }
    };
    let changed: HashSet<String> = list(&response).iter().filter_map(|stream| text(list(stream).first()?)).collect();
    Ok(Some(streams.iter().map(|stream| changed.contains(stream)).collect()))
}

/// Sends a command with several keys. Returns `None` if the server refuses it, and remembers why.
async fn multi_key(conn: &Connection, name: &'static str, args: &[String]) -> Result<Option<Value>, Error> {
    if conn.is_denied(name) {
        return Ok(None);
    }
    let response = conn.try_query_one(cmd(name).arg(args)).await?;
    match &response {
        Value::ServerError(error) if error.code() == CROSS_SLOT => conn.deny(CROSS_SLOT),
        // The keys are on two nodes while their slot moves.
        Value::ServerError(error) if error.code() == "TRYAGAIN" => return Ok(None),
        Value::ServerError(error) if error.code() == "NOPERM" && !error::is_command_denied(&response) => {}
        _ if error::is_unavailable(&response) => conn.deny(name),
        _ => {}
    }
    match conn.check(response) {
        Err(error) if is_disconnected(&error) => Err(error),
        response => Ok(response.ok()),
    }
}

/// Returns whether an error concerns the whole server and not only one request.
pub fn is_disconnected(error: &Error) -> bool {
    matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated)
}
