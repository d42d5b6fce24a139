//! The add log: recent adds and their decisions, for the UI and for replay.
//!
//! The log is in memory, and is bounded by entry count and by size. Its newest entries survive a restart (`saved_add_log.rs`). Entries are
//! recorded after the commit, so the log never shows an effect that was undone. Adds without a key or custom ID are stored separately, so
//! that a large import does not evict deduplicated adds.

use crate::common::client::Client;
use crate::common::explainer::Explainer;
use crate::common::limits::{ADD_LOG_BYTES_MAX, ADD_LOG_ENTRIES_MAX, ADD_LOG_PAYLOAD_BYTES_MAX};
use crate::common::rate::Rate;
pub use crate::observe::add_groups::Group;
use crate::observe::add_ring::Ring;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::ids::Origin;
use onceover_engine::model::job_spec::{Add, Payload, payload_as_hex};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_engine::time::Timestamp;
use onceover_wire::request::RejectedAdd;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// One add in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AddEntry {
    /// The sequence number, from 1, ascending without gaps.
    pub seq: u64,
    /// The add and its decision.
    pub add: LoggedAdd,
    pub source: AddSource,
    /// Microseconds from reading the frame to releasing the response. 0 for the broker's own adds.
    pub took_us: u64,
    /// The original payload size. The logged payload is truncated to 256 KiB.
    pub data_bytes: usize,
    /// The payload that the returned job had at the time, if it differed, was in memory and is not too large.
    #[serde(with = "payload_as_hex", default, skip_serializing_if = "Option::is_none")]
    pub owner_data: Option<Payload>,
}

/// A logged add, with or without a decision.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LoggedAdd {
    /// The engine made a decision.
    Decided(Box<AddRecord>),
    /// The add was invalid, and never reached the engine.
    #[serde(rename = "Refused")]
    Invalid(Box<InvalidEntry>),
}

/// An add that was rejected before it reached the engine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InvalidEntry {
    pub at: Timestamp,
    #[serde(skip)]
    pub origin: Origin,
    /// The error that the client received.
    pub text: String,
    /// The fields that could be read.
    pub add: RejectedAdd,
}

/// The sender of an add. Serialized as its label.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "String", from = "String")]
pub enum AddSource {
    Client(Arc<Client>),
    App,
    /// A client of the HTTP interface.
    Http,
    /// The broker itself, for a follower or the next run of a repeating job.
    Broker,
    /// The label of a client from before the last restart.
    PreviousRun(Arc<str>),
}

impl From<AddSource> for String {
    fn from(source: AddSource) -> String {
        source.label()
    }
}

impl From<String> for AddSource {
    fn from(label: String) -> AddSource {
        let known =
            [AddSource::App, AddSource::Http, AddSource::Broker].into_iter().find(|source| source.label() == label);
        known.unwrap_or_else(|| AddSource::PreviousRun(label.into()))
    }
}

impl AddSource {
    /// Returns a label such as `node #3`, `window` or `broker`.
    #[must_use]
    pub fn label(&self) -> String {
        match self {
            AddSource::Client(client) => client.label(),
            AddSource::App => "window".to_owned(),
            AddSource::Http => "HTTP".to_owned(),
            AddSource::Broker => "broker".to_owned(),
            AddSource::PreviousRun(label) => label.to_string(),
        }
    }
}

impl AddEntry {
    /// Returns when the add was decided or rejected.
    #[must_use]
    pub fn at(&self) -> Timestamp {
        match &self.add {
            LoggedAdd::Decided(record) => record.at,
            LoggedAdd::Invalid(rejected) => rejected.at,
        }
    }

    #[must_use]
    pub fn decided(&self) -> Option<&AddRecord> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(record),
            LoggedAdd::Invalid(_) => None,
        }
    }

    /// Returns the queue, unless an invalid add had no readable one.
    #[must_use]
    pub fn queue(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(&record.add.spec.queue),
            LoggedAdd::Invalid(rejected) => rejected.add.queue.as_deref(),
        }
    }

    /// Returns the requested deduplication key.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.dedup_key.as_deref(),
            LoggedAdd::Invalid(rejected) => rejected.add.key.as_deref(),
        }
    }

    /// Returns the requested custom job ID.
    #[must_use]
    pub fn custom_id(&self) -> Option<String> {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.custom_id.as_ref().map(ToString::to_string),
            LoggedAdd::Invalid(rejected) => rejected.add.custom_id.clone(),
        }
    }

    /// Returns the job name, unless an invalid add had no readable one.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(&record.add.spec.name),
            LoggedAdd::Invalid(rejected) => rejected.add.name.as_deref(),
        }
    }

    /// Returns the fault that was injected into the add.
    #[must_use]
    pub fn fault(&self) -> Option<Fault> {
        self.decided()?.add.fault()
    }

    /// Returns whether the payload was truncated, in which case the add cannot be replayed.
    #[must_use]
    pub fn is_truncated(&self) -> bool {
        self.data_bytes > ADD_LOG_PAYLOAD_BYTES_MAX
    }

    #[must_use]
    pub fn is_in(&self, category: Category) -> bool {
        let Some(record) = self.decided() else { return category == Category::Rejected };
        match category {
            Category::Deduplicated => record.decision.code.outcome() == Outcome::Deduplicated,
            Category::Rejected => record.decision.code.outcome() == Outcome::Rejected,
            Category::DataDiffers => record.decision.facts.data_differs,
            Category::Replay => record.replay_of.is_some(),
            Category::MayRunTwice => record.decision.may_run_twice(),
        }
    }

    /// Returns whether the add has a key or custom ID, and so takes part in deduplication.
    fn has_identity(&self) -> bool {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.dedup_key.is_some() || record.add.custom_id.is_some(),
            LoggedAdd::Invalid(rejected) => rejected.add.key.is_some() || rejected.add.custom_id.is_some(),
        }
    }

    pub(crate) fn weight(&self) -> usize {
        const ENTRY: usize = 512;
        let variable = match &self.add {
            LoggedAdd::Decided(record) => add_bytes(&record.add),
            LoggedAdd::Invalid(rejected) => {
                let RejectedAdd { queue, name, key, custom_id } = &rejected.add;
                let texts = [queue, name, key, custom_id].map(|text| text.as_ref().map_or(0, String::len));
                texts.iter().sum::<usize>() + rejected.text.len()
            }
        };
        ENTRY + variable + self.owner_data.as_ref().map_or(0, |data| data.len())
    }
}

fn add_bytes(add: &Add) -> usize {
    let spec = &add.spec;
    let key = add.dedup_key.as_ref().map_or(0, |key| key.len());
    let data = add.data.as_ref().map_or(0, |data| data.len());
    let rare = spec.rare.as_ref().map_or(0, |rare| {
        let ids = rare.depends_on.len() + rare.children_ids.len();
        ids * 48 + rare.tags.iter().map(|tag| tag.len() + 24).sum::<usize>()
    });
    let long =
        add.notes.as_ref().map_or(0, |notes| notes.long_integers.iter().map(|long| long.digits.len() + 40).sum());
    let unknown: usize = add.unknown_options().iter().map(|path| path.len() + 24).sum();
    spec.queue.len() + spec.name.len() + key + data + rare + long + unknown
}

/// A category to filter entries by. The log indexes each category, so that paging needs no scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Category {
    /// The add was deduplicated, and created no job.
    Deduplicated,
    /// The add got an error response.
    Rejected,
    /// The add was deduplicated, and its payload differs from the owner's.
    DataDiffers,
    /// The add was replayed from the UI.
    Replay,
    /// The requested work may run twice.
    MayRunTwice,
}

impl Category {
    pub(crate) const ALL: [Category; 5] =
        [Category::Deduplicated, Category::Rejected, Category::DataDiffers, Category::Replay, Category::MayRunTwice];
}

/// The add log.
#[derive(Debug, Default)]
pub struct AddLog {
    /// Adds without a key or custom ID.
    plain: Ring,
    /// Adds with a key or custom ID.
    keyed: Ring,
    newest_seq: u64,
    /// How many sequence numbers were used for another database, or before the log was cleared.
    seq_offset: u64,
    rate: Rate,
    /// Indexed by `DecisionCode`.
    totals: [u64; DecisionCode::ALL.len()],
    pub(crate) explainer: Option<Explainer>,
}

/// Merges two iterators that are both in descending order of `seq`.
fn merged<T: Copy>(
    one: impl Iterator<Item = T>,
    other: impl Iterator<Item = T>,
    seq: impl Fn(T) -> u64,
) -> impl Iterator<Item = T> {
    let (mut one, mut other) = (one.peekable(), other.peekable());
    std::iter::from_fn(move || match (one.peek(), other.peek()) {
        (Some(first), Some(second)) if seq(*first) < seq(*second) => other.next(),
        (Some(_), _) => one.next(),
        (None, _) => other.next(),
    })
}

impl AddLog {
    /// Returns the entry with this sequence number, unless it was evicted.
    #[must_use]
    pub fn get(&self, seq: u64) -> Option<&AddEntry> {
        self.keyed.get(seq).or_else(|| self.plain.get(seq))
    }

    /// Removes all entries. Sequence numbers keep increasing.
    pub(crate) fn clear(&mut self) {
        (self.plain, self.keyed) = (Ring::default(), Ring::default());
        self.seq_offset = self.newest_seq;
    }

    /// Removes all entries and sets the counters to zero. Sequence numbers keep increasing.
    pub(crate) fn reset(&mut self) {
        self.clear();
        (self.rate, self.totals) = (Rate::default(), [0; DecisionCode::ALL.len()]);
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.plain.len() + self.keyed.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the newest sequence number, which is also the number of adds logged so far. 0 before the first add.
    #[must_use]
    pub fn newest_seq(&self) -> u64 {
        self.newest_seq
    }

    /// Returns the sequence number of the oldest retained entry.
    #[must_use]
    pub fn oldest_seq(&self) -> Option<u64> {
        [&self.plain, &self.keyed].into_iter().filter_map(Ring::oldest_seq).min()
    }

    /// Returns the number of evicted entries.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.newest_seq - self.seq_offset - self.len() as u64
    }

    /// Returns all entries, newest first.
    pub fn iter(&self) -> impl Iterator<Item = &AddEntry> {
        self.before(u64::MAX)
    }

    /// Returns the entries with a smaller number than `before`, newest first.
    pub fn before(&self, before: u64) -> impl Iterator<Item = &AddEntry> {
        merged(self.keyed.before(before), self.plain.before(before), |entry| entry.seq)
    }

    /// Returns the entries with a greater number than `after`, oldest first.
    pub fn after(&self, after: u64) -> impl Iterator<Item = &AddEntry> {
        merged(self.keyed.after(after), self.plain.after(after), |entry| u64::MAX - entry.seq)
    }

    /// Returns how many adds got each decision since the broker started.
    pub fn totals(&self) -> impl Iterator<Item = (DecisionCode, u64)> {
        DecisionCode::ALL.into_iter().map(|code| (code, self.totals[code as usize]))
    }

    /// Counts the entries that have `category` and a greater number than `since`.
    #[must_use]
    pub fn count_in(&self, category: Category, since: u64) -> usize {
        self.plain.count_in(category, since) + self.keyed.count_in(category, since)
    }

    /// Returns the entries that have `category` and a smaller number than `before`, newest first.
    pub fn in_category_before(&self, category: Category, before: u64) -> impl Iterator<Item = &AddEntry> {
        merged(
            self.keyed.in_category_before(category, before),
            self.plain.in_category_before(category, before),
            |entry| entry.seq,
        )
    }

    /// Returns the adds with this key, newest first. Scans only the newest `scan_max` entries that have a key or custom ID.
    pub fn of_key(&self, queue: &str, key: &str, scan_max: usize) -> impl Iterator<Item = &AddEntry> {
        let keyed = self.keyed.before(u64::MAX).take(scan_max);
        keyed.filter(move |entry| entry.queue() == Some(queue) && entry.key() == Some(key))
    }

    /// Returns the recent rate of adds.
    #[must_use]
    pub fn per_second(&self, now: Timestamp) -> f64 {
        self.rate.per_second(now)
    }

    pub(crate) fn is_rate_moving(&self, now: Timestamp) -> bool {
        self.rate.is_moving(now)
    }

    /// Continues the numbering after `before`, the previous database's log, so that a sequence number never refers to two adds.
    pub(crate) fn inherit(&mut self, before: &AddLog) {
        self.explainer = before.explainer;
        self.totals = before.totals;
        self.newest_seq += before.newest_seq;
        self.seq_offset += before.newest_seq;
        self.plain.shift(before.newest_seq);
        self.keyed.shift(before.newest_seq);
    }

    /// Returns the groups whose first add has a smaller number than `before`, newest first.
    pub fn groups_before(&self, before: u64) -> impl Iterator<Item = &Group> {
        merged(self.keyed.groups_before(before), self.plain.groups_before(before), |group| group.oldest)
    }

    /// Returns the retained adds of the group that starts at `oldest`, newest first. Empty if the group was evicted.
    pub fn members(&self, oldest: u64) -> impl Iterator<Item = &AddEntry> {
        let found = [&self.keyed, &self.plain].into_iter().find_map(|ring| Some((ring, ring.group(oldest)?)));
        found.into_iter().flat_map(|(ring, group)| ring.members(group))
    }

    /// Returns whether adds without a key or custom ID were evicted while older adds with one were retained.
    #[must_use]
    pub fn has_gaps(&self) -> bool {
        let oldest = |ring: &Ring| ring.oldest_seq().unwrap_or(self.newest_seq);
        self.plain.has_dropped() && oldest(&self.plain) > oldest(&self.keyed)
    }

    pub(crate) fn record(&mut self, now: Timestamp, add: LoggedAdd, source: AddSource, took_us: u64) -> u64 {
        self.record_with_owner_data(now, add, source, took_us, None)
    }

    pub(crate) fn record_with_owner_data(
        &mut self,
        now: Timestamp,
        add: LoggedAdd,
        source: AddSource,
        took_us: u64,
        owner_data: Option<Payload>,
    ) -> u64 {
        self.newest_seq += 1;
        self.rate.add(now, 1);
        let code = match &add {
            LoggedAdd::Decided(record) => record.decision.code,
            LoggedAdd::Invalid(_) => DecisionCode::RejectedInvalid,
        };
        self.totals[code as usize] += 1;
        let (add, data_bytes) = with_truncated_data(add);
        let entry = AddEntry { seq: self.newest_seq, add, source, took_us, data_bytes, owner_data };
        self.ring_of(&entry).push(entry);
        while self.len() > ADD_LOG_ENTRIES_MAX || self.plain.bytes() + self.keyed.bytes() > ADD_LOG_BYTES_MAX {
            let evicted = (self.plain_exceeds_share() && self.plain.pop()) || self.keyed.pop() || self.plain.pop();
            if !evicted {
                break;
            }
        }
        self.newest_seq
    }

    /// Restores an entry from before the restart, with its sequence number. Call this oldest first, before recording any add.
    pub(crate) fn restore(&mut self, entry: AddEntry) {
        self.newest_seq = entry.seq;
        self.ring_of(&entry).push(entry);
        self.seq_offset = self.newest_seq - self.len() as u64;
    }

    fn ring_of(&mut self, entry: &AddEntry) -> &mut Ring {
        if entry.has_identity() { &mut self.keyed } else { &mut self.plain }
    }

    /// Returns whether adds without a key or custom ID exceed their guaranteed share of the log.
    fn plain_exceeds_share(&self) -> bool {
        self.plain.len() > ADD_LOG_ENTRIES_MAX / PLAIN_SHARE || self.plain.bytes() > ADD_LOG_BYTES_MAX / PLAIN_SHARE
    }
}

/// Adds without a key or custom ID are guaranteed one fifth of the log: 10,000 of 50,000 entries.
const PLAIN_SHARE: usize = 5;

/// Truncates a large payload. Also returns its original size.
fn with_truncated_data(mut add: LoggedAdd) -> (LoggedAdd, usize) {
    let LoggedAdd::Decided(record) = &mut add else { return (add, 0) };
    let Some(data) = &record.add.data else { return (add, 0) };
    let data_bytes = data.len();
    if data_bytes > ADD_LOG_PAYLOAD_BYTES_MAX {
        record.add.data = Some(Arc::from(&data[..ADD_LOG_PAYLOAD_BYTES_MAX]));
    }
    (add, data_bytes)
}

#[cfg(test)]
#[path = "add_log_tests.rs"]
mod add_log_tests;
