//! `onceoverd keys`: lists held keys and blocking job IDs, stuck ones first.

use crate::check::{self, Findings};
use crate::{note, progress, scan_progress, search};
use onceover_args::client::KeysOptions;
use onceover_backend::{
    Backend, Doubt, Error, ErrorKind, JobIdScope, JobState, Key, KeyHealth, KeyKind, QueueStatus, StuckReason, System,
    Verdict,
};
use onceover_connect::AllQueues;
use onceover_terminal::{self as terminal, Style, Text};
use onceover_views::text::key::{assumption, holder, summary, time_left};
use onceover_views::text::queue_health::{describe, is_owner_ready};
use serde::Serialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// The progress line counts all rows so far, so it is not rebuilt for every page.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);
/// The interval grows by its own length for this many rows.
const ROWS_PER_INTERVAL: usize = 2_000;
/// Queues whose assumptions are printed. `why` states them for any key.
const ASSUMPTIONS_MAX: usize = 3;
const UNRECORDED_IDS: &str = "Cannot tell whether some job IDs have blocked an add: BullMQ trims old events, and Bull keeps none. \
    Remove their jobs, or pass --no-job-ids if your IDs never repeat.";
/// Queues that a list without `--check` reads to explain why their keys are held.
const EXPLAINED_QUEUES_MAX: usize = 20;
const COMPLETED_IDS: &str =
    "The IDs of completed BullMQ and Bull jobs also block adds. They are not checked, because that may be intended.";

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
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    may_be_stuck: bool,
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

pub async fn list(backend: &AllQueues, options: &KeysOptions) -> Result<u8, Error> {
    let &KeysOptions { ref queue, ref filter, stuck_only, stray_only, check, skips_job_ids, json } = options;
    let scope = match (skips_job_ids, check) {
        (true, _) => JobIdScope::None,
        (false, true) => JobIdScope::All,
        (false, false) => JobIdScope::Limited,
    };
    let is_selected = |key: &Key| (!stuck_only || key.is_stuck()) && (!stray_only || key.verdict() == Verdict::Stray);
    // These rows need no sorting, so scripts get them without waiting for the scan to finish.
    let is_streamed = json && (stuck_only || stray_only);
    let (mut keys, mut reported_at) = (Vec::new(), None::<Instant>);
    let mut pages = search::keys(backend, queue.as_deref(), filter, scope).await?;
    while let Some(page) = pages.next().await? {
        if is_streamed {
            page.rows.iter().filter(|key| is_selected(key)).for_each(print_json);
            if terminal::is_closed() && !check {
                return Ok(0);
            }
        }
        keys.extend(page.rows);
        if reported_at.is_none_or(|at| at.elapsed() >= PROGRESS_INTERVAL * (1 + keys.len() / ROWS_PER_INTERVAL) as u32)
        {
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
        rows.sort_by_cached_key(|&key| (!key.is_stuck(), key.doubt().is_none(), key.verdict(), &key.queue, &key.key));
        match json {
            true => rows.into_iter().for_each(print_json),
            false if rows.is_empty() => {}
            false => terminal::print_table(["KEY", "QUEUE", "TIME LEFT", "STATUS"], rows.into_iter().map(cells)),
        }
    }
    if !terminal::is_closed() && !json && !keys.is_empty() {
        terminal::note_wrapped(format!("{}: {}", backend.title(), summary(&keys)));
    }
    if !terminal::is_closed() {
        if keys.iter().any(|key| key.doubt().is_some() && !is_selected(key)) {
            note("To list the keys and job IDs that may be stuck, run the command without --stuck or --stray.");
        }
        explain_doubts(&keys);
    }
    let code = pages.finish();
    if !check {
        if !json && !terminal::is_closed() {
            // The list is complete either way, so a failed read only leaves out a warning.
            explain_queues(backend, &keys, EXPLAINED_QUEUES_MAX).await.ok();
        }
        return Ok(if pages.has_all_keys(stuck_only) { 0 } else { code });
    }
    if !json
        && !skips_job_ids
        && (backend.system() == System::BullMq || !backend.redis_queues(queue.as_deref()).is_empty())
    {
        terminal::note_wrapped(COMPLETED_IDS);
    }
    let is_doubtful = explain_queues(backend, &keys, usize::MAX).await? || keys.iter().any(|key| key.doubt().is_some());
    check::exit_code(
        backend,
        queue.as_deref(),
        &pages,
        Findings { is_stuck: keys.iter().any(Key::is_stuck), is_doubtful },
    )
    .await
}

fn explain_doubts(keys: &[Key]) {
    keys.iter().filter_map(unchecked_note).for_each(|text| terminal::warn(&text));
    let assumptions: BTreeSet<String> = keys
        .iter()
        .filter_map(|key| Some(format!("Keys without a job in {}: {}", key.queue, assumption(key)?)))
        .collect();
    assumptions.iter().take(ASSUMPTIONS_MAX).for_each(terminal::note_wrapped);
    if keys.iter().any(|key| key.doubt() == Some(Doubt::UnrecordedAdds)) {
        terminal::note_wrapped(UNRECORDED_IDS);
    }
}

/// Warns about the stuck queues among the first `max` that have owners. Returns whether an owner may be where no worker looks.
async fn explain_queues(backend: &dyn Backend, keys: &[Key], max: usize) -> Result<bool, Error> {
    let is_active = |key: &Key| key.owner.as_ref().is_some_and(|owner| owner.state == JobState::Active);
    let queues: BTreeMap<_, _> =
        keys.iter().filter(|key| is_owner_ready(key) || is_active(key)).map(|key| (&key.queue, key.read_at)).collect();
    let mut is_stranded = false;
    for (name, now) in queues.into_iter().take(max) {
        let queue = match backend.queue(&name.to_string()).await {
            // The key has outlived its queue.
            Err(error) if error.kind == ErrorKind::InvalidInput => continue,
            queue => queue?,
        };
        let health = queue.health(now, None);
        is_stranded |= health.status == QueueStatus::PartlyResumed;
        if let Some(text) = describe(&queue, health.status, now).filter(|_| health.is_stuck) {
            terminal::warn(&format!("Keys are held in {name}, which does not pass `onceoverd queues --check`. {text}"));
        }
    }
    Ok(is_stranded)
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
        may_be_stuck: key.doubt().is_some(),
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
    let style = match key.health() {
        KeyHealth::Stuck(_) => Style::Bad,
        KeyHealth::Doubtful(_) => Style::Warning,
        KeyHealth::Healthy => Style::Plain,
    };
    let status = Text::styled(style, holder(key));
    [Text::from(&key.key), key.queue.to_string().into(), time_left(key).into(), status]
}
