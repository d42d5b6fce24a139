//! The local broker's bunqueue queues as a backend, so that the UI changes them through the same plans and previews as a connection.

mod add;
pub mod adds;
mod copies;
mod detail_source;
mod flows;
mod job;
mod jobs;
mod key;
mod keys;
mod purge;
mod queued;
mod requests;
mod row_source;
mod schedules;
pub mod side_effects;
pub mod single_job;

pub use row_source::CoreRows;

use crate::query::core_access::read_core;
use crate::query::{local_key, local_queue};
use onceover_backend::saved::{CopyRead, JobCopy};
use onceover_backend::{
    Add, AddEdits, AddRequest, AddResult, AddsMode, Backend, Capabilities, Capability, Error, ErrorKind, Failing,
    IdentityCheck, Job, JobAction, JobChange, JobDetail, JobLinks, JobsQuery, Key, ListedJob, ListedSchedule,
    LogSelection, OriginalAdd, Outcome, Pages, PreparedAdd, Purge, Queue, QueueName, QueuePolicy, Result, SetKeyTtl,
    System, Target, TwinSearch, Writer, async_trait,
};
use onceover_broker::{BrokerDown, BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, QueueCommand};
use onceover_engine::api::reply::Reply;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::JobId;
use std::sync::Arc;

/// Reads single items, and what a plan or a search for copies needs. The UI's lists come from the engine's indexes, and its payload edits have
/// MessagePack values that [`Writer`] cannot express.
pub struct CoreBackend(pub BrokerHandle);

const NOT_THROUGH_BACKEND: &str = "The local broker does not serve this request through its backend.";

fn unsupported() -> Error {
    Error::new(ErrorKind::Forbidden, NOT_THROUGH_BACKEND)
}

fn failure(message: String) -> Error {
    Error::new(ErrorKind::Other, message)
}

async fn read<T: Send + 'static>(
    broker: &BrokerHandle,
    query: impl FnOnce(&CoreView<'_>) -> T + Send + 'static,
) -> Result<T> {
    read_core(broker, query).await.map_err(|error| failure(error.message))
}

/// Executes a command whose rejection is an error.
async fn write(broker: &BrokerHandle, command: Command) -> Result<Reply> {
    match broker.execute(command).await.map_err(write_error)? {
        Reply::Rejected(reason) => Err(failure(format!("{reason}."))),
        reply => Ok(reply),
    }
}

/// A failed commit changes nothing, whereas a core that stops may have applied the command first.
fn write_error(error: BrokerDown) -> Error {
    match error {
        BrokerDown::Storage { message } => failure(format!("Storage error: {message}")),
        error => Error::new(ErrorKind::Unconfirmed, error.to_string()),
    }
}

#[async_trait]
impl Backend for CoreBackend {
    fn title(&self) -> &str {
        "this broker"
    }

    fn system(&self) -> System {
        System::Onceover
    }

    fn capabilities(&self) -> Capabilities {
        use Capability::{EditData, LiveAdds, LiveCapture, Requeue, Schedules};
        let missing = [EditData, LiveAdds, LiveCapture, Requeue, Schedules];
        missing.into_iter().fold(Capabilities::all(), |all, missing| all.without(missing, NOT_THROUGH_BACKEND))
    }

    async fn now(&self) -> Result<i64> {
        Ok(self.0.now().0)
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        Box::new(Failing(unsupported()))
    }

    async fn queue(&self, queue: &str) -> Result<Queue> {
        let name = queue.to_owned();
        let found = read(&self.0, move |core| local_queue::find(core, &name)).await?;
        found.ok_or_else(|| Error::new(ErrorKind::InvalidInput, format!("Queue {queue} was not found.")))
    }

    async fn has_queue(&self, queue: &str) -> Result<bool> {
        let name = queue.to_owned();
        read(&self.0, move |core| {
            core.engine.lists_queue(&name) || core.engine.schedules().any(|schedule| *schedule.rule.spec.queue == name)
        })
        .await
    }

    async fn known_queues(&self) -> Result<Vec<QueueName>> {
        read(&self.0, |core| core.engine.queues().iter().map(|queue| local_key::queue(&queue.name)).collect()).await
    }

    async fn policy(&self, queue: &str) -> Result<QueuePolicy> {
        let name = queue.to_owned();
        let rule =
            read(&self.0, move |core| core.engine.rule_of(&name).map(|rule| serde_json::json!(*rule).to_string()))
                .await?;
        Ok(QueuePolicy { queue: local_key::queue(queue), system: System::Onceover, rule, doubts: Vec::new() })
    }

    async fn job_id(&self, _queue: &str, id: &str) -> Result<Option<Key>> {
        let id = JobId::parse(id);
        read(&self.0, move |core| {
            let job = core.engine.job_by_id(&id).filter(|job| job.is_live())?;
            Some(local_key::job_id(core, job, &mut BlockerCache::default()))
        })
        .await
    }

    async fn load_add(&self, add: &Add) -> Result<Option<Add>> {
        adds::load(&self.0, add).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        match mode {
            AddsMode::Past => Box::new(adds::PastAdds::new(self.0.clone(), queue)),
            AddsMode::Live | AddsMode::Capture => Box::new(Failing(unsupported())),
        }
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>> {
        Ok(keys::find(&self.0, vec![(queue.to_owned(), key.to_owned())]).await?.pop().flatten())
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(queued::UnfinishedJobs::new(self.0.clone(), query))
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>> {
        Ok(job::find(&self.0, id).await?.filter(|found| found.job.queue.name == queue))
    }

    async fn flow_nodes(&self, names: &[String], _links_max: usize) -> Result<Vec<onceover_backend::FlowNode>> {
        flows::nodes(&self.0, names.to_vec()).await
    }

    async fn dependents(&self, names: &[String]) -> Result<Vec<Vec<String>>> {
        flows::dependents(&self.0, names.to_vec()).await
    }

    async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>> {
        jobs::read_links(&self.0, jobs, actions.to_vec()).await
    }

    async fn waiting_parents(&self, jobs: &[Job]) -> Result<Vec<Vec<onceover_backend::WaitingParent>>> {
        let mut found = Vec::with_capacity(jobs.len());
        for batch in jobs.chunks(onceover_backend::budget::BATCH_SIZE) {
            let ids: Vec<String> = batch.iter().map(|job| job.id.clone()).collect();
            found.extend(
                read(&self.0, move |core| Vec::from_iter(ids.iter().map(|id| jobs::waiting_parents(core, id)))).await?,
            );
        }
        Ok(found)
    }

    async fn find_twins(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<()> {
        *search = jobs::find_twins(&self.0, queue, std::mem::take(search)).await?;
        Ok(())
    }
}

#[async_trait]
impl Writer for CoreBackend {
    fn server_ids(&self) -> Vec<String> {
        vec![self.0.data_id()]
    }

    async fn payload_sizes(&self, jobs: &[Job]) -> Result<Vec<Result<u64>>> {
        copies::payload_sizes(&self.0, jobs).await
    }

    async fn read_copies(&self, jobs: &[Job]) -> Result<Vec<CopyRead>> {
        copies::read_jobs(&self.0, jobs).await
    }

    async fn read_deferred_add(&self, owner: &Job) -> CopyRead {
        copies::read_deferred_add(&self.0, owner).await
    }

    fn request_of_copy(&self, copy: &JobCopy, now: i64) -> Result<AddRequest> {
        Ok(onceover_backend_bunqueue::Push::request_of_copy(copy, now))
    }

    fn have_same_options(&self, a: &JobCopy, b: &JobCopy) -> bool {
        onceover_backend_bunqueue::Push::have_same_options(a, b)
    }

    fn identity(&self) -> Arc<IdentityCheck> {
        Arc::default()
    }

    /// A deferred add belongs to its active job here, so there is never an orphaned one to drop.
    async fn release(&self, keys: &[Key], _drop_deferred: bool) -> Result<Vec<Outcome>> {
        keys::release(&self.0, keys).await
    }

    async fn restore(&self, keys: &[Key]) -> Result<Vec<Outcome>> {
        keys::restore(&self.0, keys).await
    }

    async fn set_key_ttl(&self, change: &SetKeyTtl) -> Result<Outcome> {
        keys::set_ttl(&self.0, change).await
    }

    async fn change_targets(&self, targets: &[Target<Job>], change: JobChange) -> Result<Vec<Outcome>> {
        jobs::change(&self.0, targets, change).await
    }

    async fn remove_flow(&self, jobs: &[Job]) -> Result<Outcome> {
        flows::remove(&self.0, jobs).await
    }

    async fn logged_requests(&self, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>> {
        requests::logged(&self.0, selection).await
    }

    async fn rebuild_add(&self, job: &Job, _with_data: bool) -> Result<OriginalAdd> {
        requests::rebuild(&self.0, job).await
    }

    async fn schedule_template(&self, queue: &QueueName, id: &str) -> Result<OriginalAdd> {
        Ok(requests::template(&self.0, queue, id).await?.1)
    }

    async fn prepare_add(&self, base: &AddRequest, edits: &AddEdits) -> Result<PreparedAdd> {
        requests::prepare(&self.0, base, edits).await
    }

    async fn work_versions(&self, jobs: &[Job]) -> Result<Option<Vec<String>>> {
        copies::work_versions(&self.0, jobs).await.map(Some)
    }

    async fn add(&self, request: &AddRequest) -> Result<Option<AddResult>> {
        requests::send(&self.0, request).await
    }

    async fn add_flow(&self, adds: &[OriginalAdd], is_dry_run: bool) -> Result<Vec<AddResult>> {
        requests::send_flow(&self.0, adds, is_dry_run).await
    }

    async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<()> {
        let queue = Arc::from(&*queue.name);
        let command = if is_paused { QueueCommand::Pause { queue } } else { QueueCommand::Resume { queue } };
        write(&self.0, Command::Queue(command)).await.map(drop)
    }

    async fn listed_schedule(&self, queue: &QueueName, id: &str) -> Result<Option<ListedSchedule>> {
        schedules::listed(&self.0, queue, id).await
    }

    async fn delete_schedule(
        &self,
        queue: &QueueName,
        schedule: &ListedSchedule,
        _next_runs: &[Job],
    ) -> Result<Option<Outcome>> {
        schedules::delete(&self.0, queue, schedule).await.map(Some)
    }

    /// Lists no schedules, because bunqueue's schedules outlive their queue.
    async fn purge_targets(&self, queue: &QueueName, purge: Purge) -> Result<(Vec<ListedJob>, Vec<ListedSchedule>)> {
        Ok((purge::targets(&self.0, queue, purge).await?, Vec::new()))
    }

    async fn purge_jobs(&self, queue: &QueueName, purge: Purge, jobs: &[ListedJob]) -> Result<Vec<Outcome>> {
        purge::remove(&self.0, queue, purge, jobs).await
    }

    async fn delete_queue(&self, queue: &QueueName, purge: Purge) -> Result<Outcome> {
        purge::remove(&self.0, queue, purge, &[]).await?;
        let name = queue.name.clone();
        let left = read(&self.0, move |core| core.engine.listed_len(Some(&name), None)).await?;
        Ok(if left == 0 { Outcome::Applied } else { Outcome::Stale })
    }
}
