//! Resolves the selections of the UI's previews and changes through the engine's indexes.

use crate::core_backend::{CoreBackend, jobs, keys, single_job};
use crate::jobs::row as job_row;
use crate::keys::health::HealthCache;
use crate::keys::{row as key_row, search};
use crate::query::core_access::read_core;
use crate::query::key_alerts::KeyInspector;
use crate::query::{local_key, local_queue};
use onceover_actions::ui::queues::CleanPlan;
use onceover_actions::ui::{FoundJobs, FoundKey, FoundKeys, KeyCount, Plans, RowSource, Snapshot};
use onceover_backend::{Cleanup, Error, Guarded, Instant, Job, Key, Owner, Purge, Queue, QueueName, async_trait};
use onceover_broker::BrokerHandle;
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::ids::{Generation, JobId};
use onceover_views::api::request::{JobsQuery, KeyRef, KeysQuery};
use onceover_views::api::view::{Action, ActionResult, ApiError, KeyRow};
use onceover_views::query::limits::{BULK_JOBS_MAX, BULK_KEYS_MAX, SAMPLE_ROWS};
use onceover_views::rows::key::parse_query;
use onceover_views::text::words::short_id;
use std::sync::Arc;

/// The rows of the local broker's bunqueue queues. Clones share their plans.
#[derive(Clone)]
pub struct CoreRows {
    pub broker: BrokerHandle,
    health: HealthCache,
    backend: Arc<Guarded>,
    plans: Arc<Plans>,
}

impl CoreRows {
    pub fn new(broker: &BrokerHandle, health: &HealthCache) -> CoreRows {
        let backend = Arc::new(Guarded::in_process(Arc::new(CoreBackend(broker.clone()))));
        CoreRows { broker: broker.clone(), health: health.clone(), backend, plans: Arc::default() }
    }
}

#[async_trait]
impl RowSource for CoreRows {
    fn backend(&self) -> &Guarded {
        &self.backend
    }

    fn plans(&self) -> &Plans {
        &self.plans
    }

    fn snapshot(&self) -> Snapshot {
        Snapshot { revision: self.broker.revision(), now: self.broker.now().0 }
    }

    fn job_id(&self, _queue: &QueueName, id: &str) -> String {
        id.to_owned()
    }

    fn queue_id(&self, queue: &QueueName) -> String {
        queue.name.clone()
    }

    fn job_label(&self, id: &str) -> String {
        short_id(&JobId::parse(id))
    }

    fn key_ref(&self, key: &Key) -> KeyRef {
        let (owner, Generation(generation)) = keys::owner(key);
        let (queue, key) = (key.queue.name.clone(), key.key.clone());
        KeyRef {
            queue,
            key,
            owner_id: owner.to_string(),
            generation,
            owner_state: None,
            seen_ttl: None,
            was_saving: None,
        }
    }

    async fn find_queue(&self, id: &str) -> Result<Option<Queue>, ApiError> {
        let name = id.to_owned();
        read_core(&self.broker, move |core| local_queue::find(core, &name)).await
    }

    async fn find_jobs(&self, mut ids: Vec<String>, _is_fresh: bool) -> Result<FoundJobs, ApiError> {
        read_core(&self.broker, move |core| {
            let (inspector, mut found) = (KeyInspector::new(core), Vec::new());
            ids.retain(|id| core.engine.job_by_id(&JobId::parse(id)).map(|job| found.push(job)).is_none());
            FoundJobs {
                jobs: found.iter().map(|job| jobs::describe(core, job)).collect(),
                sample: found
                    .iter()
                    .take(SAMPLE_ROWS)
                    .map(|job| job_row::sample(core, &inspector, job, None))
                    .collect(),
                gone: ids,
                ..FoundJobs::default()
            }
        })
        .await
    }

    async fn search_jobs(&self, query: JobsQuery) -> Result<FoundJobs, ApiError> {
        let query = job_row::parse_query(&query)?;
        let (filter, mut search) = (query.filter.clone(), job_row::MatchAll::new(query, BULK_JOBS_MAX));
        while !search.is_done() {
            search = read_core(&self.broker, move |core| search.step(core)).await?;
        }
        read_core(&self.broker, move |core| {
            let inspector = KeyInspector::new(core);
            let found = search.jobs.iter().filter_map(|generation| core.engine.job_by_generation(*generation));
            FoundJobs {
                jobs: found.clone().map(|job| jobs::describe(core, job)).collect(),
                sample: found
                    .take(SAMPLE_ROWS)
                    .map(|job| job_row::sample(core, &inspector, job, Some(&filter)))
                    .collect(),
                has_more: search.more,
                ..FoundJobs::default()
            }
        })
        .await
    }

    async fn explain_skipped(&self, action: Action, job: &Job, result: ActionResult) -> Result<ActionResult, ApiError> {
        let id = JobId::parse(&job.id);
        read_core(&self.broker, move |core| single_job::explain_skipped(core, action, &id, result)).await
    }

    async fn count_keys(&self, jobs: Vec<&Job>) -> Result<KeyCount, ApiError> {
        let ids: Vec<JobId> = jobs.iter().map(|job| JobId::parse(&job.id)).collect();
        read_core(&self.broker, move |core| {
            let owners = ids.iter().filter_map(|id| core.engine.job_by_id(id)).filter(|job| core.engine.holds_key(job));
            KeyCount { held: owners.count() as u64, unknown: 0 }
        })
        .await
    }

    async fn find_keys(&self, refs: &[KeyRef]) -> Result<Vec<FoundKey>, ApiError> {
        let names = refs.iter().map(|named| (named.queue.clone(), named.key.clone())).collect();
        let current = keys::find(&self.broker, names).await?;
        let compare = |(named, current): (&KeyRef, Option<Key>)| match current {
            Some(key) if keys::owner(&key) == (JobId::parse(&named.owner_id), Generation(named.generation)) => {
                FoundKey::SameOwner(key)
            }
            other => other.map_or(FoundKey::Free, FoundKey::OtherOwner),
        };
        Ok(refs.iter().zip(current).map(compare).collect())
    }

    async fn search_keys(&self, query: KeysQuery) -> Result<FoundKeys, ApiError> {
        let mut search =
            search::MatchAll::new(parse_query(&query)?, self.health.get(&self.broker).await?, BULK_KEYS_MAX);
        while !search.done {
            search = read_core(&self.broker, move |core| search.step(core)).await?;
        }
        read_core(&self.broker, move |core| {
            let mut cache = BlockerCache::default();
            let entries = search.keys.iter().filter_map(|entry| core.engine.key_by_entry(*entry));
            let keys = entries.map(|entry| keys::describe(core, entry, &mut cache)).collect();
            FoundKeys { keys, has_more: search.more, missing: None }
        })
        .await
    }

    async fn key_rows(&self, keys: &[Key]) -> Result<Vec<KeyRow>, ApiError> {
        let keys = keys.to_vec();
        read_core(&self.broker, move |core| {
            let inspector = KeyInspector::new(core);
            let entries = keys.iter().filter_map(|key| core.engine.key(&key.queue.name, &key.key, core.now));
            entries.map(|entry| key_row::row(core, &inspector, entry, Default::default())).collect()
        })
        .await
    }

    /// The engine remembers its released keys, so the owner is enough.
    fn released_key(&self, key: &KeyRef) -> Option<Key> {
        let owner = Owner { id: key.owner_id.clone(), version: key.generation.to_string(), ..Owner::default() };
        Some(Key::new(local_key::queue(&key.queue), &key.key, Some(owner), self.broker.now().0))
    }

    async fn surviving_schedules(&self, queue: &QueueName) -> Result<u64, ApiError> {
        let name = queue.name.clone();
        read_core(&self.broker, move |core| {
            core.engine.schedules().filter(|schedule| *schedule.rule.spec.queue == name).count() as u64
        })
        .await
    }

    async fn plan_cleanup(
        &self,
        queue: QueueName,
        cleanup: Cleanup,
        _deadline: Option<Instant>,
    ) -> Result<CleanPlan, Error> {
        self.backend.plan_purge(queue, Purge::Clean(cleanup)).await.map(CleanPlan::All)
    }
}
