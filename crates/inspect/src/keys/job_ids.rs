//! Lists the custom IDs of unfinished jobs as keys. An ID deduplicates across all queues until its job finishes.
//!
//! There can be millions, so a page scans a bounded number of them.

use crate::api::request::KeysSort;
use crate::api::view::{KeyCounts, KeyKind, KeyRow, KeysPage};
use crate::keys::row::{Field, ParsedQuery, strategy};
use crate::payload::Needle;
use crate::query::filter::{Row, id_matches};
use crate::query::key_alerts::stuck_alert;
use crate::query::limits::JOB_ID_SCAN_MAX;
use crate::query::local_key;
use crate::query::paging::Rank;
use crate::text::words;
use onceover_broker::CoreView;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Job;
use onceover_engine::time::Timestamp;

struct JobIdRow<'a> {
    job: &'a Job,
    now: Timestamp,
    id: String,
}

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
    let candidates: Vec<JobIdRow<'_>> =
        jobs.map(|job| JobIdRow { job, now: core.now, id: job.id.to_string() }).collect();
    let accepted = candidates.iter().filter(|candidate| query.filter.accepts(*candidate));
    let rows: Vec<(Rank<'_>, &JobIdRow<'_>)> =
        accepted.map(|candidate| (query.prefer_exact(&candidate.id, candidate.rank(query.sort)), candidate)).collect();
    let total = if query.filter.is_empty() { counts.job_ids } else { rows.len() as u64 };
    let (rows, next) = query.page.select(rows);
    let mut blockers = BlockerCache::default();
    KeysPage {
        revision: core.revision,
        now: core.now.0,
        rows: rows.into_iter().map(|(_, candidate)| row(core, candidate.job, &mut blockers)).collect(),
        next: next.map(|sort_key| sort_key.cursor()),
        total,
        hidden: counts.job_ids.saturating_sub(total),
        ended: Vec::new(),
        counts,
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

impl JobIdRow<'_> {
    fn rank(&self, sort: KeysSort) -> Rank<'_> {
        let queue: &str = &self.job.spec.queue;
        let newest = (-self.job.created_at.0, ("", ""));
        let (number, texts) = match sort {
            KeysSort::Key => (0, (self.id.as_str(), queue)),
            KeysSort::Queue => (0, (queue, self.id.as_str())),
            KeysSort::Age => (self.job.created_at.0, ("", "")),
            KeysSort::Owner => (0, (self.job.state_name(self.now).as_str(), self.id.as_str())),
            KeysSort::Attention | KeysSort::TimeLeft | KeysSort::Collapsed | KeysSort::LastDecision => newest,
            KeysSort::Extended | KeysSort::Replaced | KeysSort::Strategy => newest,
        };
        Rank { numbers: (number, 0), texts, tiebreaker: self.job.key.0 }
    }
}

impl Row<Field> for JobIdRow<'_> {
    fn text(&self, field: Field, matches: &mut dyn FnMut(&str) -> bool) -> bool {
        match field {
            Field::Queue => matches(&self.job.spec.queue),
            Field::Key | Field::Owner => id_matches(&self.job.id, matches),
            Field::State => matches(self.job.state_name(self.now).as_str()),
            Field::Strategy | Field::Alert | Field::TimeLeft => false,
            Field::Age | Field::Deduplicated | Field::Extended | Field::Replaced => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::Age => Some(self.now.since(self.job.created_at).0),
            Field::Queue | Field::Key | Field::Owner | Field::State | Field::Strategy => None,
            Field::Alert | Field::TimeLeft | Field::Deduplicated | Field::Extended | Field::Replaced => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        word.is_in(self.id.as_bytes())
            || word.is_in(self.job.spec.queue.as_bytes())
            || word.is_in(self.job.spec.name.as_bytes())
    }
}

pub fn row(core: &CoreView<'_>, job: &Job, blockers: &mut BlockerCache) -> KeyRow {
    let alert = stuck_alert(&local_key::job_id(core, job, blockers));
    KeyRow {
        queue: job.spec.queue.to_string(),
        key: job.id.to_string(),
        kind: KeyKind::JobId,
        owner_id: job.id.to_string(),
        owner_state: words::state_view(Some(job.state_name(core.now))),
        generation: job.key.0,
        registered_at: Some(job.created_at.0),
        ttl_ms: None,
        expires_at: None,
        strategy: strategy(Some(job)),
        collapsed: 0,
        data_differs: 0,
        extended: 0,
        replaced: 0,
        last_decision: None,
        stuck: alert.is_some(),
        attention: alert.into_iter().collect(),
        holder: None,
    }
}
