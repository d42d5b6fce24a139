//! The backend for bunqueue servers and remote Onceover servers.

use crate::bunqueue::background::Background;
use crate::bunqueue::features::{Feature, UPGRADE};
use crate::bunqueue::live::LiveAdds;
use crate::onceover::adds::AddPages;
use crate::onceover::rules::RuleClient;
use crate::parent_ids::WithParentIds;
use crate::{
    Client, DEPENDENCIES_MAX, Identity, Push, ServerKind, bunqueue, change, checked, onceover, parse, single_page,
};
use onceover_backend::runs::RunHistory;
use onceover_backend::saved::{CopyRead, JobCopy};
use onceover_backend::{
    Add, AddEdits, AddRequest, AddResult, AddsMode, Backend, Blocker, Capabilities, Capability, CleanBatch, Cleaned,
    Cleanup, DeferredSearch, Error, ErrorKind, IdentityCheck, Intent, Job, JobAction, JobChange, JobDetail, JobField,
    JobIdScope, JobLinks, JobsQuery, Key, LOCAL_ONLY, LogSelection, OriginalAdd, Outcome, Pages, PreparedAdd, Queue,
    QueueName, QueuePolicy, QueueUpdate, Schedule, SearchBudget, System, Target, TwinSearch, UNREPORTED_EXTENSIONS,
    WaitingParent, Writer, async_trait,
};
use std::sync::Arc;

const NOT_ON_CONNECTION: &str = "For bunqueue queues, this action is available only on the local broker.";
const NO_ADD_LOG: &str =
    "bunqueue has no add log. It reports decisions only to live subscribers, and never reports extended TTLs.";
const CLEANS_ALL_STATES: &str = "bunqueue cleans waiting, prioritized and delayed jobs only all together. Use `onceoverd remove \
    ADDRESS --queue QUEUE --state STATE --all` instead, with the same `--limit`, or `--filter 'age:>1h'` for an age.";

/// A connection to a bunqueue server or a remote Onceover server.
pub struct BrokerBackend {
    client: Client,
    /// On bunqueue, key scans and bulk changes can wait a minute for the rate limit, so each has a connection of its own.
    scan_client: Client,
    bulk_client: Client,
}

impl BrokerBackend {
    pub fn new(client: Client) -> BrokerBackend {
        let for_long_tasks = || match client.kind() {
            ServerKind::Onceover => client.clone(),
            ServerKind::Bunqueue => client.with_own_connection(),
        };
        BrokerBackend { scan_client: for_long_tasks(), bulk_client: for_long_tasks(), client }
    }

    fn client_for_change(&self, items: usize) -> &Client {
        if items > 1 { &self.bulk_client } else { &self.client }
    }

    /// Releases keys one by one, and appends their outcomes until a request fails.
    async fn release_each(&self, keys: &[Key], outcomes: &mut Vec<Outcome>) -> Result<(), Error> {
        match self.client.kind() {
            ServerKind::Onceover => {
                let checkpoint = self.client.connection().checkpoint();
                for (key, current) in keys.iter().zip(self.refresh_keys(keys).await?) {
                    outcomes.push(match self.client.release(key, current, checkpoint).await {
                        Err(error) if error == checked::outdated() => {
                            checked::retry(|| self.check_and_release(key)).await?
                        }
                        outcome => outcome?,
                    });
                }
            }
            ServerKind::Bunqueue => {
                for key in keys {
                    outcomes.push(checked::retry(|| self.check_and_release(key)).await?);
                }
            }
        }
        Ok(())
    }

    async fn check_and_release(&self, key: &Key) -> Result<Outcome, Error> {
        if let Some(owner) = &key.owner {
            // A cached owner would hide that its ID was reused.
            self.client.evict(&owner.id);
        }
        let checkpoint = self.client.connection().checkpoint();
        let current = match self.client.kind() {
            ServerKind::Onceover => self.refresh_keys(std::slice::from_ref(key)).await?.pop().flatten(),
            ServerKind::Bunqueue => bunqueue::keys::find_again(&self.client, key, 0).await?,
        };
        self.client.release(key, current, checkpoint).await
    }
}

#[async_trait]
impl Backend for BrokerBackend {
    fn title(&self) -> &str {
        self.client.title()
    }

    fn version(&self) -> Option<&str> {
        self.client.version.as_deref()
    }

    fn system(&self) -> System {
        match self.client.kind() {
            ServerKind::Onceover => System::Onceover,
            ServerKind::Bunqueue => System::Bunqueue,
        }
    }

    fn warnings(&self) -> Vec<String> {
        (self.client.kind() == ServerKind::Bunqueue)
            .then(|| UNREPORTED_EXTENSIONS.to_owned())
            .into_iter()
            .chain(self.client.cache().hidden_queues_note.clone())
            .collect()
    }

    fn capabilities(&self) -> Capabilities {
        let mut in_protocol = Capabilities::all()
            .without(Capability::Administer, LOCAL_ONLY)
            .without(Capability::Requeue, NOT_ON_CONNECTION)
            .without(Capability::RemoveFlow, NOT_ON_CONNECTION)
            .without(Capability::RunSchedule, NOT_ON_CONNECTION)
            .without(Capability::Restore, "Released keys cannot be restored over this connection.")
            .without(Capability::RemoveCompleted, change::COMPLETED_NOT_REMOVABLE)
            .without(Capability::LiveCapture, "Live capture would show nothing more on this server.");
        if self.client.lacks(Feature::KeyCommands) {
            in_protocol = in_protocol
                .without(Capability::Release, format!("This bunqueue version cannot release keys. {UPGRADE}"));
        }
        match self.client.kind() {
            ServerKind::Onceover => in_protocol,
            ServerKind::Bunqueue => in_protocol
                .without(Capability::PastAdds, NO_ADD_LOG)
                .without(Capability::CleanUnfinished, CLEANS_ALL_STATES)
                .without(Capability::AddClient, "bunqueue does not report which client sent an add.")
                .without(Capability::DuplicatePayloads, "bunqueue does not store the payloads of duplicates."),
        }
    }

    async fn policy(&self, queue: &str) -> Result<QueuePolicy, Error> {
        let rule = match self.client.kind() {
            ServerKind::Onceover => RuleClient::new(self.client.clone()).rule(queue).await?,
            ServerKind::Bunqueue => None,
        };
        let rule = rule.map(|rule| serde_json::json!(rule).to_string());
        Ok(QueuePolicy { queue: parse::queue(queue), system: self.system(), rule, doubts: Vec::new() })
    }

    fn scan_keys(&self, queue: Option<&str>, scope: JobIdScope) -> Box<dyn Pages<Key>> {
        let client = &self.scan_client;
        let with_ids = |keys: Box<dyn Pages<Key>>| Box::new(WithParentIds::new(client, queue, scope, keys));
        match client.kind() {
            ServerKind::Onceover => with_ids(Box::new(onceover::keys::KeyPages::new(client, queue))),
            ServerKind::Bunqueue => {
                Box::new(Background::new(with_ids(Box::new(bunqueue::keys::KeyPages::new(client, queue)))))
            }
        }
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>, Error> {
        match self.client.kind() {
            ServerKind::Onceover => onceover::keys::find(&self.client, queue, key).await,
            ServerKind::Bunqueue => bunqueue::keys::find(&self.client, queue, key, DEPENDENCIES_MAX).await,
        }
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
        match self.client.kind() {
            ServerKind::Onceover => onceover::keys::refresh(&self.client, keys).await,
            ServerKind::Bunqueue => bunqueue::keys::refresh(&self.client, keys).await,
        }
    }

    async fn job_id(&self, _queue: &str, id: &str) -> Result<Option<Key>, Error> {
        self.client.job_id(id, DEPENDENCIES_MAX).await
    }

    async fn blocker(&self, _queue: &str, parent: &str) -> Result<Option<Blocker>, Error> {
        self.client.blocker(parent, DEPENDENCIES_MAX).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        match (self.client.kind(), mode) {
            (ServerKind::Onceover, _) => Box::new(AddPages::new(&self.client, queue, mode)),
            (ServerKind::Bunqueue, AddsMode::Past) => {
                single_page(|| async { Err(Error::new(ErrorKind::Forbidden, NO_ADD_LOG)) })
            }
            (ServerKind::Bunqueue, AddsMode::Live | AddsMode::Capture) => Box::new(LiveAdds::new(&self.client, queue)),
        }
    }

    async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>, Error> {
        self.client.job_links(jobs, actions).await
    }

    async fn waiting_parents(&self, jobs: &[Job]) -> Result<Vec<Vec<WaitingParent>>, Error> {
        self.client.waiting_parents(jobs).await
    }

    async fn find_twins(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<(), Error> {
        self.bulk_client.find_twins(&queue.name, search).await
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

    async fn runs(&self, queue: &Queue, now: i64) -> Result<RunHistory, Error> {
        crate::runs::read(&self.client, self, queue, now).await
    }

    async fn rejection(&self) -> Result<Option<String>, Error> {
        crate::runs::rejection(&self.client).await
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

    async fn flow_nodes(&self, names: &[String], _links_max: usize) -> Result<Vec<onceover_backend::FlowNode>, Error> {
        self.client.flow_nodes(names).await
    }

    async fn dependents(&self, names: &[String]) -> Result<Vec<Vec<String>>, Error> {
        self.client.dependents(names).await
    }

    async fn load_add(&self, add: &Add) -> Result<Option<Add>, Error> {
        match self.client.kind() {
            ServerKind::Onceover => onceover::logged_add::load(&self.client, add).await,
            ServerKind::Bunqueue => Ok(None),
        }
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.client.schedules(queue)
    }
}

#[async_trait]
impl Writer for BrokerBackend {
    fn server_ids(&self) -> Vec<String> {
        match self.client.server_identity() {
            Identity::Reported(ids) => ids.clone(),
            Identity::StartedAt(range) => vec![format!("{}..{}", range.start(), range.end())],
            Identity::Unknown => Vec::new(),
        }
    }

    async fn payload_sizes(&self, jobs: &[Job]) -> Result<Vec<Result<u64, Error>>, Error> {
        let mut sizes = Vec::with_capacity(jobs.len());
        for job in jobs {
            sizes.push(self.client.payload_size(job).await);
        }
        Ok(sizes)
    }

    async fn read_copies(&self, jobs: &[Job]) -> Result<Vec<CopyRead>, Error> {
        self.client_for_change(jobs.len()).read_copies(jobs).await
    }

    async fn read_deferred_add(&self, owner: &Job) -> CopyRead {
        self.client.read_deferred_add(owner).await
    }

    async fn find_deferred_ids(&self, queue: &QueueName, search: &mut DeferredSearch) -> Result<(), Error> {
        bunqueue::deferred_ids::find(&self.client, &queue.name, search).await
    }

    async fn note_failed_dependents(&self, targets: &mut [Target<Job>], budget: SearchBudget) -> Result<(), Error> {
        bunqueue::failed_dependents::note(&self.client, targets, budget).await
    }

    fn request_of_copy(&self, copy: &JobCopy, now: i64) -> Result<AddRequest, Error> {
        Ok(Push::request_of_copy(copy, now))
    }

    fn have_same_options(&self, a: &JobCopy, b: &JobCopy) -> bool {
        match self.client.kind() {
            ServerKind::Onceover => Push::have_same_options(a, b),
            ServerKind::Bunqueue => a.options == b.options,
        }
    }

    fn forget_links(&self) {
        self.client.forget_awaited_jobs();
        self.client.forget_result_readers();
        self.client.forget_dead_letters();
    }

    fn identity(&self) -> Arc<IdentityCheck> {
        self.client.identity()
    }

    async fn check_intent(&self, queue: &QueueName, intent: Intent<'_>) -> Result<(), Error> {
        self.client.check_intent(queue, intent).await
    }

    async fn release(&self, keys: &[Key], _drop_deferred: bool) -> Result<Vec<Outcome>, Error> {
        let mut outcomes = Vec::with_capacity(keys.len());
        let result = self.release_each(keys, &mut outcomes).await;
        Outcome::complete(outcomes, keys.len(), result)
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>, Error> {
        self.client_for_change(jobs.len()).change_jobs(jobs, change).await
    }

    async fn logged_requests(&self, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>, Error> {
        match self.client.kind() {
            ServerKind::Onceover => onceover::logged_add::requests(&self.client, selection).await,
            ServerKind::Bunqueue => Ok(Vec::new()),
        }
    }

    async fn rebuild_add(&self, job: &Job, with_data: bool) -> Result<OriginalAdd, Error> {
        self.client.rebuild_add(job, with_data).await
    }

    async fn prepare_add(&self, base: &AddRequest, edits: &AddEdits) -> Result<PreparedAdd, Error> {
        let mut request = self.client.edited(base, edits)?;
        // Our decoder's rules differ from bunqueue's in details.
        if self.client.kind() == ServerKind::Bunqueue {
            // A replay may exceed the limits only with the job's own values.
            if let Some(job) = &edits.job
                && (job.priority != base.job.priority || job.delay_ms != base.job.delay_ms)
            {
                bunqueue::limits::check(&self.client, &Push::from(&request))?;
            }
            bunqueue::keys::match_held_type(&self.client, &mut request).await?;
            bunqueue::held_id::match_held_type(&self.client, &mut request).await?;
            let mut prepared = PreparedAdd::from(request);
            // An older server ignores this option.
            prepared.key.dedup.keep_last &= !self.client.lacks(Feature::DeferredAdds);
            prepared.can_delete_deferred_add =
                prepared.key.key.is_some() && bunqueue::deferred::can_be_deleted_by_any_add(&self.client).await?;
            return Ok(prepared);
        }
        let push = Push::from(&request);
        let add = push.decode()?;
        if let Some(seq) = request.seq {
            onceover::logged_add::check_replay(&self.client, seq, &push.fields).await?;
        }
        let key = RuleClient::new(self.client.clone()).key_of(add).await?;
        Ok(PreparedAdd { key, ..request.into() })
    }

    async fn keeps_numeric_id(&self, request: &AddRequest) -> Result<bool, Error> {
        let is_number = self.client.kind() == ServerKind::Bunqueue && Push::from(request).fields["jobId"].is_number();
        Ok(is_number && !bunqueue::postgres::is_in_use(&self.client).await?)
    }

    async fn keeps_former_owner(&self) -> Result<bool, Error> {
        Ok(self.client.kind() == ServerKind::Bunqueue
            && !self.client.lacks(Feature::KeyCommands)
            && !bunqueue::postgres::is_in_use(&self.client).await?)
    }

    async fn work_versions(&self, jobs: &[Job]) -> Result<Option<Vec<String>>, Error> {
        match self.client.kind() {
            ServerKind::Onceover => onceover::logged_add::work_versions(&self.client, jobs).await,
            ServerKind::Bunqueue => bunqueue::add::work_versions(&self.client, jobs).await.map(Some),
        }
    }

    async fn add(&self, request: &AddRequest) -> Result<Option<AddResult>, Error> {
        match self.client.kind() {
            ServerKind::Onceover => {
                let mut push = crate::Push::from(request);
                push.fields["replayOf"] = request.replay_of().into();
                push.fields["replayOnce"] = request.is_exclusive.then_some(true).into();
                push.fields["mayDelete"] = request.may_delete.clone().into();
                onceover::send(&self.client, &push).await
            }
            ServerKind::Bunqueue => bunqueue::add::send(&self.client, request).await,
        }
    }

    async fn add_flow(&self, adds: &[OriginalAdd], is_dry_run: bool) -> Result<Vec<AddResult>, Error> {
        let flow = crate::FlowPush::new(adds)?;
        if !is_dry_run {
            self.client.connection().execute_packed("PUSHF", &flow.frame).await??;
        }
        Ok(flow.results())
    }

    async fn edit_data(&self, job: &Job, data: &str) -> Result<Outcome, Error> {
        self.client.edit_data(job, data).await
    }

    async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<(), Error> {
        self.client.set_paused(queue, is_paused).await
    }

    async fn clean(&self, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
        self.bulk_client.clean(batch).await
    }
}
