//! Lists the custom IDs of unfinished jobs as keys. An ID deduplicates across all queues until its job finishes.
//!
//! There can be millions, so a page scans a bounded number of them.

use crate::query::local_key;
use onceover_backend::JobState;
use onceover_broker::CoreView;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::time::Timestamp;
use onceover_views::api::request::KeysSort;
use onceover_views::api::view::{KeyCounts, KeyKind, KeyRow, KeysPage, Strategy};
use onceover_views::query::limits::JOB_ID_SCAN_MAX;
use onceover_views::query::paging::Rank;
use onceover_views::rows::alert_codes::{AlertCodes, stuck_alert};
use onceover_views::rows::key::{KeyFacts, ParsedQuery};
use onceover_views::rows::values::{Id, Queue};
use onceover_views::text::key::missing_owner;
use onceover_views::text::words::backend_state;

/// Returns a page of job IDs, with `counts` for the chips. Scans only the newest IDs, starting at the cursor if the
/// order is newest first.
pub fn page(core: &CoreView<'_>, query: &ParsedQuery, counts: KeyCounts) -> KeysPage {
    let newest_first = !query.page.reverse && sorts_newest_first(query.sort);
    let after = query.page.after.as_ref().filter(|key| newest_first && key.numbers().0 != i64::MIN).map(|sort_key| {
        let (created_at, _) = sort_key.numbers();
        (Timestamp(created_at.saturating_neg()), Generation(sort_key.tiebreaker()))
    });
    let in_order = newest_first && query.filter.is_empty();
    let scan_limit = if in_order { query.page.limit + 1 } else { JOB_ID_SCAN_MAX };
    let jobs = core.engine.custom_ids(after).take(scan_limit);
    let candidates: Vec<(&Job, String)> = jobs.map(|job| (job, job.id.to_string())).collect();
    let (mut rows, mut blockers) = (Vec::new(), BlockerCache::default());
    for (job, id) in &candidates {
        let facts = facts(core, job, id, &mut blockers);
        if query.filter.accepts(&facts) {
            let rank = facts.rank(query);
            let is_by_age = sorts_newest_first(query.sort) && rank.numbers.0 != i64::MIN;
            rows.push((
                if is_by_age { Rank { numbers: (-job.created_at.0, 0), texts: ("", ""), ..rank } } else { rank },
                *job,
            ));
        }
    }
    let total = if query.filter.is_empty() { counts.job_ids } else { rows.len() as u64 };
    let (rows, next) = query.page.select(rows);
    KeysPage {
        revision: core.revision,
        now: core.now.0,
        rows: rows.into_iter().map(|(_, job)| row(core, job, &mut blockers)).collect(),
        next: next.map(|sort_key| sort_key.cursor()),
        total,
        hidden: counts.job_ids.saturating_sub(total),
        ended: Vec::new(),
        counts,
        note: None,
    }
}

/// Returns whether `sort` falls back to newest first, because a job ID has no TTL or counters to sort by.
fn sorts_newest_first(sort: KeysSort) -> bool {
    match sort {
        KeysSort::Attention | KeysSort::TimeLeft | KeysSort::Collapsed | KeysSort::LastDecision => true,
        KeysSort::Extended | KeysSort::Replaced | KeysSort::Strategy => true,
        KeysSort::Key | KeysSort::Queue | KeysSort::Owner | KeysSort::Age => false,
    }
}

pub fn facts<'a>(
    core: &CoreView<'_>,
    job: &'a Job,
    id: &'a str,
    blockers: &mut BlockerCache,
) -> KeyFacts<'a, impl Fn() -> (JobState, Option<Strategy>) + use<>> {
    let mut alerts = AlertCodes::default();
    if job.state == StoredState::Blocked {
        alerts.insert_stuck(&local_key::job_id(core, job, blockers));
    }
    let state = backend_state(Some(job.state_name(core.now)));
    KeyFacts {
        id: job.generation.0,
        kind: KeyKind::JobId,
        queue: Queue::named(&job.spec.queue),
        key: id,
        owner_id: Some(Id::Text(id)),
        owner: move || (state, None),
        held_since: Some(job.created_at.0),
        ttl_ms: None,
        expires_at: None,
        last_add_at: None,
        deduplicated: core.add_log.id_duplicates(job.generation),
        extended: 0,
        replaced: 0,
        alerts,
        now: core.now.0,
    }
}

pub fn row(core: &CoreView<'_>, job: &Job, blockers: &mut BlockerCache) -> KeyRow {
    let id = local_key::job_id(core, job, blockers);
    let row =
        facts(core, job, &job.id.to_string(), blockers).row(job.generation.0, stuck_alert(&id).into_iter().collect());
    KeyRow { missing_owner: missing_owner(&id), ..row }
}
