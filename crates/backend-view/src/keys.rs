//! Lists the cached keys of a remote connection, and returns the details of one.

use crate::cache::{Cache, FreedKey, KeyName, Stats, generation, key_name, with_current_ttl};
use crate::cached_key::CachedKey;
use crate::connection::Connection;
use crate::key_limits;
use onceover_actions::ui::details::key::OpenedKey;
use onceover_backend::{Backend, JobState as BackendState, Key, KeyKind as BackendKind, Verdict};
use onceover_views::api::request::{KeysChip, KeysQuery};
use onceover_views::api::view::{
    ApiError, KeyAlert, KeyAlertCode, KeyCounts, KeyRow, KeysPage, ReleasedKey, Severity, Strategy,
};
use onceover_views::query::limits::{KEY_ADDS_MAX, PAGE_ROWS_MAX};
use onceover_views::query::paging::Rank;
use onceover_views::rows::alert_codes::stuck_alert;
use onceover_views::rows::key::{self, Field, KeyFacts, ParsedQuery};
use onceover_views::rows::key_warnings;
use onceover_views::rows::remote::{REPORTED_ALERTS, key_facts};
use onceover_views::text::content::undecided_note;
use onceover_views::text::diagnosis::needs_fix;
use onceover_views::text::key::{holder, missing_owner};
use onceover_views::text::words::plural;
use std::time::Duration;

/// A visible row is reread when it is older than this.
const ROW_MAX_AGE: Duration = Duration::from_millis(900);
/// Rows that are reread per request, oldest first.
const REFRESH_ROWS_MAX: usize = 30;

/// Parses a query, and rejects the alerts that a connection cannot detect.
pub fn parse_query(connection: &Connection, query: &KeysQuery) -> Result<ParsedQuery, ApiError> {
    let parsed = key::parse_query(query)?;
    let warnings: &[&str] = if connection.origin.is_local() { &key_warnings::NAMES } else { &[] };
    parsed.filter.check_reported("alert", Field::Alert, &[&REPORTED_ALERTS, warnings].concat())?;
    Ok(parsed)
}

/// Returns a page of keys, rereading its outdated rows unless there is an outage.
pub async fn page(connection: &Connection, query: &KeysQuery) -> Result<KeysPage, ApiError> {
    let parsed = parse_query(connection, query)?;
    key_limits::look_up(connection, &query.filter).await?;
    let (cached, outdated): (KeysPage, Vec<Key>) = {
        let mut cache = connection.cache();
        let (cached, names) = cached_page(&cache, &parsed);
        cache.activity.visible_keys = names;
        let is_outdated =
            |held: &&CachedKey| held.read_at.elapsed() > ROW_MAX_AGE && !cache.activity.is_key_unchanged(held);
        let visible = cache.activity.visible_keys.iter().filter_map(|name| cache.keys.get(name));
        let mut outdated: Vec<&CachedKey> = visible.filter(is_outdated).collect();
        outdated.sort_unstable_by_key(|held| held.read_at);
        let limit = if cache.outage().is_some() { 0 } else { REFRESH_ROWS_MAX };
        (cached, outdated.into_iter().take(limit).map(|held| held.key().into_owned()).collect())
    };
    if outdated.is_empty() {
        return Ok(cached);
    }
    if let Err(error) = connection.refresh_keys(outdated).await {
        connection.cache().record_error(error);
    }
    Ok(cached_page(&connection.cache(), &parsed).0)
}

/// Returns a page without contacting the server, and the names of its keys.
fn cached_page(cache: &Cache, parsed: &ParsedQuery) -> (KeysPage, Vec<KeyName>) {
    let candidates = cache.index.as_ref().and_then(|index| index.candidates(parsed, &cache.keys_with_warnings()));
    let (rows, undecided) = match &candidates {
        Some(ids) => cache.filtered(parsed, ids.iter().filter_map(|id| cache.keys.by_id(*id))),
        None => cache.filtered(parsed, cache.keys.values()),
    };
    let counts = cache.counts();
    let total = if candidates.is_some() { counts.all } else { rows.len() as u64 };
    let (rows, next) = parsed.page.select(rows);
    let names: Vec<KeyName> = cache.names_of(rows.into_iter().map(|(_, id)| id)).collect();
    let page = KeysPage {
        revision: cache.revision,
        now: cache.now(),
        rows: names.iter().filter_map(|name| cache.row(name)).collect(),
        next: next.map(|last| last.cursor()),
        note: undecided_note(undecided, "key").or(if parsed.chip == KeysChip::JobIds {
            cache.failed_ids_note.clone()
        } else {
            None
        }),
        total,
        hidden: counts.all.saturating_sub(total),
        ended: freed_keys(cache),
        counts,
    };
    (page, names)
}

/// Rereads a key or job ID.
pub async fn open(
    connection: &Connection,
    queue: &str,
    key: &str,
    is_job_id: bool,
) -> Result<Option<OpenedKey>, ApiError> {
    let (qualified, before) = {
        let cache = connection.cache();
        let held = cache.named(queue, key).find(|held| !is_job_id || held.kind() == BackendKind::JobId);
        (cache.names.qualified(queue), held.map(|held| held.key().into_owned()))
    };
    let now = match &before {
        Some(before) => connection.backend.refresh_keys(std::slice::from_ref(before)).await?.pop().flatten(),
        None if is_job_id => connection.backend.job_id(&qualified, key).await?,
        None => connection.backend.key(&qualified, key).await?,
    };
    let Some(mut now) = now else {
        if let Some(before) = before {
            connection.cache().remove_key(&key_name(&before), "no longer held");
        }
        return Ok(None);
    };
    before.iter().for_each(|before| now.inherit(before));
    let name = key_name(&now);
    let last_adds = connection.adds_of(&name, KEY_ADDS_MAX).await?;
    // A refresh does not read the job options that the advice depends on.
    if before.is_some()
        && now.kind == BackendKind::JobId
        && needs_fix(&now)
        && let Some(fresh) = connection.backend.job_id(&qualified, key).await?
        && let Some((owner, fresh)) = now.owner.as_mut().zip(fresh.owner)
    {
        owner.retention = fresh.retention;
        owner.has_ignored_fail_option = fresh.has_ignored_fail_option;
    }
    let reused = connection.with_reused_job_id(last_adds.iter().map(|(seq, _)| *seq).collect()).await?;
    let mut cache = connection.cache();
    cache.insert_key(now.clone());
    let Some(row) = cache.row(&name) else { return Ok(None) };
    // The list has only the IDs of retained jobs.
    if now.kind == BackendKind::JobId && now.verdict() != Verdict::Retained {
        cache.take_key(&name);
    }
    Ok(Some(OpenedKey {
        adds: last_adds.into_iter().map(|(seq, add)| (cache.add_row(seq, &add, &reused), add)).collect(),
        queue: cache.queues.get(&now.queue).cloned(),
        worker: None,
        expiry_note: row.holder.clone(),
        hashed_text: None,
        other_actions: connection.can(),
        key: now,
        row,
    }))
}

fn freed_keys(cache: &Cache) -> Vec<ReleasedKey> {
    let convert = |freed: &FreedKey| ReleasedKey {
        queue: cache.names.ids.queue(&freed.name.0).into_owned(),
        key: freed.name.1.clone(),
        generation: freed.generation,
        reason: freed.reason.to_owned(),
    };
    cache.freed().take(PAGE_ROWS_MAX).map(convert).collect()
}

impl Cache {
    fn key_facts<'a>(
        &'a self,
        held: &'a CachedKey,
        key: &'a Key,
        now: i64,
    ) -> KeyFacts<'a, impl Fn() -> (BackendState, Option<Strategy>)> {
        let stats = self.stats_of(key);
        let mut facts = key_facts(key, self.names.label(&key.queue, &held.queue.id), now);
        self.warning_facts(key, stats).insert_codes(&mut facts.alerts);
        KeyFacts {
            id: held.id,
            last_add_at: Some(stats.last_at),
            deduplicated: stats.duplicates_of(key).map_or(stats.deduplicated, |adds| adds.count),
            extended: stats.extended,
            replaced: stats.replaced,
            ..facts
        }
    }

    /// Returns the numbers of the matching keys, unsorted, and the number of keys for which the filter depends on an unknown value.
    fn filtered<'a>(
        &'a self,
        parsed: &ParsedQuery,
        keys: impl Iterator<Item = &'a CachedKey>,
    ) -> (Vec<(Rank<'a>, u64)>, u64) {
        // Connections have no Warnings tab. Their links to stuck keys use its chip.
        let chip =
            if parsed.chip == KeysChip::Attention && self.index.is_none() { KeysChip::Stuck } else { parsed.chip };
        let (now, mut rows, mut undecided) = (self.now(), Vec::new(), 0);
        for held in keys {
            let key = held.key();
            // A healthy program can leave thousands of these, so they are listed only on request.
            if key.is_unused_failed_id() && chip != KeysChip::JobIds && parsed.filter.is_empty() {
                continue;
            }
            let facts = self.key_facts(held, &key, now);
            match if facts.is_in(chip) { parsed.filter.decide(&facts) } else { Some(false) } {
                Some(true) => rows.push((facts.rank_borrowing(parsed, held.text(), &held.queue.id), held.id)),
                Some(false) => {}
                None => undecided += 1,
            }
        }
        (rows, undecided)
    }

    pub fn counts(&self) -> KeyCounts {
        if let Some(index) = &self.index {
            return index.counts(self.limits.cached.stuck as u64, &self.keys_with_warnings(), self.now());
        }
        let (now, mut counts) = (self.now(), KeyCounts { all: self.keys.len() as u64, ..KeyCounts::default() });
        for held in self.keys.values() {
            let key = held.key();
            let facts = self.key_facts(held, &key, now);
            counts.stuck += u64::from(facts.is_in(KeysChip::Stuck));
            counts.job_ids += u64::from(facts.is_in(KeysChip::JobIds));
            if key.is_unused_failed_id() {
                counts.all -= 1;
                continue;
            }
            counts.expiring += u64::from(facts.is_in(KeysChip::Expiring));
            counts.no_ttl += u64::from(facts.is_in(KeysChip::NoTtl));
        }
        KeyCounts { attention: counts.stuck, ..counts }
    }

    /// Returns up to `max` matching keys for a bulk release, in the query's order, and whether there are more.
    pub fn matching(&self, parsed: &ParsedQuery, max: usize) -> (Vec<Key>, bool) {
        // Releasing a renewed or blocked key can run a job twice, so a bulk release has to ask for it with the `Stuck` chip.
        let is_selected = |key: &Key| parsed.chip != KeysChip::Attention || key.verdict() == Verdict::Stray;
        let (mut rows, _) = self.filtered(parsed, self.keys.values());
        rows.sort_unstable();
        let keys = rows.iter().filter_map(|(_, id)| Some(self.keys.by_id(*id)?.key().into_owned()));
        let mut keys = keys.filter(|key| key.kind == BackendKind::Key).filter(is_selected);
        (keys.by_ref().take(max).collect(), keys.next().is_some())
    }

    pub fn row(&self, name: &KeyName) -> Option<KeyRow> {
        let (held, stats, now) = (self.keys.get(name)?, self.stats(name), self.now());
        let cached = held.key();
        let key = Key { duplicates: stats.duplicates_of(&cached), ..with_current_ttl(&cached, now) };
        let facts = self.key_facts(held, &cached, now);
        let warnings = self.warning_facts(&key, stats);
        let warnings = facts.alerts.iter().filter_map(|code| warnings.alert(code, None));
        let row = facts.row(generation(&key), alert(&key, stats).into_iter().chain(warnings).collect());
        // The TTL in the job's options no longer applies if the user has removed it or set a longer one.
        let applies =
            |ttl: &i64| self.names.ids.0.is_none() || cached.ttl_ms.is_some_and(|left| left <= ttl.unsigned_abs());
        Some(KeyRow {
            ttl_ms: row.ttl_ms.filter(applies),
            ttl_is_minimum: key.is_ttl_minimum,
            holder: Some(holder(&key)),
            data_differs: stats.data_differs,
            missing_owner: missing_owner(&key),
            ..row
        })
    }
}

/// Returns the key's alert, if it is or may be stuck, or if its owner has lost its worker.
fn alert(key: &Key, stats: Stats) -> Option<KeyAlert> {
    if !key.is_stuck() {
        let lost = key.owner.as_ref()?.abandoned.then(|| KeyAlert {
            code: KeyAlertCode::WorkerGone,
            severity: Severity::Warn,
            title: "Worker lost".to_owned(),
            text: "The job that holds this key is active but has no worker. Any running worker will return the job to waiting within a minute."
                .to_owned(),
            since: None,
            heals_at: None, });
        return stuck_alert(key).or(lost);
    }
    let blocked = match stats.deduplicated {
        adds if adds == 0 || (key.kind == BackendKind::JobId && key.duplicates.is_some()) => String::new(),
        adds => format!(" It has blocked {}.", plural(adds, "add")),
    };
    let expiry = if key.verdict() == Verdict::Stray { " The key never expires." } else { "" };
    stuck_alert(key).map(|alert| KeyAlert { text: format!("{}{expiry}{blocked}", alert.text), ..alert })
}
