//! The backend for a remote Onceover server. Unlike bunqueue, Onceover lists its keys, keeps an add log, and reports each add's
//! decision in the response.

mod adds;
mod keys;
mod rules;

pub use rules::RuleClient;

use crate::adds::AddPages;
use crate::keys::KeyPages;
use onceover_backend::{
    Add, AddResult, AddsMode, Backend, Capabilities, CleanBatch, Cleaned, Cleanup, Decision, Error, IdentityCheck, Job,
    JobAction, JobChange, JobDetail, JobField, JobLinks, JobsQuery, Key, NewJob, Outcome, Pages, Queue, QueueName,
    QueuePolicy, QueueUpdate, Schedule, System, Writer, async_trait,
};
use onceover_client::{Client, DEPENDENCIES_MAX, Push, protocol_capabilities};
use std::sync::Arc;

const DEFERRED_ADD_STAYS: &str =
    "An Onceover broker stores a deferred add with its job, so a release cannot discard it. Remove the job instead.";

/// A connection to an Onceover server.
pub struct RemoteOnceover {
    client: Client,
}

impl RemoteOnceover {
    pub fn new(client: Client) -> RemoteOnceover {
        RemoteOnceover { client }
    }

    async fn send(&self, push: &Push) -> Result<AddResult, Error> {
        let response = self.client.push(push).await?;
        let decision = match response["duplicate"].as_str() {
            Some("jobId") => Decision::ExistingJobId,
            Some("extend") => Decision::Extended,
            Some("keepLast") => Decision::Deferred,
            Some(_) => Decision::ExistingKey,
            None if response["replaced"].is_null() => Decision::Created,
            None => Decision::Replaced,
        };
        Ok(AddResult { decision, job: response["id"].as_str().unwrap_or_default().to_owned() })
    }
}

#[async_trait]
impl Backend for RemoteOnceover {
    fn title(&self) -> &str {
        self.client.title()
    }

    fn system(&self) -> System {
        System::Onceover
    }

    fn capabilities(&self) -> Capabilities {
        protocol_capabilities()
    }

    async fn policy(&self, queue: &str) -> Result<QueuePolicy, Error> {
        let rule = RuleClient::new(self.client.clone()).rule(queue).await?.map(|rule| rule.to_string());
        Ok(QueuePolicy {
            queue: onceover_client::parse::queue(queue),
            system: System::Onceover,
            rule,
            doubts: Vec::new(),
        })
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        Box::new(KeyPages::new(&self.client, queue))
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        keys::find(&self.client, queue, key).await
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
        keys::refresh(&self.client, keys).await
    }

    async fn job_id(&self, _queue: &str, id: &str) -> Result<Option<Key>, Error> {
        self.client.job_id(id, DEPENDENCIES_MAX).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        Box::new(AddPages::new(&self.client, queue, mode))
    }

    async fn check_add(&self, queue: &QueueName, job: &NewJob) -> Result<(), Error> {
        self.client.add_command(queue, job)?.validate()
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
        self.client.old_jobs(queue, cleanup)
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
impl Writer for RemoteOnceover {
    fn identity(&self) -> Arc<IdentityCheck> {
        self.client.identity()
    }

    async fn release(&self, keys: &[Key], drop_deferred: bool) -> Result<Vec<Outcome>, Error> {
        let mut outcomes = Vec::with_capacity(keys.len());
        let result = async {
            for (key, current) in keys.iter().zip(self.refresh_keys(keys).await?) {
                outcomes.push(match drop_deferred && key.has_deferred_add {
                    true => Outcome::Refused(DEFERRED_ADD_STAYS.to_owned()),
                    false => self.client.release(key, current).await?,
                });
            }
            Ok(())
        };
        let result = result.await;
        Outcome::complete(outcomes, keys.len(), result)
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        self.client.change_jobs(jobs, change).await
    }

    async fn replay(&self, job: &Job, data: Option<&str>, replace: bool) -> Result<AddResult, Error> {
        self.send(&self.client.replay_command(job, data, replace).await?).await
    }

    async fn edit_data(&self, job: &Job, data: &str) -> Result<Outcome, Error> {
        self.client.edit_data(job, data).await
    }

    async fn add(&self, queue: &QueueName, job: &NewJob) -> Result<AddResult, Error> {
        self.send(&self.client.add_command(queue, job)?).await
    }

    async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<(), Error> {
        self.client.set_paused(queue, is_paused).await
    }

    async fn clean(&self, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
        self.client.clean(batch).await
    }
}
