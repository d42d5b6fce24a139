//! Redis keys that hold another type than their name implies. A job ID or a queue name can give a job's hash the name of any of the
//! library's own keys, because all share one namespace.
//!
//! Reads treat such a key as missing, which is true of the value that they asked for. Lists report it by name.

use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::redirect::is_named;
use crate::transport::value::{list, text};
use onceover_backend::{Error, ErrorKind, Omission, Page, Pages, async_trait};
use parking_lot::Mutex;
use redis::{Arg, Cmd, Pipeline, Value, cmd};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The Redis keys of a queue, their types, and whether making a job ready or pausing the queue writes to them.
const QUEUE_KEYS: [(&str, &str, bool); 18] = [
    ("active", "list", false),
    ("completed", "zset", false),
    ("delayed", "zset", true),
    ("events", "stream", true),
    ("failed", "zset", false),
    ("id", "string", true),
    ("limiter", "string", false),
    ("marker", "zset", true),
    ("meta", "hash", true),
    ("meta-paused", "string", false),
    ("paused", "list", true),
    ("pc", "string", true),
    ("prioritized", "zset", true),
    ("repeat", "zset", false),
    ("stalled", "set", false),
    ("stalled-check", "string", false),
    ("wait", "list", true),
    ("waiting-children", "zset", false),
];
/// Keys that one list remembers, and the bytes of a name that are shown.
const KEYS_MAX: usize = 100;
const NAME_BYTES_MAX: usize = 200;
/// How often a list that is still open checks whether a key has been repaired.
const RECHECK_INTERVAL: Duration = Duration::from_secs(30);

/// A skipped key's server, and its type and the time at which that was read.
type SkippedKey = (Connection, Option<(String, Instant)>);
type Skipped = BTreeMap<String, SkippedKey>;

tokio::task_local! {
    /// The skipped keys of the list whose page is being read. Lists share connections, so a connection cannot keep them.
    static SKIPPED: Arc<Mutex<Skipped>>;
}

pub fn is_wrong_type(response: &Value) -> bool {
    matches!(response, Value::ServerError(error) if error.code() == "WRONGTYPE")
}

/// Returns whether the libraries store a queue's own data under this name.
pub fn is_queue_key(name: &str) -> bool {
    QUEUE_KEYS.iter().any(|(known, ..)| *known == name)
}

/// Replaces each `WRONGTYPE` response with nil, and reports its key. The results of a transaction are only reported.
pub fn skip(conn: &Connection, commands: &Pipeline, responses: &mut [Value]) {
    let commands: Vec<&Cmd> = commands.cmd_iter().collect();
    let report_key = |command: &Cmd| {
        if let Some(Arg::Simple(key)) = command.args_iter().nth(1) {
            report(conn, &String::from_utf8_lossy(key));
        }
    };
    for (index, (command, response)) in commands.iter().zip(responses).enumerate() {
        if is_wrong_type(response) {
            report_key(command);
            *response = Value::Nil;
        } else if is_named(command, "EXEC") {
            let results = commands[..index].iter().rev().zip(list(response).iter().rev());
            results.filter(|(_, result)| is_wrong_type(result)).for_each(|(command, _)| report_key(command));
        }
    }
}

/// Adds a key to the omissions of the list that is being read, if any.
pub fn report(conn: &Connection, key: &str) {
    let insert = |skipped: &Arc<Mutex<Skipped>>| {
        let mut skipped = skipped.lock();
        if skipped.len() < KEYS_MAX {
            skipped.entry(key.to_owned()).or_insert_with(|| (conn.clone(), None));
        }
    };
    SKIPPED.try_with(insert).ok();
}

/// Describes a key of the wrong type that would make an add fail partway, if the queue has one.
pub async fn damage(conn: &Connection, keyspace: &Keyspace) -> Result<Option<String>, Error> {
    let (written, mut commands) = (QUEUE_KEYS.iter().filter(|(.., is_written)| *is_written), Pipeline::new());
    written.clone().for_each(|(name, ..)| _ = commands.cmd("TYPE").arg(keyspace.key(name)));
    let responses = conn.try_query(&commands).await?;
    Ok(written.zip(&responses).find_map(|((name, expected, _), found)| {
        let found = text(found).filter(|found| found != expected && found != "none")?;
        Some(format!(
            "The Redis key `{}` is a {found} instead of a {expected}, so adds to this queue can fail. A job with the ID `{name}` \
             causes this. Rename or delete that key with redis-cli.",
            keyspace.key(name)
        ))
    }))
}

/// Fails if a script would stop partway. Redis does not roll it back.
pub async fn check_writable(conn: &Connection, keyspace: &Keyspace) -> Result<(), Error> {
    damage(conn, keyspace).await?.map_or(Ok(()), |damage| Err(Error::new(ErrorKind::Forbidden, damage)))
}

/// Makes a list report the keys that were skipped while it was read.
pub fn reporting<T: Send + 'static>(pages: impl Pages<T> + 'static) -> Box<dyn Pages<T>> {
    Box::new(Reporting { pages, skipped: Arc::default() })
}

struct Reporting<P> {
    pages: P,
    skipped: Arc<Mutex<Skipped>>,
}

#[async_trait]
impl<T: Send, P: Pages<T>> Pages<T> for Reporting<P> {
    async fn next(&mut self) -> Result<Option<Page<T>>, Error> {
        let page = SKIPPED.scope(Arc::clone(&self.skipped), self.pages.next()).await?;
        check_types(&self.skipped).await;
        Ok(page)
    }

    fn omissions(&self) -> Vec<Omission> {
        let omission = |(key, (_, checked)): (&String, &SkippedKey)| Omission::WrongType {
            name: key[..key.floor_char_boundary(NAME_BYTES_MAX)].to_owned(),
            found: checked.as_ref().map(|(found, _)| found.clone()),
        };
        // The jobs of a queue named `mail:de` are in order, although they look like keys of the queue `mail`.
        let is_in_other_queue = |key: &str, conn: &Connection| {
            let mut bases = key
                .match_indices(":de:")
                .map(|(at, _)| &key[..at + ":de".len()])
                .filter(|base| base.matches(':').count() > 1);
            bases.any(|base| conn.cache().flavors.contains_key(&Keyspace::new(base)))
        };
        let skipped = self.skipped.lock();
        let skipped = skipped.iter().filter(|(key, (conn, _))| !is_in_other_queue(key, conn));
        self.pages.omissions().into_iter().chain(skipped.map(omission)).collect()
    }
}

/// Reads the types of skipped keys, and forgets those that are in order.
async fn check_types(skipped: &Mutex<Skipped>) {
    let mut due = skipped.lock().clone();
    due.retain(|_, (_, checked)| checked.as_ref().is_none_or(|(_, at)| at.elapsed() >= RECHECK_INTERVAL));
    for (key, (conn, checked)) in due {
        let Some(found) = conn.try_query_one(cmd("TYPE").arg(&key)).await.ok().and_then(|found| text(&found)) else {
            continue;
        };
        // An ignored add with an ID such as `wait` makes a list read that key as a job.
        let name = key.rsplit(':').next().filter(|_| !key.contains(":de:"));
        let is_expected = QUEUE_KEYS.iter().any(|(known, expected, _)| Some(*known) == name && *expected == found);
        if is_expected || found == "none" || checked.is_some_and(|(before, _)| before != found) {
            skipped.lock().remove(&key);
        } else {
            skipped.lock().insert(key, (conn, Some((found, Instant::now()))));
        }
    }
}
