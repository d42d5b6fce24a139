//! Saves what an add replaces, for the adds that are sent and answered like a client's: those of a run, and the HTTP API's replay.

use crate::query::core_access::read_core;
use onceover_actions::saved::text::unsaved_warning;
use onceover_activity::saved::Archive;
use onceover_backend::saved::with_store;
use onceover_backend::{AddEdits, AddRequest, BoxFuture, Deletions, Guarded, Job, JobState, Outcome};
use onceover_backend_bunqueue::Push;
use onceover_broker::BrokerHandle;
use onceover_broker::load::run::RunSaver;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::Add;
use serde_json::Value;
use std::io;
use std::sync::Arc;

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

    /// Awaits `send`, which must send this add. Returns its response, and a warning if the add deleted a job that has no copy.
    pub async fn send<T, E>(
        &self,
        send: BoxFuture<'_, Result<T, E>>,
        to_json: fn(&T) -> Value,
    ) -> Result<(T, Option<String>), E> {
        let AddSaver { broker, backend, archive, replacing } = &self.saver;
        let add = broker.apply_rule(self.add.clone());
        if !(add.spec.dedup.replace || add.spec.dedup.keep_last || add.custom_id.is_some()) {
            return Ok((send.await?, None));
        }
        let _replacing = replacing.lock().await;
        // An add that cannot be planned will be rejected, and its response says why.
        let predicted: Vec<Job> = match backend.plan_request(&self.request, &AddEdits::default()).await {
            Ok(plan) => plan.deletions().collect(),
            Err(_) => Vec::new(),
        };
        let mut jobs = Vec::new();
        for job in &predicted {
            if !is_identical(broker, job, add.clone()).await {
                jobs.push(job.clone());
            }
        }
        let saved = with_store(archive.clone(), backend.save_before_command(&mut jobs)).await;
        let response = send.await?;
        let json = to_json(&response);
        let outcomes: Vec<Outcome> = jobs.iter().map(|job| outcome(job, &json)).collect();
        match saved {
            Ok(saved) => saved.settle(Ok(&outcomes[..])),
            Err(error) => return Ok((response, Some(error.message))),
        }
        let warning = match json["replaced"].as_str() {
            Some(id) if predicted.iter().all(|job| job.id != id) => {
                Some(format!("No copy was saved of job {id}, which took the key just before the add replaced it."))
            }
            _ => unsaved_warning(&archive.receipt()),
        };
        Ok((response, warning))
    }
}

impl RunSaver for SavingAdd {
    fn save_and_send<'a>(
        &'a self,
        send: BoxFuture<'a, io::Result<Value>>,
    ) -> BoxFuture<'a, io::Result<(Value, Option<String>)>> {
        Box::pin(self.send(send, Value::clone))
    }
}

/// Returns whether the add has the payload and options of the work that it replaces. A run would otherwise fill the file with copies of
/// its own adds.
async fn is_identical(broker: &BrokerHandle, replaced: &Job, add: Add) -> bool {
    let id = JobId::parse(&replaced.id);
    let is_deferred_add = replaced.state == JobState::Gone;
    let compared = read_core(broker, move |core| {
        let job = core.engine.job_by_id(&id)?;
        if let Some(deferred) = job.rare().and_then(|rare| rare.deferred_add.as_deref()) {
            return Some(is_deferred_add && *deferred == add);
        }
        let has_not_run = job.is_live() && job.attempts == 0;
        Some(has_not_run && !job.has_custom_id && job.spec == add.spec && core.payload_of(job).ok()? == add.data)
    });
    matches!(compared.await, Ok(Some(true)))
}

/// Reads from an add's response whether one of its [`Deletions`] has happened.
fn outcome(job: &Job, response: &Value) -> Outcome {
    let is_deleted = match job.state {
        JobState::Gone => response["duplicate"] == "keepLast",
        JobState::Failed => response["ok"] == true && response["duplicate"].is_null(),
        _ => response["replaced"] == job.id,
    };
    if is_deleted { Outcome::Applied } else { Outcome::Stale }
}
