//! Job storage, indexed by generation and by ID.

use crate::collections::hash_index::Index;
use crate::collections::seeded_hash::SeededHasher;
use crate::collections::slab::Slab;
use crate::model::ids::{Generation, JobId};
use crate::model::job::Job;
use rustc_hash::FxBuildHasher;
use std::cell::Cell;
use std::hash::BuildHasher;

/// All jobs, finished or not. Each ID belongs to at most one job.
#[derive(Debug)]
pub(crate) struct Jobs {
    slab: Slab<Job>,
    by_generation: Index,
    by_id: Index,
    keyed: SeededHasher,
    /// The most recently found slot, cached because a command looks up the same job many times. It may now hold another job.
    last: Cell<u32>,
}

/// Hashes without a seed, because clients cannot choose generations. Jobs are mostly added and taken in order, so consecutive
/// generations get adjacent slots of the index, which saves most of its cache misses.
fn hash_of(generation: Generation) -> u64 {
    const RUN: u64 = 8;
    // The table selects a slot by the lowest bits, and tells its neighbors apart by the highest seven.
    let offset = generation.0 % RUN;
    FxBuildHasher.hash_one(generation.0 / RUN) ^ offset ^ (offset << 57)
}

impl Jobs {
    pub(crate) fn new(keyed: &SeededHasher) -> Jobs {
        let (by_generation, by_id) = (Index::default(), Index::default());
        Jobs { slab: Slab::default(), by_generation, by_id, keyed: keyed.clone(), last: Cell::new(0) }
    }

    pub(crate) fn len(&self) -> usize {
        self.by_generation.len()
    }

    /// Inserts a job. The caller must ensure that its generation is new and its ID is unused.
    pub(crate) fn insert(&mut self, job: Job) {
        let (key_hash, id_hash) = (hash_of(job.generation), self.keyed.hash_one(&job.id));
        let Jobs { slab, by_generation, by_id, keyed, .. } = self;
        let has_it = |slot| at(slab, slot).id == job.id;
        assert!(by_id.find(id_hash, has_it).is_none(), "an id names at most one job: {}", job.id);
        let slot = slab.insert(job);
        self.last.set(slot);
        by_generation.insert(key_hash, slot, |slot| hash_of(at(slab, slot).generation));
        by_id.insert(id_hash, slot, |slot| keyed.hash_one(&at(slab, slot).id));
    }

    pub(crate) fn reserve(&mut self, more: usize) {
        let Jobs { slab, by_generation, by_id, keyed, .. } = self;
        by_generation.reserve(more, |slot| hash_of(at(slab, slot).generation));
        by_id.reserve(more, |slot| keyed.hash_one(&at(slab, slot).id));
    }

    pub(crate) fn remove(&mut self, generation: Generation) -> Option<Job> {
        let Jobs { slab, by_generation, by_id, keyed, .. } = self;
        let slot = by_generation.remove(hash_of(generation), |slot| at(slab, slot).generation == generation)?;
        let by_its_id = by_id.remove(keyed.hash_one(&at(slab, slot).id), |other| other == slot);
        by_its_id.expect("every job is found by its id");
        slab.remove(slot)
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
        self.found(self.by_generation.find(hash_of(generation), |slot| at(&self.slab, slot).generation == generation)?)
    }

    fn found(&self, slot: u32) -> Option<&Job> {
        self.last.set(slot);
        self.slab.get(slot)
    }

    pub(crate) fn by_id(&self, id: &JobId) -> Option<&Job> {
        let slot = self.by_id.find(self.keyed.hash_one(id), |slot| at(&self.slab, slot).id == *id)?;
        self.found(slot)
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
