//! Inspects and repairs BullMQ and Bull queues directly in Redis, without either library and without disturbing their clients.
//!
//! Reads never modify anything. Each change is one script or transaction that first checks that the data is unchanged
//! since it was read. Every round trip is limited in rows and bytes, regardless of how much Redis holds. Passwords are
//! never displayed.

mod adds;
mod changes;
mod jobs;
mod keys;
mod layout;
mod queues;
mod schedules;
mod transport;

pub use crate::transport::address::{Endpoint, Login, Settings};
pub use crate::transport::error::TLS_HINT;

use crate::adds::{add_log, bull_adds, job_end, live_adds, past_adds};
use crate::changes::{
    add, change, control, copies, flow_removal, flow_replay, purge, release, replay, schedule_template,
};
use crate::jobs::{detail, flow_nodes, job_list, links, old_jobs, parents, sorted_jobs, superseded};
use crate::keys::{bull_job_ids, key_changes, key_scan, lookup, twins};
use crate::layout::flavor;
use crate::queues::discovery::Discovery;
use crate::queues::{bull_memory, metrics, namesakes, other_data, queue_list, runs, watch};
use crate::schedules::schedule_list;
use crate::transport::connection::Connection;
use crate::transport::mistyped::{self, reporting};
use crate::transport::servers::Servers;
use crate::transport::{keyspace, rejection, replica, value};
use onceover_backend::other_libraries::Libraries;
use onceover_backend::record::JobEnd;
use onceover_backend::runs::RunHistory;
use onceover_backend::saved::{CopyRead, JobCopy};
use onceover_backend::{
    Add, AddEdits, AddRequest, AddResult, AddTarget, AddsMode, Backend, BoxFuture, Capabilities, Capability,
    CleanBatch, Cleaned, Cleanup, DeferredSearch, Error, ErrorKind, IdentityCheck, Intent, Job, JobAction, JobChange,
    JobDetail, JobField, JobIdScope, JobLinks, JobsQuery, Key, KeyKind, LOCAL_ONLY, ListedJob, ListedSchedule,
    LogSelection, MinuteCount, OriginalAdd, Outcome, Pages, PreparedAdd, Purge, Queue, QueueName, QueuePolicy,
    QueueUpdate, Schedule, System, TwinSearch, WaitingParent, Writer, async_trait,
};
use parking_lot::Mutex;
use redis::cmd;
use std::sync::Arc;

/// The BullMQ and Bull queues in one Redis database, on a single server, a cluster or a primary that a Sentinel monitors.
#[derive(Clone)]
pub struct BullMq {
    servers: Servers,
    bull: Arc<Mutex<bull_memory::Memory>>,
}

impl BullMq {
    /// Connects and detects the server's topology.
    ///
    /// # Errors
    /// The server is unreachable, authentication fails, or the address does not identify one of a Sentinel's masters.
    pub fn open(settings: Settings) -> BoxFuture<'static, Result<BullMq, Error>> {
        Box::pin(async move {
            let servers = Servers::open(&settings).await?;
            for conn in servers.all().await? {
                // The reading is only for `warnings`. A node that is down is reported by the request that needs it.
                conn.headroom().await.ok();
            }
            Ok(BullMq { servers, bull: Arc::default() })
        })
    }

    fn discover(&self, queue: Option<&str>) -> Discovery {
        Discovery::new(self.servers.clone(), queue)
    }
}

/// Returns the server's time in milliseconds.
async fn now(conn: &Connection) -> Result<i64, Error> {
    Ok(value::time_ms(&conn.query_one(&cmd("TIME")).await?))
}

#[async_trait]
impl Backend for BullMq {
    fn title(&self) -> &str {
        &self.servers.info.title
    }

    fn version(&self) -> Option<&str> {
        self.servers.info.version.as_deref()
    }

    fn system(&self) -> System {
        System::BullMq
    }

    fn warnings(&self) -> Vec<String> {
        let policy = self.servers.info.eviction_policy.iter();
        let text = |policy| {
            format!(
                "This Redis server evicts keys when its memory is full (`{policy}`). BullMQ requires `maxmemory-policy noeviction`."
            )
        };
        let role = self.servers.role().warning().map(str::to_owned);
        role.into_iter()
            .chain(policy.map(text))
            .chain(self.servers.info.version_warning.clone())
            .chain(self.servers.memory_warning())
            .chain(self.servers.missing_permissions())
            .chain(self.servers.resharding_warning())
            .collect()
    }

    fn capabilities(&self) -> Capabilities {
        let capabilities = match self.servers.info.is_local {
            true => Capabilities::all(),
            false => Capabilities::all().without(Capability::Administer, LOCAL_ONLY),
        };
        if self.servers.info.has_add_log {
            return capabilities.without(Capability::LiveCapture, "This server already records every add.");
        }
        let capabilities = capabilities
            .without(Capability::AddClient, "BullMQ does not record which client sent an add.")
            .without(Capability::DuplicatePayloads, "The payloads of duplicates are not stored in Redis.");
        if self.servers.role() == replica::Role::Primary {
            return capabilities;
        }
        let reason = "This server is a read-only replica. To make changes, connect to its primary.";
        let changes = [
            Capability::Release,
            Capability::Restore,
            Capability::ChangeJobs,
            Capability::RemoveCompleted,
            Capability::Requeue,
            Capability::RemoveFlow,
            Capability::RunSchedule,
            Capability::Replay,
            Capability::Add,
            Capability::Pause,
            Capability::Clean,
            Capability::CleanUnfinished,
            Capability::EditData,
        ];
        changes.into_iter().fold(capabilities, |capabilities, change| capabilities.without(change, reason))
    }

    async fn now(&self) -> Result<i64, Error> {
        self.servers.refresh_role().await?;
        now(&self.servers.any().await?).await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        reporting(queue_list::Queues(self.discover(None)))
    }

    async fn runs(&self, queue: &Queue, now: i64) -> Result<RunHistory, Error> {
        let keyspace = keyspace::Keyspace::from(&queue.name);
        runs::read(&self.servers.for_queue(&keyspace).await?, &keyspace, queue, now).await
    }

    async fn rejection(&self) -> Result<Option<String>, Error> {
        rejection::read(&self.servers).await
    }

    async fn queue(&self, queue: &str) -> Result<Queue, Error> {
        let (conn, keyspace) = queue_list::resolve(&self.servers, queue).await?;
        let found = queue_list::read(&conn, &[keyspace]).await?.pop();
        found.ok_or_else(|| Error::new(ErrorKind::InvalidInput, format!("Queue `{queue}` was not found.")))
    }

    async fn policy(&self, queue: &str) -> Result<QueuePolicy, Error> {
        let (conn, keyspace) = queue_list::resolve(&self.servers, queue).await?;
        let system = match flavor::of(&conn, &keyspace).await? {
            keyspace::Flavor::BullMq => System::BullMq,
            keyspace::Flavor::Bull => System::Bull,
        };
        let outdated = self.servers.refresh_role().await?.doubt().map(str::to_owned);
        let doubts = outdated.into_iter().chain(mistyped::damage(&conn, &keyspace).await?).collect();
        Ok(QueuePolicy { queue: keyspace.queue(), system, rule: None, doubts })
    }

    fn watch_queues(&self) -> Box<dyn Pages<QueueUpdate>> {
        reporting(watch::QueueWatcher::new(self.discover(None)))
    }

    async fn probe_keys(&self, keys: &[Key]) -> Result<Vec<bool>, Error> {
        key_changes::find(&self.servers, keys).await
    }

    fn scan_keys(&self, queue: Option<&str>, scope: JobIdScope) -> Box<dyn Pages<Key>> {
        let keys = Box::new(key_scan::KeyScan::new(self.servers.clone(), queue, scope));
        reporting(replica::Checked::new(
            self.servers.clone(),
            bull_job_ids::KeysWithJobIds::new(self.clone(), queue, keys),
        ))
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        lookup::find(&self.servers, queue, KeyKind::Key, key).await
    }

    async fn job_id(&self, queue: &str, id: &str) -> Result<Option<Key>, Error> {
        lookup::find(&self.servers, queue, KeyKind::JobId, id).await
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
        lookup::refresh(&self.servers, keys).await
    }

    fn old_jobs(&self, queue: &QueueName, cleanup: Cleanup) -> Box<dyn Pages<Job>> {
        Box::new(old_jobs::OldJobs::new(self.servers.clone(), queue.into(), cleanup))
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        if let Some(order) = query.order {
            return reporting(sorted_jobs::SortedJobs::new(self.servers.clone(), query, order));
        }
        reporting(job_list::Jobs::new(self.discover(query.queue.as_deref()), query))
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>, Error> {
        self.load_job(queue, id, &[]).await
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>, Error> {
        detail::find(&self.servers, queue, id, fields).await
    }

    async fn flow_nodes(&self, names: &[String], links_max: usize) -> Result<Vec<onceover_backend::FlowNode>, Error> {
        flow_nodes::read(&self.servers, names, links_max).await
    }

    async fn counts_per_minute(&self, queue: &str, since: i64) -> Result<Option<Vec<MinuteCount>>, Error> {
        metrics::counts_per_minute(&self.servers, queue, since).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        if self.servers.info.has_add_log {
            return reporting(add_log::LoggedAdds::new(self.clone(), queue, mode));
        }
        let adds: Box<dyn Pages<Add>> = match mode {
            AddsMode::Past => Box::new(past_adds::PastAdds::new(self.discover(queue))),
            AddsMode::Live => Box::new(live_adds::LiveAdds::new(self.discover(queue))),
            AddsMode::Capture => Box::new(live_adds::LiveAdds::with_capture(self.discover(queue))),
        };
        // A capture repeats the live adds with more details, of which Bull has none.
        if mode == AddsMode::Capture {
            adds
        } else {
            reporting(bull_adds::AddsWithBull::new(self.clone(), queue, mode, adds))
        }
    }

    async fn load_add(&self, add: &Add) -> Result<Option<Add>, Error> {
        if self.servers.info.has_add_log { add_log::load(&self.servers, add).await } else { Ok(None) }
    }

    async fn removed_job_end(&self, add: &Add) -> Result<Option<JobEnd>, Error> {
        job_end::read(&self.servers, add).await
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        reporting(schedule_list::Schedules(self.discover(queue)))
    }

    async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>, Error> {
        links::read(&self.servers, jobs, actions).await
    }

    async fn waiting_parents(&self, jobs: &[Job]) -> Result<Vec<Vec<WaitingParent>>, Error> {
        parents::waiting_with_keys(&self.servers, jobs).await
    }

    async fn find_twins(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<(), Error> {
        let keyspace = keyspace::Keyspace::from(queue);
        twins::find(&self.servers.for_queue(&keyspace).await?, &keyspace, search).await
    }

    async fn add_target(&self, queue: &str) -> Result<AddTarget, Error> {
        add::target(&self.servers, queue).await
    }

    fn queues_named(&self, name: &str) -> Box<dyn Pages<QueueName>> {
        Box::new(namesakes::NameScan::new(&self.servers, name))
    }

    async fn other_libraries(&self) -> Result<Libraries, Error> {
        other_data::libraries(&self.servers).await
    }

    async fn other_data(&self) -> Result<Option<String>, Error> {
        other_data::describe(&self.servers).await
    }

    async fn explain_empty(&self, queue: Option<&str>) -> Result<String, Error> {
        queue_list::explain_empty(&self.servers, queue).await
    }
}

#[async_trait]
impl Writer for BullMq {
    fn server_ids(&self) -> Vec<String> {
        self.servers.pin.known_ids()
    }

    async fn next_runs(&self, queue: &QueueName, id: &str) -> Result<Vec<Job>, Error> {
        copies::next_runs(&self.servers, queue, id).await
    }

    async fn payload_sizes(&self, jobs: &[Job]) -> Result<Vec<Result<u64, Error>>, Error> {
        copies::payload_sizes(&self.servers, jobs).await
    }

    async fn removal_limit(&self, jobs: &[Job]) -> Result<usize, Error> {
        copies::removal_limit(&self.servers, jobs).await
    }

    async fn read_copies(&self, jobs: &[Job]) -> Result<Vec<CopyRead>, Error> {
        copies::read(&self.servers, jobs).await
    }

    async fn read_deferred_add(&self, owner: &Job) -> CopyRead {
        copies::read_deferred_add(&self.servers, owner).await
    }

    async fn find_superseded(&self, jobs: &[Job]) -> Result<Vec<bool>, Error> {
        superseded::find(&self.servers, jobs).await
    }

    async fn find_deferred_ids(&self, queue: &QueueName, search: &mut DeferredSearch) -> Result<(), Error> {
        let keyspace = keyspace::Keyspace::from(queue);
        keys::deferred_ids::find(&self.servers.for_queue(&keyspace).await?, &keyspace, search).await
    }

    fn request_of_copy(&self, copy: &JobCopy, _now: i64) -> Result<AddRequest, Error> {
        Ok(copies::request(copy))
    }

    fn identity(&self) -> Arc<IdentityCheck> {
        Arc::clone(&self.servers.pin.check)
    }

    async fn check_intent(&self, queue: &QueueName, intent: Intent<'_>) -> Result<(), Error> {
        changes::intent::check(&self.servers, queue, intent).await
    }

    async fn reach_primary(&self, queue: &QueueName) -> Result<(), Error> {
        self.servers.reach_primary(&queue.into()).await
    }

    async fn release(&self, keys: &[Key], with_deferred: bool) -> Result<Vec<Outcome>, Error> {
        release::release(&self.servers, keys, with_deferred).await
    }

    async fn restore(&self, keys: &[Key]) -> Result<Vec<Outcome>, Error> {
        release::restore(&self.servers, keys).await
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        change::change(&self.servers, jobs, change).await
    }

    async fn logged_requests(&self, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>, Error> {
        replay::logged(&self.servers, selection).await
    }

    async fn rebuild_add(&self, job: &Job, with_data: bool) -> Result<OriginalAdd, Error> {
        replay::rebuild(&self.servers, job, with_data).await
    }

    async fn prepare_add(&self, base: &AddRequest, edits: &AddEdits) -> Result<PreparedAdd, Error> {
        add::prepare(&self.servers, base, edits).await.map(PreparedAdd::from)
    }

    async fn work_versions(&self, jobs: &[Job]) -> Result<Option<Vec<String>>, Error> {
        changes::versions::work_versions(&self.servers, jobs).await.map(Some)
    }

    async fn add(&self, request: &AddRequest) -> Result<Option<AddResult>, Error> {
        add::send(&self.servers, request).await
    }

    async fn add_flow(&self, adds: &[OriginalAdd], is_dry_run: bool) -> Result<Vec<AddResult>, Error> {
        flow_replay::send(&self.servers, adds, is_dry_run).await
    }

    async fn remove_flow(&self, jobs: &[Job]) -> Result<Outcome, Error> {
        flow_removal::remove(&self.servers, jobs).await
    }

    async fn schedule_template(&self, queue: &QueueName, id: &str) -> Result<OriginalAdd, Error> {
        schedule_template::read(&self.servers, queue, id).await
    }

    async fn edit_data(&self, job: &Job, data: &str) -> Result<Outcome, Error> {
        change::edit_data(&self.servers, job, data).await
    }

    async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<(), Error> {
        control::set_paused(&self.servers, queue, is_paused).await
    }

    async fn set_key_ttl(&self, change: &onceover_backend::SetKeyTtl) -> Result<Outcome, Error> {
        release::set_ttl(&self.servers, &change.key, change.ttl_ms).await
    }

    async fn listed_schedule(&self, queue: &QueueName, id: &str) -> Result<Option<ListedSchedule>, Error> {
        Ok(purge::listed_schedules(&self.servers, queue, &[id.to_owned()]).await?.pop())
    }

    async fn delete_schedule(
        &self,
        queue: &QueueName,
        schedule: &ListedSchedule,
        next_runs: &[Job],
    ) -> Result<Option<Outcome>, Error> {
        purge::delete_schedule(&self.servers, queue, schedule, next_runs).await
    }

    async fn purge_targets(
        &self,
        queue: &QueueName,
        purge: Purge,
    ) -> Result<(Vec<ListedJob>, Vec<ListedSchedule>), Error> {
        purge::targets(&self.servers, queue, purge).await
    }

    async fn purge_jobs(&self, queue: &QueueName, purge: Purge, jobs: &[ListedJob]) -> Result<Vec<Outcome>, Error> {
        purge::remove_jobs(&self.servers, queue, purge, jobs).await
    }

    async fn delete_queue(&self, queue: &QueueName, purge: Purge) -> Result<Outcome, Error> {
        purge::delete_queue(&self.servers, queue, purge).await
    }

    async fn clean(&self, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
        change::clean(&self.servers, batch).await
    }
}
