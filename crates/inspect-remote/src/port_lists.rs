//! Reads all adds, keys or jobs on the local broker's Redis port, as JSON for the testing routes (docs/http.md, "Lists").

use crate::Connections;
use onceover_backend::{
    Add, AddsMode, Backend, Content, Error, ErrorKind, Guarded, Job, JobField, JobState, JobsQuery, Key, KeyKind,
    Omission, Pages, QueueName, QueueSystem, Result,
};
use onceover_connect::ServerUrl;
use onceover_explain::text::content::incomplete_note;
use onceover_explain::text::decision::{timing_advice, timing_sentence};
use onceover_redis_server::RedisPort;
use serde_json::{Value, json};
use std::collections::HashSet;

/// Each list is oldest first, and fails unless it is complete.
pub struct PortLists<'a> {
    port: &'a RedisPort,
    queue: Option<&'a str>,
}

impl<'a> PortLists<'a> {
    /// `queue` may leave out the prefix. `None` means all queues.
    #[must_use]
    pub fn new(connections: &'a Connections, queue: Option<&'a str>) -> PortLists<'a> {
        PortLists { port: connections.redis_port(), queue }
    }

    /// # Errors
    /// Part of the log cannot be read.
    pub async fn adds(&self) -> Result<Vec<Value>> {
        let mut adds = Vec::new();
        for database in self.connect().await? {
            adds.extend(database.read(database.backend.adds(None, AddsMode::Past), "add", |add| &add.queue).await?);
        }
        adds.sort_by_key(|add| add.id.parse::<u64>().ok());
        let mut seen = HashSet::new();
        let rows = adds.iter().map(|add| {
            let identity = add.key.as_ref().or(add.requested_id.as_ref());
            add_row(add, identity.is_some_and(|identity| !seen.insert((add.queue.to_string(), identity))))
        });
        Ok(rows.collect())
    }

    /// # Errors
    /// Part of the data cannot be read.
    pub async fn keys(&self) -> Result<Vec<Value>> {
        let mut keys = Vec::new();
        for database in self.connect().await? {
            keys.extend(database.read(database.backend.keys(None), "key", |key| &key.queue).await?);
        }
        keys.sort_by_cached_key(|key| key.owner.as_ref().map(|owner| (owner.added_at, owner.id.parse::<u64>().ok())));
        Ok(keys.iter().filter(|key| key.kind == KeyKind::Key).filter_map(key_row).collect())
    }

    /// # Errors
    /// Part of the data cannot be read.
    pub async fn jobs(&self) -> Result<Vec<Value>> {
        let mut rows = Vec::new();
        for database in self.connect().await? {
            let mut jobs = database.read(database.backend.jobs(JobsQuery::default()), "job", |job| &job.queue).await?;
            jobs.sort_by_cached_key(|job| (job.added_at, job.id.parse::<u64>().ok()));
            for job in jobs {
                let is_loaded = job.error.iter().chain([&job.data]).all(Content::is_loaded);
                if is_loaded && job.state != JobState::Completed {
                    rows.push(job_row(&job, None));
                    continue;
                }
                let fields = [JobField::Data, JobField::Result, JobField::Errors];
                let detail = database.backend.load_job(&job.queue.to_string(), &job.id, &fields).await?;
                rows.extend(detail.map(|detail| job_row(&detail.job, detail.result.as_ref())));
            }
        }
        Ok(rows)
    }

    /// Connects to each database that has received an add.
    async fn connect(&self) -> Result<Vec<Database>> {
        let (status, mut databases) = (self.port.status(), Vec::new());
        let Some(address) = status.address else { return Ok(databases) };
        let name = self.queue.map(str::to_owned);
        let named = self.port.call(move |server| name.map(|name| server.queues_named(&name))).await;
        let Some(named) = named else { return Ok(databases) };
        for database in status.usage.databases {
            let queues = named.as_ref().map(|queues| {
                let stored = queues.iter().filter(|queue| queue.system == QueueSystem::BullMq { database });
                stored.map(|queue| queue.name.to_string()).collect()
            });
            let url = ServerUrl::parse(&format!("redis://{address}/{database}"))?;
            let backend = onceover_connect::open(&url.or_password(self.port.password())).await?;
            databases.push(Database { backend, queues });
        }
        Ok(databases)
    }
}

struct Database {
    backend: Guarded,
    /// The qualified names of the queues to list, or `None` for all.
    queues: Option<Vec<String>>,
}

impl Database {
    async fn read<T>(&self, mut pages: Box<dyn Pages<T>>, noun: &str, queue: fn(&T) -> &QueueName) -> Result<Vec<T>> {
        let is_wanted = |row: &T| self.queues.as_ref().is_none_or(|names| names.contains(&queue(row).to_string()));
        let mut rows = Vec::new();
        while let Some(page) = pages.next().await? {
            rows.extend(page.rows.into_iter().filter(is_wanted));
        }
        let mut omissions = pages.omissions();
        omissions.retain(|omission| !matches!(omission, Omission::UncheckedJobIds { .. } | Omission::WrongType { .. }));
        incomplete_note(&omissions, noun).map_or(Ok(rows), |note| Err(Error::new(ErrorKind::Other, note)))
    }
}

/// Returns a value that is not JSON as a string, and `None` for one that was too large to keep.
fn parse(content: Option<&Content>) -> Option<Value> {
    content?.text().map(|text| text.parse().unwrap_or_else(|_| text.into()))
}

fn add_row(add: &Add, is_repeat: bool) -> Value {
    let options = parse(add.options.as_ref()).unwrap_or_default();
    let mut row = json!({
        "seq": add.id.parse::<u64>().ok(),
        "at": add.at,
        "queue": add.queue.short(),
        "name": add.name,
        "client": add.client,
        "deduplicationId": add.key,
        "customId": options["jobId"],
        "decision": add.decision.as_str(),
        "why": timing_sentence(add),
        "jobId": add.job,
    });
    let optional = [
        ("data", parse(add.data.as_ref())),
        ("replaced", add.replaced_job.as_deref().map(Value::from)),
        ("advice", timing_advice(add, is_repeat).map(Value::from)),
        ("fault", add.fault.as_deref().map(Value::from)),
        ("payloadDiscarded", add.is_payload_discarded.then_some(Value::Bool(true))),
    ];
    optional.into_iter().filter_map(|(name, value)| Some((name, value?))).for_each(|(name, value)| row[name] = value);
    row
}

fn key_row(key: &Key) -> Option<Value> {
    let owner = key.owner.as_ref()?;
    Some(json!({
        "queue": key.queue.short(),
        "key": key.key,
        "jobId": owner.id,
        "state": owner.state.as_str(),
        "ttl": owner.dedup.as_ref().and_then(|dedup| dedup.ttl_ms),
        "registeredAt": owner.added_at,
        "expiresAt": key.ttl_ms.map(|ttl| key.read_at.saturating_add_unsigned(ttl)),
        "remainingMs": key.ttl_ms,
        "hits": key.duplicates.as_ref().map(|duplicates| duplicates.count),
        "stuck": key.is_stuck(),
    }))
}

fn job_row(job: &Job, result: Option<&Content>) -> Value {
    json!({
        "queue": job.queue.short(),
        "id": job.id,
        "name": job.name,
        "state": job.state.as_str(),
        "data": parse(Some(&job.data)),
        "result": parse(result),
        // BullMQ keeps the error of an earlier attempt.
        "error": job.error.as_ref().filter(|_| job.state != JobState::Completed).and_then(Content::text),
        "attempts": job.attempts,
        "deduplicationId": job.key,
        "addedAt": job.added_at,
        "runsAt": job.runs_at,
    })
}
