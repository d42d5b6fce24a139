//! `onceoverd adds`: what became of each add, oldest first, one sentence an add.

use crate::{note, progress, write_json};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use onceover_backend::{Add, AddsMode, Backend, Capability, Error, ErrorKind};
use onceover_inspect::text::decision::remote_sentence;
use onceover_inspect::text::visible as shown;
use serde::Serialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::io::{self, BufWriter, Write};
use std::time::Duration;

/// Time between two questions for news.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Bytes of data that are kept while adds are collected and sorted. Older adds are printed with the size of their data only.
const DATA_BYTES_MAX: usize = 256 * 1024 * 1024;

/// An add as a line of JSON. Scripts rely on these names.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    /// Milliseconds since 1970.
    at: i64,
    prefix: Option<&'a str>,
    queue: &'a str,
    decision: &'a str,
    /// How many adds the line stands for.
    count: u64,
    job: Option<&'a str>,
    key: Option<&'a str>,
    /// The job that was removed to make room for the new one.
    removed: Option<&'a str>,
    schedule: Option<&'a str>,
    name: Option<&'a str>,
    data: Option<&'a RawValue>,
    client: Option<&'a str>,
    why: &'a str,
    /// The size of `data` in bytes, if known, when that is null because it is too large.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    not_loaded: BTreeMap<&'static str, Option<u64>>,
}

/// Prints the adds that are
pub async fn list(place: &dyn Backend, queue: Option<&str>, follow: bool, json: bool) -> Result<u8, Error> {
    if !json {
        let unknown = [Capability::AddClient, Capability::DuplicatePayloads]
            .into_iter()
            .filter_map(|what| place.capabilities().reason(what).map(str::to_owned));
        unknown.for_each(|text| note(&text));
    }
    if follow {
        return print_live(place, queue, json).await;
    }
    let (mut adds, mut parts) = (Vec::new(), place.adds(queue, AddsMode::Past));
    let mut bytes_left = if json { DATA_BYTES_MAX } else { 0 };
    while let Some(mut part) = parts.next().await? {
        for data in part.rows.iter_mut().filter_map(|add| add.data.as_mut()) {
            match bytes_left.checked_sub(data.known_text().len()) {
                Some(left) => bytes_left = left,
                None => data.truncate(0),
            }
        }
        adds.extend(part.rows);
        progress(&format!("{} adds found", adds.len()));
    }
    progress("");
    if adds.is_empty() {
        note("No adds found.");
    }
    // Each queue comes newest first. Reversed, adds of one millisecond keep their order, since the sort is stable.
    adds.reverse();
    adds.sort_by_key(|add: &Add| add.at);
    // An error means that the reader, such as `head`, has closed the pipe.
    let _ = print(&adds, json);
    Ok(0)
}

/// Prints adds as they come. While the place cannot be reached, it keeps trying.
async fn print_live(place: &dyn Backend, queue: Option<&str>, json: bool) -> Result<u8, Error> {
    let mut parts = place.adds(queue, AddsMode::Live);
    let mut was_away = false;
    loop {
        match parts.next().await {
            Ok(part) => {
                if was_away {
                    note("Reconnected.");
                }
                was_away = false;
                if print(&part.map(|part| part.rows).unwrap_or_default(), json).is_err() {
                    return Ok(0);
                }
            }
            Err(failure) if failure.kind == ErrorKind::Unreachable => {
                if !was_away {
                    note(&failure.message);
                }
                was_away = true;
            }
            Err(failure) => return Err(failure),
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

fn print(adds: &[Add], json: bool) -> io::Result<()> {
    let mut out = BufWriter::new(io::stdout().lock());
    for add in adds {
        let why = remote_sentence(add);
        if json {
            as_json(&mut out, add, &why)?;
        } else {
            let key = add.key.as_deref().map(|key| format!("  {}", shown(key))).unwrap_or_default();
            writeln!(out, "{}  {}{key}  {why}", time(add.at), shown(&add.queue.to_string()))?;
        }
    }
    out.flush()
}

fn as_json(out: &mut impl Write, add: &Add, why: &str) -> io::Result<()> {
    let line = Line {
        at: add.at,
        prefix: add.queue.prefix.as_deref(),
        queue: &add.queue.name,
        decision: add.decision.as_str(),
        count: add.count,
        job: add.job.as_deref(),
        key: add.key.as_deref(),
        removed: add.removed.as_deref(),
        schedule: add.schedule.as_deref(),
        name: add.name.as_deref(),
        data: add.data.as_ref().and_then(|data| serde_json::from_str(data.text()?).ok()),
        client: add.client.as_deref(),
        why,
        not_loaded: add.data.iter().filter(|data| !data.is_loaded()).map(|data| ("data", data.bytes())).collect(),
    };
    write_json(out, &line)
}

/// A moment, in milliseconds since 1970, as local time.
pub fn time(at: i64) -> String {
    let moment = Timestamp::from_millisecond(at).unwrap_or_default().to_zoned_datetime(TimeZone::system());
    moment.strftime("%Y-%m-%d %H:%M:%S%.3f").to_string()
}
