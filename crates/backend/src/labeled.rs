//! Gives the queues of one Redis database the names that they have on an Onceover broker, such as `mail@bullmq-3`. Rows, messages and
//! suggested commands then cannot be mistaken for those of a namesake.

use crate::other_libraries::Libraries;
use crate::record::JobEnd;
use crate::runs::RunHistory;
use crate::saved::{CopyRead, JobCopy};
use crate::{
    Add, AddEdits, AddRequest, AddResult, AddTarget, AddsMode, Backend, Capabilities, CleanBatch, Cleaned, Cleanup,
    Guarded, IdentityCheck, Intent, Job, JobAction, JobChange, JobDetail, JobField, JobIdScope, JobLinks, JobSearch,
    JobsQuery, Key, LogSelection, Omission, OriginalAdd, Outcome, Page, Pages, PreparedAdd, Queue, QueueIdentity,
    QueueName, QueuePolicy, QueueSystem, Result, Schedule, System, TwinSearch, WaitingParent, Writer, async_trait,
};
use std::sync::Arc;

impl Guarded {
    /// Returns a read-only handle to this Redis database, which takes and returns local IDs as queue names.
    #[must_use]
    pub fn labeled(&self, system: QueueSystem, title: &str) -> Guarded {
        Guarded::new(Arc::new(Labeled { inner: Arc::clone(&self.backend), system, title: title.to_owned() }))
    }
}

struct Labeled {
    inner: Arc<dyn Writer>,
    system: QueueSystem,
    title: String,
}

type Rename<'a> = &'a dyn Fn(&QueueName) -> QueueName;

/// A value that contains queue names.
trait Named: Clone {
    fn rename(&mut self, to: Rename<'_>);

    fn labeled(mut self, system: QueueSystem) -> Self {
        self.rename(&|queue| QueueName { prefix: None, name: system.local_id(queue.id()).into_owned() });
        self
    }

    fn unlabeled(&self) -> Self {
        let mut copy = self.clone();
        copy.rename(&|queue| QueueIdentity::parse(&queue.name).name);
        copy
    }
}

macro_rules! named {
    ($($row:ty: $($field:ident)+,)*) => {$(
        impl Named for $row {
            fn rename(&mut self, to: Rename<'_>) {
                $(self.$field.rename(to);)+
            }
        }
    )*};
}

named! {
    Add: queue held_key,
    AddRequest: queue,
    AddTarget: queue,
    OriginalAdd: request,
    crate::Blocker: queue,
    Job: queue,
    JobCopy: job,
    JobDetail: job,
    Key: queue owner,
    crate::Owner: blocked_by,
    Queue: name,
    QueuePolicy: queue,
    Schedule: queue,
}

impl<T: Named> Named for Box<T> {
    fn rename(&mut self, to: Rename<'_>) {
        T::rename(self, to);
    }
}

impl Named for QueueName {
    fn rename(&mut self, to: Rename<'_>) {
        *self = to(self);
    }
}

impl<T: Named> Named for Option<T> {
    fn rename(&mut self, to: Rename<'_>) {
        self.iter_mut().for_each(|row| row.rename(to));
    }
}

impl<T: Named> Named for Vec<T> {
    fn rename(&mut self, to: Rename<'_>) {
        self.iter_mut().for_each(|row| row.rename(to));
    }
}

fn unlabeled<T: Named>(rows: &[T]) -> Vec<T> {
    rows.iter().map(T::unlabeled).collect()
}

/// Returns the name with its prefix, so that an ID never falls back to a queue under another prefix.
fn qualified(id: &str) -> String {
    QueueIdentity::parse(id).name.to_string()
}

struct LabeledPages<T>(Box<dyn Pages<T>>, QueueSystem);

#[async_trait]
impl<T: Named> Pages<T> for LabeledPages<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>> {
        Ok(self.0.next().await?.map(|page| Page { rows: page.rows.labeled(self.1), ..page }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.0.omissions()
    }
}

#[derive(Debug)]
struct LabeledSearch(Arc<dyn JobSearch>, QueueSystem);

impl JobSearch for LabeledSearch {
    fn decide(&self, job: &Job) -> Option<bool> {
        self.0.decide(&job.clone().labeled(self.1))
    }

    fn reads_data(&self) -> bool {
        self.0.reads_data()
    }

    fn id(&self) -> Option<&str> {
        self.0.id()
    }
}

impl Labeled {
    fn list<T: Named + 'static>(&self, pages: Box<dyn Pages<T>>) -> Box<dyn Pages<T>> {
        Box::new(LabeledPages(pages, self.system))
    }
}

#[async_trait]
impl Backend for Labeled {
    fn title(&self) -> &str {
        &self.title
    }

    fn version(&self) -> Option<&str> {
        self.inner.version()
    }

    fn system(&self) -> System {
        self.inner.system()
    }

    fn warnings(&self) -> Vec<String> {
        self.inner.warnings()
    }

    fn capabilities(&self) -> Capabilities {
        self.inner.capabilities()
    }

    async fn now(&self) -> Result<i64> {
        self.inner.now().await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.list(self.inner.queues())
    }

    async fn rejection(&self) -> Result<Option<String>> {
        self.inner.rejection().await
    }

    async fn runs(&self, queue: &Queue, now: i64) -> Result<RunHistory> {
        let name = crate::QueueIdentity::parse(&queue.name.name).name;
        self.inner.runs(&Queue { name, ..queue.clone() }, now).await
    }

    async fn queue(&self, queue: &str) -> Result<Queue> {
        Ok(self.inner.queue(&qualified(queue)).await?.labeled(self.system))
    }

    async fn policy(&self, queue: &str) -> Result<QueuePolicy> {
        Ok(self.inner.policy(&qualified(queue)).await?.labeled(self.system))
    }

    fn scan_keys(&self, queue: Option<&str>, scope: JobIdScope) -> Box<dyn Pages<Key>> {
        self.list(self.inner.scan_keys(queue.map(qualified).as_deref(), scope))
    }

    async fn key(&self, queue: &str, key: &str) -> Result<Option<Key>> {
        Ok(self.inner.key(&qualified(queue), key).await?.labeled(self.system))
    }

    async fn job_id(&self, queue: &str, id: &str) -> Result<Option<Key>> {
        Ok(self.inner.job_id(&qualified(queue), id).await?.labeled(self.system))
    }

    async fn refresh_keys(&self, keys: &[Key]) -> Result<Vec<Option<Key>>> {
        Ok(self.inner.refresh_keys(&unlabeled(keys)).await?.labeled(self.system))
    }

    async fn other_libraries(&self) -> Result<Libraries> {
        self.inner.other_libraries().await
    }

    async fn other_data(&self) -> Result<Option<String>> {
        self.inner.other_data().await
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        let search = query.search.map(|search| Arc::new(LabeledSearch(search, self.system)) as Arc<dyn JobSearch>);
        self.list(self.inner.jobs(JobsQuery { queue: query.queue.as_deref().map(qualified), search, ..query }))
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>> {
        Ok(self.inner.job(&qualified(queue), id).await?.labeled(self.system))
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>> {
        Ok(self.inner.load_job(&qualified(queue), id, fields).await?.labeled(self.system))
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        self.list(self.inner.adds(queue.map(qualified).as_deref(), mode))
    }

    async fn load_add(&self, add: &Add) -> Result<Option<Add>> {
        Ok(self.inner.load_add(&add.unlabeled()).await?.labeled(self.system))
    }

    async fn removed_job_end(&self, add: &Add) -> Result<Option<JobEnd>> {
        self.inner.removed_job_end(&add.unlabeled()).await
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.list(self.inner.schedules(queue.map(qualified).as_deref()))
    }

    async fn job_links(&self, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>> {
        self.inner.job_links(&unlabeled(jobs), actions).await
    }

    async fn waiting_parents(&self, jobs: &[Job]) -> Result<Vec<Vec<WaitingParent>>> {
        let mut parents = self.inner.waiting_parents(&unlabeled(jobs)).await?;
        for parent in parents.iter_mut().flatten() {
            parent.queue = parent.queue.clone().labeled(self.system);
        }
        Ok(parents)
    }

    async fn find_twins(&self, queue: &QueueName, search: &mut TwinSearch) -> Result<()> {
        self.inner.find_twins(&queue.unlabeled(), search).await
    }

    async fn add_target(&self, queue: &str) -> Result<AddTarget> {
        Ok(self.inner.add_target(&qualified(queue)).await?.labeled(self.system))
    }

    fn old_jobs(&self, queue: &QueueName, cleanup: Cleanup) -> Box<dyn Pages<Job>> {
        self.list(self.inner.old_jobs(&queue.unlabeled(), cleanup))
    }
}

#[async_trait]
impl Writer for Labeled {
    async fn payload_sizes(&self, jobs: &[Job]) -> Result<Vec<Result<u64>>> {
        self.inner.payload_sizes(&unlabeled(jobs)).await
    }

    async fn removal_limit(&self, jobs: &[Job]) -> Result<usize> {
        self.inner.removal_limit(&unlabeled(jobs)).await
    }

    async fn read_copies(&self, jobs: &[Job]) -> Result<Vec<CopyRead>> {
        let copies = self.inner.read_copies(&unlabeled(jobs)).await?;
        Ok(copies.into_iter().map(|read| read.map(|copy| copy.labeled(self.system))).collect())
    }

    async fn read_deferred_add(&self, owner: &Job) -> CopyRead {
        Ok(self.inner.read_deferred_add(&owner.unlabeled()).await?.labeled(self.system))
    }

    async fn find_superseded(&self, jobs: &[Job]) -> Result<Vec<bool>> {
        self.inner.find_superseded(&unlabeled(jobs)).await
    }

    async fn find_deferred_ids(&self, queue: &QueueName, search: &mut crate::DeferredSearch) -> Result<()> {
        self.inner.find_deferred_ids(&queue.unlabeled(), search).await
    }

    async fn note_failed_dependents(
        &self,
        targets: &mut [crate::Target<Job>],
        budget: crate::SearchBudget,
    ) -> Result<()> {
        self.inner.note_failed_dependents(targets, budget).await
    }

    fn request_of_copy(&self, copy: &JobCopy, now: i64) -> Result<AddRequest> {
        self.inner.request_of_copy(copy, now)
    }

    fn have_same_options(&self, a: &JobCopy, b: &JobCopy) -> bool {
        self.inner.have_same_options(a, b)
    }

    fn forget_links(&self) {
        self.inner.forget_links();
    }

    fn server_ids(&self) -> Vec<String> {
        self.inner.server_ids()
    }

    fn identity(&self) -> Arc<IdentityCheck> {
        self.inner.identity()
    }

    async fn check_intent(&self, queue: &QueueName, intent: Intent<'_>) -> Result<()> {
        self.inner.check_intent(&queue.unlabeled(), intent).await
    }

    async fn release(&self, keys: &[Key], drop_deferred: bool) -> Result<Vec<Outcome>> {
        self.inner.release(&unlabeled(keys), drop_deferred).await
    }

    async fn change_jobs(&self, jobs: &[Job], change: JobChange) -> Result<Vec<Outcome>> {
        self.inner.change_jobs(&unlabeled(jobs), change).await
    }

    async fn logged_requests(&self, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>> {
        let found = match selection {
            LogSelection::CreatorOf(job) => self.inner.logged_requests(LogSelection::CreatorOf(&job.unlabeled())).await,
            LogSelection::Range(..) => self.inner.logged_requests(selection).await,
        };
        Ok(found?.labeled(self.system))
    }

    async fn rebuild_add(&self, job: &Job, with_data: bool) -> Result<OriginalAdd> {
        Ok(self.inner.rebuild_add(&job.unlabeled(), with_data).await?.labeled(self.system))
    }

    async fn prepare_add(&self, base: &AddRequest, edits: &AddEdits) -> Result<PreparedAdd> {
        let prepared = self.inner.prepare_add(&base.unlabeled(), edits).await?;
        Ok(PreparedAdd { request: prepared.request.labeled(self.system), ..prepared })
    }

    async fn work_versions(&self, jobs: &[Job]) -> Result<Option<Vec<String>>> {
        self.inner.work_versions(&unlabeled(jobs)).await
    }

    async fn add(&self, request: &AddRequest) -> Result<Option<AddResult>> {
        self.inner.add(&request.unlabeled()).await
    }

    async fn add_flow(&self, adds: &[OriginalAdd], is_dry_run: bool) -> Result<Vec<AddResult>> {
        self.inner.add_flow(&unlabeled(adds), is_dry_run).await
    }

    async fn set_paused(&self, queue: &QueueName, is_paused: bool) -> Result<()> {
        self.inner.set_paused(&queue.unlabeled(), is_paused).await
    }

    async fn clean(&self, batch: CleanBatch<'_>) -> Result<Cleaned> {
        self.inner.clean(CleanBatch { queue: &batch.queue.unlabeled(), jobs: &unlabeled(batch.jobs), ..batch }).await
    }
}
