//! Starts and removes the sample application, which runs on the local broker's bunqueue queues.

mod application;
mod script;

use crate::query::core_access::{broker_error, execute, read_core};
use crate::server::LocalServer;
use application::Application;
use onceover_broker::add_log::sample_jobs::{SAMPLE_PREFIX, is_sample_queue, sample_jobs};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand, PlannedChange, PlannedJob};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::settings::QueueSettings;
use onceover_views::api::result::{Outcome, done};
use onceover_views::api::view::{ApiError, ApiErrorCode, DemoView};
use onceover_views::text::words::code;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

/// Clones share one application.
#[derive(Clone, Default)]
pub struct Demo {
    /// Locked for a whole start or removal.
    task: Arc<tokio::sync::Mutex<Option<Task>>>,
    status: Arc<Mutex<Option<Status>>>,
    /// The queues of earlier runs, whose names the engine remembers for a while.
    removed: Arc<Mutex<BTreeSet<String>>>,
}

struct Task {
    /// Dropping it stops the application.
    stop: oneshot::Sender<()>,
    handle: JoinHandle<()>,
}

#[derive(Clone)]
struct Status {
    /// The database that the application was started on.
    data_id: String,
    is_running: bool,
    error: Option<String>,
}

impl Demo {
    pub async fn view(&self, broker: &BrokerHandle) -> Option<DemoView> {
        let queues = read_core(broker, sample_queues).await.ok()?;
        match self.status.lock().clone() {
            Some(Status { data_id, is_running, error }) if data_id == broker.data_id() => {
                Some(DemoView { is_running, queues, error })
            }
            _ if queues.is_empty() => None,
            _ => Some(DemoView { is_running: false, queues, error: None }),
        }
    }

    pub async fn start(&self, server: &LocalServer) -> Outcome {
        let broker = server.broker();
        let mut task = self.task.lock().await;
        self.clear(broker, task.take()).await?;
        let removed = self.removed.lock().clone();
        let mut queues = Vec::new();
        for name in script::QUEUES {
            queues.push(unused_name(server, name, &removed).await?.into());
        }
        let application = Application::new(broker.clone(), queues);
        *self.status.lock() = Some(Status { data_id: broker.data_id(), is_running: true, error: None });
        let (stop, stopped) = oneshot::channel();
        let status = Arc::clone(&self.status);
        let notifier = broker.clone();
        let handle = broker.start_task(async move {
            let result = application.run(stopped).await;
            if let Some(status) = status.lock().as_mut() {
                status.is_running = false;
                status.error = result.err().map(|error| error.message);
            }
            notifier.notify_external_change();
        });
        *task = Some(Task { stop, handle });
        Ok(done("Started the demo.".to_owned()))
    }

    pub async fn remove(&self, broker: &BrokerHandle) -> Outcome {
        let mut task = self.task.lock().await;
        let mut message = "Removed the demo.".to_owned();
        for queue in self.clear(broker, task.take()).await? {
            message += &format!(" Kept the queue {}, which has other jobs or keys.", code(&queue));
        }
        Ok(done(message))
    }

    /// Stops the application and removes its data. Returns the queues that were kept.
    async fn clear(&self, broker: &BrokerHandle, task: Option<Task>) -> Result<Vec<String>, ApiError> {
        if let Some(Task { stop, handle }) = task {
            drop(stop);
            // The task fails only if the broker has stopped, which the next request reports.
            let _ = handle.await;
        }
        let queues = read_core(broker, sample_queues).await?;
        // The jobs go last, so that a removal that a crash interrupts is offered again.
        broker.forget_samples().map_err(|error| broker_error(broker, &error))?;
        let mut kept = Vec::new();
        for queue in queues {
            if remove_queue(broker, queue.as_str().into()).await? {
                self.removed.lock().insert(queue);
            } else {
                kept.push(queue);
            }
        }
        *self.status.lock() = None;
        // Drops the counts that were made during the removal, and refreshes the UI.
        broker.forget_samples().map_err(|error| broker_error(broker, &error))?;
        Ok(kept)
    }
}

fn sample_queues(core: &CoreView<'_>) -> Vec<String> {
    let names = core.engine.queues().into_iter().map(|queue| queue.name);
    names.filter(|name| is_sample_queue(core.engine, name, core.now)).map(|name| name.to_string()).collect()
}

/// Returns a name that no queue, rule, worker or schedule uses.
async fn unused_name(server: &LocalServer, base: &str, removed: &BTreeSet<String>) -> Result<String, ApiError> {
    let mut name = format!("{SAMPLE_PREFIX}{base}");
    for number in 2_u64.. {
        let queue: Arc<str> = name.as_str().into();
        let was_sample = removed.contains(&name);
        let is_used = read_core(server.broker(), move |core| {
            core.engine.lists_queue(&queue)
                || core
                    .engine
                    .settings_of(&queue)
                    .is_some_and(|settings| !was_sample || *settings != QueueSettings::default())
                || core.engine.workers().any(|worker| worker.queues.contains(&queue))
                || core.engine.schedules().any(|schedule| schedule.rule.spec.queue == queue)
        });
        // The name of a BullMQ queue resolves to another ID.
        if !is_used.await? && server.resolve(&name).await.is_ok_and(|id| id == name) {
            break;
        }
        name = format!("{SAMPLE_PREFIX}{base}-{number}");
    }
    Ok(name)
}

/// What is left of the application in one queue.
struct Remains {
    /// The sample jobs that can be removed.
    jobs: Vec<PlannedJob>,
    /// The sample jobs with a deferred add, which only the user can have sent. Failing them turns that add into a job.
    deferring: Vec<PlannedJob>,
    /// Whether the queue has no jobs or keys at all.
    is_empty: bool,
}

fn remains(core: &CoreView<'_>, name: &Arc<str>) -> Remains {
    let has_keys = core.engine.queues().iter().any(|queue| queue.name == *name && queue.keys > 0);
    let is_empty = !has_keys && core.engine.listed_len(Some(name), None) == 0;
    let mut remains = Remains { jobs: Vec::new(), deferring: Vec::new(), is_empty };
    for job in sample_jobs(core.engine, name, core.now) {
        let planned = |version| PlannedJob { generation: job.generation, version, may_affect_flow: true };
        if job.has_deferred_add() {
            remains.deferring.push(planned(job.version(core.now)));
        } else {
            remains.jobs.push(planned(job.content_version(core.now)));
        }
    }
    remains
}

/// Removes a queue's sample jobs, and then the queue if nothing else is in it. Returns whether the queue is gone.
async fn remove_queue(broker: &BrokerHandle, queue: Arc<str>) -> Result<bool, ApiError> {
    // A job that changes after it was read is skipped, and needs another round.
    loop {
        let name = Arc::clone(&queue);
        let Remains { jobs, deferring, is_empty } = read_core(broker, move |core| remains(core, &name)).await?;
        // The other sample jobs go first, because one of them may hold a deferred add's key.
        if jobs.is_empty() && !deferring.is_empty() {
            let failure = JobCommand::ApplyPlan { change: PlannedChange::Fail, jobs: deferring };
            if matches!(send(broker, Command::Job(failure)).await?, Reply::Cleaned(failed) if !failed.is_empty()) {
                continue;
            }
        }
        if jobs.is_empty() && !is_empty {
            return Ok(false);
        }
        let change = PlannedChange::Obliterate { queue: Arc::clone(&queue) };
        send(broker, Command::Job(JobCommand::ApplyPlan { change, jobs })).await?;
        if is_empty {
            return Ok(true);
        }
    }
}

/// Runs a command, and treats a rejection as an error.
async fn send(broker: &BrokerHandle, command: Command) -> Result<Reply, ApiError> {
    execute(broker, command).await?.map_err(|reason| ApiError::new(ApiErrorCode::Refused, reason))
}
