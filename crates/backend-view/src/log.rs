//! The add log of a remote connection. Sequence numbers derive from timestamps, so backfilled adds sort among live ones.

use onceover_backend::record::JobEnd;
use onceover_backend::status::AddStatus;
use onceover_backend::{Add, Decision, Instant, Job, QueueName};
use onceover_views::query::limits::{REMOTE_ADD_BYTES_MAX, REMOTE_ADDS_MAX};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

/// Sequence numbers per millisecond. Multiplied by a Unix time in ms, this still fits in a JavaScript number.
const SEQS_PER_MS: u64 = 4_096;
/// A status that can still change counts as unknown once it is this old.
const STATUS_AGE_MAX: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
pub struct Log {
    /// Boxed, because a tree that grows at one end leaves half of each node empty.
    adds: BTreeMap<u64, Box<Add>>,
    /// Sequence numbers by fingerprint, because an add can arrive both live and through backfill.
    seqs: HashMap<u64, u64>,
    /// The millisecond and direction of the last insertion, and its sequence number. A bulk add continues its search from there.
    last: Option<((u64, bool), u64)>,
    /// The late duplicates, as returned by [`late_entry`].
    late: BTreeSet<[u64; 3]>,
    /// When each status that can still change was read.
    status_read_at: HashMap<u64, Instant>,
    /// When the adds of each queue were last read again.
    pub rechecked_at: BTreeMap<QueueName, i64>,
}

impl Log {
    /// Stores an add and returns whether it was kept. Drops a repeated add, and a backfilled one if the log is full.
    pub fn insert(&mut self, mut add: Add, is_backfill: bool) -> bool {
        let is_too_old = is_backfill && self.adds.len() >= REMOTE_ADDS_MAX;
        let fingerprint = fingerprint(&add);
        if is_too_old || self.seqs.contains_key(&fingerprint) {
            return false;
        }
        truncate_payload(&mut add);
        let first = u64::try_from(add.at).unwrap_or_default() * SEQS_PER_MS;
        let middle = first + SEQS_PER_MS / 2;
        let is_free = |seq: &u64| !self.adds.contains_key(seq);
        let from = self.last.filter(|(last, _)| *last == (first, is_backfill)).map_or(middle, |(_, seq)| seq);
        let before = if is_backfill && from <= middle { (first..from).rev().find(is_free) } else { None };
        let seq = before.or_else(|| (from.max(middle)..).find(is_free)).unwrap_or(middle);
        self.last = Some(((first, is_backfill), seq));
        if !is_backfill && !self.late.is_empty() && !add.is_dropped() && add.job.is_some() {
            // The key of a job that has already been removed is unknown.
            if add.key.is_some() || add.data.is_none() {
                self.doubt_late(&add.queue, add.key.as_deref());
            }
            self.doubt_late(&add.queue, add.job.as_deref());
        }
        self.late.extend(late_entry(seq, &add));
        self.adds.insert(seq, Box::new(add));
        self.date_status(seq);
        self.seqs.insert(fingerprint, seq);
        while self.adds.len() > REMOTE_ADDS_MAX {
            if let Some((seq, dropped)) = self.adds.pop_first() {
                late_entry(seq, &dropped).inspect(|entry| _ = self.late.remove(entry));
                self.seqs.remove(&self::fingerprint(&dropped));
                self.status_read_at.remove(&seq);
            }
        }
        true
    }

    /// Replaces a stored add with its more detailed version from live capture. Returns whether the add was found.
    pub fn replace(&mut self, add: &Add) -> bool {
        let existing = self.seqs.get(&fingerprint(add)).and_then(|seq| self.adds.get_mut(seq));
        let Some(existing) = existing else { return false };
        let status = existing.trace.status.take();
        **existing = add.clone();
        existing.trace.status = status;
        truncate_payload(existing);
        true
    }

    /// Makes the late duplicates of a key or job ID, or of a whole queue, unknown, because a newer job may have started.
    pub fn doubt_late(&mut self, queue: &QueueName, name: Option<&str>) {
        let (queue, name) = (hash(queue), name.map(hash));
        let range = [queue, name.unwrap_or(0), 0]..=[queue, name.unwrap_or(u64::MAX), u64::MAX];
        for entry in Vec::from_iter(self.late.range(range).copied()) {
            self.late.remove(&entry);
            self.adds.entry(entry[2]).and_modify(|add| add.trace.is_late = None);
        }
    }

    /// Updates a stored add's status from a newer read.
    pub fn update_status(&mut self, read: &Add) {
        let Some(&seq) = self.seqs.get(&fingerprint(read)) else { return };
        self.adds.entry(seq).and_modify(|add| add.trace.status.clone_from(&read.trace.status));
        self.date_status(seq);
    }

    fn date_status(&mut self, seq: u64) {
        if self.get(seq).is_some_and(|add| !matches!(add.status(), AddStatus::Completed | AddStatus::Unknown)) {
            self.status_read_at.insert(seq, Instant::now());
        } else {
            self.status_read_at.remove(&seq);
        }
    }

    /// Forgets the statuses that may have changed since they were read.
    pub fn expire_statuses(&mut self) {
        let now = Instant::now();
        for (seq, _) in self.status_read_at.extract_if(|_, at| now - *at > STATUS_AGE_MAX) {
            self.adds.entry(seq).and_modify(|add| add.trace.status = None);
        }
    }

    /// Updates a stored add that may be late from a newer read.
    pub fn update_late(&mut self, read: &Add) {
        let Some(&seq) = self.seqs.get(&fingerprint(read)) else { return };
        let Some(add) = self.adds.get_mut(&seq).filter(|add| add.is_late() != Some(false)) else { return };
        late_entry(seq, add).inspect(|entry| _ = self.late.remove(entry));
        (add.trace.is_late, add.existing_state) = (read.is_late(), read.existing_state.or(add.existing_state));
        self.late.extend(late_entry(seq, add));
    }

    /// Returns those of the adds whose job ID a later add has given to a new job.
    pub fn with_reused_job_id(&self, seqs: &[u64]) -> BTreeSet<u64> {
        fn job(seq: u64, add: &Add) -> Option<(u64, (&QueueName, &str))> {
            Some((seq, (&add.queue, add.job.as_deref()?)))
        }
        let later = self.adds.range(seqs.iter().copied().min().unwrap_or(u64::MAX)..);
        let created = later.filter(|(_, add)| add.is_created()).filter_map(|(seq, add)| job(*seq, add));
        superseded(seqs.iter().filter_map(|seq| job(*seq, self.get(*seq)?)).collect(), created)
    }

    /// Returns the newest add that created a job with this job's ID.
    pub fn creator(&self, job: &Job) -> Option<u64> {
        let has_id = |add: &Add| add.job.as_ref() == Some(&job.id) && add.queue == job.queue;
        self.before(u64::MAX).find(|(_, add)| has_id(add) && add.is_created()).map(|(seq, _)| seq)
    }

    pub fn set_end(&mut self, seq: u64, end: JobEnd) {
        self.adds.entry(seq).and_modify(|add| add.trace.end = Some(Box::new(end)));
    }

    pub fn get(&self, seq: u64) -> Option<&Add> {
        self.adds.get(&seq).map(Box::as_ref)
    }

    /// Returns the adds with a sequence number under `below`, newest first.
    pub fn before(&self, below: u64) -> impl Iterator<Item = (u64, &Add)> {
        self.adds.range(..below).rev().map(|(seq, add)| (*seq, &**add))
    }

    /// Returns the adds at or after a timestamp, newest first.
    pub fn since(&self, at: i64) -> impl Iterator<Item = &Add> {
        let first = u64::try_from(at).unwrap_or_default() * SEQS_PER_MS;
        self.adds.range(first..).rev().map(|(_, add)| &**add)
    }

    pub fn oldest(&self) -> Option<&Add> {
        self.adds.first_key_value().map(|(_, add)| &**add)
    }

    /// Returns 0 if the log is empty.
    pub fn newest_seq(&self) -> u64 {
        self.adds.last_key_value().map_or(0, |(seq, _)| *seq)
    }

    pub fn len(&self) -> usize {
        self.adds.len()
    }

    pub fn is_full(&self) -> bool {
        self.adds.len() >= REMOTE_ADDS_MAX
    }
}

/// Returns the sequence numbers of the `adds` whose job occurs in `created` with a higher number.
pub fn superseded<J: Copy + Eq + Hash>(adds: Vec<(u64, J)>, created: impl Iterator<Item = (u64, J)>) -> BTreeSet<u64> {
    let mut newest: HashMap<J, u64> = adds.iter().map(|(_, job)| (*job, 0)).collect();
    for (seq, job) in created {
        newest.entry(job).and_modify(|newest| *newest = seq.max(*newest));
    }
    adds.into_iter().filter(|(seq, job)| newest[job] > *seq).map(|(seq, _)| seq).collect()
}

/// Drops what only the drawer shows, which reads the add again.
fn truncate_payload(add: &mut Add) {
    (add.options, add.existing_data, add.trace.job) = (None, None, None);
    if let Some(data) = add.data.as_mut() {
        data.truncate(REMOTE_ADD_BYTES_MAX);
    }
}

/// Returns the hashes of a late duplicate's queue and of its key or job ID, and its sequence number.
fn late_entry(seq: u64, add: &Add) -> Option<[u64; 3]> {
    let name = if add.decision == Decision::ExistingJobId { &add.job } else { &add.key }.as_deref()?;
    add.is_late()?.then(|| [hash(&add.queue), hash(name), seq])
}

fn fingerprint(add: &Add) -> u64 {
    hash((&add.queue, &add.id))
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
#[path = "log_tests.rs"]
mod log_tests;
