//! `onceoverd keys`: every held key, the stuck ones first.

use crate::{note, progress, table, write_json};
use onceover_backend::{Backend, Error, Key, Verdict};
use onceover_inspect::text::key::{holder, summary, time_left};
use onceover_inspect::text::visible as shown;
use serde::Serialize;
use std::io::{self, BufWriter, Write};

/// A key for programs. Scripts rely on these names.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    prefix: Option<&'a str>,
    queue: &'a str,
    key: &'a str,
    owner: Option<&'a str>,
    owner_state: Option<&'a str>,
    ttl_ms: Option<u64>,
    verdict: &'a str,
}

/// Prints the keys that are wanted.
pub async fn list(place: &dyn Backend, queue: Option<&str>, stuck_only: bool, json: bool) -> Result<u8, Error> {
    let mut keys = Vec::new();
    let mut parts = place.keys(queue);
    while let Some(part) = parts.next().await? {
        if json && stuck_only {
            // Stuck keys need no order among themselves, and whoever waits for them has them at once.
            let stuck: Vec<Key> = part.rows.iter().filter(|key| key.verdict() == Verdict::Stuck).cloned().collect();
            if as_json(&mut io::stdout().lock(), &stuck).is_err() {
                return Ok(0);
            }
        }
        keys.extend(part.rows);
        if let Some(of) = part.total {
            progress(&format!("Checked {} of {of}. {}", part.scanned.min(of), summary(&keys)));
        }
    }
    progress("");
    if keys.is_empty() {
        note(&place.explain_empty(queue).await?);
        return Ok(0);
    }
    if json && stuck_only {
        return Ok(0);
    }
    keys.sort_by(|a, b| (a.verdict(), &a.queue, &a.key).cmp(&(b.verdict(), &b.queue, &b.key)));
    let all = summary(&keys);
    if stuck_only {
        keys.retain(|key| key.verdict() == Verdict::Stuck);
    }
    let mut out = BufWriter::new(io::stdout().lock());
    let written = match json {
        true => as_json(&mut out, &keys),
        false if keys.is_empty() => Ok(()),
        false => as_table(&mut out, &keys),
    };
    // Whoever reads may have seen enough.
    if written.and_then(|()| out.flush()).is_ok() && !json {
        note(&format!("{}: {all}", place.title()));
    }
    Ok(0)
}

fn as_json(out: &mut impl Write, keys: &[Key]) -> io::Result<()> {
    for key in keys {
        let line = Line {
            prefix: key.queue.prefix.as_deref(),
            queue: &key.queue.name,
            key: &key.key,
            owner: key.owner.as_ref().map(|owner| owner.id.as_str()),
            owner_state: key.owner.as_ref().map(|owner| owner.state.as_str()),
            ttl_ms: key.ttl_ms,
            verdict: key.verdict().as_str(),
        };
        write_json(out, &line)?;
    }
    Ok(())
}

fn as_table(out: &mut impl Write, keys: &[Key]) -> io::Result<()> {
    let cells = |key: &Key| [shown(&key.key), shown(&key.queue.to_string()), time_left(key), holder(key)];
    table::print(out, ["KEY", "QUEUE", "TIME LEFT", "STATUS"], keys.iter().map(cells).collect())
}
