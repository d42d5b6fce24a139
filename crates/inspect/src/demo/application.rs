//! The sample application: sends the script's adds, and runs their jobs with one worker.

use super::script::{self, ScriptedAdd};
use super::send;
use crate::query::core_access::{execute, read_core};
use onceover_broker::add_log::sample_jobs::{SAMPLE_TAG, is_sample, sample_jobs};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::worker_command::{Ack, Claim, Fail, Pull, WorkerInfo};
use onceover_engine::model::job_spec::Add;
use onceover_engine::model::job_state::JobState;
use onceover_engine::time::Millis;
use onceover_views::api::result::bad_request;
use onceover_views::api::view::ApiError;
use onceover_views::{compose, payload};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

const LIFETIME: Millis = Millis(180_000);
/// The producers stop earlier than the worker, so that no job is left waiting.
const PRODUCING_TIME: Millis = Millis(155_000);
const TICK: Duration = Duration::from_secs(1);
const PUBLISH_SECONDS: u32 = 3;
const WORKER: &str = "onceover-sample-worker";

pub struct Application {
    broker: BrokerHandle,
    /// The names of [`script::QUEUES`] on this broker.
    queues: Vec<Arc<str>>,
    /// Counts ticks instead of reading a clock, so that a busy machine keeps the order of events.
    second: u32,
    active: Vec<ActiveJob>,
}

struct ActiveJob {
    claim: Claim,
    ends_at_second: u32,
    fails: bool,
}

impl Application {
    pub fn new(broker: BrokerHandle, queues: Vec<Arc<str>>) -> Application {
        Application { broker, queues, second: 0, active: Vec::new() }
    }

    /// Runs until its time is up, the sender of `stop` is dropped, or the database is replaced.
    pub async fn run(mut self, mut stop: oneshot::Receiver<()>) -> Result<(), ApiError> {
        let started_at = self.broker.now();
        let data_id = self.broker.data_id();
        let mut result = Ok(());
        while result.is_ok() && self.broker.data_id() == data_id {
            let age = self.broker.now().since(started_at).max(Millis(i64::from(self.second) * 1_000));
            if age >= LIFETIME {
                break;
            }
            result = self.tick(age < PRODUCING_TIME).await;
            if tokio::time::timeout(TICK, &mut stop).await.is_ok() {
                break;
            }
        }
        self.finish_jobs(u32::MAX).await?;
        // A replaced database no longer knows the worker.
        let _ = execute(&self.broker, Command::UnregisterWorker { id: WORKER.to_owned() }).await?;
        result
    }

    async fn tick(&mut self, is_producing: bool) -> Result<(), ApiError> {
        // Registering again serves as the heartbeat.
        send(&self.broker, Command::RegisterWorker(self.worker_info())).await?;
        self.finish_jobs(self.second).await?;
        if is_producing {
            for add in script::adds_at(self.second) {
                self.add(add).await?;
            }
        }
        for queue in self.queues.clone() {
            self.pull(queue).await?;
        }
        self.second += 1;
        Ok(())
    }

    fn worker_info(&self) -> WorkerInfo {
        WorkerInfo {
            worker_id: Some(WORKER.to_owned()),
            name: WORKER.to_owned(),
            queues: self.queues.clone(),
            concurrency: script::QUEUES.len() as u32,
            hostname: "localhost".to_owned(),
            pid: std::process::id().into(),
            started_at: None,
        }
    }

    async fn add(&self, scripted: ScriptedAdd) -> Result<(), ApiError> {
        let queue = Arc::clone(&self.queues[scripted.queue]);
        let mut new = scripted.add;
        new.queue = queue.to_string();
        new.tags = vec![SAMPLE_TAG.to_owned()];
        if scripted.waits_for_export {
            let export = read_core(&self.broker, move |core| {
                Some(core.engine.key(&queue, script::EXPORT, core.now)?.owner_id.to_string())
            });
            new.depends_on.extend(export.await?);
        }
        let data = payload::parse(&scripted.payload.to_string(), None).expect("serialized JSON is valid");
        let add = compose::send::add(&new, Some(&data)).map_err(|invalid| bad_request(&invalid.message))?;
        let checked = add.clone();
        let reply = self
            .broker
            .execute_if(Command::Push { add, replay_of: None }, move |core| !would_replace_user_work(core, &checked));
        // A rejected add is a result like any other, and the add log explains it.
        reply.await.map(drop).map_err(|error| super::broker_error(&self.broker, &error))
    }

    /// Takes the next job, unless the queue has a waiting job that is not a sample. Such a job is for the user's own worker.
    async fn pull(&mut self, queue: Arc<str>) -> Result<(), ApiError> {
        let name = Arc::clone(&queue);
        let has_only_samples = read_core(&self.broker, move |core| {
            let counts = core.engine.counts(Some(&name));
            let mut ready = sample_jobs(core.engine, &name, core.now);
            ready.retain(|job| matches!(job.state_name(core.now), JobState::Waiting | JobState::Prioritized));
            !ready.is_empty() && ready.len() as u64 == counts.waiting + counts.prioritized
        });
        if !has_only_samples.await? {
            return Ok(());
        }
        let owner = Some(WORKER.into());
        let lock_ttl = Millis(30_000);
        let pull =
            Pull { queue, count: 1, bulk: false, timeout: Millis(0), owner, lock_ttl, detach: false, group: None };
        let Reply::Pulled { job: Some(delivered), .. } = send(&self.broker, Command::Pull(pull)).await? else {
            return Ok(());
        };
        let spec = &delivered.record.job.spec;
        let claim = Claim { id: delivered.record.job.id.clone(), token: delivered.token.clone() };
        if !is_sample(spec) {
            // The job was added after the check above.
            return send(&self.broker, Command::Job(JobCommand::MoveToWait { claim })).await.map(drop);
        }
        let seconds = if *spec.name == *script::PUBLISH { PUBLISH_SECONDS } else { 1 };
        // A retry of the export succeeds.
        let fails = *spec.name == *script::EXPORT && self.second == 0;
        self.active.push(ActiveJob { claim, ends_at_second: self.second + seconds, fails });
        Ok(())
    }

    async fn finish_jobs(&mut self, second: u32) -> Result<(), ApiError> {
        while let Some(index) = self.active.iter().position(|job| job.ends_at_second <= second) {
            let ActiveJob { claim: Claim { id, token }, fails, .. } = self.active.remove(index);
            let command = if fails {
                let error = Some("The sales database did not respond".to_owned());
                Command::Fail(Fail { id, token, error, unrecoverable: true, stack: Vec::new(), remove: false })
            } else {
                Command::Ack(Ack { id, token, result: None, remove: false })
            };
            // The user may have removed or failed the job.
            let _ = execute(&self.broker, command).await?;
        }
        Ok(())
    }
}

fn would_replace_user_work(core: &CoreView<'_>, add: &Add) -> bool {
    let key = add.dedup_key.as_deref().and_then(|key| core.engine.key(&add.spec.queue, key, core.now));
    let owner = key.and_then(|key| core.engine.job_by_generation(key.owner));
    add.spec.dedup.replace && owner.is_some_and(|job| !is_sample(&job.spec) || job.has_deferred_add())
}
