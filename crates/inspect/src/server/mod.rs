//! The local server: the broker with its bunqueue queues, and the Redis server with its BullMQ and Bull queues.

pub(crate) mod combine;
pub(crate) mod merge;
pub(crate) mod redis_lists;
mod sync;

use crate::query::core_access::read_core;
use onceover_backend::{BoxFuture, Namesakes, QueueSystem};
use onceover_backend_view::Connection;
use onceover_broker::BrokerHandle;
use onceover_broker::add_log::{AddEntry, AddSource};
use onceover_engine::model::ids::JobId;
use onceover_redis_server::{ClientReport, RedisService};
use onceover_views::api::result::{bad_request, not_found};
use onceover_views::api::view::{ApiError, RedisPortView};
use onceover_views::rows::values::split_qualified_id;
use onceover_views::text::words::{capitalize, code};
use parking_lot::{Mutex, MutexGuard};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The Redis databases that have queues.
pub type Databases = BTreeMap<QueueSystem, Arc<Connection>>;

/// Owns all queues of one broker. Clones share them.
#[derive(Clone)]
pub struct LocalServer(Arc<Shared>);

struct Shared {
    broker: BrokerHandle,
    redis: Arc<RedisService>,
    /// Locked for a whole update.
    readers: tokio::sync::Mutex<sync::Readers>,
    published: Mutex<Published>,
    /// Lets one add at a time use the internal connections, so that the log can tell which one is a replay.
    adding: tokio::sync::Mutex<()>,
}

/// The result of the last update.
#[derive(Default)]
struct Published {
    version: Option<sync::Version>,
    databases: Databases,
    /// Databases that a request has named. They are opened even without queues.
    requested: BTreeSet<u8>,
    error: Option<ApiError>,
    unsupported: Vec<String>,
}

impl LocalServer {
    /// Starts no Redis server until a client or stored data needs one. A broker must have only one `LocalServer`.
    #[must_use]
    pub fn new(broker: BrokerHandle) -> LocalServer {
        let (redis, (readers, published, adding)) = (RedisService::new(broker.clone()), Default::default());
        LocalServer(Arc::new(Shared { broker, redis, readers, published, adding }))
    }

    #[must_use]
    pub fn broker(&self) -> &BrokerHandle {
        &self.0.broker
    }

    #[must_use]
    pub fn redis(&self) -> &Arc<RedisService> {
        &self.0.redis
    }

    /// Returns the Redis databases, updated with the commits so far. During heavy traffic, they can be a few seconds behind.
    ///
    /// # Errors
    /// They cannot be read.
    pub fn databases(&self) -> BoxFuture<'_, Result<Databases, ApiError>> {
        Box::pin(async move {
            self.catch_up().await?;
            let published = self.published();
            published.error.clone().map_or_else(|| Ok(published.databases.clone()), Err)
        })
    }

    /// Returns one Redis database, which may be empty.
    ///
    /// # Errors
    /// It does not exist or cannot be read.
    pub async fn database(&self, database: u8) -> Result<Arc<Connection>, ApiError> {
        let system = QueueSystem::BullMq { database };
        {
            let mut published = self.published();
            if published.requested.insert(database) && !published.databases.contains_key(&system) {
                published.version = None;
            }
        }
        self.databases()
            .await?
            .remove(&system)
            .ok_or_else(|| not_found(format!("Redis database {database} does not exist.")))
    }

    /// Returns the queues that a typed name can mean.
    ///
    /// # Errors
    /// The broker has stopped.
    pub async fn namesakes(&self, typed: &str) -> Result<Namesakes, ApiError> {
        let mut ids = Vec::new();
        // If they cannot be read, the overview says so.
        for (system, connection) in self.databases().await.unwrap_or_default() {
            ids.extend(connection.cache().queues.keys().map(|queue| system.local_id(queue.id()).into_owned()));
        }
        let name = typed.to_owned();
        let has_bunqueue =
            !ids.is_empty() && read_core(self.broker(), move |core| core.engine.lists_queue(&name)).await?;
        Ok(Namesakes::new(typed, has_bunqueue, ids))
    }

    /// Names the BullMQ and Bull queues that a request for this bunqueue queue leaves out. Every add over HTTP asks, so the databases
    /// are read only for a namesake that they do not show yet.
    pub async fn bunqueue_only_note(&self, name: &str) -> Option<String> {
        if QueueSystem::split_typed(name).0.is_some() {
            return None;
        }
        if !self.redis().status().is_running && self.databases().await.ok()?.is_empty() {
            return None;
        }
        let typed = name.to_owned();
        let mut ids: Vec<String> = read_core(self.broker(), move |core| {
            let stored = core.redis_queue_ids().unwrap_or_default();
            stored.into_iter().filter(|id| QueueSystem::selects(&typed, id)).map(str::to_owned).collect()
        })
        .await
        .ok()?;
        // The core goes by the names of Redis keys, which other data can have too.
        if !ids.iter().all(|id| self.shows_queue(id)) {
            self.catch_up().await.ok()?;
            ids.retain(|id| self.shows_queue(id));
        }
        Namesakes::new(name, true, ids).note(name)
    }

    fn shows_queue(&self, local_id: &str) -> bool {
        let connection = self.published().databases.get(&QueueSystem::split_local_id(local_id).0).cloned();
        connection.is_some_and(|connection| connection.cache().names.find(local_id).is_some())
    }

    /// Returns the local ID for a request that takes a single queue.
    ///
    /// # Errors
    /// Several BullMQ queues have the name, or the broker has stopped.
    pub async fn resolve(&self, typed: &str) -> Result<String, ApiError> {
        self.namesakes(typed).await?.one().map_err(|error| bad_request(&error.message))
    }

    /// Groups the UI's job IDs by where the jobs are stored. A bunqueue job keeps a custom ID that looks like that of a BullMQ job.
    pub(crate) async fn group_jobs(&self, ids: Vec<String>) -> Result<BTreeMap<QueueSystem, Vec<String>>, ApiError> {
        let named = |id: &str| {
            split_qualified_id(id).map(|(queue, _)| QueueSystem::split_local_id(&queue).0).unwrap_or_default()
        };
        if ids.iter().all(|id| named(id) == QueueSystem::Bunqueue) {
            return Ok(BTreeMap::from([(QueueSystem::Bunqueue, ids)]));
        }
        read_core(self.broker(), move |core| {
            let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
            for id in ids {
                let is_bunqueue = core.engine.job_by_id(&JobId::parse(&id)).is_some();
                groups.entry(if is_bunqueue { QueueSystem::Bunqueue } else { named(&id) }).or_default().push(id);
            }
            groups
        })
        .await
    }

    pub(crate) async fn system_of_job(&self, id: &str) -> Result<QueueSystem, ApiError> {
        Ok(self.group_jobs(vec![id.to_owned()]).await?.into_keys().next().unwrap_or_default())
    }

    /// Returns where an entry of the add log was sent. One that is no longer there counts as bunqueue's.
    pub(crate) async fn system_of_add(&self, seq: u64) -> Result<QueueSystem, ApiError> {
        let database = read_core(self.broker(), move |core| Some(core.add_log.get(seq)?.scripted()?.database)).await?;
        Ok(database.map(|database| QueueSystem::BullMq { database }).unwrap_or_default())
    }

    /// Runs `send`, which adds a job to a Redis database. Also returns the add's number in the log, if it was sent.
    pub(crate) async fn log_own_add<T>(
        &self,
        replay_of: Option<u64>,
        send: impl Future<Output = T>,
    ) -> Result<(T, Option<u64>), ApiError> {
        let _turn = self.0.adding.lock().await;
        let before = read_core(self.broker(), |core| core.add_log.newest_seq()).await?;
        self.redis().call(move |server| server.set_replayed_add(replay_of)).await;
        let result = send.await;
        let is_own = |entry: &&AddEntry| entry.scripted().is_some() && matches!(entry.source, AddSource::App);
        Ok((
            result,
            read_core(self.broker(), move |core| core.add_log.after(before).find(is_own).map(|entry| entry.seq))
                .await?,
        ))
    }

    pub async fn redis_clients(&self) -> Vec<ClientReport> {
        let now = self.broker().now();
        self.redis().call(move |server| server.clients(now)).await.unwrap_or_default()
    }

    /// Describes the Redis server as of the last update, without its counts.
    pub(crate) fn redis_view(&self) -> RedisPortView {
        let (status, published) = (self.redis().status(), self.published());
        let commands: Vec<String> = published.unsupported.iter().map(|name| code(name)).collect();
        let warnings = [
            published.error.as_ref().map(|error| error.message.clone()),
            status
                .port_error
                .map(|error| format!("{} Turn the port on to try again, or to choose a free one.", capitalize(&error))),
            (!commands.is_empty())
                .then(|| format!("Clients sent unsupported Redis commands: {}.", commands.join(", "))),
        ];
        RedisPortView {
            shared: self.broker().redis_address().is_some(),
            port: status.extra_address.map(|address| address.port()),
            add_options: onceover_actions::ui::add_form::add_options(onceover_backend::System::BullMq),
            warning: combine::join_notes(warnings),
            ..RedisPortView::default()
        }
    }

    fn published(&self) -> MutexGuard<'_, Published> {
        self.0.published.lock()
    }
}
