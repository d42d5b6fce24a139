//! `onceoverd keys`: lists held keys, stuck keys first.

use crate::{note, progress, table, write_json};
use onceover_backend::{Backend, Error, Key, Verdict};
use onceover_inspect::text::key::{holder, summary, time_left};
use onceover_inspect::text::visible;
use serde::Serialize;
use std::io::{self, BufWriter, Write};

/// A key in `--json` output. Scripts rely on these field names.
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

pub async fn list(backend: &dyn Backend, queue: Option<&str>, stuck_only: bool, json: bool) -> Result<u8, Error> {
    let mut keys = Vec::new();
    let mut pages = backend.keys(queue);
    while let Some(page) = pages.next().await? {
        if json && stuck_only {
            // Stuck keys need no sorting, so scripts get them without waiting for the scan to finish.
            let stuck: Vec<Key> = page.rows.iter().filter(|key| key.verdict() == Verdict::Stuck).cloned().collect();
            if write_keys(&mut io::stdout().lock(), &stuck).is_err() {
                return Ok(0);
            }
        }
        keys.extend(page.rows);
        if let Some(total) = page.total {
            progress(&format!("Checked {} of {total}. {}", page.scanned.min(total), summary(&keys)));
        }
    }
    progress("");
    if keys.is_empty() {
        note(&backend.explain_empty(queue).await?);
        return Ok(0);
    }
    if json && stuck_only {
        return Ok(0);
    }
    keys.sort_by(|a, b| (a.verdict(), &a.queue, &a.key).cmp(&(b.verdict(), &b.queue, &b.key)));
    let totals = summary(&keys);
    if stuck_only {
        keys.retain(|key| key.verdict() == Verdict::Stuck);
    }
    let mut out = BufWriter::new(io::stdout().lock());
    let written = match json {
        true => write_keys(&mut out, &keys),
        false if keys.is_empty() => Ok(()),
        false => write_table(&mut out, &keys),
    };
    // A write error means that the reader, such as `head`, has closed the pipe.
    if written.and_then(|()| out.flush()).is_ok() && !json {
        note(&format!("{}: {totals}", backend.title()));
    }
    Ok(0)
}

fn write_keys(out: &mut impl Write, keys: &[Key]) -> io::Result<()> {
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

fn write_table(out: &mut impl Write, keys: &[Key]) -> io::Result<()> {
    let cells = |key: &Key| [visible(&key.key), visible(&key.queue.to_string()), time_left(key), holder(key)];
    table::print(out, ["KEY", "QUEUE", "TIME LEFT", "STATUS"], keys.iter().map(cells).collect())
}
