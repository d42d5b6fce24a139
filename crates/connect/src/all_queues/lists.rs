//! Joins the lists of a broker's bunqueue queues and of its Redis databases.

use super::AllQueues;
use super::blocked_adds::WithBlockedAdds;
use super::prefixes::MergedAdds;
use onceover_backend::budget::BATCH_SIZE;
use onceover_backend::other_libraries::Libraries;
use onceover_backend::{
    Add, AddsMode, Backend, Capabilities, Capability, Failing, Guarded, Job, JobDetail, JobField, JobIdScope,
    JobsQuery, Key, KeyKind, Omission, Page, Pages, Queue, QueueName, QueueSystem, Result, Schedule, System, Verdict,
    async_trait, scripted,
};
use onceover_backend_bunqueue::{Client, parse};
use std::collections::{BTreeMap, BTreeSet};

#[async_trait]
impl Backend for AllQueues {
    fn title(&self) -> &str {
        self.main.title()
    }

    fn version(&self) -> Option<&str> {
        self.main.version()
    }

    fn system(&self) -> System {
        self.main.system()
    }

    fn warnings(&self) -> Vec<String> {
        self.main.warnings()
    }

    fn capabilities(&self) -> Capabilities {
        self.main.capabilities()
    }

    async fn now(&self) -> Result<i64> {
        self.main.now().await
    }

    fn queues(&self) -> Box<dyn Pages<Queue>> {
        self.chain(None, Box::new(|backend, _| backend.queues()))
    }

    async fn rejection(&self) -> Result<Option<String>> {
        // A broker's Redis databases share one memory limit.
        let database = self.databases.lock().await.values().next().map(|open| open.share());
        match (self.main.rejection().await?, database) {
            (None, Some(database)) => database.rejection().await,
            (rejection, _) => Ok(rejection),
        }
    }

    async fn queue(&self, queue: &str) -> Result<Queue> {
        self.named(queue.to_owned()).await?.backend.queue(queue).await
    }

    async fn has_queue(&self, queue: &str) -> Result<bool> {
        if !self.redis_queues(Some(queue)).is_empty() || !self.prefixed(queue).await?.queues.is_empty() {
            return Ok(true);
        }
        let (named, _) = self.for_change(queue).await?;
        named.backend.has_queue(&named.queue).await
    }

    async fn known_queues(&self) -> Result<Vec<QueueName>> {
        let mut names = self.main.known_queues().await?;
        names.extend(self.redis_queues(None).into_iter().map(|id| parse::queue(id)));
        Ok(names)
    }

    fn scan_keys(&self, queue: Option<&str>, scope: JobIdScope) -> Box<dyn Pages<Key>> {
        if self.client.is_none() {
            // A scan of Redis keys covers every prefix by itself.
            let keys = self.main.scan_keys(queue, scope);
            if self.capabilities().supports(Capability::AddClient) {
                return Box::new(WithBlockedAdds::new(keys, self.adds(queue, AddsMode::Past)));
            }
            return keys;
        }
        let keys = self.chain(queue, Box::new(move |backend, queue| backend.scan_keys(queue, scope)));
        let Some(client) = self
            .client
            .clone()
            .filter(|_| scope != JobIdScope::None && self.reaches_redis() && !self.redis_queues(queue).is_empty())
        else {
            return keys;
        };
        Box::new(WithLoggedIds {
            all: self.clone(),
            client,
            queue: queue.map(str::to_owned),
            keys,
            unlisted: None,
            omission: None,
        })
    }

    async fn explain_empty(&self, queue: Option<&str>) -> Result<String> {
        if let Some(queue) = queue
            && let count @ 2.. = self.prefixed(queue).await?.queues.len()
        {
            return Ok(format!("No keys are held in the {count} queues named `{queue}`."));
        }
        self.main.explain_empty(queue).await
    }

    async fn other_libraries(&self) -> Result<Libraries> {
        let mut libraries = self.main.other_libraries().await?;
        if self.reaches_redis() && self.redis.as_ref().is_some_and(|redis| redis.has_data) {
            let mut systems = BTreeSet::from([QueueSystem::BullMq { database: 0 }]);
            systems.extend(self.redis_queues(None).into_iter().map(|id| system_of(id)));
            for system in systems {
                libraries.extend(self.backend(system).await?.other_libraries().await?);
            }
        }
        Ok(libraries)
    }

    async fn other_data(&self) -> Result<Option<String>> {
        self.backend(self.database_without_queues().unwrap_or_default()).await?.other_data().await
    }

    fn schedules(&self, queue: Option<&str>) -> Box<dyn Pages<Schedule>> {
        self.chain(queue, Box::new(|backend, queue| backend.schedules(queue)))
    }

    fn jobs(&self, query: JobsQuery) -> Box<dyn Pages<Job>> {
        if query.removed {
            return self.broker().map_or_else(
                |error| Box::new(Failing(error)) as Box<dyn Pages<Job>>,
                |broker| broker.removed_jobs(query),
            );
        }
        let typed = query.queue.clone();
        self.chain(
            typed.as_deref(),
            Box::new(move |backend, queue| {
                backend.jobs(JobsQuery { queue: queue.map(str::to_owned), ..query.clone() })
            }),
        )
    }

    async fn job(&self, queue: &str, id: &str) -> Result<Option<JobDetail>> {
        self.named(queue.to_owned()).await?.backend.job(queue, id).await
    }

    async fn load_job(&self, queue: &str, id: &str, fields: &[JobField]) -> Result<Option<JobDetail>> {
        self.named(queue.to_owned()).await?.backend.load_job(queue, id, fields).await
    }

    fn adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        if let (None, Some(name)) = (&self.client, queue) {
            return Box::new(MergedAdds::new(self, name, mode));
        }
        match (&self.client, &self.redis) {
            (Some(client), Some(_)) => Box::new(WithHeldKeys { all: self.clone(), adds: client.all_adds(queue, mode) }),
            _ => self.main.adds(queue, mode),
        }
    }
}

/// Opens the list of one queue, or of all queues, of a backend.
type Open<T> = Box<dyn Fn(&Guarded, Option<&str>) -> Box<dyn Pages<T>> + Send + Sync>;

impl AllQueues {
    fn chain<T: 'static>(&self, queue: Option<&str>, open: Open<T>) -> Box<dyn Pages<T>> {
        Box::new(Chain { all: self.clone(), queue: queue.map(str::to_owned), open, lists: Vec::new(), finished: 0 })
    }

    /// Returns the broker's default Redis database, if the broker has Redis data but no BullMQ or Bull queue.
    fn database_without_queues(&self) -> Option<QueueSystem> {
        let has_other_data = self.redis.as_ref().is_some_and(|redis| redis.has_data && redis.queues.is_empty());
        (has_other_data && self.reaches_redis()).then_some(QueueSystem::BullMq { database: 0 })
    }

    /// Returns the job IDs that have blocked an add according to a broker's add log, if a BullMQ or Bull queue has this name.
    pub async fn logged_job_ids(&self, queue: &str) -> Result<Vec<Key>> {
        match self.client.as_ref().filter(|_| !self.redis_queues(Some(queue)).is_empty()) {
            Some(client) => Ok(client.redis_summary(true).await?.unwrap_or_default().job_ids),
            None => Ok(Vec::new()),
        }
    }

    async fn open_lists<T>(&self, queue: Option<&str>, open: &Open<T>) -> Result<Vec<Box<dyn Pages<T>>>> {
        if let Some(queue) = queue {
            return Ok(self
                .for_read(queue)
                .await?
                .iter()
                .map(|named| open(&named.backend, Some(&named.queue)))
                .collect());
        }
        let ids = if self.reaches_redis() { self.redis_queues(None) } else { Vec::new() };
        // Keys can outlive the last queue.
        let systems: BTreeSet<_> =
            ids.into_iter().map(|id| system_of(id)).chain(self.database_without_queues()).collect();
        let mut lists = vec![open(&self.main, None)];
        for system in systems {
            let backend = self.backend(system).await?;
            lists.push(open(&backend, None));
        }
        Ok(lists)
    }
}

fn system_of(local_id: &str) -> QueueSystem {
    QueueSystem::split_local_id(local_id).0
}

struct Chain<T> {
    all: AllQueues,
    queue: Option<String>,
    open: Open<T>,
    /// Empty before the first page.
    lists: Vec<Box<dyn Pages<T>>>,
    finished: usize,
}

#[async_trait]
impl<T> Pages<T> for Chain<T> {
    async fn next(&mut self) -> Result<Option<Page<T>>> {
        if self.lists.is_empty() {
            self.lists = self.all.open_lists(self.queue.as_deref(), &self.open).await?;
        }
        while let Some(list) = self.lists.get_mut(self.finished) {
            if let Some(page) = list.next().await? {
                return Ok(Some(page));
            }
            self.finished += 1;
        }
        Ok(None)
    }

    fn omissions(&self) -> Vec<Omission> {
        self.lists.iter().flat_map(|list| list.omissions()).chain(self.all.hidden(self.queue.as_deref())).collect()
    }
}

/// Completes a key list with the duplicates that only the add log shows. Bull writes no events, and BullMQ trims them.
struct WithLoggedIds {
    all: AllQueues,
    client: Client,
    queue: Option<String>,
    keys: Box<dyn Pages<Key>>,
    /// The logged job IDs that have not been listed yet, by queue and ID. `None` before the first page.
    unlisted: Option<BTreeMap<(QueueName, String), Key>>,
    omission: Option<Omission>,
}

#[async_trait]
impl Pages<Key> for WithLoggedIds {
    async fn next(&mut self) -> Result<Option<Page<Key>>> {
        let name = |key: &Key| (key.queue.clone(), key.key.clone());
        if self.unlisted.is_none() {
            let mut redis = self.client.redis_summary(true).await?.unwrap_or_default();
            redis
                .job_ids
                .retain(|id| self.queue.as_ref().is_none_or(|queue| QueueSystem::selects(queue, &id.queue.name)));
            self.unlisted = Some(redis.job_ids.into_iter().map(|id| (name(&id), id)).collect());
            self.omission =
                redis.error.map(|error| Omission::Unrecorded(format!("Some job IDs were not checked: {error}.")));
        }
        let unlisted = self.unlisted.get_or_insert_default();
        let (mut page, checked) = if let Some(page) = self.keys.next().await? {
            (page, Vec::new())
        } else {
            let Some(queue) = unlisted.values().next().map(|id| id.queue.clone()) else { return Ok(None) };
            let ids: Vec<Key> =
                unlisted.values().take_while(|id| id.queue == queue).take(BATCH_SIZE).cloned().collect();
            let rows = self.all.backend(system_of(&queue.name)).await?.refresh_keys(&ids).await?;
            let rows = rows.into_iter().flatten().filter(|id| id.verdict() == Verdict::Retained).collect();
            (Page { rows, scanned: 0, total: None }, ids)
        };
        for row in page.rows.iter_mut().filter(|row| row.kind == KeyKind::JobId) {
            let logged = unlisted.remove(&name(row)).and_then(|id| id.duplicates);
            row.merge_duplicates(logged);
        }
        checked.iter().for_each(|id| _ = unlisted.remove(&name(id)));
        Ok(Some(page))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.keys.omissions().into_iter().chain(self.omission.clone()).collect()
    }
}

/// The broker's whole add log, with the current state of the keys that blocked BullMQ adds.
struct WithHeldKeys {
    all: AllQueues,
    adds: Box<dyn Pages<Add>>,
}

#[async_trait]
impl Pages<Add> for WithHeldKeys {
    async fn next(&mut self) -> Result<Option<Page<Add>>> {
        let Some(mut page) = self.adds.next().await? else { return Ok(None) };
        let mut by_system: BTreeMap<QueueSystem, Vec<&mut Add>> = BTreeMap::new();
        for add in &mut page.rows {
            by_system.entry(system_of(&add.queue.name)).or_default().push(add);
        }
        by_system.remove(&QueueSystem::Bunqueue);
        for (system, adds) in by_system {
            // The adds are complete either way, so a failed read only shortens their explanations.
            if let Ok(backend) = self.all.backend(system).await {
                scripted::attach_keys(&backend, adds).await.ok();
            }
        }
        Ok(Some(page))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.adds.omissions()
    }
}
