//! `onceoverd keys`: lists held keys, stuck keys first.

use crate::listing::Listing;
use crate::{note, progress, scan_progress};
use onceover_backend::{Backend, Error, Key};
use onceover_inspect::text::key::{holder, summary, time_left};
use onceover_terminal::{self as terminal, Style, Text};
use serde::Serialize;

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
    let mut pages = Listing::new(backend, queue, "key", backend.keys(queue));
    while let Some(page) = pages.next().await? {
        if json && stuck_only {
            // Stuck keys need no sorting, so scripts get them without waiting for the scan to finish.
            page.rows.iter().filter(|key| key.is_stuck()).for_each(print_json);
            if terminal::is_closed() {
                return Ok(0);
            }
        }
        keys.extend(page.rows);
        progress(&format!("{} {}", scan_progress(page.scanned, page.total), summary(&keys)));
    }
    if keys.is_empty() {
        note(&pages.empty_note(&backend.explain_empty(queue).await?));
        return Ok(pages.finish());
    }
    if json && stuck_only {
        return Ok(pages.finish());
    }
    keys.sort_by(|a, b| (a.verdict(), &a.queue, &a.key).cmp(&(b.verdict(), &b.queue, &b.key)));
    let totals = summary(&keys);
    if stuck_only {
        keys.retain(|key| key.is_stuck());
    }
    match json {
        true => keys.iter().for_each(print_json),
        false if keys.is_empty() => {}
        false => terminal::print_table(["KEY", "QUEUE", "TIME LEFT", "STATUS"], keys.iter().map(cells)),
    }
    if !terminal::is_closed() && !json {
        terminal::note_wrapped(format!("{}: {totals}", backend.title()));
    }
    Ok(pages.finish())
}

fn print_json(key: &Key) {
    terminal::print_json(&Line {
        prefix: key.queue.prefix.as_deref(),
        queue: &key.queue.name,
        key: &key.key,
        owner: key.owner.as_ref().map(|owner| owner.id.as_str()),
        owner_state: key.owner.as_ref().map(|owner| owner.state.as_str()),
        ttl_ms: key.ttl_ms,
        verdict: key.verdict().as_str(),
    });
}

fn cells(key: &Key) -> [Text; 4] {
    let status = Text::styled(if key.is_stuck() { Style::Bad } else { Style::Plain }, holder(key));
    [Text::from(&key.key), key.queue.to_string().into(), time_left(key).into(), status]
}
