//! Saves what an add replaces, for the adds that are sent and answered like a client's: those of a run, and the HTTP API's replay.

use crate::query::core_access::read_core;
use crate::query::local_key;
use onceover_actions::saved::text::receipt_warning;
use onceover_activity::saved::Archive;
use onceover_backend::saved::{CopyStore, Saved, named_job, with_store};
use onceover_backend::{AddRequest, BoxFuture, Guarded, Job, JobState, Outcome};
use onceover_backend_bunqueue::Push;
use onceover_broker::load::run::{RunConnection, RunSaver};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::rejection::Rejection;
use onceover_engine::model::job::{Job as EngineJob, StoredState};
use onceover_engine::model::job_spec::Add;
use onceover_views::text::words::backend_state;
use parking_lot::Mutex;
use serde_json::Value;
use std::io;
use std::sync::Arc;

/// How often an add is tried while other clients keep changing the work that it would delete.
const ATTEMPTS_MAX: u32 = 100;

/// Where the copies go.
pub struct AddSaver {
    pub broker: BrokerHandle,
    pub backend: Guarded,
    pub archive: Arc<Archive>,
    /// Held from the prediction until the response, so that two adds do not both expect to replace the same job.
    pub replacing: Arc<tokio::sync::Mutex<()>>,
}

/// An add that can be sent any number of times.
pub struct SavingAdd {
    saver: AddSaver,
    request: AddRequest,
    pub add: Add,
    /// The version of the failed job that is saved for a deferred add, so that a run saves it only once.
    saved_version: Mutex<Option<String>>,
}

impl SavingAdd {
    pub(crate) fn new(saver: AddSaver, request: AddRequest) -> onceover_backend::Result<SavingAdd> {
        Ok(SavingAdd { saver, add: Push::from(&request).decode()?, request, saved_version: Mutex::default() })
    }

    /// Calls `send`, which must send this add with the given `mayDelete`. Returns the response, and a warning if the add deleted a job
    /// that has no copy.
    pub async fn send<'a, T, E>(
        &self,
        send: impl Fn(Option<Vec<String>>) -> BoxFuture<'a, Result<T, E>>,
        to_json: fn(&T) -> Value,
    ) -> Result<(T, Option<String>), E> {
        let AddSaver { broker, backend, archive, replacing } = &self.saver;
        let add = broker.apply_rule(self.add.clone());
        let repeats = add.spec.rare.as_ref().is_some_and(|rare| rare.repeat.is_some());
        let can_delete = add.spec.dedup.replace || add.spec.dedup.keep_last || add.custom_id.is_some() || repeats;
        if !can_delete || archive.retention().is_none() {
            return Ok((send(None).await?, None));
        }
        let _replacing = replacing.lock().await;
        archive.begin_add();
        let freeing = with_store(archive.clone(), backend.free_id_of_deferred_add(&self.request));
        // A failed job that cannot be removed now is saved below.
        let _ = Box::pin(freeing).await;
        let mut attempts = 0;
        loop {
            attempts += 1;
            let add = broker.apply_rule(self.add.clone());
            // If the broker has stopped, the response says so.
            let Deletions { mut jobs, versions, failed } =
                read_core(broker, move |core| deletions(core, &add)).await.unwrap_or_default();
            let failed = failed.filter(|(_, version)| self.saved_version.lock().as_ref() != Some(version));
            let (failed, failed_version) = failed.unzip();
            jobs.extend(failed);
            let saved = with_store(archive.clone(), backend.save_before_command(&mut jobs)).await;
            let response = send(Some(versions)).await?;
            let json = to_json(&response);
            let saved = match saved {
                Ok(saved) => saved,
                Err(error) => return Ok((response, Some(error.message))),
            };
            let outcomes: Vec<Outcome> = jobs.iter().map(|job| outcome(job, &json, &saved)).collect();
            saved.settle(Ok(&outcomes[..]));
            if let Some(id) = json["id"].as_str().filter(|_| json["replaced"].is_string() && !jobs.is_empty())
                && let Some(successor) = backend.job_digest(&self.request.queue, id).await
            {
                archive.finish_add(&successor);
            }
            if json["duplicate"] == "keepLast" && failed_version.is_some() {
                *self.saved_version.lock() = failed_version;
            }
            if attempts == ATTEMPTS_MAX || json["error"] != Rejection::UnexpectedDeletion.to_string().as_str() {
                return Ok((response, receipt_warning(&archive.receipt())));
            }
        }
    }
}

impl RunSaver for SavingAdd {
    fn save_and_send<'a>(
        &'a self,
        command: &'a [u8],
        connection: &'a RunConnection,
    ) -> BoxFuture<'a, io::Result<(Value, Option<String>)>> {
        let send = move |may_delete: Option<Vec<String>>| -> BoxFuture<'a, io::Result<Value>> {
            let Some(versions) = may_delete else { return Box::pin(connection.call(command)) };
            let mut push = Push::from(&self.request);
            push.fields["mayDelete"] = versions.into();
            Box::pin(async move { connection.call(&push.encode()).await })
        };
        Box::pin(self.send(send, Value::clone))
    }
}

/// The work that an add would delete.
#[derive(Default)]
struct Deletions {
    /// The rows that need copies. See [`onceover_backend::Deletions`].
    jobs: Vec<Job>,
    /// The versions of all that work.
    versions: Vec<String>,
    /// Another job that the add deletes later if it is deferred, with its version.
    failed: Option<(Job, String)>,
}

fn deletions(core: &CoreView<'_>, add: &Add) -> Deletions {
    let mut found = Deletions::default();
    for job in core.engine.deleted_by(core.now, add) {
        found.versions.push(job.work_version(core.now));
        if !is_identical(core, job, add) {
            found.jobs.push(row(core, job));
        }
    }
    if add.spec.dedup.keep_last
        && let Some(job) = add.custom_id.as_ref().and_then(|id| core.engine.job_by_id(id))
        && let job_row = row(core, job)
        && job_row.state == JobState::Failed
        && found.jobs.iter().all(|listed| listed.id != job_row.id)
    {
        found.failed = Some((job_row, job.work_version(core.now)));
    }
    found
}

fn row(core: &CoreView<'_>, job: &EngineJob) -> Job {
    let state = (job.state != StoredState::Active).then(|| job.state_name(core.now));
    let mut row = named_job(&local_key::queue(&job.spec.queue), &job.id.to_string(), backend_state(state));
    row.links.has_deferred_add = job.has_deferred_add();
    row
}

/// Returns whether the add has the payload and options of the work that it replaces. A run would otherwise fill the file with copies of
/// its own adds.
fn is_identical(core: &CoreView<'_>, job: &EngineJob, add: &Add) -> bool {
    if let Some(deferred) = job.rare().and_then(|rare| rare.deferred_add.as_deref()) {
        return job.state == StoredState::Active && deferred == add;
    }
    let has_not_run = job.is_live() && job.attempts == 0;
    has_not_run && !job.has_custom_id && job.spec == add.spec && core.payload_of(job).is_ok_and(|data| data == add.data)
}

/// Reads from an add's response whether one of its [`deletions`] has happened.
fn outcome(job: &Job, response: &Value, saved: &Saved) -> Outcome {
    if job.state == JobState::Failed && response["duplicate"] == "keepLast" {
        return saved.defer_deletion(job, response["id"].as_str().unwrap_or_default());
    }
    let is_deleted = match job.state {
        JobState::Gone => response["duplicate"] == "keepLast" && response["id"] == job.id,
        JobState::Failed => response["ok"] == true && response["duplicate"].is_null(),
        _ => response["replaced"] == job.id,
    };
    if is_deleted { Outcome::Applied } else { Outcome::Stale }
}
