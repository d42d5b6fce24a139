//! Recognizes the data of the sample application by the tag that is stored with each of its jobs and adds.

use onceover_engine::Engine;
use onceover_engine::api::view::{JobsQuery, ScanAction};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_spec::JobSpec;
use onceover_engine::time::Timestamp;
use std::collections::BTreeSet;

pub const SAMPLE_TAG: &str = "onceover-sample";
/// Narrows the search for the tag. A name alone never makes a queue a sample.
pub const SAMPLE_PREFIX: &str = "sample-";
/// The jobs of a queue that are searched for the tag. The application adds far fewer.
const SEARCHED_MAX: usize = 1_000;

#[must_use]
pub fn is_sample(spec: &JobSpec) -> bool {
    spec.queue.starts_with(SAMPLE_PREFIX)
        && spec.rare.as_ref().is_some_and(|rare| rare.tags.iter().any(|tag| tag == SAMPLE_TAG))
}

#[must_use]
pub fn sample_jobs<'a>(engine: &'a Engine, queue: &str, now: Timestamp) -> Vec<&'a Job> {
    if !queue.starts_with(SAMPLE_PREFIX) {
        return Vec::new();
    }
    let query = JobsQuery { queue: Some(queue.into()), limit: SEARCHED_MAX, ..JobsQuery::default() };
    let mut jobs = BTreeSet::new();
    // A job whose delay has just ended is on no page of the current time until the engine's next tick.
    for at in [now, Timestamp(0)] {
        jobs.extend(engine.jobs_page(&query, at, &mut |_| ScanAction::Include).jobs);
    }
    jobs.iter().filter_map(|job| engine.job_by_generation(*job)).filter(|job| is_sample(&job.spec)).collect()
}

#[must_use]
pub fn is_sample_queue(engine: &Engine, queue: &str, now: Timestamp) -> bool {
    !sample_jobs(engine, queue, now).is_empty()
}
