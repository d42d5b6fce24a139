//! Key searches for lists and bulk selections.
//!
//! An unfiltered page sorted by alert or by time left is read from the engine's expiry index. Any other page scans all
//! keys in bounded steps, between which the core serves clients, and keeps only the rows of that page.

use crate::keys::health::{Health, HealthCache};
use crate::keys::job_ids;
use crate::keys::row::{facts, recently_released, row};
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use crate::server::combine::join_notes;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::{EntryId, Generation};
use onceover_engine::model::key::KeyEntry;
use onceover_engine::time::Timestamp;
use onceover_views::api::request::{KeysChip, KeysQuery, KeysSort};
use onceover_views::api::view::{ApiError, KeyAlertCode, KeyCounts, KeysPage};
use onceover_views::query::limits::KEY_STEP_MAX;
use onceover_views::query::paging::{Rank, SortKey};
use onceover_views::rows::key::{EXPIRING, ParsedQuery, parse_query};
use onceover_views::text::content::undecided_note;
use std::sync::Arc;

pub async fn page(broker: &BrokerHandle, query: &KeysQuery, health: &HealthCache) -> Result<KeysPage, ApiError> {
    let mut search = Search::new(parse_query(query)?, health.get(broker).await?);
    loop {
        search = read_core(broker, move |core| search.step(core)).await?;
        if let Some(page) = search.page {
            return Ok(page);
        }
    }
}

/// Keeps the sort key of a job ID apart from that of a key with the same number.
const JOB_ID_TIEBREAKER: u64 = 1 << 62;

#[derive(Clone, Copy)]
enum Item {
    Key(EntryId),
    JobId(Generation),
}

/// An incremental search for one page of keys.
pub struct Search {
    query: ParsedQuery,
    health: Arc<Health>,
    /// The last key scanned.
    cursor: Option<EntryId>,
    /// The first rows so far, in sort order.
    rows: Vec<(SortKey, Item)>,
    /// Whether more rows follow `rows`.
    more: bool,
    total: u64,
    /// The number of keys for which the filter depends on an unknown value.
    undecided: u64,
    page: Option<KeysPage>,
}

impl Search {
    #[must_use]
    pub fn new(query: ParsedQuery, health: Arc<Health>) -> Search {
        Search { query, health, cursor: None, rows: Vec::new(), more: false, total: 0, undecided: 0, page: None }
    }

    #[must_use]
    pub fn step(mut self, core: &CoreView<'_>) -> Search {
        if self.query.chip == KeysChip::JobIds {
            self.page = Some(job_ids::page(core, &self.query, self.counts(core)));
        } else if self.can_use_index() {
            self.read_index(core);
            self.page = Some(self.build_page(core));
        } else if self.scan(core) {
            self.page = Some(self.build_page(core));
        }
        self
    }

    /// Returns whether the page can be read from the expiry index. More than `KEY_STEP_MAX` keys with alerts require a
    /// scan.
    fn can_use_index(&self) -> bool {
        let query = &self.query;
        let is_indexed_sort = match query.sort {
            KeysSort::TimeLeft => true,
            KeysSort::Attention => self.health.alert_count() <= KEY_STEP_MAX as u64,
            KeysSort::Key
            | KeysSort::Queue
            | KeysSort::Collapsed
            | KeysSort::Owner
            | KeysSort::Age
            | KeysSort::Extended
            | KeysSort::Replaced
            | KeysSort::Strategy
            | KeysSort::LastDecision => false,
        };
        is_indexed_sort && query.filter.is_empty() && query.chip == KeysChip::All && !query.page.reverse
    }

    fn read_index(&mut self, core: &CoreView<'_>) {
        let ParsedQuery { sort, page, .. } = &self.query;
        let by_alert = *sort == KeysSort::Attention;
        let fetch_limit = page.limit + 1;
        if by_alert {
            let alerted = self.health.worst_first().filter(|(rank, entry)| {
                page.after.as_ref().is_none_or(|after| rank.is_after(after))
                    && core.engine.key_by_entry(*entry).is_some()
            });
            self.rows.extend(alerted.take(fetch_limit).map(|(rank, entry)| (rank.to_sort_key(), Item::Key(entry))));
        }
        // If the cursor is at a key with an alert, the keys without alerts start from the beginning.
        let from = page.after.as_ref().and_then(|after| match (by_alert, after.numbers()) {
            (true, (0, end)) | (false, (end, _)) => Some((Timestamp(end), EntryId(after.tiebreaker()))),
            (true, _) => None,
        });
        let from = from.map(|(end, entry)| (Some(end).filter(|end| end.0 != i64::MAX), entry));
        let rest = core.engine.keys_by_expiration(from);
        let rest = rest.filter(|entry| !by_alert || self.health.codes(entry).is_empty());
        for entry in rest.take(fetch_limit.saturating_sub(self.rows.len())) {
            let rank = facts(core, entry, "", Default::default()).rank(&self.query);
            self.rows.push((rank.to_sort_key(), Item::Key(entry.entry)));
        }
        self.more = self.rows.len() > page.limit;
        self.rows.truncate(page.limit);
        self.total = core.engine.keys_len() as u64;
    }

    /// Scans the next batch of keys. Returns `true` once all keys have been scanned.
    fn scan(&mut self, core: &CoreView<'_>) -> bool {
        let inspector = KeyInspector::new(core);
        let mut rows = Vec::new();
        let mut scanned = 0;
        for entry in core.engine.keys_by_entry(self.cursor).take(KEY_STEP_MAX) {
            scanned += 1;
            self.cursor = Some(entry.entry);
            match decide(core, &inspector, entry, &self.query, &self.health) {
                Some(true) => {
                    let facts = facts(core, entry, &inspector.queue(entry.queue).name, self.health.codes(entry));
                    rows.push((facts.rank(&self.query), Item::Key(entry.entry)));
                }
                Some(false) => {}
                None => self.undecided += 1,
            }
        }
        self.merge(rows);
        scanned < KEY_STEP_MAX
    }

    fn merge_stuck_ids(&mut self, core: &CoreView<'_>) {
        let mut blockers = BlockerCache::default();
        let jobs = self.health.stuck_ids.iter().filter_map(|job| core.engine.job_by_generation(*job));
        let ids: Vec<_> = jobs.map(|job| (job, job.id.to_string())).collect();
        let mut rows = Vec::new();
        for (job, id) in &ids {
            let facts = job_ids::facts(core, job, id, &mut blockers);
            if facts.is_in(self.query.chip) && self.query.filter.accepts(&facts) {
                let rank = Rank { tiebreaker: JOB_ID_TIEBREAKER | job.generation.0, ..facts.rank(&self.query) };
                rows.push((rank, Item::JobId(job.generation)));
            }
        }
        self.merge(rows);
    }

    fn merge(&mut self, rows: Vec<(Rank<'_>, Item)>) {
        self.total += rows.len() as u64;
        let (rows, next) = self.query.page.select(rows);
        self.rows.extend(rows.into_iter().map(|(rank, item)| (rank.to_sort_key(), item)));
        self.more |= self.query.page.sort_and_truncate(&mut self.rows) || next.is_some();
    }

    fn build_page(&mut self, core: &CoreView<'_>) -> KeysPage {
        self.merge_stuck_ids(core);
        let inspector = KeyInspector::new(core);
        let counts = self.counts(core);
        let next = self.rows.last().filter(|_| self.more).map(|(sort_key, _)| sort_key.cursor());
        let mut blockers = BlockerCache::default();
        let rows = self.rows.iter().filter_map(|(_, item)| match *item {
            Item::Key(entry) => {
                core.engine.key_by_entry(entry).map(|key| row(core, &inspector, key, self.health.codes(key)))
            }
            Item::JobId(job) => core.engine.job_by_generation(job).map(|job| job_ids::row(core, job, &mut blockers)),
        });
        KeysPage {
            revision: core.revision,
            now: core.now.0,
            rows: rows.collect(),
            next,
            total: self.total,
            hidden: counts.all.saturating_sub(self.total),
            ended: recently_released(core),
            counts,
            note: join_notes([undecided_note(self.undecided, "key"), self.health.ids_note.clone()]),
        }
    }

    fn counts(&self, core: &CoreView<'_>) -> KeyCounts {
        let engine = core.engine;
        let stuck_ids = self.health.stuck_ids.len() as u64;
        KeyCounts {
            all: engine.keys_len() as u64 + stuck_ids,
            attention: self.health.alert_count() + stuck_ids,
            stuck: self.health.stuck_count() + stuck_ids,
            expiring: engine.keys_expiring_before(core.now.plus(EXPIRING)) as u64,
            no_ttl: (engine.keys_len() - engine.keys_expiring_before(Timestamp(i64::MAX))) as u64 + stuck_ids,
            hot: self.health.hot_count(),
            job_ids: engine.custom_ids_len() as u64,
        }
    }
}

/// Returns whether a key matches the query's chip and filter, or `None` if that depends on an unknown value.
fn decide(
    core: &CoreView<'_>,
    inspector: &KeyInspector<'_>,
    entry: &KeyEntry,
    query: &ParsedQuery,
    health: &Health,
) -> Option<bool> {
    let facts = facts(core, entry, &inspector.queue(entry.queue).name, health.codes(entry));
    let is_in_chip = if query.chip == KeysChip::Hot { health.is_hot(entry) } else { facts.is_in(query.chip) };
    if is_in_chip { query.filter.decide(&facts) } else { Some(false) }
}

/// An incremental search for all matching keys, up to a limit.
pub struct MatchAll {
    query: ParsedQuery,
    health: Arc<Health>,
    cursor: Option<EntryId>,
    max: usize,
    /// Matching keys in registration order.
    pub keys: Vec<EntryId>,
    /// Whether more than `max` keys match.
    pub more: bool,
    pub done: bool,
}

impl MatchAll {
    #[must_use]
    pub fn new(query: ParsedQuery, health: Arc<Health>, max: usize) -> MatchAll {
        MatchAll { query, health, cursor: None, max, keys: Vec::new(), more: false, done: false }
    }

    #[must_use]
    pub fn step(mut self, core: &CoreView<'_>) -> MatchAll {
        let inspector = KeyInspector::new(core);
        let mut scanned = 0;
        for entry in core.engine.keys_by_entry(self.cursor).take(KEY_STEP_MAX) {
            scanned += 1;
            self.cursor = Some(entry.entry);
            if !self.matches(core, &inspector, entry) {
                continue;
            }
            self.more = self.keys.len() == self.max;
            if self.more {
                break;
            }
            self.keys.push(entry.entry);
        }
        self.done = self.more || scanned < KEY_STEP_MAX;
        self
    }

    fn matches(&self, core: &CoreView<'_>, inspector: &KeyInspector<'_>, entry: &KeyEntry) -> bool {
        // Releasing these keys can run a job twice, so a bulk release has to ask for them with the `Stuck` chip.
        let is_opt_in = |code| matches!(code, KeyAlertCode::Renewed | KeyAlertCode::Blocked);
        let is_left_out = self.query.chip == KeysChip::Attention && self.health.codes(entry).iter().all(is_opt_in);
        !is_left_out && decide(core, inspector, entry, &self.query, &self.health) == Some(true)
    }
}

#[cfg(test)]
#[path = "search_tests.rs"]
mod search_tests;
