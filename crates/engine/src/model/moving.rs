//! What a move to bunqueue can copy, and how it recognizes that a job has changed.

use crate::model::job::{Job, RareState, StoredState};
use crate::model::job_spec::{Backoff, JobSpec, RareOptions};
use crate::model::key::KeyEntry;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Why a job or a schedule cannot move: removing it would delete something that its copy does not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// The job is active or has finished.
    NotQueued,
    /// The job has a parent, children, dependencies or dependents.
    Flow,
    DeferredAdd,
    /// bunqueue accepts no job ID for a repeating job, so a copy could not be recognized after an interruption.
    Repeats,
    /// bunqueue accepts no log with a job.
    LogLines,
    /// The name of an option that bunqueue does not store.
    Option(&'static str),
}

/// Opaque token for the state of a job that can move. It is valid only within one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MoveVersion {
    job: u64,
    /// 0 if the job holds no key.
    key: u64,
}

impl MoveVersion {
    /// Returns the version of a job that holds `key`.
    ///
    /// The patterns in this file have no `..`, so a new field does not compile until it is decided whether it can move.
    pub(crate) fn of(job: &Job, key: Option<&KeyEntry>) -> Result<MoveVersion, Obstacle> {
        #[rustfmt::skip]
        let Job {
            generation, id, spec, state, fingerprint, priority, lifo, created_at, run_at, attempts, extra,
            // Copied, and covered by the generation, the fingerprint or `key`.
            queue: _, dedup_key: _, has_custom_id: _, data: _,
            // The history of earlier attempts, which the preview says is not copied.
            started_at: _, last_heartbeat: _, edits: _, stall_count, progress,
            // Bookkeeping, or absent while a job is queued.
            ready: _, completed_at: _, result: _, delivery: _, has_state_row: _,
        } = job;
        match state {
            StoredState::Queued => {}
            StoredState::Blocked => return Err(Obstacle::Flow),
            StoredState::Active | StoredState::Completed | StoredState::Failed => return Err(Obstacle::NotQueued),
        }
        if let Some(obstacle) = extra.rare.as_deref().and_then(Obstacle::in_state).or(Obstacle::in_options(spec)) {
            return Err(obstacle);
        }
        let history = (attempts, stall_count, progress.to_bits());
        Ok(MoveVersion {
            job: hash((generation, id, fingerprint, priority, lifo, created_at.0, run_at.0, history)),
            key: key.map_or(0, |key| hash((&*key.key, key.expires_at().map(|end| end.0))) | 1),
        })
    }

    /// Returns whether a copy of this version has everything that the job has in version `now`. A key may have expired since.
    #[must_use]
    pub fn covers(self, now: MoveVersion) -> bool {
        self.job == now.job && (now.key == 0 || now.key == self.key)
    }
}

impl Obstacle {
    fn in_state(state: &RareState) -> Option<Obstacle> {
        #[rustfmt::skip]
        let RareState {
            deferred_add, logs,
            // Checked by `Engine::is_in_flow`.
            unresolved: _, parked_by_worker: _, links: _, remove_when_linked: _,
            // The history of earlier attempts.
            initial_state: _, progress_message: _, stacktrace: _, failure: _, failed_attempts: _, auto_retries: _,
            deferred_order: _, add_order: _, next_run: _, late_token: _, timed_out: _,
        } = state;
        match deferred_add {
            Some(_) => Some(Obstacle::DeferredAdd),
            None => (!logs.is_empty()).then_some(Obstacle::LogLines),
        }
    }

    /// Checks the options of a job, or of the jobs that a schedule adds.
    #[must_use]
    pub fn in_options(spec: &JobSpec) -> Option<Obstacle> {
        #[rustfmt::skip]
        let JobSpec {
            backoff: Backoff { max_delay, delay: _, fixed: _, as_object: _ }, rare,
            // Copied.
            queue: _, name: _, priority: _, delay: _, max_attempts: _, lifo: _, remove_on_complete: _, remove_on_fail: _,
            // Applied when the job was added.
            dedup: _, durable: _,
        } = spec;
        #[rustfmt::skip]
        let repeats = |RareOptions {
            repeat,
            // Copied.
            tags: _, timeout: _, ttl: _, stall_timeout: _, timestamp: _, stack_trace_limit: _, keep_logs: _, size_limit: _,
            debounce_id: _, debounce_ttl: _, group: _,
            // Checked by `Engine::is_in_flow`, and without effect outside a flow.
            depends_on: _, parent_id: _, parent_queue: _, children_ids: _, fail_parent_on_failure: _,
            remove_dependency_on_failure: _, continue_parent_on_failure: _, ignore_dependency_on_failure: _,
            // A run of a schedule moves as an ordinary job.
            schedule: _, drop_if_lost: _,
        }: &RareOptions| repeat.is_some();
        match rare.as_deref().is_some_and(repeats) {
            true => Some(Obstacle::Repeats),
            false => max_delay.map(|_| Obstacle::Option("backoff.maxDelay")),
        }
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
