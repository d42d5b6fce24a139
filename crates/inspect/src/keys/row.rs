//! Filter fields, sort ranks and list rows of held keys.
//!
//! `search.rs` builds pages, `job_ids.rs` lists custom job IDs, and `detail.rs` returns a single key.

use crate::api::request::{KeysChip, KeysQuery, KeysSort};
use crate::api::view::{ApiError, KeyKind, KeyRow, LastDecision, ReleasedKey, Strategy};
use crate::keys::health;
use crate::keys::order::SortFields;
use crate::payload::Needle;
use crate::query::filter::{Fields, Filter, Kind, Row, id_has_word, id_matches, literal_values};
use crate::query::filter_choices;
use crate::query::key_alerts::{AlertCodes, KeyInspector, code_name};
use crate::query::limits::PAGE_ROWS_MAX;
use crate::query::paging::{Page, Rank, SortKey};
use crate::text::words;
use onceover_broker::CoreView;
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{FreedBy, FreedKey, KeyEntry, LastAdd};
use onceover_engine::time::{Millis, Timestamp};

/// A key with less time left than this counts as expiring.
pub const EXPIRING: Millis = Millis(10_000);
/// A key that deduplicates more adds per minute than this counts as hot.
const HOT_PER_MINUTE: i64 = 60;
const MINUTE_MS: i64 = 60_000;
/// How long pages keep reporting a released key.
const RELEASED_VISIBLE_FOR: Millis = Millis(3_000);

/// The fields that a key filter can use.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Field {
    Queue,
    Key,
    Owner,
    State,
    Strategy,
    Alert,
    TimeLeft,
    Age,
    Deduplicated,
    Extended,
    Replaced,
}

pub const FIELDS: Fields<Field> = &[
    ("queue", Kind::Text, Field::Queue),
    ("key", Kind::Text, Field::Key),
    ("owner", Kind::Id, Field::Owner),
    ("id", Kind::Id, Field::Owner),
    ("state", filter_choices::STATE, Field::State),
    ("strategy", filter_choices::STRATEGY, Field::Strategy),
    ("alert", filter_choices::KEY_ALERT, Field::Alert),
    ("attention", filter_choices::KEY_ALERT, Field::Alert),
    ("left", Kind::Duration, Field::TimeLeft),
    ("age", Kind::Duration, Field::Age),
    ("deduplicated", Kind::Number, Field::Deduplicated),
    ("absorbed", Kind::Number, Field::Deduplicated),
    ("collapsed", Kind::Number, Field::Deduplicated),
    ("extended", Kind::Number, Field::Extended),
    ("replaced", Kind::Number, Field::Replaced),
];

pub struct ParsedQuery {
    pub filter: Filter<Field>,
    pub chip: KeysChip,
    pub sort: KeysSort,
    pub page: Page,
    /// The filter's search words.
    pub words: Vec<String>,
}

impl ParsedQuery {
    /// In the default order, moves the key that was typed ahead of the longer keys that contain it.
    pub fn prefer_exact<'a>(&self, key: &str, rank: Rank<'a>) -> Rank<'a> {
        let is_first = self.sort == KeysSort::Attention && self.words.iter().any(|word| word == key);
        if is_first { Rank { numbers: (i64::MIN, 0), ..rank } } else { rank }
    }
}

/// Validates a query's cursor and filter.
pub fn parse_query(query: &KeysQuery) -> Result<ParsedQuery, ApiError> {
    let page = Page {
        after: query.after.as_deref().map(SortKey::parse).transpose()?,
        limit: (query.limit as usize).min(PAGE_ROWS_MAX),
        reverse: query.reverse,
    };
    let words = literal_values(&query.filter, FIELDS, None);
    Ok(ParsedQuery { filter: Filter::parse(&query.filter, FIELDS)?, chip: query.chip, sort: query.sort, page, words })
}

/// A key with the context needed to filter, sort and display it. The owner is looked up only on demand.
pub struct HeldKey<'a> {
    pub core: &'a CoreView<'a>,
    pub entry: &'a KeyEntry,
    pub queue: &'a str,
    pub codes: AlertCodes,
}

/// Returns the keys released in the last few seconds, newest first, so that the UI can briefly show why a row
/// disappears.
pub fn recently_released(core: &CoreView<'_>) -> Vec<ReleasedKey> {
    let recent = core.engine.freed_lately().take_while(|freed| core.now.since(freed.at) <= RELEASED_VISIBLE_FOR);
    let to_view = |freed: &FreedKey| ReleasedKey {
        queue: core.engine.queue_name(freed.entry.queue).to_string(),
        key: freed.entry.key.to_string(),
        generation: freed.owner.0,
        reason: match freed.by {
            FreedBy::WindowEnded => "TTL expired".to_owned(),
            FreedBy::ReleasedByClient => "released by a client".to_owned(),
            FreedBy::ReleasedByHand => "released manually".to_owned(),
            FreedBy::RuleStopped => "rule removed".to_owned(),
            by => words::freed(by).to_owned(),
        },
    };
    recent.take(PAGE_ROWS_MAX).map(to_view).collect()
}

/// Returns whether the key deduplicates adds at a high rate. The rate is averaged since the owner took the key, over at
/// least a minute. A key without an add in the last minute is not hot.
pub fn is_hot(entry: &KeyEntry, now: Timestamp) -> bool {
    let age = now.since(entry.registered_at).0.max(MINUTE_MS);
    let is_idle = entry.stats().last.is_none_or(|last| now.since(last.at).0 > MINUTE_MS);
    let deduplicated = i64::try_from(entry.stats().collapsed).unwrap_or(i64::MAX);
    !is_idle && deduplicated.saturating_mul(MINUTE_MS) > age.saturating_mul(HOT_PER_MINUTE)
}

impl<'a> HeldKey<'a> {
    fn owner(&self) -> Option<&'a Job> {
        self.core.engine.job_by_key(self.entry.owner)
    }

    pub fn time_left(&self) -> Option<Millis> {
        self.entry.expires_at().map(|end| end.since(self.core.now))
    }

    pub fn rank(&self, sort: KeysSort) -> Rank<'a> {
        let (entry, stats) = (self.entry, self.entry.stats());
        let fields = SortFields {
            id: entry.entry.0,
            queue: self.queue,
            key: &entry.key,
            expires_at: entry.expires_at().map(|end| end.0),
            held_since: Some(entry.registered_at.0),
            last_add_at: stats.last.map_or(entry.registered_at, |last| last.at).0,
            deduplicated: stats.collapsed,
            extended: stats.extended,
            replaced: stats.replaced,
        };
        let owner_state = || state_rank(self.owner().map(|job| job.state_name(self.core.now)));
        fields.rank(sort, || health::urgency(entry, self.codes), owner_state, || strategy_name(strategy(self.owner())))
    }
}

impl Row<Field> for HeldKey<'_> {
    fn text(&self, field: Field, matches: &mut dyn FnMut(&str) -> bool) -> bool {
        match field {
            Field::Queue => matches(self.queue),
            Field::Key => matches(&self.entry.key),
            Field::Owner => id_matches(&self.entry.owner_id, matches),
            Field::State => matches(self.owner().map_or("gone", |job| job.state_name(self.core.now).as_str())),
            Field::Strategy => match strategy(self.owner()) {
                Strategy::Plain => matches("default") || matches(strategy_name(Strategy::Plain)),
                other => matches(strategy_name(other)),
            },
            Field::Alert => self.codes.iter().any(|code| matches(code_name(code))),
            Field::TimeLeft | Field::Age | Field::Deduplicated | Field::Extended | Field::Replaced => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        let stats = self.entry.stats();
        match field {
            Field::TimeLeft => self.time_left().map(|left| left.0),
            Field::Age => Some(self.core.now.since(self.entry.registered_at).0),
            Field::Deduplicated => i64::try_from(stats.collapsed).ok(),
            Field::Extended => i64::try_from(stats.extended).ok(),
            Field::Replaced => i64::try_from(stats.replaced).ok(),
            Field::Queue | Field::Key | Field::Owner | Field::State | Field::Strategy | Field::Alert => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        word.is_in(self.entry.key.as_bytes())
            || word.is_in(self.queue.as_bytes())
            || id_has_word(&self.entry.owner_id, word)
    }
}

/// Ranks active owners first, then pending ones in the order in which they will run, then finished ones.
fn state_rank(state: Option<JobState>) -> i64 {
    match state {
        Some(JobState::Active) => 0,
        Some(JobState::Prioritized) => 1,
        Some(JobState::Waiting) => 2,
        Some(JobState::Delayed) => 3,
        Some(JobState::WaitingChildren) => 4,
        Some(JobState::Failed) => 5,
        Some(JobState::Completed) => 6,
        None => 7,
    }
}

/// Returns the deduplication strategy that the owner was added with.
pub fn strategy(owner: Option<&Job>) -> Strategy {
    owner.map_or(Strategy::Plain, |job| words::strategy(&job.spec.dedup))
}

/// Returns the strategy's name in filters.
pub fn strategy_name(strategy: Strategy) -> &'static str {
    match strategy {
        Strategy::Plain => "plain",
        Strategy::Extend => "extend",
        Strategy::Replace => "replace",
        Strategy::KeepLast => "keepLast",
    }
}

pub fn row(inspector: &KeyInspector<'_>, held: &HeldKey<'_>) -> KeyRow {
    let HeldKey { core, entry, queue, codes } = held;
    let owner = held.owner();
    KeyRow {
        queue: (*queue).to_owned(),
        key: entry.key.to_string(),
        kind: if entry.from_hash { KeyKind::Hash } else { KeyKind::Dedup },
        owner_id: entry.owner_id.to_string(),
        owner_state: words::state_view(owner.map(|job| job.state_name(core.now))),
        generation: entry.owner.0,
        registered_at: Some(entry.registered_at.0),
        ttl_ms: entry.ttl().map(|ttl| ttl.0),
        expires_at: entry.expires_at().map(|end| end.0),
        strategy: strategy(owner),
        collapsed: entry.stats().collapsed,
        data_differs: entry.stats().data_differs,
        extended: entry.stats().extended,
        replaced: entry.stats().replaced,
        last_decision: entry.stats().last.map(|last| last_decision(core, last)),
        stuck: codes.is_stuck(),
        attention: inspector.alerts(entry, owner, *codes),
        holder: None,
    }
}

fn last_decision(core: &CoreView<'_>, last: LastAdd) -> LastDecision {
    let decision = last.decision;
    LastDecision { decision, chip: words::chip(decision), at: last.at.0, client: client_label(core, last) }
}

/// Returns the label of the client that made the add. Connection IDs are reused after a restart, so a client that
/// connected after the add is a different one.
fn client_label(core: &CoreView<'_>, last: LastAdd) -> String {
    if last.conn == 0 {
        return "UI".to_owned();
    }
    let client = core.connections.known(ConnId(last.conn)).filter(|client| client.connected_at <= last.at);
    client.map_or_else(|| "a closed connection".to_owned(), |client| client.label())
}
