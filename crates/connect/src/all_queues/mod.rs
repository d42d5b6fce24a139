//! All queues at one address, for commands and MCP. On an Onceover broker, they include the BullMQ and Bull queues of every database.
//!
//! Those are read only through the host and port that the user gave, so a token never goes anywhere else.

mod blocked_adds;
mod lists;
mod prefixes;
mod records;

use crate::detect::is_shared_port;
use crate::{Protocol, ServerUrl, broker_address};
use onceover_backend::trace::CallSite;
use onceover_backend::{
    AddsMode, Backend, BoxFuture, Capability, Error, ErrorKind, Guarded, Namesakes, Omission, QueueSystem, Result,
};
use onceover_backend_bunqueue::{BrokerBackend, Client, RedisSummary};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::Mutex;

/// As a [`Backend`], this only lists. Anything else needs a [`NamedQueue`]. Clones share the connections.
#[derive(Clone)]
pub struct AllQueues {
    url: ServerUrl,
    main: Arc<Guarded>,
    client: Option<Client>,
    /// `None` unless the server is a broker that reports its BullMQ queues.
    redis: Option<Arc<RedisSummary>>,
    /// Each is opened on first use.
    databases: Arc<Mutex<BTreeMap<u8, Guarded>>>,
    /// On a Redis server, the names whose prefixes have been searched for.
    prefixed: Arc<std::sync::Mutex<BTreeMap<String, prefixes::Prefixed>>>,
    searches_all_prefixes: bool,
}

/// A queue, which need not exist, and the backend that has it.
pub struct NamedQueue {
    pub backend: Guarded,
    pub queue: String,
}

impl AllQueues {
    /// Connects read-only. `HOST:PORT` means Redis, unless that is a broker's own port.
    pub fn open(url: &ServerUrl) -> BoxFuture<'_, Result<AllQueues>> {
        Box::pin(async move {
            let (main, client) = match broker_address(url)? {
                Some(address) => {
                    let client = Client::connect(address).await?;
                    (Guarded::new(Arc::new(BrokerBackend::new(client.clone()))), Some(client))
                }
                None => (crate::open(url).await?, None),
            };
            if url.is_bare() && main.capabilities().supports(Capability::AddClient) && is_shared_port(url).await {
                return AllQueues::open(&at_same_port(url, Protocol::Broker)?).await;
            }
            AllQueues {
                url: url.clone(),
                main: Arc::new(main),
                client,
                redis: None,
                databases: Arc::default(),
                prefixed: Arc::default(),
                searches_all_prefixes: false,
            }
            .refreshed()
            .await
        })
    }

    /// Reads the names of the BullMQ queues again. Their databases are opened again too, because a reset ends those connections.
    pub async fn refreshed(&self) -> Result<AllQueues> {
        let Some(client) = &self.client else { return Ok(AllQueues { prefixed: Arc::default(), ..self.clone() }) };
        Ok(AllQueues {
            redis: client.redis_summary(false).await?.map(Arc::new),
            databases: Arc::default(),
            ..self.clone()
        })
    }

    /// Returns what a broker reported when it was opened or refreshed.
    pub fn broker_summary(&self) -> Option<&RedisSummary> {
        self.redis.as_deref()
    }

    /// Logs an add that threw in its client. `fields` are those of a `PUSH`, which the broker rejects because of `site.error`.
    pub async fn log_thrown_add(&self, mut fields: Map<String, Value>, site: &CallSite) -> Result<()> {
        let (Some(client), Some(_)) = (&self.client, &site.error) else { return Ok(()) };
        fields.insert("cmd".to_owned(), "PUSH".into());
        fields.insert("callSite".to_owned(), json!(site).to_string().into());
        client.connection().execute(fields.into()).await.map(drop)
    }

    /// See [`Guarded::server_ids`].
    pub fn server_ids(&self) -> Vec<String> {
        self.main.server_ids()
    }

    pub fn has_server_changed(&self) -> bool {
        self.main.has_server_changed()
    }

    /// Returns the queues that a read of `typed` covers, starting with bunqueue's. There is at least one.
    pub async fn for_read(&self, typed: &str) -> Result<Vec<NamedQueue>> {
        let prefixed = self.prefixed(typed).await?.queues;
        if prefixed.iter().any(|queue| !queue.has_default_prefix()) {
            return Ok(prefixed
                .iter()
                .map(|queue| NamedQueue { backend: self.main.share(), queue: queue.to_string() })
                .collect());
        }
        let mut queues = Vec::new();
        for queue in self.namesakes(typed, false).await?.all() {
            queues.push(self.named(queue.clone()).await?);
        }
        Ok(queues)
    }

    /// Returns the one queue that a change of `typed` applies to, and a note about its namesakes. A bunqueue queue keeps its name.
    ///
    /// # Errors
    /// The name is ambiguous, or belongs only to queues that this connection cannot reach.
    pub async fn for_change(&self, typed: &str) -> Result<(NamedQueue, Option<String>)> {
        if let Some(hidden) = self.hidden_note(Some(typed))
            && self.names_only_hidden_queues(typed).await?
        {
            let message =
                format!("Nothing was changed. {hidden} For a bunqueue queue with that name, use `{typed}@bunqueue`.");
            return Err(Error::new(ErrorKind::Forbidden, message));
        }
        self.for_add(typed).await
    }

    /// Works like [`AllQueues::for_change`], but selects a new bunqueue queue if this connection cannot reach its namesakes.
    pub async fn for_add(&self, typed: &str) -> Result<(NamedQueue, Option<String>)> {
        let namesakes = self.namesakes(typed, true).await?;
        let queue = namesakes.one()?;
        let note = namesakes.note(&queue).or(self.prefixed(typed).await?.change_note());
        Ok((self.named(queue).await?, note.or_else(|| self.hidden_note(Some(typed)))))
    }

    /// Says which queues with this name, or with any name, this connection cannot read. On a Redis server, that is known only
    /// once the name has been resolved.
    pub fn hidden_note(&self, typed: Option<&str>) -> Option<String> {
        let Some(redis) = &self.redis else { return self.searched_names().get(typed?)?.gap.clone() };
        let unknown = redis
            .error
            .as_ref()
            .map(|error| format!("The broker cannot list all its BullMQ and Bull queues: {error}."));
        unknown.or_else(|| redis.hidden_note(&self.redis_queues(typed)).filter(|_| !self.reaches_redis()))
    }

    /// Returns the local IDs of the BullMQ and Bull queues with this name, or with any name.
    pub fn redis_queues(&self, typed: Option<&str>) -> Vec<&String> {
        let ids = self.redis.iter().flat_map(|redis| &redis.queues);
        ids.filter(|id| typed.is_none_or(|typed| QueueSystem::selects(typed, id))).collect()
    }

    fn hidden(&self, typed: Option<&str>) -> Vec<Omission> {
        self.hidden_note(typed).map(Omission::HiddenQueues).into_iter().collect()
    }

    fn reaches_redis(&self) -> bool {
        self.url.protocol() == Protocol::Broker && self.redis.as_ref().is_some_and(|redis| redis.is_port_shared)
    }

    /// With `is_change`, a bunqueue queue that is no longer listed still counts.
    async fn namesakes(&self, typed: &str, is_change: bool) -> Result<Namesakes> {
        if self.client.is_none() {
            return Ok(Namesakes::exactly(typed));
        }
        if QueueSystem::split_typed(typed).0.is_some() || !self.reaches_redis() {
            return Ok(Namesakes::new(typed, false, Vec::new()));
        }
        let mut ids = Vec::new();
        for id in self.redis_queues(Some(typed)) {
            match self.named(id.clone()).await?.backend.has_queue(id).await {
                // The broker goes by the names of Redis keys, which other data can have too.
                Err(error) if error.kind == ErrorKind::InvalidInput => {}
                found => ids.extend(found?.then(|| id.clone())),
            }
        }
        let has_bunqueue = !ids.is_empty()
            && (self.main.has_queue(typed).await? || (is_change && self.had_bunqueue_jobs(typed).await?));
        Ok(Namesakes::new(typed, has_bunqueue, ids))
    }

    async fn names_only_hidden_queues(&self, typed: &str) -> Result<bool> {
        let names_system = QueueSystem::split_typed(typed).0.is_some();
        if names_system || self.reaches_redis() || self.redis_queues(Some(typed)).is_empty() {
            return Ok(false);
        }
        Ok(!self.main.has_queue(typed).await? && !self.had_bunqueue_jobs(typed).await?)
    }

    /// Searches the add log. A broker soon stops listing an empty queue, and a repeated `remove --all` must not move on to a namesake.
    async fn had_bunqueue_jobs(&self, name: &str) -> Result<bool> {
        let Some(client) = &self.client else { return Ok(false) };
        let mut adds = client.all_adds(Some(&format!("{name}@bunqueue")), AddsMode::Past);
        while let Some(page) = adds.next().await? {
            if page.rows.iter().any(|add| add.job.is_some()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn named(&self, queue: String) -> Result<NamedQueue> {
        Ok(NamedQueue { backend: self.backend(QueueSystem::split_local_id(&queue).0).await?, queue })
    }

    /// Returns the backend for one part of a broker, or the only backend of another server.
    pub async fn backend(&self, system: QueueSystem) -> Result<Guarded> {
        let (QueueSystem::BullMq { database }, Some(_)) = (system, &self.redis) else { return Ok(self.main.share()) };
        if !self.reaches_redis() {
            let message = self.hidden_note(None).unwrap_or_else(|| {
                "This connection cannot reach BullMQ or Bull queues, and the broker has none.".to_owned()
            });
            return Err(Error::new(ErrorKind::Forbidden, message));
        }
        let mut databases = self.databases.lock().await;
        if let Some(open) = databases.get(&database).filter(|open| !open.has_server_changed()) {
            return Ok(open.share());
        }
        let mut url = at_same_port(&self.url, Protocol::Redis)?;
        url.database = Some(database.into());
        let open = crate::open(&url).await?.labeled(system, self.main.title());
        // This fails if the address has begun to lead to another broker.
        self.main.now().await?;
        databases.insert(database, open.share());
        Ok(open)
    }
}

/// Changes the protocol without switching to its default port.
fn at_same_port(url: &ServerUrl, protocol: Protocol) -> Result<ServerUrl> {
    let mut url = url.clone();
    if let Some(port) = url.host_port().and_then(|at| at.port) {
        url.default_port(port);
    }
    Ok(url.with_protocol(protocol)?)
}
