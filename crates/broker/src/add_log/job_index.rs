//! Finds the add that created a job, and the late duplicates of a key or job ID, without a scan of the add log.

use crate::add_log::{AddEntry, LoggedAdd};
use hashbrown::hash_map::Entry;
use hashbrown::{DefaultHashBuilder, HashMap};
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::model::key::{DecisionCode, Outcome};
use std::collections::VecDeque;
use std::hash::BuildHasher;

/// A key with its queue, or a job. The IDs of the engine's jobs are unique across queues.
#[derive(Clone, Copy, Hash)]
pub(crate) enum Name<'a> {
    Key(&'a str, &'a str),
    ScriptedJob(&'a str, &'a str),
    Job(&'a JobId),
}

/// Stores sequence numbers by the seeded 64-bit hash of a [`Name`].
#[derive(Debug, Default)]
pub(crate) struct JobIndex {
    /// The adds that created the jobs of BullMQ and Bull.
    creators: HashMap<u64, u64>,
    /// The adds that created the engine's jobs, by generation. Generations ascend, so this needs no hashing.
    generations: VecDeque<(Generation, u64)>,
    late: HashMap<u64, VecDeque<u64>>,
    pub(crate) late_count: usize,
    /// How many adds the ID of each of the engine's jobs has blocked.
    pub(crate) id_duplicates: HashMap<Generation, u64>,
    hasher: DefaultHashBuilder,
}

impl JobIndex {
    pub(crate) fn creator(&self, job: Name<'_>) -> Option<u64> {
        self.creators.get(&self.hasher.hash_one(job)).copied()
    }

    pub(crate) fn creator_of(&self, job: Generation) -> Option<u64> {
        let distance = job.0.checked_sub(self.generations.front()?.0.0)?;
        // This is the job's position unless numbers were skipped.
        let guess = usize::try_from(distance).ok().and_then(|index| self.generations.get(index));
        let found = guess
            .filter(|(found, _)| *found == job)
            .or_else(|| self.generations.get(self.generations.partition_point(|(other, _)| *other < job)))?;
        (found.0 == job).then_some(found.1)
    }

    #[inline]
    pub(crate) fn insert(&mut self, entry: &AddEntry) {
        if let Some(job) = created_generation(entry) {
            if self.generations.back().is_none_or(|(last, _)| *last < job) {
                self.generations.push_back((job, entry.seq));
            } else {
                self.generations.insert(self.generations.partition_point(|(other, _)| *other < job), (job, entry.seq));
            }
        } else if let Some(job) = created_job(entry) {
            self.creators.insert(self.hasher.hash_one(job), entry.seq);
        } else {
            self.insert_duplicate(entry);
        }
    }

    fn insert_duplicate(&mut self, entry: &AddEntry) {
        if let Some(job) = id_holder(entry) {
            *self.id_duplicates.entry(job).or_default() += 1;
        }
        if let Some(name) = late_name(entry) {
            self.late.entry(self.hasher.hash_one(name)).or_default().push_back(entry.seq);
            self.late_count += 1;
        }
    }

    /// Forgets the oldest entry.
    #[inline]
    pub(crate) fn evict(&mut self, entry: &AddEntry) {
        if created_generation(entry).is_some() {
            while self.generations.pop_front_if(|(_, seq)| *seq <= entry.seq).is_some() {}
        } else if let Some(job) = created_job(entry)
            && let Entry::Occupied(creator) = self.creators.entry(self.hasher.hash_one(job))
            && *creator.get() == entry.seq
        {
            creator.remove();
        } else {
            self.evict_duplicate(entry);
        }
    }

    fn evict_duplicate(&mut self, entry: &AddEntry) {
        if let Some(job) = id_holder(entry)
            && let Entry::Occupied(mut count) = self.id_duplicates.entry(job)
        {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        if let Some(name) = late_name(entry)
            && let Entry::Occupied(mut late) = self.late.entry(self.hasher.hash_one(name))
        {
            late.get_mut().pop_front();
            self.late_count -= 1;
            if late.get().is_empty() {
                late.remove();
            }
        }
    }

    /// Removes and returns the late duplicates of a key or job ID.
    pub(crate) fn take_late(&mut self, name: Name<'_>) -> VecDeque<u64> {
        let late = self.late.remove(&self.hasher.hash_one(name)).unwrap_or_default();
        self.late_count -= late.len();
        late
    }

    /// Adds `by` to all sequence numbers.
    pub(crate) fn shift(&mut self, by: u64) {
        self.creators.values_mut().chain(self.late.values_mut().flatten()).for_each(|seq| *seq += by);
        self.generations.iter_mut().for_each(|(_, seq)| *seq += by);
    }
}

/// Returns the engine's job whose ID made an add a duplicate.
#[inline]
fn id_holder(entry: &AddEntry) -> Option<Generation> {
    let decision = &entry.decided()?.decision;
    if matches!(decision.code, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere) {
        decision.generation
    } else {
        None
    }
}

/// Returns the job that was created or returned.
fn job(entry: &AddEntry) -> Option<Name<'_>> {
    match &entry.add {
        LoggedAdd::Decided(record) => record.decision.job.as_ref().map(Name::Job),
        LoggedAdd::Scripted(add) => Some(Name::ScriptedJob(&add.queue, entry.deferred_job().or(add.job.as_deref())?)),
        LoggedAdd::Invalid(_) => None,
    }
}

#[inline]
fn created_generation(entry: &AddEntry) -> Option<Generation> {
    let decision = &entry.decided()?.decision;
    decision.generation.filter(|_| decision.code.outcome() == Outcome::Created)
}

#[inline]
fn created_job(entry: &AddEntry) -> Option<Name<'_>> {
    if entry.scripted().is_some() && entry.has_created_job() { job(entry) } else { None }
}

/// Returns the key or job ID that made an add a late duplicate.
#[inline]
fn late_name(entry: &AddEntry) -> Option<Name<'_>> {
    if entry.is_late != Some(true) {
        return None;
    }
    match entry.code()? {
        DecisionCode::ExistingJobId => job(entry),
        _ => Some(Name::Key(entry.queue()?, entry.key()?)),
    }
}
