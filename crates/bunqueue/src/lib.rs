//! The backend for a bunqueue server. bunqueue has no key list and no add log, and its response to an add has only a job ID, so
//! this crate derives keys and decisions from jobs and events.

mod add;
mod background;
mod keys;
mod live;

use crate::background::Background;
use crate::keys::KeyPages;
use crate::live::LiveAdds;
use onceover_backend::{
    Add, AddResult, AddsMode, Backend, Capabilities, Capability, CleanBatch, Cleaned, Cleanup, Error, ErrorKind,
    IdentityCheck, Job, JobAction, JobChange, JobDetail, JobField, JobLinks, JobsQuery, Key, NewJob, Outcome, Pages,
    Queue, QueueName, QueuePolicy, QueueUpdate, Schedule, System, Writer, async_trait,
};
use onceover_client::{Client, DEPENDENCIES_MAX, protocol_capabilities, single_page};
use std::sync::Arc;

const NO_ADD_LOG: &str =
    "bunqueue has no add log. It reports decisions only to live subscribers, and never reports extended TTLs.";
const CLEANS_ALL_STATES: &str = "bunqueue cleans waiting, prioritized and delayed jobs only all together. Use `onceoverd remove \
    --state STATE --all` instead.";

/// A connection to a bunqueue server.
pub struct Bunqueue {
    client: Client,
    /// Key scans and bulk changes can wait a minute for the rate limit, so each has a connection that other requests do not use.
    scan_client: Client,
    bulk_client: Client,
}

impl Bunqueue {
    pub fn new(client: Client) -> Bunqueue {
        Bunqueue { scan_client: client.with_own_connection(), bulk_client: client.with_own_connection(), client }
    }

    fn client_for_change(&self, items: usize) -> &Client {
        if items > 1 { &self.bulk_client } else { &self.client }
    }
}

#[async_trait]
impl Backend for Bunqueue {
    fn title(&self) -> &str {
        self.client.title()
    }

    fn system(&self) -> System {
        System::Bunqueue
    }

    fn warnings(&self) -> Vec<String> {
        vec!["bunqueue does not report when a key's TTL is extended, so keys may be held longer than shown.".to_owned()]
    }

    fn capabilities(&self) -> Capabilities {
        protocol_capabilities()
            .without(Capability::PastAdds, NO_ADD_LOG)
            .without(Capability::CleanUnfinished, CLEANS_ALL_STATES)
            .without(Capability::AddClient, "bunqueue does not report which client sent an add.")
            .without(Capability::DuplicatePayloads, "bunqueue does not store the payloads of duplicates.")
    }

    async fn policy(&self, queue: &str) -> Result<QueuePolicy, Error> {
        Ok(QueuePolicy {
            queue: onceover_client::parse::queue(queue),
            system: System::Bunqueue,
            rule: None,
            doubts: Vec::new(),
        })
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        Box::new(Background::new(Box::new(KeyPages::new(&self.scan_client, queue))))
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        keys::find(&self.client, queue, key, DEPENDENCIES_MAX).await
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
        keys::refresh(&self.client, keys).await
    }

    async fn job_id(&self, _queue: &str, id: &str) -> Result<Option<Key>, Error> {
        self.client.job_id(id, DEPENDENCIES_MAX).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        match mode {
            AddsMode::Past => single_page(|| async { Err(Error::new(ErrorKind::Forbidden, NO_ADD_LOG)) }),
            AddsMode::Live | AddsMode::Capture => Box::new(LiveAdds::new(&self.client, queue)),
        }
    }

    async fn check_add(&self, queue: &QueueName, job: &NewJob) -> Result<(), Error> {
        self.client.add_command(queue, job).map(drop)
    }

    async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>, Error> {
        self.client.job_links(jobs, actions).await
    }

    async fn now(&self) -> Result<i64, Error> {
        self.client.now().await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.client.queues()
    }

    fn watch_queues(&self) -> Box<dyn Pages<QueueUpdate>> {
        self.client.watch_queues()
    }

    async fn queue(&self, queue: &str) -> Result<Queue, Error> {
        self.client.queue(queue).await
    }

    async fn has_queue(&self, queue: &str) -> Result<bool, Error> {
        self.client.has_queue(queue).await
    }

    async fn known_queues(&self) -> Result<Vec<QueueName>, Error> {
        self.client.queue_names(None).await
    }

    fn old_jobs(&self, queue: &QueueName, cleanup: Cleanup) -> Box<dyn Pages<Job>> {
        self.bulk_client.old_jobs(queue, cleanup)
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        self.client.jobs(query)
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>, Error> {
        self.client.job(queue, id, &[]).await
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>, Error> {
        self.client.job(queue, id, fields).await
    }

    async fn related_job(&self, id: &str) -> Result<Option<JobDetail>, Error> {
        self.client.detail(id).await
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.client.schedules(queue)
    }
}

#[async_trait]
impl Writer for Bunqueue {
    fn identity(&self) -> Arc<IdentityCheck> {
        self.client.identity()
    }

    async fn release(&self, keys: &[Key], _drop_deferred: bool) -> Result<Vec<Outcome>, Error> {
        let mut outcomes = Vec::with_capacity(keys.len());
        let result = async {
            for key in keys {
                if let Some(owner) = &key.owner {
                    // A cached owner would hide that its ID was reused.
                    self.client.evict(&owner.id);
                }
                let current = keys::find(&self.client, &key.queue.name, &key.key, 0).await?;
                outcomes.push(self.client.release(key, current).await?);
            }
            Ok(())
        };
        let result = result.await;
        Outcome::complete(outcomes, keys.len(), result)
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        self.client_for_change(jobs.len()).change_jobs(jobs, change).await
    }

    async fn replay(&self, job: &Job, data: Option<&str>, replace: bool) -> Result<AddResult, Error> {
        add::send(&self.client, &self.client.replay_command(job, data, replace).await?).await
    }

    async fn edit_data(&self, job: &Job, data: &str) -> Result<Outcome, Error> {
        self.client.edit_data(job, data).await
    }

    async fn add(&self, queue: &QueueName, job: &NewJob) -> Result<AddResult, Error> {
        add::send(&self.client, &self.client.add_command(queue, job)?).await
    }

    async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<(), Error> {
        self.client.set_paused(queue, is_paused).await
    }

    async fn clean(&self, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
        self.bulk_client.clean(batch).await
    }
}
