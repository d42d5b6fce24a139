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
    Add, AddsMode, Answer, Backend, Capability, Error, ErrorKind, Job, JobChange, JobDetail, JobField, JobsQuery, Key,
    MinuteCount, Outcome, Pages, Queue, Replayed, Schedule,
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

    fn lacks(&self, feature: Capability) -> Option<String> {
        match feature {
            Capability::AddClient => Some("BullMQ does not record which client sent an add.".to_owned()),
            Capability::DuplicatePayloads => Some("The payloads of duplicates are not stored in Redis.".to_owned()),
            Capability::Release | Capability::Restore | Capability::ChangeJobs | Capability::Replay => {
                let text = "This server is a read-only replica. To make changes, connect to its primary.";
                self.servers.about.is_replica.then(|| text.to_owned())
            }
            Capability::PastAdds | Capability::LiveAdds | Capability::LiveCapture | Capability::Schedules => None,
        }
    }

    fn now(&self) -> Answer<'_, i64> {
        Box::pin(async {
            let links = self.servers.all().await?;
            let link = links.first().ok_or_else(|| Error::new(ErrorKind::Other, "The cluster has no servers."))?;
            now(link).await
        })
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        Box::new(queues::Queues(self.find(None)))
    }

    fn queue<'a>(&'a self, queue: &'a str) -> Answer<'a, Queue> {
        Box::pin(async move {
            let (link, names) = queues::named(&self.servers, queue).await?;
            let found = queues::read(&link, &[names]).await?.pop();
            found.ok_or_else(|| Error::new(ErrorKind::InvalidInput, format!("Queue `{queue}` was not found.")))
        })
    }

    fn keys(&self, queue: Option<&str>) -> Box<dyn Pages<Key>> {
        Box::new(pass::KeyPass::new(self.servers.clone(), queue))
    }

    fn key<'a>(&'a self, queue: &'a str, key: &'a str) -> Answer<'a, Option<Key>> {
        Box::pin(async move {
            let (link, names) = queues::named(&self.servers, queue).await?;
            let wanted = [Wanted { names, key: key.to_owned() }];
            Ok(owners::read(&link, &mut Lists::default(), &wanted).await?.pop())
        })
    }

    fn refresh_keys<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Option<Key>>> {
        Box::pin(release::renew(&self.servers, keys))
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        Box::new(jobs::Jobs::new(self.find(query.queue.as_deref()), query))
    }

    fn job<'a>(&'a self, queue: &'a str, id: &'a str) -> Answer<'a, Option<JobDetail>> {
        self.load_job(queue, id, &[])
    }

    fn load_job<'a>(&'a self, queue: &'a str, id: &'a str, fields: &'a [JobField]) -> Answer<'a, Option<JobDetail>> {
        Box::pin(detail::find(&self.servers, queue, id, Scope::Full(fields)))
    }

    fn related_job<'a>(&'a self, name: &'a str) -> Answer<'a, Option<JobDetail>> {
        let (queue, id) = name.rsplit_once(':').unwrap_or_default();
        Box::pin(detail::find(&self.servers, queue, id, Scope::Relative))
    }

    fn counts_per_minute<'a>(&'a self, queue: &'a str, since: i64) -> Answer<'a, Option<Vec<MinuteCount>>> {
        Box::pin(metrics::minutes(&self.servers, queue, since))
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

    fn release<'a>(&'a self, keys: &'a [Key], kept: bool) -> Answer<'a, Vec<Outcome>> {
        Box::pin(release::release(&self.servers, keys, kept))
    }

    fn restore<'a>(&'a self, keys: &'a [Key]) -> Answer<'a, Vec<Outcome>> {
        Box::pin(release::restore(&self.servers, keys))
    }

    fn change_jobs<'a>(&'a self, jobs: &'a [Job], change: JobChange) -> Answer<'a, Vec<Outcome>> {
        Box::pin(change::change(&self.servers, jobs, change))
    }

    fn replay<'a>(&'a self, job: &'a Job, data: Option<&'a str>) -> Answer<'a, Replayed> {
        Box::pin(replay::replay(&self.servers, job, data))
    }

    fn explain_empty<'a>(&'a self, queue: Option<&'a str>) -> Answer<'a, String> {
        Box::pin(queues::nothing(&self.servers, queue))
    }
}
