//! Reads all adds, keys or jobs on the local broker's Redis port, as JSON for the testing routes (docs/http.md, "Lists").

use super::LocalServer;
use onceover_backend::record::RecordedJob;
use onceover_backend::{
    Add, Backend, Content, Error, ErrorKind, Job, JobField, JobState, JobsQuery, Key, KeyKind, Omission, Pages,
    QueueIdentity, QueueName, QueueSystem, Result,
};
use onceover_backend_view::Connection;
use onceover_broker::add_log::AddEntry;
use onceover_views::text::content::incomplete_note;
use onceover_views::text::decision::{advice, remote_sentence};
use serde_json::{Value, json};

use std::sync::Arc;

/// Each list is oldest first, and fails unless it is complete.
pub struct RedisLists<'a> {
    server: &'a LocalServer,
    queue: Option<&'a str>,
}

impl<'a> RedisLists<'a> {
    /// `queue` may leave out the prefix. `None` means all queues.
    #[must_use]
    pub fn new(server: &'a LocalServer, queue: Option<&'a str>) -> RedisLists<'a> {
        RedisLists { server, queue }
    }

    /// # Errors
    /// Part of the log cannot be read.
    pub async fn adds(&self) -> Result<Vec<Value>> {
        let named = self.named_queues().await;
        let entries = self.server.broker().view(|core| {
            Vec::from_iter(
                core.add_log
                    .after(0)
                    .filter(|entry| entry.scripted().is_some())
                    .map(|entry| core.add_log.with_status(entry)),
            )
        });
        let entries = entries.await.map_err(|error| Error::new(ErrorKind::Other, error.to_string()))?;
        let is_wanted = |entry: &&AddEntry| {
            named.as_ref().is_none_or(|queues| queues.iter().any(|queue| entry.queue() == Some(&queue.local_id())))
        };
        let mut adds: Vec<Add> =
            entries.iter().filter(is_wanted).filter_map(|entry| Some(entry.scripted()?.to_add(entry))).collect();
        // Only a queue's data shows whether a colon is part of its name.
        if adds.iter().any(|add| !add.queue.has_default_prefix()) {
            let databases = self.databases().await?;
            for add in &mut adds {
                let known = databases
                    .iter()
                    .find_map(|database| database.connection.cache().names.find(&add.queue.id()).cloned());
                if let Some(queue) = known.filter(|queue| queue.id() == add.queue.id()) {
                    add.queue = queue;
                }
            }
        }
        Ok(adds.iter().map(add_row).collect())
    }

    /// # Errors
    /// Part of the data cannot be read.
    pub async fn keys(&self) -> Result<Vec<Value>> {
        let mut keys = Vec::new();
        for database in self.databases().await? {
            keys.extend(database.read(database.connection.backend.keys(None), "key", |key| &key.queue).await?);
        }
        keys.sort_by_cached_key(|key| key.owner.as_ref().map(|owner| (owner.added_at, owner.id.parse::<u64>().ok())));
        Ok(keys.iter().filter(|key| key.kind == KeyKind::Key).filter_map(key_row).collect())
    }

    /// # Errors
    /// Part of the data cannot be read.
    pub async fn jobs(&self) -> Result<Vec<Value>> {
        let mut rows = Vec::new();
        for database in self.databases().await? {
            let mut jobs =
                database.read(database.connection.backend.jobs(JobsQuery::default()), "job", |job| &job.queue).await?;
            jobs.sort_by_cached_key(|job| (job.added_at, job.id.parse::<u64>().ok()));
            for job in jobs {
                let is_loaded = job.error.iter().chain([&job.data]).all(Content::is_loaded);
                if is_loaded && job.state != JobState::Completed {
                    rows.push(job_row(&job, None));
                    continue;
                }
                let fields = [JobField::Data, JobField::Result, JobField::Errors];
                let detail = database.connection.backend.load_job(&job.queue.to_string(), &job.id, &fields).await?;
                rows.extend(detail.map(|detail| job_row(&detail.job, detail.result.as_ref())));
            }
        }
        Ok(rows)
    }

    /// Lists the removed jobs of every library that the add log has.
    ///
    /// # Errors
    /// The broker has stopped.
    pub async fn removed_jobs(&self) -> Result<Vec<Value>> {
        let ids = self
            .named_queues()
            .await
            .map(|queues| Vec::from_iter(queues.iter().map(|queue| queue.local_id().into_owned())));
        let entries = self.server.broker().view(|core| Vec::from_iter(core.add_log.removed_before(u64::MAX).cloned()));
        let entries = entries.await.map_err(|error| Error::new(ErrorKind::Other, error.to_string()))?;
        let is_wanted = |job: &RecordedJob| {
            self.queue.is_none_or(|queue| {
                QueueSystem::selects(queue, &job.queue) || ids.iter().flatten().any(|id| *id == job.queue)
            })
        };
        Ok(entries
            .iter()
            .rev()
            .filter_map(AddEntry::recorded_job)
            .filter(is_wanted)
            .map(|job| record_row(&job))
            .collect())
    }

    /// Returns the queues that the test has named, or `None` for all.
    async fn named_queues(&self) -> Option<Vec<QueueIdentity>> {
        let name = self.queue?.to_owned();
        Some(self.server.redis().call(move |server| server.queues_named(&name)).await.unwrap_or_default())
    }

    async fn databases(&self) -> Result<Vec<Database>> {
        self.server.invalidate();
        let databases = self.server.databases().await.map_err(|error| Error::new(ErrorKind::Other, error.message))?;
        let named = self.named_queues().await;
        let databases = databases.into_iter().map(|(system, connection)| {
            let stored = named.as_ref().map(|queues| queues.iter().filter(|queue| queue.system == system));
            Database { connection, queues: stored.map(|queues| queues.map(|queue| queue.name.to_string()).collect()) }
        });
        Ok(databases.collect())
    }
}

struct Database {
    connection: Arc<Connection>,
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
        omissions.retain(|omission| {
            !matches!(
                omission,
                Omission::UncheckedJobIds { .. } | Omission::JobIdLimit { .. } | Omission::WrongType { .. }
            )
        });
        incomplete_note(&omissions, noun).map_or(Ok(rows), |note| Err(Error::new(ErrorKind::Other, note)))
    }
}

/// Returns a value that is not JSON as a string, and `None` for one that was too large to keep.
fn parse(content: Option<&Content>) -> Option<Value> {
    content?.text().map(|text| text.parse().unwrap_or_else(|_| text.into()))
}

pub(crate) fn add_row(add: &Add) -> Value {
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
        "status": add.status(),
        "why": remote_sentence(add),
        "jobId": add.job,
    });
    let optional = [
        ("data", parse(add.data.as_ref())),
        ("replaced", add.replaced_job.as_deref().map(Value::from)),
        ("advice", advice(add).map(Value::from)),
        ("late", add.is_late().filter(|is_late| *is_late).map(Value::from)),
        ("ownerState", add.existing_state.map(|state| state.as_str().into())),
        (
            "ignored",
            add.trace
                .options
                .as_ref()
                .filter(|options| !options.unknown.is_empty())
                .map(|options| json!(options.unknown)),
        ),
        ("end", add.trace.end.as_ref().map(|end| json!(end))),
        ("overwrittenData", parse(add.trace.overwritten.as_ref().map(|job| &job.data))),
        (
            "library",
            add.trace.library.filter(|library| library.system == onceover_backend::System::Bull).map(|_| "bull".into()),
        ),
        ("callers", Some(add.trace.callers()).filter(|callers| !callers.is_empty()).map(|callers| json!(callers))),
        (
            "firstCallers",
            Some(add.trace.first_callers()).filter(|callers| !callers.is_empty()).map(|callers| json!(callers)),
        ),
        ("customId", add.trace.client_error().and(add.requested_id.as_deref()).map(Value::from)),
        ("fault", add.fault.as_deref().map(Value::from)),
        ("payloadDiscarded", add.is_payload_discarded.then_some(Value::Bool(true))),
    ];
    optional.into_iter().filter_map(|(name, value)| Some((name, value?))).for_each(|(name, value)| row[name] = value);
    row
}

pub(crate) fn key_row(key: &Key) -> Option<Value> {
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

/// Returns the fields of any job, and those that only a record has.
pub(crate) fn record_row(recorded: &RecordedJob) -> Value {
    let mut row = job_row(&recorded.to_job(), recorded.result.as_ref());
    row["queue"] = match QueueSystem::split_local_id(&recorded.queue) {
        (QueueSystem::Bunqueue, name) => name.into(),
        (_, name) => QueueName::from_redis_id(name).short().into(),
    };
    row["finishedAt"] = recorded.finished_at.into();
    row["removedAt"] = recorded.removed_at.into();
    row["logs"] = json!(recorded.logs);
    row["runs"] = json!(recorded.runs);
    if !recorded.edits.is_empty() {
        row["edits"] = json!(recorded.edits);
    }
    if recorded.is_lost {
        row["isLost"] = true.into();
    }
    if let Some(seq) = recorded.replayed_by {
        row["replayedBy"] = seq.into();
    }
    row["omittedRuns"] = recorded.omitted_runs.into();
    row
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
