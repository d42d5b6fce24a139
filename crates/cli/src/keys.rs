//! `onceoverd keys`: lists held keys and blocking job IDs, stuck ones first.

use crate::{FAILURE, note, progress, scan_progress, search};
use onceover_args::client::KeysOptions;
use onceover_backend::{Backend, Error, Key, KeyKind, StuckReason, Verdict};
use onceover_explain::text::key::{assumption, holder, summary, time_left};
use onceover_terminal::{self as terminal, Style, Text};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The exit code of `--check` if anything is stuck.
const STUCK: u8 = 3;
/// The progress line counts all rows so far, so it is not rebuilt for every page.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);
/// Queues whose assumptions are printed. `why` states them for any key.
const ASSUMPTIONS_MAX: usize = 3;

/// A row in `--json` output. Scripts rely on these field names.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    #[serde(flatten)]
    queue: Value,
    key: &'a str,
    owner: Option<&'a str>,
    owner_state: Option<&'a str>,
    ttl_ms: Option<u64>,
    verdict: &'a str,
    kind: &'a str,
    stuck: bool,
    #[serde(flatten)]
    ignored: Option<IgnoredAdds>,
    #[serde(skip_serializing_if = "Option::is_none")]
    renewed_for_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    blocked_by: Option<BlockedBy<'a>>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    ttl_is_minimum: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    assumption: Option<String>,
}

/// The fields that only job IDs have.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct IgnoredAdds {
    ignored_adds: Option<u64>,
    ignored_adds_is_minimum: bool,
}

#[derive(Serialize)]
struct BlockedBy<'a> {
    #[serde(flatten)]
    queue: Value,
    id: &'a str,
    state: &'a str,
    depth: u32,
}

pub async fn list(backend: &dyn Backend, options: &KeysOptions) -> Result<u8, Error> {
    let &KeysOptions { ref queue, ref filter, stuck_only, stray_only, check, json } = options;
    let is_selected = |key: &Key| (!stuck_only || key.is_stuck()) && (!stray_only || key.verdict() == Verdict::Stray);
    // These rows need no sorting, so scripts get them without waiting for the scan to finish.
    let is_streamed = json && (stuck_only || stray_only);
    let (mut keys, mut reported_at) = (Vec::new(), None::<Instant>);
    let mut pages = search::keys(backend, queue.as_deref(), filter).await?;
    while let Some(page) = pages.next().await? {
        if is_streamed {
            page.rows.iter().filter(|key| is_selected(key)).for_each(print_json);
            if terminal::is_closed() && !check {
                return Ok(0);
            }
        }
        keys.extend(page.rows);
        if reported_at.is_none_or(|at| at.elapsed() >= PROGRESS_INTERVAL) {
            progress(&format!("{} {}", scan_progress(page.scanned, page.total), summary(&keys)));
            reported_at = Some(Instant::now());
        }
    }
    if keys.is_empty() && !filter.is_empty() {
        note(pages.empty_note("No keys match the filter."));
    } else if keys.is_empty() {
        note(pages.empty_note(&backend.explain_empty(queue.as_deref()).await?));
    }
    if !is_streamed {
        let mut rows: Vec<&Key> = keys.iter().filter(|key| is_selected(key)).collect();
        rows.sort_by_key(|&key| (!key.is_stuck(), key.verdict(), &key.queue, &key.key));
        match json {
            true => rows.into_iter().for_each(print_json),
            false if rows.is_empty() => {}
            false => terminal::print_table(["KEY", "QUEUE", "TIME LEFT", "STATUS"], rows.into_iter().map(cells)),
        }
    }
    if !terminal::is_closed() && !json && !keys.is_empty() {
        terminal::note_wrapped(format!("{}: {}", backend.title(), summary(&keys)));
        if keys.iter().any(|key| key.heals_on_next_add && !is_selected(key)) {
            note("To list the keys that may be stuck, run the command without --stuck or --stray.");
        }
    }
    let unchecked = keys.iter().filter_map(unchecked_note).inspect(|text| terminal::warn(text)).count();
    let assumptions: BTreeSet<String> = keys
        .iter()
        .filter_map(|key| Some(format!("Keys without a job in {}: {}", key.queue, assumption(key)?)))
        .collect();
    if !terminal::is_closed() {
        assumptions.iter().take(ASSUMPTIONS_MAX).for_each(terminal::note_wrapped);
    }
    Ok(match pages.finish() {
        _ if check && pages.is_outdated() => FAILURE,
        _ if check && keys.iter().any(Key::is_stuck) => STUCK,
        _ if check && (unchecked > 0 || !assumptions.is_empty() || pages.incomplete_note().is_some()) => FAILURE,
        _ if !check && pages.has_all_keys() => 0,
        code => code,
    })
}

/// Says that a row may be stuck although it is not listed as stuck.
pub fn unchecked_note(key: &Key) -> Option<String> {
    let owner = key.owner.as_ref().filter(|owner| owner.has_unchecked_dependencies)?;
    Some(format!(
        "Cannot tell whether {} in {} is stuck: some of the jobs that job {} waits for could not be checked.",
        key.key, key.queue, owner.id
    ))
}

fn print_json(key: &Key) {
    let reason = key.stuck();
    terminal::print_json(&Line {
        queue: key.queue.json_fields(),
        key: &key.key,
        owner: key.owner.as_ref().map(|owner| owner.id.as_str()),
        owner_state: key.owner.as_ref().map(|owner| owner.state.as_str()),
        ttl_ms: key.ttl_ms,
        verdict: key.verdict().as_str(),
        kind: key.kind.as_str(),
        stuck: reason.is_some(),
        ignored: (key.kind == KeyKind::JobId).then(|| IgnoredAdds {
            ignored_adds: key.duplicates.map(|adds| adds.count),
            ignored_adds_is_minimum: key.duplicates.is_some_and(|adds| adds.is_minimum),
        }),
        renewed_for_ms: if let Some(StuckReason::Renewed { for_ms }) = reason { Some(for_ms) } else { None },
        blocked_by: key.owner.as_ref().and_then(|owner| owner.blocked_by.as_ref()).map(|job| BlockedBy {
            queue: job.queue.json_fields(),
            id: &job.id,
            state: job.state.as_str(),
            depth: job.depth,
        }),
        ttl_is_minimum: key.is_ttl_minimum,
        assumption: assumption(key),
    });
}

fn cells(key: &Key) -> [Text; 4] {
    let status = Text::styled(if key.is_stuck() { Style::Bad } else { Style::Plain }, holder(key));
    [Text::from(&key.key), key.queue.to_string().into(), time_left(key).into(), status]
}
