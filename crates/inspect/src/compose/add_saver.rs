//! Saves what an add replaces, for the adds that are sent and answered like a client's: those of a run, and the HTTP API's replay.

use crate::query::core_access::read_core;
use crate::query::local_key;
use onceover_actions::saved::text::receipt_warning;
use onceover_activity::saved::Archive;
use onceover_backend::saved::{CopyStore, named_job, with_store};
use onceover_backend::{AddRequest, BoxFuture, Guarded, Job, JobState, Outcome};
use onceover_backend_bunqueue::Push;
use onceover_broker::load::run::{RunConnection, RunSaver};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::rejection::Rejection;
use onceover_engine::model::job::{Job as EngineJob, StoredState};
use onceover_engine::model::job_spec::Add;
use onceover_views::text::words::backend_state;
use serde_json::Value;
use std::io;
use std::sync::Arc;

/// How often an add is tried while other clients keep changing the work that it would delete.
const ATTEMPTS_MAX: u32 = 100;

const ID_NOT_FREED: &str = "The add was deferred, and Onceover could not free its ID. If a failed job has that ID, it will be deleted without a copy.";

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
}

impl SavingAdd {
    pub(crate) fn new(saver: AddSaver, request: AddRequest) -> onceover_backend::Result<SavingAdd> {
        Ok(SavingAdd { saver, add: Push::from(&request).decode()?, request })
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
        let freeing = with_store(archive.clone(), backend.free_id_of_deferred_add(&self.request));
        let is_id_at_risk = Box::pin(freeing).await.is_err();
        let mut attempts = 0;
        loop {
            attempts += 1;
            let add = broker.apply_rule(self.add.clone());
            // If the broker has stopped, the response says so.
            let (mut jobs, versions) = read_core(broker, move |core| deletions(core, &add)).await.unwrap_or_default();
            let saved = with_store(archive.clone(), backend.save_before_command(&mut jobs)).await;
            let response = send(Some(versions)).await?;
            let json = to_json(&response);
            let outcomes: Vec<Outcome> = jobs.iter().map(|job| outcome(job, &json)).collect();
            match saved {
                Ok(saved) => saved.settle(Ok(&outcomes[..])),
                Err(error) => return Ok((response, Some(error.message))),
            }
            if attempts == ATTEMPTS_MAX || json["error"] != Rejection::UnexpectedDeletion.to_string().as_str() {
                let unsaved = (is_id_at_risk && json["duplicate"] == "keepLast").then(|| ID_NOT_FREED.to_owned());
                return Ok((response, receipt_warning(&archive.receipt()).or(unsaved)));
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

/// Returns the [`Deletions`](onceover_backend::Deletions) of an add that need copies, and the versions of all of them.
fn deletions(core: &CoreView<'_>, add: &Add) -> (Vec<Job>, Vec<String>) {
    let mut rows = Vec::new();
    let mut versions = Vec::new();
    for job in core.engine.deleted_by(core.now, add) {
        versions.push(job.work_version(core.now));
        if is_identical(core, job, add) {
            continue;
        }
        let state = (job.state != StoredState::Active).then(|| job.state_name(core.now));
        let mut row = named_job(&local_key::queue(&job.spec.queue), &job.id.to_string(), backend_state(state));
        row.links.has_deferred_add = job.has_deferred_add();
        rows.push(row);
    }
    (rows, versions)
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
fn outcome(job: &Job, response: &Value) -> Outcome {
    let is_deleted = match job.state {
        JobState::Gone => response["duplicate"] == "keepLast" && response["id"] == job.id,
        JobState::Failed => response["ok"] == true && response["duplicate"].is_null(),
        _ => response["replaced"] == job.id,
    };
    if is_deleted { Outcome::Applied } else { Outcome::Stale }
}
