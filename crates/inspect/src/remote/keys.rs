//! The keys of a place, as the list and the drawer of the own broker's keys show them.

use crate::actions::keys::{self as actions, DeferredAdd};
use crate::api::request::{KeysChip, KeysQuery, KeysSort};
use crate::api::view::{
    ApiError, Attention, AttentionCode, EndedKey, JobState, KeyCounts, KeyDetail, KeyKind, KeyRow, KeysPage,
    ReleasePreview, Severity, Strategy,
};
use crate::keys::detail::no_key;
use crate::keys::order::{SortFields, descending};
use crate::keys::row::{EXPIRING, Field, Question, question, strategy_word};
use crate::payload::Needle;
use crate::query::attention::code_word;
use crate::query::filter::Row;
use crate::query::limits::{KEY_ADDS_MAX, PAGE_ROWS_MAX};
use crate::query::paging::Rank;
use crate::remote::adds;
use crate::remote::cache::{Cache, Ended, Held, Name, Stats, aged, generation, name_of};
use crate::remote::connection::Connection;
use crate::remote::names::job_name;
use crate::text::key::holder;
use crate::text::words::plural;
use onceover_backend::{Backend, Capability, JobState as PlaceState, Key, Owner, Verdict};
use std::time::Duration;

/// A row on the screen is read anew when it is older.
const FRESH: Duration = Duration::from_millis(900);
/// So many rows are read anew for one page, those first that were not read for the longest time.
const RENEWED_MAX: usize = 30;

/// A key with what its row needs.
#[derive(Clone, Copy)]
pub struct Seen<'a> {
    held: &'a Held,
    queue: &'a str,
    stats: Stats,
    now: i64,
}

/// A page of keys. The rows that are shown are read anew, unless the place does not answer.
///
/// # Errors
/// The query has a mistake.
pub async fn page(at: &Connection, query: &KeysQuery) -> Result<KeysPage, ApiError> {
    let question = question(query)?;
    let old: Vec<Key> = {
        let known = at.cache();
        let (rows, _, _) = known.found(&question);
        let mut old: Vec<&Held> =
            rows.iter().map(|seen| seen.held).filter(|held| held.read_at.elapsed() > FRESH).collect();
        old.sort_unstable_by_key(|held| held.read_at);
        let most = if known.trouble().is_some() { 0 } else { RENEWED_MAX };
        old.into_iter().take(most).map(|held| held.key.clone()).collect()
    };
    if !old.is_empty()
        && let Err(failure) = at.renew(old).await
    {
        at.cache().failed(failure);
    }
    let known = at.cache();
    let (rows, next, total) = known.found(&question);
    let counts = known.counts();
    Ok(KeysPage {
        revision: known.revision,
        now: known.now(),
        rows: rows.iter().map(|seen| seen.row()).collect(),
        next,
        total,
        hidden: counts.all.saturating_sub(total),
        ended: ended(&known),
        counts,
    })
}

/// One key in full, as it is now.
///
/// # Errors
/// Nobody holds it, or the place does not answer.
pub async fn open(at: &Connection, queue: &str, key: &str) -> Result<KeyDetail, ApiError> {
    let (full, before) = {
        let known = at.cache();
        let held = known.names.find(queue).and_then(|queue| known.keys.get(&(queue.clone(), key.to_owned())));
        (known.names.full(queue), held.map(|held| held.key.clone()))
    };
    let now = match before {
        Some(before) => at.backend.refresh_keys(&[before]).await?.pop().flatten(),
        None => at.backend.key(&full, key).await?,
    };
    let Some(now) = now else {
        let mut known = at.cache();
        if let Some(name) = known.names.find(queue).map(|queue| (queue.clone(), key.to_owned())) {
            known.lose(&name, "no longer held");
        }
        return Err(no_key(key));
    };
    let name = name_of(&now);
    let mut known = at.cache();
    known.take_key(now.clone());
    let row = known.row(&name).ok_or_else(|| no_key(key))?;
    Ok(KeyDetail {
        revision: known.revision,
        now: known.now(),
        worker: None,
        window_note: row.holder.clone(),
        hashed_text: None,
        release: preview(at, &now, &row),
        last_adds: adds::of_key(&known, &name, KEY_ADDS_MAX),
        can: at.can(),
        row,
    })
}

fn preview(at: &Connection, key: &Key, row: &KeyRow) -> ReleasePreview {
    let reason = at.backend.capabilities().reason(Capability::Release).map(str::to_owned);
    ReleasePreview {
        queue: row.queue.clone(),
        key: row.key.clone(),
        owner_id: row.owner_id.clone(),
        owner_state: row.owner_state,
        generation: row.generation,
        text: actions::preview(key, DeferredAdd::DiscardIfOrphaned),
        risky: row.owner_state == JobState::Active,
        allowed: reason.is_none(),
        reason,
        undoable: actions::can_restore(&at.backend, key),
    }
}

fn ended(known: &Cache) -> Vec<EndedKey> {
    let one = |ended: &Ended| EndedKey {
        queue: known.names.of(&ended.name.0).to_owned(),
        key: ended.name.1.clone(),
        generation: ended.generation,
        reason: ended.reason.to_owned(),
    };
    known.ended().take(PAGE_ROWS_MAX).map(one).collect()
}

impl Cache {
    fn seen(&self) -> impl Iterator<Item = Seen<'_>> {
        let now = self.now();
        self.keys.iter().map(move |(name, held)| Seen {
            held,
            queue: self.names.of(&name.0),
            stats: self.stats(name),
            now,
        })
    }

    /// Keys that a question means, in no order.
    fn meant(&self, question: &Question) -> impl Iterator<Item = Seen<'_>> {
        self.seen().filter(|seen| seen.is_in(question.chip) && question.filter.accepts(seen))
    }

    /// The same in order, with the cursor behind them and how many there are in all.
    fn found(&self, question: &Question) -> (Vec<Seen<'_>>, Option<String>, u64) {
        let rows: Vec<(Rank<'_>, Seen<'_>)> =
            self.meant(question).map(|seen| (seen.rank(question.sort), seen)).collect();
        let total = rows.len() as u64;
        let (rows, next) = question.page.cut(rows);
        (rows.into_iter().map(|(_, seen)| seen).collect(), next.map(|place| place.cursor()), total)
    }

    fn counts(&self) -> KeyCounts {
        let mut counts = KeyCounts { all: self.keys.len() as u64, ..KeyCounts::default() };
        for seen in self.seen() {
            counts.attention += u64::from(seen.is_in(KeysChip::Attention));
            counts.expiring += u64::from(seen.is_in(KeysChip::Expiring));
            counts.no_ttl += u64::from(seen.is_in(KeysChip::NoTtl));
        }
        counts
    }

    /// Keys that a filter means, most in need of a look first, at most `max`, and whether there are more.
    pub fn matching(&self, question: &Question, max: usize) -> (Vec<Key>, bool) {
        let mut keys: Vec<Seen<'_>> = self.meant(question).collect();
        keys.sort_by(|one, other| one.rank(KeysSort::Attention).cmp(&other.rank(KeysSort::Attention)));
        (keys.iter().take(max).map(|seen| seen.held.key.clone()).collect(), keys.len() > max)
    }

    /// The row of a key that is known.
    pub fn row(&self, name: &Name) -> Option<KeyRow> {
        let held = self.keys.get(name)?;
        Some(Seen { held, queue: self.names.of(&name.0), stats: self.stats(name), now: self.now() }.row())
    }
}

impl<'a> Seen<'a> {
    fn owner(&self) -> Option<&'a Owner> {
        self.held.key.owner.as_ref()
    }

    fn left(&self) -> Option<i64> {
        self.held.key.expires_at().map(|end| end.saturating_sub(self.now))
    }

    fn is_in(&self, chip: KeysChip) -> bool {
        match chip {
            KeysChip::All => true,
            KeysChip::Attention => self.held.key.verdict() == Verdict::Stuck,
            KeysChip::Expiring => self.left().is_some_and(|left| left < EXPIRING.0),
            KeysChip::NoTtl => self.held.key.ttl_ms.is_none(),
            KeysChip::Hot | KeysChip::JobIds => false,
        }
    }

    fn strategy(&self) -> Strategy {
        match self.owner().and_then(|owner| owner.dedup) {
            Some(asked) if asked.keep_last => Strategy::KeepLast,
            Some(asked) if asked.replace => Strategy::Replace,
            Some(asked) if asked.extend => Strategy::Extend,
            Some(_) | None => Strategy::Plain,
        }
    }

    fn rank(&self, sort: KeysSort) -> Rank<'a> {
        let (key, stats) = (&self.held.key, self.stats);
        let fields = SortFields {
            id: self.held.own,
            queue: self.queue,
            key: &key.key,
            expires_at: key.expires_at(),
            held_since: self.owner().and_then(|owner| owner.added_at),
            last_add_at: stats.last_at,
            deduplicated: stats.absorbed,
            extended: stats.extended,
            replaced: stats.replaced,
        };
        let urgency = || match key.verdict() {
            Verdict::Stuck => (Verdict::Stuck as i64, descending(stats.absorbed)),
            verdict => (verdict as i64, key.expires_at().unwrap_or(i64::MAX)),
        };
        let owner_state = || self.owner().map_or(i64::MAX, |owner| owner.state as i64);
        fields.rank(sort, urgency, owner_state, || strategy_word(self.strategy()))
    }

    fn row(&self) -> KeyRow {
        let key = aged(&self.held.key, self.now);
        let owner = self.owner();
        KeyRow {
            queue: self.queue.to_owned(),
            kind: KeyKind::Dedup,
            owner_id: owner.map_or_else(String::new, |owner| job_name(self.queue, &owner.id)),
            owner_state: owner.map_or(JobState::Gone, |owner| state(owner.state)),
            generation: generation(&key),
            registered_at: owner.and_then(|owner| owner.added_at),
            ttl_ms: owner.and_then(|owner| owner.dedup?.ttl_ms).and_then(|ttl| i64::try_from(ttl).ok()),
            expires_at: self.held.key.expires_at(),
            strategy: self.strategy(),
            collapsed: self.stats.absorbed,
            data_differs: 0,
            extended: self.stats.extended,
            replaced: self.stats.replaced,
            last_decision: None,
            attention: self.attention(&key).into_iter().collect(),
            holder: Some(holder(&key)),
            key: key.key,
        }
    }

    /// What there is to look at.
    fn attention(&self, key: &Key) -> Option<Attention> {
        let owner = self.owner()?;
        if key.verdict() != Verdict::Stuck {
            return owner.abandoned.then(|| Attention {
                code: AttentionCode::WorkerGone,
                severity: Severity::Warn,
                title: "Worker lost".to_owned(),
                text: "The key's owner is active, but no worker is processing it. Any running worker will return the job to waiting within a minute."
                    .to_owned(),
                since: None,
                heals_at: None,
            });
        }
        let ended = matches!(owner.state, PlaceState::Completed | PlaceState::Failed);
        let absorbed = match self.stats.absorbed {
            0 => String::new(),
            adds => format!(" It has blocked {}.", plural(adds, "add")),
        };
        Some(Attention {
            code: if ended { AttentionCode::OwnerEnded } else { AttentionCode::OwnerMissing },
            severity: Severity::Error,
            title: "Stuck key".to_owned(),
            text: format!("{} The key never expires.{absorbed}", holder(key)),
            since: owner.finished_at,
            heals_at: None,
        })
    }
}

/// A state in the window's words. Where the owner's id means no job of this key, its owner is gone.
pub fn state(state: PlaceState) -> JobState {
    match state {
        PlaceState::Active => JobState::Active,
        PlaceState::Prioritized => JobState::Prioritized,
        PlaceState::Waiting => JobState::Waiting,
        PlaceState::Delayed => JobState::Delayed,
        PlaceState::WaitingChildren => JobState::WaitingChildren,
        PlaceState::Failed => JobState::Failed,
        PlaceState::Completed => JobState::Completed,
        PlaceState::Gone | PlaceState::OtherJob | PlaceState::InNoList => JobState::Gone,
    }
}

impl Row<Field> for Seen<'_> {
    fn text(&self, field: Field, is: &mut dyn FnMut(&str) -> bool) -> bool {
        let key = &self.held.key;
        match field {
            Field::Queue => is(self.queue) || is(&key.queue.name),
            Field::Key => is(&key.key),
            Field::Owner => self.owner().is_some_and(|owner| is(&owner.id)),
            Field::State => self.owner().is_some_and(|owner| is(owner.state.as_str())),
            Field::Strategy => is(strategy_word(self.strategy())),
            Field::Attention => self.attention(key).is_some_and(|what| is(code_word(what.code))),
            Field::Left | Field::Age | Field::Collapsed | Field::Extended | Field::Replaced => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::Left => self.left(),
            Field::Age => self.owner()?.added_at.map(|at| self.now.saturating_sub(at)),
            Field::Collapsed => i64::try_from(self.stats.absorbed).ok(),
            Field::Extended => i64::try_from(self.stats.extended).ok(),
            Field::Replaced => i64::try_from(self.stats.replaced).ok(),
            Field::Queue | Field::Key | Field::Owner | Field::State | Field::Strategy | Field::Attention => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        let key = &self.held.key;
        let texts = [Some(&*key.key), Some(self.queue), self.owner().map(|owner| &*owner.id)];
        texts.into_iter().flatten().any(|text| word.is_in(text.as_bytes()))
    }
}
