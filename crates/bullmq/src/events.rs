//! What BullMQ tells of a queue: a stream of events, in which the entries of one command stand together.

use crate::link::Link;
use crate::names::Names;
use crate::ranges::{run_script, safe_count};
use crate::value::{list, number, size, text};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::{Error, ErrorKind, LARGE_BYTES};
use redis::{Pipeline, Value};
use std::collections::HashSet;
use std::time::{Duration, Instant};

const READ_EVENTS: &str = include_str!("scripts/read_events.lua");
/// Entries of a page at most.
const PAGE_ENTRIES: usize = 200;
/// Entries that one script call reads: less than a millisecond.
const SCRIPT_ENTRIES: usize = 100;
/// A page that takes many round trips ends after this time.
const PAGE_TIME_MAX: Duration = Duration::from_millis(250);

/// Consecutive entries of a stream.
pub struct EventPage {
    /// Oldest first. Empty only at the end of the stream.
    pub entries: Vec<Entry>,
    /// The number of the newest add, read together with the newest of the entries.
    pub counter: Option<u64>,
    /// Whether no entry follows in the direction of reading.
    pub at_end: bool,
}

/// Where to read.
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
            Start::Before((at, 0)) => ("XREVRANGE", at.saturating_sub(1).to_string(), "-"),
            Start::Before((at, seq)) => ("XREVRANGE", format!("{at}-{}", seq - 1), "-"),
            Start::After((at, seq)) => ("XRANGE", format!("{at}-{}", seq + 1), "+"),
        };
        [command.to_owned(), from, to.to_owned()]
    }
}

/// An entry of the stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its id there: a moment in ms, and a number.
    pub id: (u64, u64),
    /// What it tells.
    pub what: What,
}

/// What entries tell, as far as it has to do with adds. Jobs and keys by their texts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum What {
    /// A job came to be.
    Added { job: String, name: Option<String> },
    /// An add named a job that exists.
    Duplicated { job: String },
    /// A job holds the key of an add. `other` is the number or id that the add had, or the job that had to make room.
    Deduplicated { job: String, key: Option<String>, other: Option<String> },
    /// The same, as older versions tell it; newer ones tell both.
    Debounced { job: String, key: Option<String> },
    /// A job was removed.
    Removed { job: String },
    /// A job may run at a moment.
    Delayed { job: String, until: Option<i64> },
    /// A job waits for a worker.
    Waiting { job: String },
    /// A worker took a job.
    Active { job: String },
    /// A job completed, or failed for good.
    Ended { job: String },
    /// Something else.
    Other,
}

/// Reads the entries before an ID, or the newest ones.
pub async fn before(link: &Link, names: &Names, id: Option<(u64, u64)>) -> Result<EventPage, Error> {
    read(link, names, id.map_or(Start::Newest, Start::Before), PAGE_ENTRIES).await
}

/// Reads the entries after an ID.
pub async fn after(link: &Link, names: &Names, id: (u64, u64)) -> Result<EventPage, Error> {
    read(link, names, Start::After(id), PAGE_ENTRIES).await
}

/// Reads only the newest entry.
pub async fn newest(link: &Link, names: &Names) -> Result<EventPage, Error> {
    read(link, names, Start::Newest, 1).await
}

/// Reads up to `wanted` entries in as many round trips as the byte budget requires. Entries carry results, progress and errors,
/// so any of them can be large.
async fn read(link: &Link, names: &Names, mut start: Start, wanted: usize) -> Result<EventPage, Error> {
    let mut page = EventPage { entries: Vec::new(), counter: None, at_end: false };
    let (began, is_forward) = (Instant::now(), matches!(start, Start::After(_)));
    let (mut bytes, mut plain_count) = (0, None);
    loop {
        let left = wanted - page.entries.len();
        let scripted = if plain_count.is_none() { read_by_script(link, names, start, left).await? } else { None };
        let response = match (scripted, plain_count) {
            (Some(response), _) => response,
            (None, Some(count)) => read_plain(link, names, start, left.min(count)).await?,
            (None, None) => {
                plain_count = Some(safe_count(link, &names.at("events"), wanted, "the queue's events").await?);
                continue;
            }
        };
        let [entries, counter, at_end] = list(&response) else {
            return Err(Error::new(ErrorKind::Other, format!("{} returned unreadable events.", link.address)));
        };
        if is_forward || page.entries.is_empty() {
            page.counter = number(counter).and_then(|counter| u64::try_from(counter).ok());
        }
        bytes += size(entries);
        page.entries.extend(list(entries).iter().filter_map(entry));
        page.at_end = number(at_end) == Some(1);
        let is_full = page.entries.len() >= wanted || bytes >= ROUND_TRIP_BYTES / 2 || began.elapsed() >= PAGE_TIME_MAX;
        let Some(last) = page.entries.last().filter(|_| !page.at_end && !is_full) else { break };
        start = if is_forward { Start::After(last.id) } else { Start::Before(last.id) };
    }
    if !is_forward {
        page.entries.reverse();
    }
    Ok(page)
}

async fn read_by_script(link: &Link, names: &Names, start: Start, count: usize) -> Result<Option<Value>, Error> {
    let limits = [count.min(SCRIPT_ENTRIES), link.room().await?.budget(), LARGE_BYTES];
    let args: Vec<String> = start.range().into_iter().chain(limits.map(|limit| limit.to_string())).collect();
    run_script(link, READ_EVENTS, &[names.at("events"), names.at("id")], &args).await
}

/// Reads entries with all their fields, and returns them in the format of the script.
async fn read_plain(link: &Link, names: &Names, start: Start, count: usize) -> Result<Value, Error> {
    let [command, from, to] = start.range();
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    commands.cmd(&command).arg(names.at("events")).arg(from).arg(to).arg("COUNT").arg(count);
    commands.cmd("GET").arg(names.at("id"));
    commands.cmd("EXEC");
    let Some(Value::Array(mut response)) = link.all(&commands).await?.pop() else { return Ok(Value::Nil) };
    let at_end = response.first().map_or(0, |entries| list(entries).len()) < count;
    response.push(Value::Int(i64::from(at_end)));
    Ok(Value::Array(response))
}

/// Keys that absorbed one of the newest adds. They only come first in the list, so they are skipped if Redis has no room.
pub async fn newest_keys(link: &Link, names: &Names) -> Result<HashSet<String>, Error> {
    let entries = match before(link, names, None).await {
        Err(failure) if failure.kind == ErrorKind::TooLarge => Vec::new(),
        page => page?.entries,
    };
    let key = |entry: Entry| match entry.what {
        What::Deduplicated { key, .. } | What::Debounced { key, .. } => key,
        _ => None,
    };
    Ok(entries.into_iter().filter_map(key).collect())
}

fn entry(value: &Value) -> Option<Entry> {
    let [id, fields] = list(value) else { return None };
    let id = text(id)?;
    let (at, seq) = id.split_once('-')?;
    let fields: Vec<Option<String>> = list(fields).iter().map(text).collect();
    let field = |name: &str| fields.chunks(2).find(|pair| pair[0].as_deref() == Some(name))?.get(1)?.clone();
    Some(Entry { id: (at.parse().ok()?, seq.parse().ok()?), what: what(field).unwrap_or(What::Other) })
}

fn what(field: impl Fn(&str) -> Option<String>) -> Option<What> {
    let (event, job) = (field("event")?, field("jobId")?);
    Some(match event.as_str() {
        "added" => What::Added { job, name: field("name").filter(|name| name.len() <= LARGE_BYTES) },
        "duplicated" => What::Duplicated { job },
        "deduplicated" => What::Deduplicated { job, key: field("deduplicationId"), other: field("deduplicatedJobId") },
        "debounced" => What::Debounced { job, key: field("debounceId") },
        "removed" => What::Removed { job },
        "delayed" => What::Delayed { job, until: field("delay").and_then(|until| until.parse().ok()) },
        "waiting" => What::Waiting { job },
        "active" => What::Active { job },
        "completed" | "failed" => What::Ended { job },
        _ => What::Other,
    })
}
