//! Finds the stored job of a logged add after a crash, in the engine or among the rows of the Redis keyspace.

use crate::add_log::scripted::ScriptedAdd;
use crate::add_log::{AddEntry, AddLog};
use hashbrown::{HashMap, HashSet};
use onceover_backend::JobState;
use onceover_engine::Engine;
use onceover_engine::api::effects::{AttemptEvent, Transition};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Blob, StoredState};
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::job_state::JobState as EngineState;
use onceover_engine::model::key::DecisionCode;
use onceover_keyspace::{Bytes, Command, Keyspace, Reply, number};
use onceover_store::Storage;

/// A job as it was when the broker stopped.
pub(super) struct StoredJob {
    /// `Waiting` stands for any state before a run.
    pub state: JobState,
    /// The start of the last run.
    pub started_at: Option<i64>,
    /// The job has run at least this often.
    pub runs: u64,
    pub finished_at: Option<i64>,
    pub result: Option<Payload>,
    pub error: Option<String>,
    /// The payload, if it differs from the recorded one.
    pub edited_data: Option<Payload>,
}

pub(super) enum Found {
    Job(StoredJob),
    Removed,
    /// The stored data does not show what became of the add.
    Unclear,
}

pub(crate) struct StoredJobs<'a> {
    engine: &'a Engine,
    storage: &'a dyn Storage,
    /// The jobs that were active until the engine was loaded.
    interrupted: HashSet<Generation>,
    /// The Redis keys that the log refers to. `None` if they cannot be read.
    keyspace: Option<Keyspace>,
}

impl<'a> StoredJobs<'a> {
    pub(crate) fn read(
        engine: &'a Engine,
        storage: &'a dyn Storage,
        log: &AddLog,
        steps: &[AttemptEvent],
    ) -> StoredJobs<'a> {
        let stalls = steps.iter().filter(|step| matches!(step.change, Transition::Stalled));
        let interrupted = stalls.map(|step| step.generation).collect();
        StoredJobs { engine, storage, interrupted, keyspace: read_keys(storage, log) }
    }

    /// Returns `None` if the entry needs no comparison.
    pub(super) fn find(&mut self, log: &AddLog, entry: &AddEntry) -> Option<Found> {
        if entry.is_lost() || entry.removed_at().is_some() {
            return None;
        }
        let Some(add) = entry.scripted() else {
            return if entry.has_created_job() { self.engine_job(entry) } else { None };
        };
        let queue = self.keyspace.as_mut().map(|keyspace| RedisQueue { keyspace, add });
        if let Some(id) = entry.created_id() {
            if log.scripted_creator(&add.queue, &id).is_none_or(|newest| newest.seq != entry.seq) {
                return Some(Found::Removed);
            }
            return Some(queue.map_or(Found::Unclear, |mut queue| queue.job(entry, &id)));
        }
        if log.keyed.scripted.get(&add.queue, add.key.as_ref()?).deferred != entry.seq {
            return None;
        }
        let name = deferred_name(add)?;
        let data = queue.and_then(|mut queue| queue.field(&name, "data"));
        data.is_none_or(|data| !has_payload(entry, &data)).then_some(Found::Unclear)
    }

    fn engine_job(&self, entry: &AddEntry) -> Option<Found> {
        let generation = entry.decided()?.decision.generation?;
        let Some(job) = self.engine.job_by_generation(generation) else { return Some(Found::Removed) };
        let state = match job.state {
            _ if self.interrupted.contains(&generation) => JobState::Active,
            StoredState::Active => JobState::Active,
            StoredState::Completed => JobState::Completed,
            StoredState::Failed => JobState::Failed,
            StoredState::Queued | StoredState::Blocked => JobState::Waiting,
        };
        let finished_at = job.failure().map(|failure| failure.entered_at).or(job.completed_at).map(|at| at.0);
        let recorded_end = entry.record.as_ref().and_then(|record| record.finished_at);
        if state == JobState::Completed && recorded_end == finished_at {
            return None;
        }
        let data = match &job.data {
            Blob::InMemory(data) => Ok(Some(data.clone())),
            Blob::OnDisk => self.storage.payload(generation),
            Blob::Absent => Ok(None),
        };
        let Ok(data) = data else { return Some(Found::Unclear) };
        let mut starts = job.timeline();
        starts.retain(|step| step.state == EngineState::Active);
        Some(Found::Job(StoredJob {
            state,
            started_at: job.started_at.or(starts.last().map(|step| step.at)).map(|at| at.0),
            runs: starts.len() as u64,
            finished_at,
            result: if state == JobState::Completed { self.storage.result(generation).ok().flatten() } else { None },
            error: job.last_error().map(str::to_owned),
            edited_data: data.filter(|data| !has_payload(entry, data)),
        }))
    }
}

fn read_keys(storage: &dyn Storage, log: &AddLog) -> Option<Keyspace> {
    let mut wanted: HashMap<u8, HashSet<Vec<u8>>> = HashMap::new();
    let mut queues = HashSet::new();
    for entry in log.iter().filter(|entry| entry.removed_at().is_none()) {
        let Some(add) = entry.scripted() else { continue };
        let Some(name) = entry.created_id().or_else(|| deferred_name(add)) else { continue };
        let names = wanted.entry(add.database).or_default();
        names.insert(redis_key(add, &name));
        if queues.insert(&add.queue) {
            names.extend(["active", "completed", "failed"].map(|list| redis_key(add, list)));
        }
    }
    if wanted.is_empty() {
        return Some(Keyspace::default());
    }
    let rows = storage.load_keys(&|db, name| wanted.get(&db).is_some_and(|names| names.contains(name)));
    Keyspace::load(rows.ok()?).ok()
}

fn redis_key(add: &ScriptedAdd, name: &str) -> Vec<u8> {
    format!("{}:{name}", add.queue_name()).into_bytes()
}

/// Returns where BullMQ keeps the add within its queue, if the add was deferred.
fn deferred_name(add: &ScriptedAdd) -> Option<String> {
    let key = add.key.as_ref()?;
    matches!(add.decision?, DecisionCode::NextHeld | DecisionCode::NextUpdated).then(|| format!("dn:{key}"))
}

/// Compares a stored payload with as much of the latest one as the log has kept.
fn has_payload(entry: &AddEntry, stored: &[u8]) -> bool {
    if let Some(edited) = entry.record.as_ref().and_then(|record| record.edited_data.as_ref()) {
        return stored.len() == edited.len && edited.bytes.as_deref().is_none_or(|bytes| bytes == stored);
    }
    let kept = match entry.scripted() {
        Some(add) => add.data.as_ref().map(|data| data.known_text().as_bytes()),
        None => entry.decided().and_then(|record| record.add.data.as_deref()),
    };
    kept.is_none_or(|kept| stored.len() == entry.data_bytes && stored.starts_with(kept))
}

/// The queue of one add.
struct RedisQueue<'a> {
    keyspace: &'a mut Keyspace,
    add: &'a ScriptedAdd,
}

impl RedisQueue<'_> {
    fn read(&mut self, command: &str, name: &str, argument: &str) -> Reply {
        let key = redis_key(self.add, name);
        let args = [command.as_bytes(), key.as_slice(), argument.as_bytes()];
        Command::find(args[0]).map_or(Reply::Nil, |command| self.keyspace.execute(self.add.database, command, &args).0)
    }

    fn field(&mut self, name: &str, field: &str) -> Option<Bytes> {
        if let Reply::Bulk(value) = self.read("hget", name, field) { Some(value) } else { None }
    }

    fn number(&mut self, name: &str, field: &str) -> Option<i64> {
        number::integer(&self.field(name, field)?).ok()
    }

    fn state(&mut self, id: &str) -> JobState {
        for state in [JobState::Completed, JobState::Failed] {
            if matches!(self.read("zscore", state.as_str(), id), Reply::Double(_)) {
                return state;
            }
        }
        if matches!(self.read("lpos", "active", id), Reply::Integer(_)) { JobState::Active } else { JobState::Waiting }
    }

    fn job(&mut self, entry: &AddEntry, id: &str) -> Found {
        let Some(data) = self.field(id, "data") else { return Found::Removed };
        let is_edited = !has_payload(entry, &data);
        let started_at = self.number(id, "processedOn");
        let is_restarted =
            started_at.is_none() && entry.record.as_ref().is_some_and(|record| record.current_run().is_some());
        let has_custom_id = self.add.custom_id.is_some();
        let recorded = if entry.deferred_job().is_some() { None } else { self.add.job_timestamp };
        let is_unclear = match (recorded, self.number(id, "timestamp")) {
            (Some(recorded), Some(stored)) if recorded.get() != stored => return Found::Removed,
            // A program can give two jobs the same ID and the same timestamp.
            (Some(_), Some(_)) => has_custom_id && (is_edited || is_restarted),
            (_, stored) => is_edited || is_restarted || (has_custom_id && stored > Some(self.add.at.0)),
        };
        if is_unclear {
            return Found::Unclear;
        }
        Found::Job(StoredJob {
            state: self.state(id),
            started_at,
            runs: self.number(id, "ats").map_or(0, i64::unsigned_abs),
            finished_at: self.number(id, "finishedOn"),
            result: self.field(id, "returnvalue"),
            error: self.field(id, "failedReason").map(|error| String::from_utf8_lossy(&error).into_owned()),
            edited_data: is_edited.then_some(data),
        })
    }
}
