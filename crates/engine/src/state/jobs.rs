//! Job storage, indexed by generation and by ID.

use crate::collections::hash_index::Index;
use crate::collections::seeded_hash::SeededHasher;
use crate::collections::slab::Slab;
use crate::collections::sorted_index::SortedIndex;
use crate::model::ids::{Generation, JobId};
use crate::model::job::Job;
use std::cell::Cell;
use std::hash::BuildHasher;

/// All jobs, finished or not. Each ID belongs to at most one job.
#[derive(Debug)]
pub(crate) struct Jobs {
    slab: Slab<Job>,
    by_generation: SortedIndex,
    /// Generated IDs, by their time.
    by_id_time: SortedIndex,
    /// All other IDs, including any whose time another ID already has.
    by_id_hash: Index,
    keyed: SeededHasher,
    /// The most recently found slot, cached because a command looks up the same job many times. It may now hold another job.
    last: Cell<u32>,
}

fn time_of(id: &JobId) -> Option<u64> {
    match id {
        JobId::Uuid(uuid) => uuid.time_order(),
        JobId::Text(_) => None,
    }
}

impl Jobs {
    pub(crate) fn new(keyed: &SeededHasher) -> Jobs {
        Jobs {
            slab: Slab::default(),
            by_generation: SortedIndex::default(),
            by_id_time: SortedIndex::default(),
            by_id_hash: Index::default(),
            keyed: keyed.clone(),
            last: Cell::new(0),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.by_generation.len()
    }

    /// Inserts a job. The caller must ensure that its generation is new and its ID is unused.
    pub(crate) fn insert(&mut self, job: Job) {
        assert!(self.by_id(&job.id).is_none(), "an id names at most one job: {}", job.id);
        let Jobs { slab, by_generation, by_id_time, by_id_hash, keyed, last } = self;
        let slot = slab.insert(job);
        let job = at(slab, slot);
        last.set(slot);
        let is_new = by_generation.insert(job.generation.0, slot);
        assert!(is_new, "a generation names at most one job: {}", job.id);
        let is_indexed = !job.has_custom_id && time_of(&job.id).is_some_and(|time| by_id_time.insert(time, slot));
        if !is_indexed {
            by_id_hash.insert(keyed.hash_one(&job.id), slot, |slot| keyed.hash_one(&at(slab, slot).id));
        }
    }

    pub(crate) fn remove(&mut self, generation: Generation) -> Option<Job> {
        self.get(generation)?;
        let slot = self.last.get();
        let job = self.slab.remove(slot)?;
        self.by_generation.remove(generation.0, slot);
        if !time_of(&job.id).is_some_and(|time| self.by_id_time.remove(time, slot)) {
            let removed = self.by_id_hash.remove(self.keyed.hash_one(&job.id), |other| other == slot);
            removed.expect("every job is found by its id");
        }
        Some(job)
    }

    #[inline]
    pub(crate) fn get(&self, generation: Generation) -> Option<&Job> {
        self.slab.get(self.last.get()).filter(|job| job.generation == generation).or_else(|| self.find(generation))
    }

    pub(crate) fn get_mut(&mut self, generation: Generation) -> Option<&mut Job> {
        self.get(generation)?;
        self.slab.get_mut(self.last.get())
    }

    #[inline(never)]
    fn find(&self, generation: Generation) -> Option<&Job> {
        // Jobs are mostly added and taken in order.
        let next = self.found(self.last.get() + 1).filter(|job| job.generation == generation);
        next.or_else(|| self.found(self.by_generation.find(generation.0)?))
    }

    fn found(&self, slot: u32) -> Option<&Job> {
        self.last.set(slot);
        self.slab.get(slot)
    }

    pub(crate) fn by_id(&self, id: &JobId) -> Option<&Job> {
        let has_id = |slot| at(&self.slab, slot).id == *id;
        if let Some(slot) = time_of(id).and_then(|time| self.by_id_time.find(time))
            && has_id(slot)
        {
            return self.found(slot);
        }
        if self.by_id_hash.len() == 0 {
            return None;
        }
        self.found(self.by_id_hash.find(self.keyed.hash_one(id), has_id)?)
    }

    pub(crate) fn generation_of(&self, id: &JobId) -> Option<Generation> {
        self.by_id(id).map(|job| job.generation)
    }

    /// Iterates in arbitrary order, which must not affect any output.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Job> {
        self.slab.iter()
    }
}

fn at(slab: &Slab<Job>, slot: u32) -> &Job {
    slab.get(slot).expect("an indexed slot holds a job")
}

#[cfg(test)]
#[path = "jobs_tests.rs"]
mod jobs_tests;
