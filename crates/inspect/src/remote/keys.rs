//! Lists the cached keys of a remote connection, and returns the details of one.

use crate::actions::keys::{self as actions, DeferredAdd};
use crate::api::request::{KeysChip, KeysQuery, KeysSort};
use crate::api::view::{
    ApiError, JobState, KeyAlert, KeyAlertCode, KeyCounts, KeyDetail, KeyKind, KeyRow, KeysPage, ReleasePreview,
    ReleasedKey, Severity, Strategy,
};
use crate::keys::detail::key_not_found;
use crate::keys::order::{SortFields, descending};
use crate::keys::release::JOB_ID_NOT_RELEASABLE;
use crate::keys::row::{EXPIRING, Field, ParsedQuery, parse_query, strategy_name};
use crate::payload::Needle;
use crate::query::filter::Row;
use crate::query::key_alerts::{code_name, stuck_alert};
use crate::query::limits::{KEY_ADDS_MAX, PAGE_ROWS_MAX};
use crate::query::paging::Rank;
use crate::remote::cache::{Cache, CachedKey, FreedKey, KeyName, Stats, generation, key_name, with_current_ttl};
use crate::remote::connection::Connection;
use crate::remote::key_limits;
use crate::remote::names::qualified_id;
use crate::remote::{adds, why};
use crate::text::key::holder;
use crate::text::queue::Obstacle;
use crate::text::words::plural;
use onceover_backend::{
    Backend, Capability, JobState as BackendState, Key, KeyKind as BackendKind, Owner, Queue, Verdict,
};
use std::time::Duration;

/// A visible row is reread when it is older than this.
const ROW_MAX_AGE: Duration = Duration::from_millis(900);
/// Rows that are reread per request, oldest first.
const REFRESH_ROWS_MAX: usize = 30;

/// A key with the context needed to filter, sort and display it.
#[derive(Clone, Copy)]
pub struct KeyItem<'a> {
    held: &'a CachedKey,
    queue: &'a str,
    stats: Stats,
    now: i64,
}

/// Returns a page of keys, rereading its outdated rows unless there is an outage.
pub async fn page(connection: &Connection, query: &KeysQuery) -> Result<KeysPage, ApiError> {
    let parsed = parse_query(query)?;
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
        (cached, outdated.into_iter().take(limit).map(|held| held.key.clone()).collect())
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
    let (rows, next, total) = cache.sorted_page(parsed);
    let counts = cache.counts();
    let page = KeysPage {
        revision: cache.revision,
        now: cache.now(),
        rows: rows.iter().map(|item| item.row()).collect(),
        next,
        total,
        hidden: counts.all.saturating_sub(total),
        ended: freed_keys(cache),
        counts,
    };
    (page, rows.iter().map(|item| key_name(&item.held.key)).collect())
}

/// Rereads a key or job ID and returns its details.
pub async fn open(connection: &Connection, queue: &str, key: &str, is_job_id: bool) -> Result<KeyDetail, ApiError> {
    let (qualified, before) = {
        let cache = connection.cache();
        let held = cache.named(queue, key).find(|held| !is_job_id || held.key.kind == BackendKind::JobId);
        (cache.names.qualified(queue), held.map(|held| held.key.clone()))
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
        return Err(key_not_found(key));
    };
    before.iter().for_each(|before| now.inherit(before));
    let (name, diagnosis) = (key_name(&now), why::diagnosis(connection, &now).await?);
    let mut cache = connection.cache();
    cache.insert_key(now.clone());
    let mut row = cache.row(&name).ok_or_else(|| key_not_found(key))?;
    row.attention.extend(cache.queues.get(&now.queue).and_then(|queue| obstacle_alert(&now, queue)));
    // The list has only the IDs of retained jobs.
    if now.kind == BackendKind::JobId && now.verdict() != Verdict::Retained {
        cache.take_key(&name);
    }
    Ok(KeyDetail {
        diagnosis,
        revision: cache.revision,
        now: cache.now(),
        worker: None,
        window_note: row.holder.clone(),
        hashed_text: None,
        release: preview(connection, &now, &row),
        last_adds: adds::of_key(&cache, &name, KEY_ADDS_MAX),
        can: connection.can(),
        row,
    })
}

/// Returns the alert for a key whose owner cannot start because of its queue.
fn obstacle_alert(key: &Key, queue: &Queue) -> Option<KeyAlert> {
    let obstacle = Obstacle::of(queue).filter(|_| key.owner.as_ref().is_some_and(Obstacle::affects))?;
    let (code, severity, title) = match obstacle {
        Obstacle::Paused => (KeyAlertCode::Paused, Severity::Info, "Queue paused"),
        Obstacle::NoWorkers => (KeyAlertCode::NoWorker, Severity::Warn, "No workers"),
    };
    let (title, text) = (title.to_owned(), obstacle.sentence().to_owned());
    Some(KeyAlert { code, severity, title, text, since: None, heals_at: None })
}

fn preview(connection: &Connection, key: &Key, row: &KeyRow) -> ReleasePreview {
    let (text, reason) = match key.kind {
        BackendKind::JobId => {
            (format!("{} {JOB_ID_NOT_RELEASABLE}", holder(key)), Some(JOB_ID_NOT_RELEASABLE.to_owned()))
        }
        BackendKind::Key => (
            actions::preview(key, DeferredAdd::DiscardIfOrphaned),
            connection.backend.capabilities().reason(Capability::Release).map(str::to_owned),
        ),
    };
    ReleasePreview {
        queue: row.queue.clone(),
        key: row.key.clone(),
        owner_id: row.owner_id.clone(),
        owner_state: row.owner_state,
        generation: row.generation,
        text,
        risky: row.owner_state == JobState::Active,
        allowed: reason.is_none(),
        reason,
        undoable: actions::can_restore(&connection.backend, key),
    }
}

fn freed_keys(cache: &Cache) -> Vec<ReleasedKey> {
    let convert = |freed: &FreedKey| ReleasedKey {
        queue: cache.names.display(&freed.name.0).to_owned(),
        key: freed.name.1.clone(),
        generation: freed.generation,
        reason: freed.reason.to_owned(),
    };
    cache.freed().take(PAGE_ROWS_MAX).map(convert).collect()
}

impl Cache {
    fn items(&self) -> impl Iterator<Item = KeyItem<'_>> {
        let now = self.now();
        self.keys.iter().map(move |(name, held)| KeyItem {
            held,
            queue: self.names.display(&name.0),
            stats: self.stats(name),
            now,
        })
    }

    /// Returns the matching keys, unsorted.
    fn filtered(&self, parsed: &ParsedQuery) -> impl Iterator<Item = KeyItem<'_>> {
        self.items().filter(|item| item.is_in(parsed.chip) && parsed.filter.accepts(item))
    }

    /// Returns the requested page, the cursor after it, and the total number of matches.
    fn sorted_page(&self, parsed: &ParsedQuery) -> (Vec<KeyItem<'_>>, Option<String>, u64) {
        let rows: Vec<(Rank<'_>, KeyItem<'_>)> = self
            .filtered(parsed)
            .map(|item| (parsed.prefer_exact(&item.held.key.key, item.rank(parsed.sort)), item))
            .collect();
        let total = rows.len() as u64;
        let (rows, next) = parsed.page.select(rows);
        (rows.into_iter().map(|(_, item)| item).collect(), next.map(|last| last.cursor()), total)
    }

    fn counts(&self) -> KeyCounts {
        let mut counts = KeyCounts { all: self.keys.len() as u64, ..KeyCounts::default() };
        for item in self.items() {
            counts.attention += u64::from(item.is_in(KeysChip::Attention));
            counts.stuck += u64::from(item.is_in(KeysChip::Stuck));
            counts.job_ids += u64::from(item.is_in(KeysChip::JobIds));
            counts.expiring += u64::from(item.is_in(KeysChip::Expiring));
            counts.no_ttl += u64::from(item.is_in(KeysChip::NoTtl));
        }
        counts
    }

    /// Returns up to `max` matching keys for a bulk release, most urgent first, and whether there are more.
    pub fn matching(&self, parsed: &ParsedQuery, max: usize) -> (Vec<Key>, bool) {
        // Releasing a renewed or blocked key can run a job twice, so a bulk release has to ask for it with the `Stuck` chip.
        let is_selected = |key: &Key| parsed.chip != KeysChip::Attention || key.verdict() == Verdict::Stray;
        let keys =
            self.filtered(parsed).filter(|item| item.held.key.kind == BackendKind::Key && is_selected(&item.held.key));
        let mut keys: Vec<KeyItem<'_>> = keys.collect();
        keys.sort_by(|a, b| a.rank(KeysSort::Attention).cmp(&b.rank(KeysSort::Attention)));
        (keys.iter().take(max).map(|item| item.held.key.clone()).collect(), keys.len() > max)
    }

    pub fn row(&self, name: &KeyName) -> Option<KeyRow> {
        let held = self.keys.get(name)?;
        Some(KeyItem { held, queue: self.names.display(&name.0), stats: self.stats(name), now: self.now() }.row())
    }
}

impl<'a> KeyItem<'a> {
    fn owner(&self) -> Option<&'a Owner> {
        self.held.key.owner.as_ref()
    }

    fn remaining(&self) -> Option<i64> {
        self.held.key.expires_at().map(|end| end.saturating_sub(self.now))
    }

    fn is_in(&self, chip: KeysChip) -> bool {
        match chip {
            KeysChip::All => true,
            KeysChip::Attention | KeysChip::Stuck => self.held.key.is_stuck(),
            KeysChip::Expiring => self.remaining().is_some_and(|time| time < EXPIRING.0),
            KeysChip::NoTtl => self.held.key.ttl_ms.is_none(),
            KeysChip::JobIds => self.held.key.kind == BackendKind::JobId,
            KeysChip::Hot => false,
        }
    }

    fn strategy(&self) -> Strategy {
        match self.owner().and_then(|owner| owner.dedup) {
            Some(dedup) if dedup.keep_last => Strategy::KeepLast,
            Some(dedup) if dedup.replace => Strategy::Replace,
            Some(dedup) if dedup.extend => Strategy::Extend,
            Some(_) | None => Strategy::Plain,
        }
    }

    fn rank(&self, sort: KeysSort) -> Rank<'a> {
        let (key, stats) = (&self.held.key, self.stats);
        let fields = SortFields {
            id: self.held.id,
            queue: self.queue,
            key: &key.key,
            expires_at: key.expires_at(),
            held_since: self.owner().and_then(|owner| owner.added_at),
            last_add_at: stats.last_at.max(self.owner().and_then(|owner| owner.added_at).unwrap_or_default()),
            deduplicated: stats.deduplicated,
            extended: stats.extended,
            replaced: stats.replaced,
        };
        let urgency = || match key.stuck() {
            // Ranking by the number of duplicates would make rows swap places as adds arrive.
            Some(_) => (-1, descending(stats.deduplicated.min(1))),
            None => (key.verdict() as i64, key.expires_at().unwrap_or(i64::MAX)),
        };
        let owner_state = || self.owner().map_or(i64::MAX, |owner| owner.state as i64);
        fields.rank(sort, urgency, owner_state, || strategy_name(self.strategy()))
    }

    fn row(&self) -> KeyRow {
        let key = self.stats.applied_to(with_current_ttl(&self.held.key, self.now));
        let owner = self.owner();
        KeyRow {
            queue: self.queue.to_owned(),
            kind: if key.kind == BackendKind::JobId { KeyKind::JobId } else { KeyKind::Dedup },
            owner_id: owner.map_or_else(String::new, |owner| qualified_id(self.queue, &owner.id)),
            owner_state: owner.map_or(JobState::Gone, |owner| state(owner.state)),
            generation: generation(&key),
            registered_at: owner.and_then(|owner| owner.added_at),
            ttl_ms: owner.and_then(|owner| owner.dedup?.ttl_ms).and_then(|ttl| i64::try_from(ttl).ok()),
            expires_at: self.held.key.expires_at(),
            strategy: self.strategy(),
            collapsed: key.duplicates.map_or(self.stats.deduplicated, |adds| adds.count),
            data_differs: 0,
            extended: self.stats.extended,
            replaced: self.stats.replaced,
            last_decision: None,
            stuck: key.is_stuck(),
            attention: self.attention(&key).into_iter().collect(),
            holder: Some(holder(&key)),
            key: key.key,
        }
    }

    /// Returns the key's alert, if it is stuck or its owner has lost its worker.
    fn attention(&self, key: &Key) -> Option<KeyAlert> {
        let owner = self.owner()?;
        if !key.is_stuck() {
            return owner.abandoned.then(|| KeyAlert {
                code: KeyAlertCode::WorkerGone,
                severity: Severity::Warn,
                title: "Worker lost".to_owned(),
                text: "The job that holds this key is active but has no worker. Any running worker will return the job to waiting within a minute."
                    .to_owned(),
                since: None,
                heals_at: None,
            });
        }
        let blocked = match self.stats.deduplicated {
            adds if adds == 0 || (key.kind == BackendKind::JobId && key.duplicates.is_some()) => String::new(),
            adds => format!(" It has blocked {}.", plural(adds, "add")),
        };
        let expiry = if key.verdict() == Verdict::Stray { " The key never expires." } else { "" };
        stuck_alert(key).map(|alert| KeyAlert { text: format!("{}{expiry}{blocked}", alert.text), ..alert })
    }
}

/// Converts a backend's job state to the API's. An owner that is not a valid job for the key counts as gone.
pub fn state(state: BackendState) -> JobState {
    match state {
        BackendState::Active => JobState::Active,
        BackendState::Prioritized => JobState::Prioritized,
        BackendState::Waiting => JobState::Waiting,
        BackendState::Delayed => JobState::Delayed,
        BackendState::WaitingChildren => JobState::WaitingChildren,
        BackendState::Failed => JobState::Failed,
        BackendState::Completed => JobState::Completed,
        BackendState::Gone | BackendState::OtherJob | BackendState::InNoList => JobState::Gone,
    }
}

impl Row<Field> for KeyItem<'_> {
    fn text(&self, field: Field, is: &mut dyn FnMut(&str) -> bool) -> bool {
        let key = &self.held.key;
        match field {
            Field::Queue => is(self.queue) || is(&key.queue.name),
            Field::Key => is(&key.key),
            Field::Owner => self.owner().is_some_and(|owner| is(&owner.id)),
            Field::State => self.owner().is_some_and(|owner| is(owner.state.as_str())),
            Field::Strategy => is(strategy_name(self.strategy())),
            Field::Alert => self.attention(key).is_some_and(|alert| is(code_name(alert.code))),
            Field::TimeLeft | Field::Age | Field::Deduplicated | Field::Extended | Field::Replaced => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::TimeLeft => self.remaining(),
            Field::Age => self.owner()?.added_at.map(|at| self.now.saturating_sub(at)),
            Field::Deduplicated => i64::try_from(self.stats.deduplicated).ok(),
            Field::Extended => i64::try_from(self.stats.extended).ok(),
            Field::Replaced => i64::try_from(self.stats.replaced).ok(),
            Field::Queue | Field::Key | Field::Owner | Field::State | Field::Strategy | Field::Alert => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        let key = &self.held.key;
        let texts = [Some(&*key.key), Some(self.queue), self.owner().map(|owner| &*owner.id)];
        texts.into_iter().flatten().any(|text| word.is_in(text.as_bytes()))
    }
}
