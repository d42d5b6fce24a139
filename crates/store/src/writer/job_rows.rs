//! Writes a job's rows: its spec in `jobs`, its state in `job_states` once that changes, and its result.
//!
//! Every written column slows down an add, and most jobs need only a few. So the common cases have their own statements, which omit columns
//! with default values.

use super::{DELETE_RESULT, IdText, PUT_RESULT, WRITE, Writer, json, row_id};
use crate::error::StoreError;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Blob, Extra, Job, StoredState, TimelineEntry};
use onceover_engine::model::job_spec::JobSpec;
use onceover_engine::model::job_state::JobState;
use onceover_engine::time::Timestamp;
use rusqlite::params;
use rusqlite::types::ValueRef;
use std::sync::Arc;

/// Not `INSERT OR REPLACE`, because a duplicate generation is an error.
pub(super) const INSERT_JOB: &str = "
INSERT INTO jobs (generation, id, created_at_ms, payload_fingerprint, spec, payload, has_custom_id, dedup_key, took_key)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)";

/// For a job with a generated ID and a key.
const INSERT_KEYED_JOB: &str = "
INSERT INTO jobs (generation, id, created_at_ms, payload_fingerprint, spec, payload, dedup_key, took_key)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)";

/// For a job with a generated ID and no key.
const INSERT_PLAIN_JOB: &str = "
INSERT INTO jobs (generation, id, created_at_ms, payload_fingerprint, spec, payload) VALUES (?1, ?2, ?3, ?4, ?5, ?6)";

const PUT_STATE: &str = "
INSERT OR REPLACE INTO job_states (generation, state, started_at_ms, completed_at_ms, last_heartbeat_at_ms, progress, extra,
    failed_attempts, stalls, priority, lifo, run_at_ms)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12)";

/// This and `PUT_COMPLETED` cover most jobs: delivered once, with unchanged options and no heartbeat or progress update.
const PUT_DELIVERED: &str = "
INSERT OR REPLACE INTO job_states (generation, state, started_at_ms, last_heartbeat_at_ms, progress)
VALUES (?1, 'active', ?2, ?2, 0.0)";
const PUT_COMPLETED: &str = "
INSERT OR REPLACE INTO job_states (generation, state, started_at_ms, completed_at_ms, last_heartbeat_at_ms, progress)
VALUES (?1, 'completed', ?2, ?3, ?2, 100.0)";

const PUT_DELIVERED_LIST: &str = "INSERT INTO taken_lists (first_generation, at_ms, generations) VALUES (?1, ?2, ?3)";
pub(super) const DELETE_DELIVERED: &str = "DELETE FROM taken_lists WHERE first_generation = ?1";

pub(super) const UPDATE_PAYLOAD: &str = "UPDATE jobs SET payload = ?2, payload_fingerprint = ?3 WHERE generation = ?1";

pub(super) const SET_CREATED_AT: &str = "UPDATE jobs SET created_at_ms = ?2 WHERE generation = ?1";

pub(super) const DELETE_JOB: &str = "DELETE FROM jobs WHERE generation = ?1";
/// Using 0 instead of NULL keeps the row's length, so SQLite does not rewrite the payload.
pub(super) const DROP_INLINE_KEY: &str = "UPDATE jobs SET took_key = 0 WHERE generation = ?1 AND took_key = 1";
const DELETE_STATE: &str = "DELETE FROM job_states WHERE generation = ?1";

const SPEC_CACHE_SIZE: usize = 16;

/// Caches the JSON of recent specs, to serialize each only once. Jobs with the same options share one `JobSpec`, and usually arrive
/// consecutively or interleaved with a few others.
#[derive(Debug, Default)]
pub(super) struct SpecJsonCache {
    entries: Vec<(Arc<JobSpec>, Vec<u8>)>,
    /// The index of the next entry to evict.
    oldest: usize,
}

impl SpecJsonCache {
    fn of(&mut self, spec: &Arc<JobSpec>) -> ValueRef<'_> {
        let at = match self.entries.iter().position(|(of, _)| Arc::ptr_eq(of, spec)) {
            Some(at) => at,
            None => self.write(spec),
        };
        ValueRef::Text(&self.entries[at].1)
    }

    /// Serializes and caches a spec, and returns its index in `entries`.
    fn write(&mut self, spec: &Arc<JobSpec>) -> usize {
        let mut text = Vec::new();
        json(&mut text, &**spec);
        let entry = (Arc::clone(spec), text);
        if self.entries.len() < SPEC_CACHE_SIZE {
            self.entries.push(entry);
            return self.entries.len() - 1;
        }
        let at = self.oldest;
        self.entries[at] = entry;
        self.oldest = (at + 1) % SPEC_CACHE_SIZE;
        at
    }
}

/// Marks a job that has no row yet.
#[derive(Clone, Copy, Debug)]
pub(super) struct NewJob {
    /// The row also records that the job owns its key.
    pub(super) took_key: bool,
}

/// Which parts of a job have changed and must be written.
#[derive(Clone, Copy, Debug)]
pub(super) struct DirtyParts {
    pub(super) state: bool,
    pub(super) data: bool,
    pub(super) result: bool,
}

/// The columns of `job_states`.
struct State<'a> {
    state: StoredState,
    started_at: Option<Timestamp>,
    completed_at: Option<Timestamp>,
    last_heartbeat: Timestamp,
    progress: f64,
    extra: &'a Extra,
    attempts: u32,
    stall_count: u32,
    /// In this field and the next two, `None` means the value from the spec.
    priority: Option<i32>,
    lifo: Option<bool>,
    run_at: Option<Timestamp>,
}

impl State<'_> {
    fn of(job: &Job) -> State<'_> {
        let Job {
            generation: _,
            id: _,
            queue: _,
            spec,
            dedup_key: _,
            has_custom_id: _,
            state,
            ready: _, // Derived from `run_at`.
            data: _,
            fingerprint: _, // Derived from the payload.
            edits: _,
            priority,
            lifo,
            created_at,
            run_at,
            started_at,
            completed_at,
            last_heartbeat,
            attempts,
            stall_count,
            progress,
            result: _,
            delivery: _,      // Not stored: active jobs are requeued at startup.
            has_state_row: _, // Set during the load.
            extra,
        } = job;
        debug_assert!(progress.is_finite(), "progress is clamped to 0..100");
        State {
            state: *state,
            started_at: *started_at,
            completed_at: *completed_at,
            last_heartbeat: *last_heartbeat,
            progress: *progress,
            extra,
            attempts: *attempts,
            stall_count: *stall_count,
            priority: Some(*priority).filter(|priority| *priority != spec.priority),
            lifo: Some(*lifo).filter(|lifo| *lifo != spec.lifo),
            run_at: Some(*run_at).filter(|at| *at != created_at.plus(spec.delay)),
        }
    }

    /// Returns `extra`, unless it can be derived from the other columns.
    fn extra_to_store(&self) -> Option<&Extra> {
        let Extra { timeline, rare } = self.extra;
        let mut steps = timeline_from_columns(self.started_at, self.completed_at);
        let is_derivable = timeline.iter().all(|step| steps.next().as_ref() == Some(step)) && steps.next().is_none();
        (!is_derivable || rare.is_some()).then_some(self.extra)
    }

    /// Returns whether the job has no failed attempts or stalls and still matches its spec.
    fn is_plain(&self) -> bool {
        self.attempts == 0
            && self.stall_count == 0
            && self.priority.is_none()
            && self.lifo.is_none()
            && self.run_at.is_none()
    }
}

/// Derives the timeline of a job that was delivered once, and possibly completed, from its columns.
pub(crate) fn timeline_from_columns(
    started_at: Option<Timestamp>,
    completed_at: Option<Timestamp>,
) -> impl Iterator<Item = TimelineEntry> {
    let steps = [(JobState::Active, started_at), (JobState::Completed, completed_at)];
    let is_derivable = steps.into_iter().filter_map(|(state, at)| Some((state, at?)));
    is_derivable.map(|(state, at)| TimelineEntry::new(state, at))
}

impl Writer<'_> {
    pub(super) fn put_job(
        &mut self,
        job: &Job,
        new_job: Option<NewJob>,
        DirtyParts { state, data, result }: DirtyParts,
    ) -> Result<(), StoreError> {
        if let Some(new_job) = new_job {
            self.insert_job(job, new_job)?;
        }
        let new_job = new_job.is_some();
        // Only a new job can omit its state row. A job rarely returns to its initial state, so its row is then updated instead of deleted.
        if state && !(new_job && job.is_unchanged_since_add()) {
            self.put_state(job.generation, &State::of(job))?;
        }
        if data && !new_job {
            self.update_payload(job)?;
        }
        if result {
            self.put_result(job.generation, &job.result, new_job)?;
        }
        Ok(())
    }

    fn insert_job(&mut self, job: &Job, NewJob { took_key }: NewJob) -> Result<(), StoreError> {
        let id = IdText::of(&job.id);
        let spec = self.scratch.spec.of(&job.spec);
        let (key, created_at, fingerprint) = (row_id(job.generation.0), job.created_at.0, signed(job.fingerprint));
        let payload = self.chunks.bind(job.generation, &job.data);
        if !job.has_custom_id && job.dedup_key.is_none() {
            let values = params![key, id, created_at, fingerprint, spec, payload];
            return self.statements.run(INSERT_PLAIN_JOB, values).map(drop);
        }
        let dedup_key = job.dedup_key.as_deref();
        let took_key = took_key.then_some(true);
        if !job.has_custom_id {
            let values = params![key, id, created_at, fingerprint, spec, payload, dedup_key, took_key];
            return self.statements.run(INSERT_KEYED_JOB, values).map(drop);
        }
        let values = params![key, id, created_at, fingerprint, spec, payload, job.has_custom_id, dedup_key, took_key];
        self.statements.run(INSERT_JOB, values).map(drop)
    }

    fn put_state(&mut self, generation: Generation, state: &State<'_>) -> Result<(), StoreError> {
        let extra = state.extra_to_store().map(|extra| json(&mut self.scratch.second, extra));
        let (key, name) = (row_id(generation.0), <&str>::from(state.state));
        let (started_at, completed_at) = (state.started_at.map(|at| at.0), state.completed_at.map(|at| at.0));
        let (heartbeat, progress) = (state.last_heartbeat.0, state.progress);
        if state.is_plain() && extra.is_none() && started_at == Some(heartbeat) {
            match (state.state, completed_at) {
                (StoredState::Active, None) if progress == 0.0 => {
                    return self.statements.run(PUT_DELIVERED, params![key, started_at]).map(drop);
                }
                (StoredState::Completed, Some(_)) if progress == 100.0 => {
                    return self.statements.run(PUT_COMPLETED, params![key, started_at, completed_at]).map(drop);
                }
                _ => {}
            }
        }
        let values = params![
            key,
            name,
            started_at,
            completed_at,
            heartbeat,
            progress,
            extra,
            state.attempts,
            state.stall_count,
            state.priority,
            state.lifo,
            state.run_at.map(|at| at.0),
        ];
        self.statements.run(PUT_STATE, values).map(drop)
    }

    pub(super) fn put_delivered(&mut self, at: Timestamp, jobs: &[Generation]) -> Result<(), StoreError> {
        let generations = json(&mut self.scratch.first, &jobs);
        self.statements.run(PUT_DELIVERED_LIST, params![row_id(jobs[0].0), at.0, generations]).map(drop)
    }

    fn update_payload(&mut self, job: &Job) -> Result<(), StoreError> {
        let values = params![row_id(job.generation.0), payload(&job.data), signed(job.fingerprint)];
        if self.statements.run(UPDATE_PAYLOAD, values)? == 1 {
            self.chunks.release(job.generation);
            return Ok(());
        }
        // Only another program can have deleted the row. Continuing would silently lose the job at the next start.
        let what = format!("table jobs, row {}: the row is missing from the database", job.generation.0);
        Err(StoreError::Corrupt { operation: WRITE, file: self.statements.file.to_owned(), what })
    }

    fn put_result(&mut self, generation: Generation, result: &Blob, new_job: bool) -> Result<(), StoreError> {
        match payload(result) {
            Some(bytes) => self.run(PUT_RESULT, params![row_id(generation.0), bytes]).map(drop),
            None if new_job => Ok(()),
            None => self.run(DELETE_RESULT, params![row_id(generation.0)]).map(drop),
        }
    }

    pub(super) fn delete_job(&mut self, key: Generation, keep_result: bool) -> Result<(), StoreError> {
        self.chunks.release(key);
        let generation = row_id(key.0);
        let result = (!keep_result).then_some(DELETE_RESULT);
        for statement in [DELETE_JOB, DELETE_STATE].into_iter().chain(result) {
            self.run(statement, params![generation])?;
        }
        Ok(())
    }
}

fn payload(blob: &Blob) -> Option<&[u8]> {
    match blob {
        Blob::InMemory(bytes) => Some(bytes),
        Blob::Absent => None,
        Blob::OnDisk => {
            debug_assert!(false, "bytes that are only in the file are never given to be written");
            None
        }
    }
}

/// Reinterprets the 64 bits as signed, because SQLite has no unsigned integers.
fn signed(fingerprint: u64) -> i64 {
    fingerprint.cast_signed()
}
