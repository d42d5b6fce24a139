//! Reconstructs the decision for each add from a queue's event stream.
//!
//! The entries of one command are consecutive, but their timestamps can differ. BullMQ writes no event for an add that
//! is deduplicated under `replace`. However, every add takes a number from the queue's ID counter, so a gap between two
//! known numbers shows how many adds left no event. That holds only while no entry in between was trimmed.

use crate::adds::capture::{AddRequest, Event};
use crate::layout::job_id;
use crate::transport::events::{Entry, EventKind};
use onceover_backend::Decision;
use std::collections::{HashMap, HashSet};

/// Maximum number of entries that one command writes.
pub const COMMAND_MAX: usize = 8;
/// Maximum number of jobs and duplicates to track. Above it, tracking starts over.
const REMEMBERED_MAX: usize = 20_000;
/// Entries searched for the next number, to confirm a gap.
const LOOKAHEAD: usize = 64;
/// Lua cannot count higher.
const GENERATED_MAX: u64 = 1 << 53;

/// An add as reconstructed from the event stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DecidedAdd {
    /// ID of the stream entry that shows the decision.
    pub id: (u64, u64),
    pub decision: Decision,
    /// Number of adds. Only a gap (`Decision::Unknown`) has more than one.
    pub count: u64,
    /// ID of the new job, or of the existing job for a duplicate.
    pub job: Option<String>,
    /// Name of the new job.
    pub name: Option<String>,
    pub key: Option<String>,
    /// The number or custom ID that a duplicate would have had.
    pub number: Option<String>,
    /// ID of the job that was replaced.
    pub removed: Option<String>,
    /// The owner's new run time, if this add postponed it.
    pub postponed_until: Option<i64>,
    /// Whether older entries could show that this is a deferred add becoming a job, not a new add.
    pub is_uncertain: bool,
    /// A job that finished in the same command. If it had the same key, this is a deferred add becoming a job, not a
    /// new add.
    pub maybe_deferred_by: Option<String>,
    /// The request, if live capture saw it.
    pub request: Option<AddRequest>,
}

impl DecidedAdd {
    /// Returns whether the stream shows which number the add took.
    fn has_number(&self, counter: Option<u64>) -> bool {
        let is_new = matches!(self.decision, Decision::Created | Decision::Replaced);
        (if is_new { &self.job } else { &self.number }).as_deref().and_then(|id| parse_number(id, counter)).is_some()
    }

    /// Returns the event that matches this add to its captured request.
    pub fn event(&self) -> Event {
        let job = self.job.clone().unwrap_or_default();
        match self.decision {
            Decision::Created | Decision::Replaced => Event::Added(job),
            Decision::Unknown => Event::Silent,
            _ => Event::Duplicate(self.number.clone().unwrap_or(job)),
        }
    }
}

/// Turns stream entries into adds. Entries must be passed in order, over any number of calls.
#[derive(Default)]
pub struct Decider {
    /// The most recent known value of the ID counter.
    last_number: Option<u64>,
    /// The greatest number that counts as a generated ID. Unless a program chooses numbers, that is the value of the ID counter.
    counter: Option<u64>,
    /// Whether entries after `last_number` may have been trimmed unread.
    is_interrupted: bool,
    /// The number of adds whose entries were trimmed unread.
    pub missed: u64,
    /// Adds since `last_number` whose numbers the stream does not show.
    unnumbered: u64,
    /// The owners and keys that deduplicated an add, by the add's number or custom ID.
    duplicates: HashMap<String, Vec<(String, String)>>,
    /// Deduplication keys by job ID, where an event has shown them.
    keys: HashMap<String, String>,
    /// Jobs that were seen being added or becoming active.
    seen: HashSet<String>,
    active: HashSet<String>,
    adds: Vec<DecidedAdd>,
}

impl Decider {
    /// Creates a decider for the entries written after the ID counter had this value.
    pub fn starting_at(counter: Option<u64>) -> Decider {
        Decider { last_number: Some(counter.unwrap_or(0)), ..Decider::default() }
    }

    /// Sets the value that the ID counter had after the entries that are passed next.
    pub fn set_counter(&mut self, counter: Option<u64>) {
        self.counter = counter;
        if self.last_number.is_some_and(|last| counter.unwrap_or(0) < last) {
            // The queue was obliterated or restored from a backup.
            (self.last_number, self.unnumbered) = (None, 0);
        }
    }

    /// Takes every number above `limit` for a custom ID, until the counter is set again.
    pub fn limit_numbers(&mut self, limit: Option<u64>) {
        self.counter = limit;
    }

    /// Records that entries may have been trimmed unread. The next gap then counts as [`Decider::missed`], not as duplicates.
    pub fn interrupt(&mut self) {
        self.is_interrupted = true;
        self.active.clear();
    }

    /// Returns the last known number, unless entries since then are missing.
    fn previous_number(&self) -> Option<u64> {
        self.last_number.filter(|_| !self.is_interrupted)
    }

    /// Returns the number that a new job took, or `None` if its ID is a custom one. Some clients allow custom IDs that look like
    /// numbers, which is apparent if the next job's number does not follow it.
    fn number_of_job(&self, job: &str, rest: &[Entry]) -> Option<u64> {
        let number = parse_number(job, self.counter)?;
        let Some(last) = self.previous_number().filter(|last| number > last + 1) else { return Some(number) };
        let next = rest.iter().take(LOOKAHEAD).find_map(|entry| match &entry.kind {
            EventKind::Added { job, .. } => parse_number(job, self.counter),
            _ => None,
        });
        // A deferred add keeps the number that it took as a duplicate, which is at most `last`.
        next.is_none_or(|next| next <= last || next > number).then_some(number)
    }

    /// Returns the number of entries consumed and the adds in them. Unless `is_complete`, the last command may have
    /// more entries, so it is left for the next call.
    pub fn read(&mut self, entries: &[Entry], is_complete: bool) -> (usize, Vec<DecidedAdd>) {
        let end = if is_complete { entries.len() } else { entries.len().saturating_sub(COMMAND_MAX) };
        let mut index = 0;
        while index < end {
            index += self.read_entry(&entries[index], &entries[index + 1..]);
        }
        if self.duplicates.len().max(self.keys.len()).max(self.seen.len()) > REMEMBERED_MAX {
            self.duplicates.clear();
            self.keys.clear();
            self.seen.clear();
        }
        (index, std::mem::take(&mut self.adds))
    }

    /// Returns the adds that left no event between the last known number and `counter`.
    pub fn trailing_gap(&mut self, id: (u64, u64), counter: Option<u64>) -> Option<DecidedAdd> {
        let missing = self.advance_to(counter?, 0)?;
        Some(gap(id, missing))
    }

    /// Handles one entry and any that belong to it. Returns the number of entries consumed.
    fn read_entry(&mut self, entry: &Entry, rest: &[Entry]) -> usize {
        match &entry.kind {
            EventKind::Removed { job } => self.on_removed(job, rest),
            // The entries begin inside a replacement, so `other` is the removed job, not the number of an add.
            EventKind::Deduplicated { job, key, other: Some(old) }
                if self.previous_number().is_none() && is_added_next(job, rest) =>
            {
                self.on_replaced(&rest[0], key.as_ref(), old);
                2
            }
            EventKind::Debounced { job, key } => match rest.first() {
                Some(Entry { kind: EventKind::Deduplicated { job: same, .. }, .. }) if job == same => 1,
                _ => {
                    self.count_add(entry.id, None);
                    self.adds.push(DecidedAdd { key: key.clone(), ..single_add(entry.id, Decision::ExistingKey, job) });
                    1
                }
            },
            EventKind::Deduplicated { job, key, other } => {
                self.on_deduplicated(entry, job, key.as_ref(), other.as_ref(), rest.first());
                1
            }
            EventKind::Duplicated { job } => {
                // A schedule does not take a number for a job that already exists.
                if !job.starts_with("repeat:") {
                    self.count_add(entry.id, None);
                }
                self.adds.push(single_add(entry.id, Decision::ExistingJobId, job));
                1
            }
            EventKind::Added { job, name } => {
                self.on_added(entry, job, name.as_ref(), rest);
                1
            }
            EventKind::Active { job } => {
                self.seen.insert(job.clone());
                self.active.insert(job.clone());
                1
            }
            EventKind::Finished { job, .. } | EventKind::Delayed { job, .. } | EventKind::Waiting { job } => {
                self.active.remove(job);
                1
            }
            EventKind::WaitingChildren { .. }
            | EventKind::Stalled { .. }
            | EventKind::Progress { .. }
            | EventKind::Other => 1,
        }
    }

    /// Handles a `removed` entry, which can be the start of a replacement. Returns the number of entries consumed.
    fn on_removed(&mut self, old: &str, rest: &[Entry]) -> usize {
        // Versions that write both `debounced` and `deduplicated` write `debounced` first.
        let skip = usize::from(matches!(rest.first(), Some(Entry { kind: EventKind::Debounced { .. }, .. })));
        let Some(Entry { kind: EventKind::Deduplicated { job, key, other: Some(other) }, .. }) = rest.get(skip) else {
            return 1;
        };
        if other != old || !is_added_next(job, &rest[skip + 1..]) {
            return 1;
        }
        self.on_replaced(&rest[skip + 1], key.as_ref(), old);
        skip + 3
    }

    /// Records an add that replaced the job `old`.
    fn on_replaced(&mut self, added: &Entry, key: Option<&String>, old: &str) {
        let Entry { id, kind: EventKind::Added { job, name } } = added else { return };
        self.count_add(*id, parse_number(job, self.counter));
        self.record_key(job, key);
        let (name, removed) = (name.clone(), Some(old.to_owned()));
        self.adds.push(DecidedAdd { key: key.cloned(), removed, name, ..single_add(*id, Decision::Replaced, job) });
    }

    /// Records an add that was deduplicated because `job` holds its key.
    fn on_deduplicated(
        &mut self,
        entry: &Entry,
        job: &str,
        key: Option<&String>,
        other: Option<&String>,
        next: Option<&Entry>,
    ) {
        self.count_add(entry.id, other.and_then(|other| parse_number(other, self.counter)));
        self.record_key(job, key);
        if let (Some(other), Some(key)) = (other, key) {
            self.duplicates.entry(other.clone()).or_default().push((job.to_owned(), key.clone()));
        }
        // An active job that backs off for a retry also writes a `delayed` entry.
        let postponed_until = match next {
            Some(Entry { kind: EventKind::Delayed { job: same, until }, .. })
                if same == job && !self.active.contains(job) =>
            {
                *until
            }
            _ => None,
        };
        let number = other.cloned();
        self.adds.push(DecidedAdd {
            key: key.cloned(),
            number,
            postponed_until,
            ..single_add(entry.id, Decision::ExistingKey, job)
        });
    }

    /// Handles an `added` entry. This is a new add, or a deferred add becoming a job in the command that finishes the
    /// owner.
    fn on_added(&mut self, entry: &Entry, job: &str, name: Option<&String>, rest: &[Entry]) {
        let number = self.number_of_job(job, rest);
        let finished = next_finished(rest);
        let duplicates = self.duplicates.get(job);
        let is_old = number.zip(self.previous_number()).is_some_and(|(number, last)| number <= last);
        let is_deferred = match (finished, number, duplicates) {
            (None, ..) => false,
            // Numbers are never reused, so one that was already taken belongs to a deferred add.
            (Some(_), Some(_), duplicates) => is_old || duplicates.is_some(),
            (Some(_), None, None) => false,
            (Some(finished), None, Some(duplicates)) => {
                let finished_key = self.keys.get(finished);
                duplicates.iter().any(|(owner, key)| owner == finished || finished_key == Some(key))
            }
        };
        if is_deferred {
            self.unnumbered += 1;
            let key = duplicates.and_then(|duplicates| duplicates.last()).map(|(_, key)| key.clone());
            self.record_key(job, key.as_ref());
            // A custom ID can be deduplicated more than once, so only a number identifies the earlier add.
            let earlier = self.adds.iter_mut().rev().find(|add| number.is_some() && add.number.as_deref() == Some(job));
            if let Some(add) = earlier {
                add.decision = Decision::Deferred;
            }
            return;
        }
        // A deferred add can be older than the job that it waited for, so only an earlier number rules one out.
        let is_uncertain = match number {
            Some(_) => finished.is_some() && self.previous_number().is_none(),
            None => duplicates.is_none() && finished.is_some_and(|finished| !self.seen.contains(finished)),
        };
        let maybe_deferred_by =
            finished.filter(|finished| duplicates.is_some() && !self.keys.contains_key(*finished)).map(str::to_owned);
        self.seen.insert(job.to_owned());
        // A deferred add has an old number. Counting from it would report every add since then as missing.
        self.count_add(entry.id, number.filter(|_| !is_uncertain));
        self.adds.push(DecidedAdd {
            name: name.cloned(),
            is_uncertain,
            maybe_deferred_by,
            ..single_add(entry.id, Decision::Created, job)
        });
    }

    fn record_key(&mut self, job: &str, key: Option<&String>) {
        if let Some(key) = key {
            self.keys.insert(job.to_owned(), key.clone());
        }
    }

    /// Counts an add, and records any gap between it and the previous one.
    fn count_add(&mut self, id: (u64, u64), number: Option<u64>) {
        // Numbers only grow, so a lower one is a custom ID.
        let Some(number) = number.filter(|number| self.previous_number().is_none_or(|last| *number > last)) else {
            self.unnumbered += 1;
            return;
        };
        if let Some(missing) = self.advance_to(number, 1) {
            self.adds.push(gap(id, missing));
        }
    }

    /// Advances to `number`, and returns how many adds left no event, if any. `known` is 1 if the add with this number
    /// has an event.
    fn advance_to(&mut self, number: u64, known: u64) -> Option<u64> {
        let missing = self.last_number.and_then(|last| number.checked_sub(last + self.unnumbered + known));
        (self.last_number, self.unnumbered) = (Some(number), 0);
        if std::mem::take(&mut self.is_interrupted) {
            self.missed += missing.unwrap_or(0);
            return None;
        }
        missing.filter(|missing| *missing > 0)
    }
}

/// Returns the adds in the newest `entries` of a stream, newest first, except those that older entries could change.
/// Calling it again with more entries only appends to the result. `counter` is the queue's ID counter, and `is_all`
/// means that no older entry exists.
pub fn settled(entries: &[Entry], counter: Option<u64>, is_all: bool) -> Vec<DecidedAdd> {
    let mut decider = Decider { counter, ..Decider::default() };
    let (_, mut adds) = decider.read(entries, true);
    adds.extend(entries.last().and_then(|last| decider.trailing_gap(last.id, counter)));
    // A gap is only found once the number before it has been read. Listing it right after that number keeps it from appearing
    // among adds with custom IDs that were already returned.
    for index in 0..adds.len() {
        if adds[index].decision == Decision::Unknown {
            let start = adds[..index].iter().rposition(|add| add.has_number(counter)).map_or(0, |before| before + 1);
            adds[index].id = adds[start].id;
            adds[start..=index].rotate_right(1);
        }
    }
    if !is_all {
        // The first command may have begun before the first entry.
        let boundary = entries.get(COMMAND_MAX).map(|entry| entry.id);
        let is_uncertain = |add: &DecidedAdd| add.is_uncertain || boundary.is_none_or(|boundary| add.id < boundary);
        adds.drain(..adds.iter().rposition(is_uncertain).map_or(0, |index| index + 1));
    }
    adds.reverse();
    adds
}

fn is_added_next(job: &str, rest: &[Entry]) -> bool {
    matches!(rest.first(), Some(Entry { kind: EventKind::Added { job: added, .. }, .. }) if added == job)
}

/// Returns the job that finishes next in the stream, skipping `waiting` and `delayed` entries.
pub fn next_finished(rest: &[Entry]) -> Option<&str> {
    let next = rest.iter().take(COMMAND_MAX / 2);
    let mut next = next.skip_while(|entry| matches!(entry.kind, EventKind::Waiting { .. } | EventKind::Delayed { .. }));
    match &next.next()?.kind {
        EventKind::Finished { job, .. } => Some(job),
        _ => None,
    }
}

fn single_add(id: (u64, u64), decision: Decision, job: &str) -> DecidedAdd {
    DecidedAdd { id, decision, count: 1, job: Some(job.to_owned()), ..DecidedAdd::default() }
}

fn gap(id: (u64, u64), count: u64) -> DecidedAdd {
    DecidedAdd { count, job: None, ..single_add(id, Decision::Unknown, "") }
}

/// Parses a generated job ID, which has no leading zero and does not exceed the counter. Returns `None` for a custom ID.
pub fn parse_number(job: &str, counter: Option<u64>) -> Option<u64> {
    job_id::counter_value(job).map(i64::unsigned_abs).filter(|number| *number <= counter.unwrap_or(GENERATED_MAX))
}

#[cfg(test)]
#[path = "decide_tests.rs"]
mod decide_tests;
