//! Reads the queues that BullMQ keeps in Redis, and mends them, without BullMQ and without getting into its way.
//!
//! Guarantees: looking never changes anything. A change is made by one script or transaction that compares first, so it acts only
//! if all is as it was read. Every round trip is bounded in rows and bytes (see `budget`), however much Redis holds. A password is
//! shown nowhere.

mod address;
mod adds;
mod budget;
mod cache;
mod change;
mod children;
mod decide;
mod describe;
mod detail;
mod error;
mod events;
mod fields;
mod finder;
mod jobs;
mod link;
mod lists;
mod logs;
mod metrics;
mod monitor;
mod names;
mod owners;
mod pass;
mod queues;
mod ranges;
mod release;
mod replay;
mod schedules;
mod sent;
mod servers;
mod state;
mod value;
mod walk;

pub use address::Address;
pub use onceover_backend::AddressError;

use crate::detail::Scope;
use crate::finder::Finder;
use crate::link::Link;
use crate::lists::Lists;
use crate::owners::Wanted;
use crate::servers::Servers;
use onceover_backend::{
    Add, AddsMode, Backend, Capabilities, Capability, Error, ErrorKind, Job, JobChange, JobDetail, JobField, JobsQuery,
    Key, MinuteCount, Outcome, Pages, Queue, Replayed, Schedule, async_trait,
};
use redis::Pipeline;

/// The queues in one database of a server, of a cluster, or of the servers that a Sentinel watches.
pub struct BullMq {
    servers: Servers,
}

impl BullMq {
    /// Connects, and asks what kind of server it is.
    ///
    /// # Errors
    /// Nobody answers, the login is refused, or it is a Sentinel that watches several servers.
    pub async fn open(address: Address) -> Result<BullMq, Error> {
        Ok(BullMq { servers: Servers::open(address).await? })
    }

    fn find(&self, queue: Option<&str>) -> Finder {
        Finder::new(self.servers.clone(), queue)
    }
}

/// The clock of a server.
async fn now(link: &Link) -> Result<i64, Error> {
    let mut question = Pipeline::new();
    question.cmd("TIME");
    Ok(link.all(&question).await?.first().map_or(0, value::clock))
}

#[async_trait]
impl Backend for BullMq {
    fn title(&self) -> &str {
        &self.servers.about.title
    }

    fn warnings(&self) -> Vec<String> {
        let policy = self.servers.about.eviction.iter();
        let text = |policy| {
            format!(
                "This Redis server evicts keys when its memory is full (`{policy}`). BullMQ requires `maxmemory-policy noeviction`."
            )
        };
        policy.map(text).chain(self.servers.missing_permissions()).collect()
    }

    fn capabilities(&self) -> Capabilities {
        let capabilities = Capabilities::all()
            .without(Capability::AddClient, "BullMQ does not record which client sent an add.")
            .without(Capability::DuplicatePayloads, "The payloads of duplicates are not stored in Redis.");
        if !self.servers.about.is_replica {
            return capabilities;
        }
        let reason = "This server is a read-only replica. To make changes, connect to its primary.";
        let changes = [Capability::Release, Capability::Restore, Capability::ChangeJobs, Capability::Replay];
        changes.into_iter().fold(capabilities, |capabilities, change| capabilities.without(change, reason))
    }

    async fn now(&self) -> Result<i64, Error> {
        let links = self.servers.all().await?;
        let link = links.first().ok_or_else(|| Error::new(ErrorKind::Other, "The cluster has no servers."))?;
        now(link).await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        Box::new(queues::Queues(self.find(None)))
    }

    async fn queue(&self, queue: &str) -> Result<Queue, Error> {
        let (link, names) = queues::named(&self.servers, queue).await?;
        let found = queues::read(&link, &[names]).await?.pop();
        found.ok_or_else(|| Error::new(ErrorKind::InvalidInput, format!("Queue `{queue}` was not found.")))
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        Box::new(pass::KeyPass::new(self.servers.clone(), queue))
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        let (link, names) = queues::named(&self.servers, queue).await?;
        let wanted = [Wanted { names, key: key.to_owned() }];
        Ok(owners::read(&link, &mut Lists::default(), &wanted).await?.pop())
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
        release::renew(&self.servers, keys).await
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(jobs::Jobs::new(self.find(query.queue.as_deref()), query))
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>, Error> {
        self.load_job(queue, id, &[]).await
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>, Error> {
        detail::find(&self.servers, queue, id, Scope::Full(fields)).await
    }

    async fn related_job(&self, name: &str) -> Result<Option<JobDetail>, Error> {
        let (queue, id) = name.rsplit_once(':').unwrap_or_default();
        detail::find(&self.servers, queue, id, Scope::Relative).await
    }

    async fn counts_per_minute(&self, queue: &str, since: i64) -> Result<Option<Vec<MinuteCount>>, Error> {
        metrics::minutes(&self.servers, queue, since).await
    }

    fn adds(&self, queue: Option<&str>, way: AddsMode) -> Box<dyn Pages<Add>> {
        match way {
            AddsMode::Past => Box::new(adds::Back::new(self.find(queue))),
            AddsMode::Live => Box::new(adds::Live::new(self.find(queue))),
            AddsMode::Capture => Box::new(adds::Live::closely(self.find(queue))),
        }
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        Box::new(schedules::Schedules(self.find(queue)))
    }

    async fn release(&self, keys: &[Key], kept: bool) -> Result<Vec<Outcome>, Error> {
        release::release(&self.servers, keys, kept).await
    }

    async fn restore(&self, keys: &[Key]) -> Result<Vec<Outcome>, Error> {
        release::restore(&self.servers, keys).await
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        change::change(&self.servers, jobs, change).await
    }

    async fn replay(&self, job: &Job, data: Option<&str>) -> Result<Replayed, Error> {
        replay::replay(&self.servers, job, data).await
    }

    async fn explain_empty(&self, queue: Option<&str>) -> Result<String, Error> {
        queues::nothing(&self.servers, queue).await
    }
}
