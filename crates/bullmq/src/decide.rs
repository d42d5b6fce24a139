//! What became of each add, from the entries of a queue's stream.
//!
//! The entries of one command stand together, though not always at the same millisecond. BullMQ writes down neither the adds that
//! `replace` absorbed nor who sent an add. But each add takes a number, so that a gap between two known numbers tells how many there
//! were.

use crate::events::{Entry, What};
use crate::sent::{Event, Sent};
use onceover_backend::Decision;
use std::collections::{HashMap, HashSet};

/// Entries that one command writes at most.
const COMMAND_MAX: usize = 8;
/// Jobs and absorbed adds that are remembered, in case they are met again.
const REMEMBERED_MAX: usize = 20_000;

/// An add as the stream tells it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Told {
    /// The entry that decides.
    pub id: (u64, u64),
    /// What was decided.
    pub decision: Decision,
    /// How many adds it stands for.
    pub count: u64,
    /// The job that was made or returned.
    pub job: Option<String>,
    /// The name of the job that was made.
    pub name: Option<String>,
    /// The key.
    pub key: Option<String>,
    /// The number or id that an absorbed add had.
    pub number: Option<String>,
    /// The job that had to make room.
    pub removed: Option<String>,
    /// The owner was put off until then.
    pub put_off_until: Option<i64>,
    /// More of the past could tell that it was no add, but one that had been kept.
    pub is_open: bool,
    /// It was no add if this job carried the same key: then it had been kept for that job's end.
    pub kept_for: Option<String>,
    /// How its program sent it, if that was watched.
    pub sent: Option<Sent>,
}

impl Told {
    /// Returns whether the stream shows which number the add took.
    fn has_number(&self) -> bool {
        let is_new = matches!(self.decision, Decision::Created | Decision::Replaced);
        (if is_new { &self.job } else { &self.number }).as_deref().and_then(number).is_some()
    }

    /// The event by which it is known.
    pub fn event(&self) -> Event {
        let job = self.job.clone().unwrap_or_default();
        match self.decision {
            Decision::Created | Decision::Replaced => Event::Made(job),
            Decision::Unknown => Event::Silent,
            _ => Event::Absorbed(self.number.clone().unwrap_or(job)),
        }
    }
}

/// Reads entries in their order, over any number of calls.
#[derive(Default)]
pub struct Decider {
    /// The newest known number.
    last: Option<u64>,
    /// Adds since then whose numbers are not told.
    since: u64,
    /// Absorbed adds: by their numbers or ids, who held which key.
    absorbed: HashMap<String, Vec<(String, String)>>,
    /// Keys that jobs carry, as far as they absorbed an add.
    keys: HashMap<String, String>,
    /// Jobs whose beginning was seen.
    begun: HashSet<String>,
    /// Jobs that workers have.
    active: HashSet<String>,
    told: Vec<Told>,
}

impl Decider {
    /// From here on, when the newest add has this number.
    pub fn from(last: Option<u64>) -> Decider {
        Decider { last: Some(last.unwrap_or(0)), ..Decider::default() }
    }

    /// Reads entries, and says how many. `whole`: the last command is complete; else its entries are left for the next time.
    pub fn read(&mut self, entries: &[Entry], whole: bool) -> (usize, Vec<Told>) {
        let end = if whole { entries.len() } else { entries.len().saturating_sub(COMMAND_MAX) };
        let mut at = 0;
        while at < end {
            at += self.one(&entries[at], &entries[at + 1..]);
        }
        if self.absorbed.len().max(self.keys.len()).max(self.begun.len()) > REMEMBERED_MAX {
            self.absorbed.clear();
            self.keys.clear();
            self.begun.clear();
        }
        (at, std::mem::take(&mut self.told))
    }

    /// Adds without an entry since the last known one, when the newest add has this number.
    pub fn end(&mut self, id: (u64, u64), newest: Option<u64>) -> Option<Told> {
        let hidden = self.hidden(newest?, 0)?;
        Some(untold(id, hidden))
    }

    /// Reads one entry, with those that belong to it, and says how many that were.
    fn one(&mut self, entry: &Entry, rest: &[Entry]) -> usize {
        match &entry.what {
            What::Removed { job } => self.removed(job, rest),
            // The entries begin inside a replacement, so `other` is the removed job, not the number of an add.
            What::Deduplicated { job, key, other: Some(old) } if self.last.is_none() && is_added_next(job, rest) => {
                self.replaced(&rest[0], key.as_ref(), old);
                2
            }
            What::Debounced { job, key } => match rest.first() {
                Some(Entry { what: What::Deduplicated { job: same, .. }, .. }) if job == same => 1,
                _ => {
                    self.count(entry.id, None);
                    self.told.push(Told { key: key.clone(), ..told(entry.id, Decision::ExistingKey, job) });
                    1
                }
            },
            What::Deduplicated { job, key, other } => {
                self.absorbed(entry, job, key.as_ref(), other.as_ref(), rest.first());
                1
            }
            What::Duplicated { job } => {
                // A schedule takes no number for a job that is there already.
                if !job.starts_with("repeat:") {
                    self.count(entry.id, None);
                }
                self.told.push(told(entry.id, Decision::ExistingJobId, job));
                1
            }
            What::Added { job, name } => {
                self.added(entry, job, name.as_ref(), rest);
                1
            }
            What::Active { job } => {
                self.begun.insert(job.clone());
                self.active.insert(job.clone());
                1
            }
            What::Ended { job } | What::Delayed { job, .. } | What::Waiting { job } => {
                self.active.remove(job);
                1
            }
            What::Other => 1,
        }
    }

    /// A delayed job that was removed, perhaps to make room for a new one with its key.
    fn removed(&mut self, old: &str, rest: &[Entry]) -> usize {
        // Versions that tell an event in two forms tell the older one first.
        let skip = usize::from(matches!(rest.first(), Some(Entry { what: What::Debounced { .. }, .. })));
        let Some(Entry { what: What::Deduplicated { job, key, other: Some(other) }, .. }) = rest.get(skip) else {
            return 1;
        };
        if other != old || !is_added_next(job, &rest[skip + 1..]) {
            return 1;
        }
        self.replaced(&rest[skip + 1], key.as_ref(), old);
        skip + 3
    }

    /// Records the add whose `added` entry took the place of the job `old`.
    fn replaced(&mut self, added: &Entry, key: Option<&String>, old: &str) {
        let Entry { id, what: What::Added { job, name } } = added else { return };
        self.count(*id, number(job));
        self.carries(job, key);
        let (name, removed) = (name.clone(), Some(old.to_owned()));
        self.told.push(Told { key: key.cloned(), removed, name, ..told(*id, Decision::Replaced, job) });
    }

    /// An add whose key another job holds.
    fn absorbed(
        &mut self,
        entry: &Entry,
        job: &str,
        key: Option<&String>,
        other: Option<&String>,
        next: Option<&Entry>,
    ) {
        self.count(entry.id, other.and_then(|other| number(other)));
        self.carries(job, key);
        if let (Some(other), Some(key)) = (other, key) {
            self.absorbed.entry(other.clone()).or_default().push((job.to_owned(), key.clone()));
        }
        // An active job that waits for another attempt is told of in the same way.
        let put_off_until = match next {
            Some(Entry { what: What::Delayed { job: same, until }, .. })
                if same == job && !self.active.contains(job) =>
            {
                *until
            }
            _ => None,
        };
        let number = other.cloned();
        self.told.push(Told { key: key.cloned(), number, put_off_until, ..told(entry.id, Decision::ExistingKey, job) });
    }

    /// A new job: an add, or one that was kept for the end of another job, which the same command then tells.
    fn added(&mut self, entry: &Entry, job: &str, name: Option<&String>, rest: &[Entry]) {
        let number = number(job);
        let ended = ended_next(rest);
        let absorbed = self.absorbed.get(job);
        let is_old = number.zip(self.last).is_some_and(|(number, last)| number <= last);
        let is_kept = match (ended, number, absorbed) {
            (None, ..) => false,
            // A number is used once.
            (Some(_), Some(_), absorbed) => is_old || absorbed.is_some(),
            (Some(_), None, None) => false,
            (Some(ended), None, Some(absorbed)) => {
                let carried = self.keys.get(ended);
                absorbed.iter().any(|(owner, key)| owner == ended || carried == Some(key))
            }
        };
        if is_kept {
            self.since += 1;
            let key = absorbed.and_then(|absorbed| absorbed.last()).map(|(_, key)| key.clone());
            self.carries(job, key.as_ref());
            // An id of its own may have been absorbed more than once.
            let before =
                self.told.iter_mut().rev().find(|told| number.is_some() && told.number.as_deref() == Some(job));
            if let Some(told) = before {
                told.decision = Decision::Deferred;
            }
            return;
        }
        // A deferred add can be older than the job whose end releases it, so only an earlier number rules one out.
        let is_open = match number {
            Some(_) => ended.is_some() && self.last.is_none(),
            None => absorbed.is_none() && ended.is_some_and(|ended| !self.begun.contains(ended)),
        };
        let kept_for = ended.filter(|ended| absorbed.is_some() && !self.keys.contains_key(*ended)).map(str::to_owned);
        self.begun.insert(job.to_owned());
        // A deferred add has an old number. Counting from it would report every add since then as missing.
        self.count(entry.id, number.filter(|_| !is_open));
        self.told.push(Told { name: name.cloned(), is_open, kept_for, ..told(entry.id, Decision::Created, job) });
    }

    fn carries(&mut self, job: &str, key: Option<&String>) {
        if let Some(key) = key {
            self.keys.insert(job.to_owned(), key.clone());
        }
    }

    /// Counts an add, and tells those between it and the one before.
    fn count(&mut self, id: (u64, u64), number: Option<u64>) {
        let Some(number) = number else {
            self.since += 1;
            return;
        };
        if let Some(hidden) = self.hidden(number, 1) {
            self.told.push(untold(id, hidden));
        }
    }

    /// How many adds are missing up to this number, of which the last `own` are not.
    fn hidden(&mut self, number: u64, own: u64) -> Option<u64> {
        let missing = self.last.and_then(|last| number.checked_sub(last + self.since + own));
        (self.last, self.since) = (Some(number), 0);
        missing.filter(|missing| *missing > 0)
    }
}

/// Returns the adds in the newest `entries` of a stream, newest first, without those that older entries could change. Calling it
/// again with more entries only appends to the result. `newest` is the number of the newest add; `is_all`: no older entry exists.
pub fn settled(entries: &[Entry], newest: Option<u64>, is_all: bool) -> Vec<Told> {
    let mut decider = Decider::default();
    let (_, mut told) = decider.read(entries, true);
    told.extend(entries.last().and_then(|last| decider.end(last.id, newest)));
    // A gap is only found once the number before it has been read. Listing it right after that number keeps it from appearing
    // among adds with custom IDs that were already returned.
    for at in 0..told.len() {
        if told[at].decision == Decision::Unknown {
            let start = told[..at].iter().rposition(Told::has_number).map_or(0, |before| before + 1);
            told[at].id = told[start].id;
            told[start..=at].rotate_right(1);
        }
    }
    if !is_all {
        // The first command may have begun before the first entry.
        let edge = entries.get(COMMAND_MAX).map(|entry| entry.id);
        let is_open = |told: &Told| told.is_open || edge.is_none_or(|edge| told.id < edge);
        told.drain(..told.iter().rposition(is_open).map_or(0, |at| at + 1));
    }
    told.reverse();
    told
}

fn is_added_next(job: &str, rest: &[Entry]) -> bool {
    matches!(rest.first(), Some(Entry { what: What::Added { job: added, .. }, .. }) if added == job)
}

/// The job whose end is told next, but for where the new one and others go.
fn ended_next(rest: &[Entry]) -> Option<&str> {
    let next = rest.iter().take(COMMAND_MAX / 2);
    let mut next = next.skip_while(|entry| matches!(entry.what, What::Waiting { .. } | What::Delayed { .. }));
    match &next.next()?.what {
        What::Ended { job } => Some(job),
        _ => None,
    }
}

fn told(id: (u64, u64), decision: Decision, job: &str) -> Told {
    Told {
        id,
        decision,
        count: 1,
        job: Some(job.to_owned()),
        name: None,
        key: None,
        number: None,
        removed: None,
        put_off_until: None,
        is_open: false,
        kept_for: None,
        sent: None,
    }
}

fn untold(id: (u64, u64), count: u64) -> Told {
    Told { count, job: None, ..told(id, Decision::Unknown, "") }
}

/// The number of an add whose job has no id of its own.
fn number(job: &str) -> Option<u64> {
    job.bytes().all(|digit| digit.is_ascii_digit()).then(|| job.parse().ok())?
}

#[cfg(test)]
#[path = "decide_tests.rs"]
mod decide_tests;
