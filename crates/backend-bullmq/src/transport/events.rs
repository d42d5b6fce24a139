//! Reads and parses a queue's event stream, in which the entries of one command are consecutive.

use crate::transport::atomic;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::ranges::{run_script, run_scripts, safe_count};
use crate::transport::value::{list, number, size, text};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::runs::short_error;
use onceover_backend::{BoxFuture, Error, ErrorKind, LARGE_BYTES};
use redis::{Pipeline, Value};
use std::time::{Duration, Instant};

const READ_EVENTS: &str = include_str!("../scripts/read_events.lua");
/// Maximum number of entries in a page.
const PAGE_ENTRIES: usize = 200;
/// Entries that are read to find out whether a cached stream has new ones.
const PROBE_ENTRIES: usize = 4;
/// Entries read per script call, which takes less than a millisecond.
const SCRIPT_ENTRIES: usize = 100;
/// Streams that share a round trip, and the entries read from each.
pub const STREAMS_PER_BATCH: usize = 25;
const SHORT_STREAM_ENTRIES: usize = 25;
/// A page that takes many round trips ends after this time.
const PAGE_TIME_MAX: Duration = Duration::from_millis(250);

/// Consecutive entries of a stream.
pub struct EventPage {
    /// Oldest first. Empty only at the end of the stream.
    pub entries: Vec<Entry>,
    /// The queue's ID counter, read atomically with the newest of the entries.
    pub counter: Option<u64>,
    /// Whether no entry follows in the direction of reading.
    pub at_end: bool,
}

#[derive(Clone, Copy)]
enum Start {
    /// Backwards from the newest entry.
    Newest,
    /// Backwards from the entry before this ID.
    Before((u64, u64)),
    /// Forwards from the entry after this ID.
    After((u64, u64)),
}

impl Start {
    /// Returns the command with its first and last ID.
    fn range(self) -> [String; 3] {
        let (command, from, to) = match self {
            Start::Newest => ("XREVRANGE", "+".to_owned(), "-"),
            Start::Before((ms, 0)) => ("XREVRANGE", ms.saturating_sub(1).to_string(), "-"),
            Start::Before((ms, seq)) => ("XREVRANGE", format!("{ms}-{}", seq - 1), "-"),
            Start::After((ms, seq)) => ("XRANGE", format!("{ms}-{}", seq + 1), "+"),
        };
        [command.to_owned(), from, to.to_owned()]
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The stream ID: a timestamp in milliseconds and a sequence number.
    pub id: (u64, u64),
    pub kind: EventKind,
}

impl Entry {
    /// Returns the time of the event.
    pub fn at(&self) -> i64 {
        i64::try_from(self.id.0).unwrap_or(i64::MAX)
    }
}

/// The events that matter for reconstructing adds and runs. `job` is a job ID and `key` a deduplication key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventKind {
    Added {
        job: String,
        name: Option<String>,
    },
    /// An add used the ID of an existing job.
    Duplicated {
        job: String,
    },
    /// `job` holds the key of an add. `other` is the duplicate's number or custom ID, or the job that was replaced.
    Deduplicated {
        job: String,
        key: Option<String>,
        other: Option<String>,
    },
    /// The older form of `Deduplicated`. Some versions write both.
    Debounced {
        job: String,
        key: Option<String>,
    },
    Removed {
        job: String,
    },
    Delayed {
        job: String,
        until: Option<i64>,
    },
    Waiting {
        job: String,
    },
    WaitingChildren {
        job: String,
    },
    Active {
        job: String,
    },
    /// A job completed or failed permanently.
    Finished {
        job: String,
        failed: bool,
        /// The start of a failed job's error.
        error: Option<String>,
    },
    Stalled {
        job: String,
    },
    Progress {
        job: String,
    },
    Other,
}

/// Returns the entries before an ID, or the newest ones. Only the page of the newest ones has a counter. Entries that have been read
/// before come from the cache, which a read of the newest ones brings up to date.
pub fn before<'a>(
    conn: &'a Connection,
    keyspace: &'a Keyspace,
    id: Option<(u64, u64)>,
) -> BoxFuture<'a, Result<EventPage, Error>> {
    Box::pin(async move {
        let Some(id) = id else { return follow(conn, keyspace).await };
        if let Some(page) = cached_before(conn, keyspace, id) {
            return Ok(page);
        }
        let page = read(conn, keyspace, Start::Before(id), PAGE_ENTRIES).await?;
        conn.cache().events.record_before(keyspace, id, &page);
        Ok(page)
    })
}

/// Returns the page before an ID if it has been read before.
pub fn cached_before(conn: &Connection, keyspace: &Keyspace, id: (u64, u64)) -> Option<EventPage> {
    conn.cache().events.before(keyspace, id, PAGE_ENTRIES)
}

/// Reads the entries that are newer than the cached ones, up to a page, and returns the newest page.
async fn follow(conn: &Connection, keyspace: &Keyspace) -> Result<EventPage, Error> {
    let is_cached = conn.cache().events.has(keyspace);
    let mut page = read(conn, keyspace, Start::Newest, if is_cached { PROBE_ENTRIES } else { PAGE_ENTRIES }).await?;
    let is_probe = is_cached && conn.cache().events.overlaps(keyspace, &page);
    if is_cached && !is_probe && !page.at_end {
        page = read(conn, keyspace, Start::Newest, PAGE_ENTRIES).await?;
    }
    conn.cache().events.record_newest(keyspace, &page);
    if !is_cached || page.at_end {
        return Ok(page);
    }
    let oldest = read(conn, keyspace, Start::After((0, 0)), 1).await?.entries.pop();
    conn.cache().events.trim(keyspace, oldest.map_or((u64::MAX, 0), |entry| entry.id));
    if is_probe && let Some(mut older) = cached_before(conn, keyspace, page.entries[0].id) {
        older.entries.append(&mut page.entries);
        return Ok(EventPage { counter: page.counter, ..older });
    }
    Ok(page)
}

pub async fn newest(conn: &Connection, keyspace: &Keyspace, limit: usize) -> Result<EventPage, Error> {
    read(conn, keyspace, Start::Newest, limit).await
}

/// Reads the entries after an ID.
pub async fn after(conn: &Connection, keyspace: &Keyspace, id: (u64, u64)) -> Result<EventPage, Error> {
    read(conn, keyspace, Start::After(id), PAGE_ENTRIES).await
}

/// Returns the ID of the newest entry that is not newer than `id`.
pub async fn last_up_to(conn: &Connection, keyspace: &Keyspace, id: (u64, u64)) -> Result<Option<(u64, u64)>, Error> {
    Ok(read(conn, keyspace, Start::Before((id.0, id.1 + 1)), 1).await?.entries.first().map(|entry| entry.id))
}

/// Reads several streams in one round trip. Returns `None` for those that are too long for that, and for all of a few, which
/// are no slower to read one by one.
pub async fn whole_streams(conn: &Connection, queues: &[&Keyspace]) -> Result<Vec<Option<EventPage>>, Error> {
    if queues.len() < STREAMS_PER_BATCH / 2 {
        return Ok(queues.iter().map(|_| None).collect());
    }
    let limits = [SHORT_STREAM_ENTRIES, conn.headroom().await?.budget() / queues.len(), LARGE_BYTES];
    let args = Start::Newest.range().into_iter().chain(limits.map(|limit| limit.to_string()));
    let args: Vec<String> = args.chain(["strict".to_owned()]).collect();
    let calls: Vec<_> = queues.iter().map(|queue| (vec![queue.key("events"), queue.key("id")], args.clone())).collect();
    let page = |response: Option<Value>| match list(response.as_ref()?) {
        [entries, counter, Value::Int(1)] => Some(EventPage {
            entries: list(entries).iter().rev().filter_map(parse_entry).collect(),
            counter: number(counter).and_then(|counter| u64::try_from(counter).ok()),
            at_end: true,
        }),
        _ => None,
    };
    Ok(run_scripts(conn, READ_EVENTS, &calls).await?.into_iter().map(page).collect())
}

/// Reads up to `limit` entries in as many round trips as the byte budget requires. Entries carry results, progress and
/// errors, so any of them can be large.
async fn read(conn: &Connection, keyspace: &Keyspace, mut start: Start, limit: usize) -> Result<EventPage, Error> {
    let mut page = EventPage { entries: Vec::new(), counter: None, at_end: false };
    let (started, is_forward) = (Instant::now(), matches!(start, Start::After(_)));
    let (mut bytes, mut plain_count) = (0, None);
    loop {
        let remaining = limit - page.entries.len();
        let scripted =
            if plain_count.is_none() { read_by_script(conn, keyspace, start, remaining).await? } else { None };
        let response = match (scripted, plain_count) {
            (Some(response), _) => response,
            (None, Some(count)) => read_plain(conn, keyspace, start, remaining.min(count)).await?,
            (None, None) => {
                plain_count = Some(safe_count(conn, &keyspace.key("events"), limit, "the queue's events").await?);
                continue;
            }
        };
        let [entries, counter, at_end] = list(&response) else {
            return Err(Error::new(ErrorKind::Other, format!("{} returned unreadable events.", conn.address)));
        };
        if is_forward || page.entries.is_empty() {
            page.counter = number(counter).and_then(|counter| u64::try_from(counter).ok());
        }
        bytes += size(entries);
        page.entries.extend(list(entries).iter().filter_map(parse_entry));
        page.at_end = number(at_end) == Some(1);
        let is_full =
            page.entries.len() >= limit || bytes >= ROUND_TRIP_BYTES / 2 || started.elapsed() >= PAGE_TIME_MAX;
        let Some(last) = page.entries.last().filter(|_| !page.at_end && !is_full) else { break };
        start = if is_forward { Start::After(last.id) } else { Start::Before(last.id) };
    }
    if !is_forward {
        page.entries.reverse();
    }
    Ok(page)
}

async fn read_by_script(
    conn: &Connection,
    keyspace: &Keyspace,
    start: Start,
    count: usize,
) -> Result<Option<Value>, Error> {
    let limits = [count.min(SCRIPT_ENTRIES), conn.headroom().await?.budget(), LARGE_BYTES];
    let args: Vec<String> = start.range().into_iter().chain(limits.map(|limit| limit.to_string())).collect();
    run_script(conn, READ_EVENTS, &[keyspace.key("events"), keyspace.key("id")], &args).await
}

/// Reads entries with all their fields, and returns them in the format of the script.
async fn read_plain(conn: &Connection, keyspace: &Keyspace, start: Start, count: usize) -> Result<Value, Error> {
    let [command, from, to] = start.range();
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    commands.cmd(&command).arg(keyspace.key("events")).arg(from).arg(to).arg("COUNT").arg(count);
    commands.cmd("GET").arg(keyspace.key("id"));
    commands.cmd("EXEC");
    let Some(Value::Array(mut response)) = atomic::query(conn, &commands).await?.pop() else { return Ok(Value::Nil) };
    let at_end = response.first().map_or(0, |entries| list(entries).len()) < count;
    response.push(Value::Int(i64::from(at_end)));
    Ok(Value::Array(response))
}

pub fn parse_entry(value: &Value) -> Option<Entry> {
    let [id, fields] = list(value) else { return None };
    let id = text(id)?;
    let (ms, seq) = id.split_once('-')?;
    let fields: Vec<Option<String>> = list(fields).iter().map(text).collect();
    let field = |name: &str| fields.chunks(2).find(|pair| pair[0].as_deref() == Some(name))?.get(1)?.clone();
    Some(Entry { id: (ms.parse().ok()?, seq.parse().ok()?), kind: parse_kind(field).unwrap_or(EventKind::Other) })
}

fn parse_kind(field: impl Fn(&str) -> Option<String>) -> Option<EventKind> {
    let (event, job) = (field("event")?, field("jobId")?);
    Some(match event.as_str() {
        "added" => EventKind::Added { job, name: field("name").filter(|name| name.len() <= LARGE_BYTES) },
        "duplicated" => EventKind::Duplicated { job },
        "deduplicated" => {
            EventKind::Deduplicated { job, key: field("deduplicationId"), other: field("deduplicatedJobId") }
        }
        "debounced" => EventKind::Debounced { job, key: field("debounceId") },
        "removed" => EventKind::Removed { job },
        "delayed" => EventKind::Delayed { job, until: field("delay").and_then(|until| until.parse().ok()) },
        "waiting" => EventKind::Waiting { job },
        "waiting-children" => EventKind::WaitingChildren { job },
        "active" => EventKind::Active { job },
        "completed" | "failed" => EventKind::Finished {
            job,
            failed: event == "failed",
            error: field("failedReason").as_deref().and_then(short_error),
        },
        "stalled" => EventKind::Stalled { job },
        "progress" => EventKind::Progress { job },
        _ => EventKind::Other,
    })
}
