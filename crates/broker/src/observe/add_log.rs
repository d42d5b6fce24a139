//! The log of adds: what came in lately and what was decided, kept for the app and for replay.
//!
//! It is bounded by entries and by bytes, and lives in memory; its end outlives the broker (`kept_log.rs`). An entry is made after
//! the commit of its add, so it never shows what did not happen. Adds without a key and an id of their own are kept apart: a great import of them does
//! not push out those that were deduplicated.

use crate::common::client::Client;
use crate::common::explainer::Explainer;
use crate::common::limits::{ACTIVITY_BYTES_MAX, ACTIVITY_ENTRIES_MAX, ACTIVITY_PAYLOAD_BYTES_MAX};
use crate::common::rate::Rate;
pub use crate::observe::add_groups::Group;
use crate::observe::add_ring::Ring;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::ids::Origin;
use onceover_engine::model::job_spec::{Add, Payload, payload_as_hex};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_engine::time::Timestamp;
use onceover_wire::request::RefusedAdd;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// One add in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AddEntry {
    /// Its number, from 1, ascending without gaps.
    pub seq: u64,
    /// What came and what was decided.
    pub add: LoggedAdd,
    /// Who sent it.
    pub source: AddSource,
    /// From the read that brought its frame to its release, in microseconds; 0 for adds of the broker itself.
    pub took_us: u64,
    /// Size of its payload, in bytes. The payload itself is cut after 256 KiB.
    pub data_bytes: usize,
    /// The payload that the returned job had at the time, if it differed, was in memory and is not too large.
    #[serde(with = "payload_as_hex", default, skip_serializing_if = "Option::is_none")]
    pub owner_data: Option<Payload>,
}

/// What is known of an add.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LoggedAdd {
    /// The engine decided it.
    Decided(Box<AddRecord>),
    /// It was not valid, so there was nothing to decide.
    Refused(Box<RefusedEntry>),
}

/// An add that was refused before the engine saw it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RefusedEntry {
    pub at: Timestamp,
    /// By whom.
    #[serde(skip)]
    pub origin: Origin,
    /// The text the client received.
    pub text: String,
    /// As far as it could be read.
    pub add: RefusedAdd,
}

/// Who sent an add. As text it is its label.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "String", from = "String")]
pub enum AddSource {
    Client(Arc<Client>),
    App,
    /// A client of the HTTP interface.
    Http,
    /// The broker itself: a follower, the next run of a repeating job.
    Broker,
    /// A client of the broker's last run, by its label.
    Earlier(Arc<str>),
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
        known.unwrap_or_else(|| AddSource::Earlier(label.into()))
    }
}

impl AddSource {
    /// `node #3`, `window` or `broker`.
    #[must_use]
    pub fn label(&self) -> String {
        match self {
            AddSource::Client(client) => client.label(),
            AddSource::App => "window".to_owned(),
            AddSource::Http => "HTTP".to_owned(),
            AddSource::Broker => "broker".to_owned(),
            AddSource::Earlier(label) => label.to_string(),
        }
    }
}

impl AddEntry {
    /// When it was decided or refused.
    #[must_use]
    pub fn at(&self) -> Timestamp {
        match &self.add {
            LoggedAdd::Decided(record) => record.at,
            LoggedAdd::Refused(refused) => refused.at,
        }
    }

    #[must_use]
    pub fn decided(&self) -> Option<&AddRecord> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(record),
            LoggedAdd::Refused(_) => None,
        }
    }

    /// The queue, as far as it is known.
    #[must_use]
    pub fn queue(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(&record.add.spec.queue),
            LoggedAdd::Refused(refused) => refused.add.queue.as_deref(),
        }
    }

    /// The deduplication key it requested.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.dedup_key.as_deref(),
            LoggedAdd::Refused(refused) => refused.add.key.as_deref(),
        }
    }

    /// The custom job id it requested, as text.
    #[must_use]
    pub fn custom_id(&self) -> Option<String> {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.custom_id.as_ref().map(ToString::to_string),
            LoggedAdd::Refused(refused) => refused.add.custom_id.clone(),
        }
    }

    /// The job name, as far as it is known.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(&record.add.spec.name),
            LoggedAdd::Refused(refused) => refused.add.name.as_deref(),
        }
    }

    /// Returns the fault that was injected into the add.
    #[must_use]
    pub fn fault(&self) -> Option<Fault> {
        self.decided()?.add.fault()
    }

    /// Whether only the start of the payload was kept, so that the add cannot be sent again.
    #[must_use]
    pub fn data_is_cut(&self) -> bool {
        self.data_bytes > ACTIVITY_PAYLOAD_BYTES_MAX
    }

    /// Whether it has the mark.
    #[must_use]
    pub fn is(&self, mark: Mark) -> bool {
        let Some(record) = self.decided() else { return mark == Mark::Rejected };
        match mark {
            Mark::Collapsed => record.decision.code.outcome() == Outcome::Deduplicated,
            Mark::Rejected => record.decision.code.outcome() == Outcome::Rejected,
            Mark::DataDiffers => record.decision.facts.data_differs,
            Mark::Replay => record.replay_of.is_some(),
            Mark::MayRunTwice => record.decision.may_run_twice(),
        }
    }

    /// Whether it could be deduplicated, or absorb others.
    fn has_identity(&self) -> bool {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.dedup_key.is_some() || record.add.custom_id.is_some(),
            LoggedAdd::Refused(refused) => refused.add.key.is_some() || refused.add.custom_id.is_some(),
        }
    }

    pub(crate) fn weight(&self) -> usize {
        const ENTRY: usize = 512;
        let variable = match &self.add {
            LoggedAdd::Decided(record) => add_bytes(&record.add),
            LoggedAdd::Refused(refused) => {
                let RefusedAdd { queue, name, key, custom_id } = &refused.add;
                let texts = [queue, name, key, custom_id].map(|text| text.as_ref().map_or(0, String::len));
                texts.iter().sum::<usize>() + refused.text.len()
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

/// What entries are picked by. The log keeps the numbers of each mark's entries, so that a page of them needs no search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// It made no new job.
    Collapsed,
    /// It was answered with an error.
    Rejected,
    /// It was deduplicated with other data than the owner's.
    DataDiffers,
    /// The app sent it again.
    Replay,
    /// What it requests may be done twice.
    MayRunTwice,
}

impl Mark {
    pub(crate) const ALL: [Mark; 5] =
        [Mark::Collapsed, Mark::Rejected, Mark::DataDiffers, Mark::Replay, Mark::MayRunTwice];
}

/// The log.
#[derive(Debug, Default)]
pub struct Activity {
    /// Adds without a key and an id of their own.
    plain: Ring,
    /// All others.
    named: Ring,
    newest_seq: u64,
    /// Numbers that were given out for other data, or before the log was cleared.
    numbered_elsewhere: u64,
    rate: Rate,
    /// Indexed by `DecisionCode`.
    totals: [u64; DecisionCode::ALL.len()],
    pub(crate) explainer: Option<Explainer>,
}

/// From two lists, each newest first, one. `seq` gives the number by which they are ordered.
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

impl Activity {
    /// The entry with this number, if it is still kept.
    #[must_use]
    pub fn get(&self, seq: u64) -> Option<&AddEntry> {
        self.named.get(seq).or_else(|| self.plain.get(seq))
    }

    /// Forgets every entry. Numbers go on.
    pub(crate) fn clear(&mut self) {
        (self.plain, self.named) = (Ring::default(), Ring::default());
        self.numbered_elsewhere = self.newest_seq;
    }

    /// Removes all entries and sets the counters to zero. Sequence numbers keep increasing.
    pub(crate) fn reset(&mut self) {
        self.clear();
        (self.rate, self.totals) = (Rate::default(), [0; DecisionCode::ALL.len()]);
    }

    /// How many entries are kept.
    #[must_use]
    pub fn len(&self) -> usize {
        self.plain.len() + self.named.len()
    }

    /// Whether nothing is kept.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of the newest entry; 0 before the first. Also the number of adds since the start.
    #[must_use]
    pub fn newest_seq(&self) -> u64 {
        self.newest_seq
    }

    /// Number of the oldest entry that is kept.
    #[must_use]
    pub fn oldest_seq(&self) -> Option<u64> {
        [&self.plain, &self.named].into_iter().filter_map(Ring::oldest_seq).min()
    }

    /// How many entries had to make room.
    #[must_use]
    pub fn dropped(&self) -> u64 {
        self.newest_seq - self.numbered_elsewhere - self.len() as u64
    }

    /// Newest first.
    pub fn iter(&self) -> impl Iterator<Item = &AddEntry> {
        self.before(u64::MAX)
    }

    /// Entries with a smaller number than `before`, newest first.
    pub fn before(&self, before: u64) -> impl Iterator<Item = &AddEntry> {
        merged(self.named.before(before), self.plain.before(before), |entry| entry.seq)
    }

    /// Returns the entries with a greater number than `after`, oldest first.
    pub fn after(&self, after: u64) -> impl Iterator<Item = &AddEntry> {
        merged(self.named.after(after), self.plain.after(after), |entry| u64::MAX - entry.seq)
    }

    /// Returns how many adds got each decision since the broker started.
    pub fn totals(&self) -> impl Iterator<Item = (DecisionCode, u64)> {
        DecisionCode::ALL.into_iter().map(|code| (code, self.totals[code as usize]))
    }

    /// How many entries have a mark and a greater number than `since`.
    #[must_use]
    pub fn marked(&self, mark: Mark, since: u64) -> usize {
        self.plain.marked_since(mark, since) + self.named.marked_since(mark, since)
    }

    /// Entries with a mark and a smaller number than `before`, newest first.
    pub fn marked_before(&self, mark: Mark, before: u64) -> impl Iterator<Item = &AddEntry> {
        merged(self.named.marked_before(mark, before), self.plain.marked_before(mark, before), |entry| entry.seq)
    }

    /// Adds that requested this key, newest first, among the newest `scan_max` entries.
    pub fn of_key(&self, queue: &str, key: &str, scan_max: usize) -> impl Iterator<Item = &AddEntry> {
        let keyed = self.named.before(u64::MAX).take(scan_max);
        keyed.filter(move |entry| entry.queue() == Some(queue) && entry.key() == Some(key))
    }

    /// Adds per second, over the last seconds.
    #[must_use]
    pub fn per_second(&self, now: Timestamp) -> f64 {
        self.rate.per_second(now)
    }

    pub(crate) fn is_rate_moving(&self, now: Timestamp) -> bool {
        self.rate.is_moving(now)
    }

    /// The numbers go on behind `before`, whose entries belong to other data: a number never means two adds.
    pub(crate) fn take_over(&mut self, before: &Activity) {
        self.explainer = before.explainer;
        self.totals = before.totals;
        self.newest_seq += before.newest_seq;
        self.numbered_elsewhere += before.newest_seq;
        self.plain.shift(before.newest_seq);
        self.named.shift(before.newest_seq);
    }

    /// Adds that are the same to a reader, of which the first has a smaller number than `before`; the last one begun first.
    pub fn groups_before(&self, before: u64) -> impl Iterator<Item = &Group> {
        merged(self.named.groups_before(before), self.plain.groups_before(before), |group| group.oldest)
    }

    /// The adds that the log still has of the group that began with this one, newest first; none of a forgotten group.
    pub fn members(&self, oldest: u64) -> impl Iterator<Item = &AddEntry> {
        let found = [&self.named, &self.plain].into_iter().find_map(|ring| Some((ring, ring.group(oldest)?)));
        found.into_iter().flat_map(|(ring, group)| ring.members(group))
    }

    /// Whether adds without a key and an id had to make room although older others are kept.
    #[must_use]
    pub fn has_gaps(&self) -> bool {
        let oldest = |ring: &Ring| ring.oldest_seq().unwrap_or(self.newest_seq);
        self.plain.has_dropped() && oldest(&self.plain) > oldest(&self.named)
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
            LoggedAdd::Refused(_) => DecisionCode::RejectedInvalid,
        };
        self.totals[code as usize] += 1;
        let (add, data_bytes) = with_short_data(add);
        let entry = AddEntry { seq: self.newest_seq, add, source, took_us, data_bytes, owner_data };
        self.ring_of(&entry).push(entry);
        while self.len() > ACTIVITY_ENTRIES_MAX || self.plain.bytes() + self.named.bytes() > ACTIVITY_BYTES_MAX {
            let made_room = (self.plain_is_great() && self.plain.pop()) || self.named.pop() || self.plain.pop();
            if !made_room {
                break;
            }
        }
        self.newest_seq
    }

    /// An entry of the broker's last run, with its number. They come oldest first, before all others.
    pub(crate) fn restore(&mut self, entry: AddEntry) {
        self.newest_seq = entry.seq;
        self.ring_of(&entry).push(entry);
        self.numbered_elsewhere = self.newest_seq - self.len() as u64;
    }

    fn ring_of(&mut self, entry: &AddEntry) -> &mut Ring {
        if entry.has_identity() { &mut self.named } else { &mut self.plain }
    }

    /// Whether adds without a key and an id take more than the part of the log that is theirs whatever comes.
    fn plain_is_great(&self) -> bool {
        self.plain.len() > ACTIVITY_ENTRIES_MAX / PLAIN_PART || self.plain.bytes() > ACTIVITY_BYTES_MAX / PLAIN_PART
    }
}

/// Adds without a key and an id of their own keep at least this part of the log: 10,000 of 50,000.
const PLAIN_PART: usize = 5;

/// Cuts a large payload; the number is its size before.
fn with_short_data(mut add: LoggedAdd) -> (LoggedAdd, usize) {
    let LoggedAdd::Decided(record) = &mut add else { return (add, 0) };
    let Some(data) = &record.add.data else { return (add, 0) };
    let data_bytes = data.len();
    if data_bytes > ACTIVITY_PAYLOAD_BYTES_MAX {
        record.add.data = Some(Arc::from(&data[..ACTIVITY_PAYLOAD_BYTES_MAX]));
    }
    (add, data_bytes)
}

#[cfg(test)]
#[path = "add_log_tests.rs"]
mod add_log_tests;
