//! Filters, ranks and displays keys, for the local broker and for connections.

use crate::api::request::{KeysChip, KeysQuery, KeysSort};
use crate::api::view::{ApiError, KeyAlert, KeyKind, KeyRow, Strategy};
use crate::payload::Needle;
use crate::query::filter::{Fields, Filter, Kind, Row, literal_values, typed_keys};
use crate::query::filter_choices;
use crate::query::limits::PAGE_ROWS_MAX;
use crate::query::paging::{Page, Rank, SortKey};
use crate::rows::alert_codes::AlertCodes;
use crate::rows::values::{Id, Predicate, Queue, any_has_word};
use crate::text::words::backend_state_view;
use onceover_backend::JobState;
use onceover_engine::time::Millis;

/// A key with less time left than this counts as expiring.
pub const EXPIRING: Millis = Millis(10_000);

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
    /// The texts in the filter that may be keys.
    pub words: Vec<String>,
}

/// Validates a query's cursor and filter.
pub fn parse_query(query: &KeysQuery) -> Result<ParsedQuery, ApiError> {
    let page = Page {
        after: query.after.as_deref().map(SortKey::parse).transpose()?,
        limit: (query.limit as usize).min(PAGE_ROWS_MAX),
        reverse: query.reverse,
    };
    let words = [literal_values(&query.filter, FIELDS, None), typed_keys(&query.filter)].concat();
    Ok(ParsedQuery { filter: Filter::parse(&query.filter, FIELDS)?, chip: query.chip, sort: query.sort, page, words })
}

/// What a server knows about a key or job ID. Timestamps are in ms.
pub struct KeyFacts<'a, O> {
    /// Unique number that breaks ties when sorting.
    pub id: u64,
    pub kind: KeyKind,
    pub queue: Queue<'a>,
    pub key: &'a str,
    pub owner_id: Option<Id<'a>>,
    /// Returns the owner's state and strategy. Most scans never call it, which saves a lookup for each key.
    pub owner: O,
    pub held_since: Option<i64>,
    pub ttl_ms: Option<i64>,
    /// `None` if the key never expires.
    pub expires_at: Option<i64>,
    pub last_add_at: Option<i64>,
    pub deduplicated: u64,
    pub extended: u64,
    pub replaced: u64,
    pub alerts: AlertCodes,
    pub now: i64,
}

impl<'a, O: Fn() -> (JobState, Option<Strategy>)> KeyFacts<'a, O> {
    /// Returns whether the key is in the chip. Only the local broker knows hot keys, and checks them itself.
    pub fn is_in(&self, chip: KeysChip) -> bool {
        match chip {
            KeysChip::All => true,
            KeysChip::Attention => !self.alerts.is_empty(),
            KeysChip::Stuck => self.alerts.is_stuck(),
            KeysChip::Expiring => self.number(Field::TimeLeft).is_some_and(|left| left < EXPIRING.0),
            KeysChip::NoTtl => self.expires_at.is_none(),
            KeysChip::JobIds => self.kind == KeyKind::JobId,
            KeysChip::Hot => false,
        }
    }

    /// Returns the key's position in the query's order. The default order puts a key that was typed ahead of those that contain it.
    pub fn rank(&self, query: &ParsedQuery) -> Rank<'a> {
        self.rank_borrowing(query, self.key, self.queue.display)
    }

    /// Works like [`KeyFacts::rank`], with copies of the key and the queue's ID that outlive these facts.
    pub fn rank_borrowing<'b>(&self, query: &ParsedQuery, key: &'b str, queue: &'b str) -> Rank<'b> {
        let expiry = self.expires_at.unwrap_or(i64::MAX);
        let most = |count: u64| ((-i64::try_from(count).unwrap_or(i64::MAX), expiry), ("", ""));
        let (numbers, texts) = match query.sort {
            KeysSort::Attention if query.words.iter().any(|word| word == self.key) => ((i64::MIN, 0), ("", "")),
            KeysSort::Attention => (urgency(self.alerts, self.expires_at, self.deduplicated), ("", "")),
            KeysSort::TimeLeft => ((expiry, 0), ("", "")),
            KeysSort::Key => ((0, 0), (key, queue)),
            KeysSort::Queue => ((0, 0), (queue, key)),
            KeysSort::Collapsed => most(self.deduplicated),
            KeysSort::Extended => most(self.extended),
            KeysSort::Replaced => most(self.replaced),
            KeysSort::Owner => ((state_rank((self.owner)().0), expiry), ("", "")),
            KeysSort::Age => ((self.held_since.unwrap_or(i64::MAX), 0), ("", "")),
            KeysSort::Strategy => ((0, expiry), ((self.owner)().1.map_or("unknown", strategy_name), "")),
            KeysSort::LastDecision => ((-self.last_add_at.max(self.held_since).unwrap_or(0), 0), ("", "")),
        };
        Rank { numbers, texts, tiebreaker: self.id }
    }

    pub fn row(&self, generation: u64, attention: Vec<KeyAlert>) -> KeyRow {
        let (state, strategy) = (self.owner)();
        KeyRow {
            queue: self.queue.display.to_owned(),
            key: self.key.to_owned(),
            kind: self.kind,
            owner_id: self.owner_id.map_or_else(String::new, |id| id.to_string()),
            owner_state: backend_state_view(state),
            generation,
            registered_at: self.held_since,
            ttl_ms: self.ttl_ms,
            expires_at: self.expires_at,
            strategy,
            collapsed: self.deduplicated,
            extended: self.extended,
            replaced: self.replaced,
            stuck: self.alerts.is_stuck(),
            attention,
            ..KeyRow::default()
        }
    }
}

impl<O: Fn() -> (JobState, Option<Strategy>)> Row<Field> for KeyFacts<'_, O> {
    fn text(&self, field: Field, is: Predicate<'_>) -> bool {
        match field {
            Field::Queue => self.queue.matches(is),
            Field::Key => is(self.key),
            Field::Owner => self.owner_id.is_some_and(|id| id.matches(is)),
            Field::State => is((self.owner)().0.as_str()),
            Field::Strategy => (self.owner)()
                .1
                .is_some_and(|strategy| is(strategy_name(strategy)) || (strategy == Strategy::Plain && is("plain"))),
            Field::Alert => self.alerts.iter().any(|code| is(code.into())),
            Field::TimeLeft | Field::Age | Field::Deduplicated | Field::Extended | Field::Replaced => false,
        }
    }

    fn number(&self, field: Field) -> Option<i64> {
        match field {
            Field::TimeLeft => Some(self.expires_at?.saturating_sub(self.now)),
            Field::Age => Some(self.now.saturating_sub(self.held_since?)),
            Field::Deduplicated => i64::try_from(self.deduplicated).ok(),
            Field::Extended => i64::try_from(self.extended).ok(),
            Field::Replaced => i64::try_from(self.replaced).ok(),
            Field::Queue | Field::Key | Field::Owner | Field::State | Field::Strategy | Field::Alert => None,
        }
    }

    fn has_word(&self, word: &Needle) -> bool {
        any_has_word([Some(self.key), Some(self.queue.shortest())], word)
            || self.owner_id.is_some_and(|id| id.has_word(word))
    }

    fn is_named(&self, text: &str) -> bool {
        self.key == text
    }

    fn is_partial(&self, field: Option<Field>) -> bool {
        match field {
            Some(Field::Strategy) => self.kind != KeyKind::JobId && (self.owner)().1.is_none(),
            Some(Field::Age) => self.held_since.is_none(),
            _ => false,
        }
    }
}

/// Ranks stuck keys first, then the others by their worst alert and their expiry. A stuck key's rank ignores its expiry and the exact
/// number of its duplicates, which would make rows swap places as adds arrive.
#[must_use]
pub fn urgency(alerts: AlertCodes, expires_at: Option<i64>, deduplicated: u64) -> (i64, i64) {
    let severity = -i64::from(alerts.rank());
    if alerts.is_stuck() {
        (severity - 1 - i64::from(deduplicated > 0), 0)
    } else {
        (severity, expires_at.unwrap_or(i64::MAX))
    }
}

/// Ranks active owners first, then pending ones in the order in which they will run, then finished ones.
fn state_rank(state: JobState) -> i64 {
    JobState::LISTED.iter().position(|other| *other == state).unwrap_or(JobState::LISTED.len()) as i64
}

fn strategy_name(strategy: Strategy) -> &'static str {
    match strategy {
        Strategy::Plain => "default",
        Strategy::Extend => "extend",
        Strategy::Replace => "replace",
        Strategy::KeepLast => "keepLast",
    }
}

/// Ranks a finished row, to merge the pages of several sources.
pub fn rank_row<'a>(row: &'a KeyRow, query: &ParsedQuery) -> Rank<'a> {
    let mut alerts = AlertCodes::default();
    row.attention.iter().for_each(|alert| alerts.insert_if(alert.code, true));
    let state = JobState::LISTED.into_iter().find(|state| backend_state_view(*state) == row.owner_state);
    let facts = KeyFacts {
        id: 0,
        kind: row.kind,
        queue: Queue::named(&row.queue),
        key: &row.key,
        owner_id: None,
        owner: || (state.unwrap_or(JobState::Gone), row.strategy),
        held_since: row.registered_at,
        ttl_ms: row.ttl_ms,
        expires_at: row.expires_at,
        last_add_at: row.last_decision.as_ref().map(|last| last.at),
        deduplicated: row.collapsed,
        extended: row.extended,
        replaced: row.replaced,
        alerts,
        now: 0,
    };
    facts.rank(query)
}
