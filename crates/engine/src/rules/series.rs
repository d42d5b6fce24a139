//! Named series of repeating jobs (docs/protocol.md, "Repeating jobs").
//!
//! Each run holds the series' key, so adding the series again is a duplicate. An add that defines the series differently replaces it.

use crate::model::job::Job;
use crate::model::job_spec::{Add, JobSpec, series_key};
use crate::model::key::KeyEntry;
use crate::state::Engine;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// Returns the key of the named series that a job belongs to.
fn key_of_series(spec: &JobSpec) -> Option<String> {
    spec.rare.as_ref()?.repeat.as_ref()?.job_id.as_deref().map(series_key)
}

/// Returns a job's options without those that change from one run to the next.
fn definition(spec: &JobSpec) -> JobSpec {
    let mut spec = JobSpec { delay: Millis(0), ..spec.clone() };
    if let Some(rare) = &mut spec.rare {
        rare.timestamp = None;
        rare.repeat.iter_mut().for_each(|repeat| repeat.count = 0);
    }
    spec
}

impl Engine {
    /// Returns whether `add` gives the series that holds `entry` another timing, payload, name or options.
    #[cold]
    pub(crate) fn redefines_series(&self, add: &Add, entry: &KeyEntry) -> bool {
        let differs = |run: &Job| {
            definition(&run.spec) != definition(&add.spec) || run.fingerprint != self.fingerprint(add.data.as_ref())
        };
        key_of_series(&add.spec).is_some_and(|key| *key == *entry.key)
            && self.jobs.get(entry.owner).is_some_and(differs)
    }

    /// Returns the key for the run that follows `job`. A series that was stored without a key gets one here.
    pub(crate) fn key_of_next_run(job: &Job) -> Option<Arc<str>> {
        job.dedup_key.as_deref().map(Arc::from).or_else(|| key_of_series(&job.spec).map(Arc::from))
    }

    /// Returns whether another unfinished job continues the series of `job`, which must then end.
    pub(crate) fn is_series_taken_over(&self, job: &Job, now: Timestamp) -> bool {
        let is_series_key = |key: &String| job.dedup_key.as_deref().is_none_or(|own| own == key);
        let entry = key_of_series(&job.spec).filter(is_series_key).and_then(|key| self.valid_key(job.queue, &key, now));
        entry.is_some_and(|entry| entry.owner != job.generation && self.jobs.get(entry.owner).is_some_and(Job::is_live))
    }
}
