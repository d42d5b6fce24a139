//! Reads the local server's BullMQ and Bull queues for the HTTP API and the metrics, from the same cache as the UI.
//!
//! A `queue` argument is what the caller typed; see [`QueueSystem::selects`]. Each function fails if the queues cannot be read.

pub use crate::compose::add_saver::SavingAdd;

use crate::core_backend::{CoreBackend, adds};
use crate::local_queries::{system_of, unexpected_reply};
use crate::query::core_access::read_core;
use crate::query::data::full_payload;
use crate::query::local_key;
use crate::server::combine::join_notes;
use crate::server::redis_lists::record_row;
use crate::server::redis_lists::{add_row, key_row};
use crate::{Inspector, LocalServer};
use onceover_actions::why;
use onceover_backend::{AddEdits, Backend, BoxFuture, Guarded, JobState, Key, Queue, QueueName, QueueSystem, Refusal};
use onceover_backend_view::{Connection, QueueKeyCounts};
use onceover_broker::observe::prometheus::RedisQueue;
use onceover_broker::{BrokerHandle, BrokerStatus, CoreView};
use onceover_connect::ServerUrl;
use onceover_views::api::request::{JobsQuery, QueueQuery};
use onceover_views::api::result::{add_not_found, bad_request, not_found};
use onceover_views::api::view::{ApiError, ApiErrorCode, JobRow, Reply};
use onceover_views::query::limits::PAGE_ROWS_MAX;
use onceover_views::rows::values::split_qualified_id;
use onceover_views::text::decision::advice;
use onceover_wire::request::Systems;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

type Result<T> = std::result::Result<T, ApiError>;

const TITLE: &str = "this broker";
const SCRIPTED_REPLAY: &str =
    "This add was sent by BullMQ or Bull. Replay it in the UI, or with `onceoverd replay --add`.";

/// Returns the name to pass to a bunqueue command, or `None` if `queue` is the ID of a BullMQ queue.
#[must_use]
pub fn bunqueue_name(queue: &str) -> Option<&str> {
    let (system, name) = QueueSystem::split_typed(queue);
    (system.unwrap_or_default() == QueueSystem::Bunqueue).then_some(name)
}

fn labeled(system: QueueSystem, queue: &QueueName) -> QueueName {
    local_key::queue(&system.local_id(queue.id()))
}

/// Returns the queues by their local IDs.
async fn read_queues(server: &LocalServer, queue: Option<&str>) -> Result<BTreeMap<String, Queue>> {
    let mut queues = BTreeMap::new();
    for (system, connection) in server.databases().await? {
        queues
            .extend(connection.cache().queues.values().map(|queue| (labeled(system, &queue.name).name, queue.clone())));
    }
    queues.retain(|id, _| queue.is_none_or(|queue| QueueSystem::selects(queue, id)));
    Ok(queues)
}

/// Returns the rows of `/queues/summary`.
pub fn queues(server: &LocalServer) -> BoxFuture<'_, Result<Vec<Value>>> {
    Box::pin(async move {
        let row = |(id, queue): (String, Queue)| {
            let counts = BTreeMap::from(JobState::LISTED.map(|state| (state.as_str(), queue.counts.get(&state))));
            local_key::queue(&id).in_json(json!({ "name": id, "paused": queue.is_paused, "counts": counts }))
        };
        Ok(read_queues(server, None).await?.into_iter().map(row).collect())
    })
}

/// Names the job libraries whose data a list of all queues leaves out.
pub async fn other_libraries_note(server: &LocalServer) -> Result<Option<String>> {
    let libraries = server.databases().await?.values().flat_map(|connection| connection.other_libraries()).collect();
    Ok(onceover_backend::other_libraries::note(&libraries))
}

pub fn schedules(server: &LocalServer) -> BoxFuture<'_, Result<Vec<Value>>> {
    Box::pin(async move {
        let mut rows = Vec::new();
        for (system, connection) in server.databases().await? {
            let mut pages = connection.backend.labeled(system, TITLE).schedules(None);
            while let Some(page) = pages.next().await? {
                rows.extend(page.rows.iter().map(|schedule| {
                    schedule.queue.in_json(json!({
                        "name": schedule.id, "jobName": schedule.name, "schedule": schedule.pattern,
                        "timezone": schedule.time_zone, "repeatEvery": schedule.every_ms, "nextRun": schedule.next_at,
                    }))
                }));
            }
        }
        Ok(rows)
    })
}

/// Turns the raw facts in a page of `ListAdds` into advice, and gives BullMQ rows the payload and explanation that the others have.
pub fn explain_adds(core: &CoreView<'_>, page: &mut Value) {
    for row in page["adds"].as_array_mut().into_iter().flatten() {
        let Some(entry) = row["seq"].as_u64().and_then(|seq| core.add_log.get(seq)) else { continue };
        let add = core.add_log.with_status(entry).to_add();
        let has_record = row.get("record").is_some();
        if let Some(scripted) = entry.scripted() {
            *row = local_key::queue(&scripted.queue).in_json(add_row(&add));
            row["dataBytes"] = entry.data_bytes.into();
        } else if let Some(fields) = row.as_object_mut() {
            fields.retain(|name, _| name != "trace");
            fields.extend(advice(&add).map(|advice| ("advice".to_owned(), advice.into())));
        }
        if let Some(end) = &add.trace.end {
            row["end"] = json!(end);
        }
        if has_record {
            row["record"] = core.add_log.listed_job(entry).as_ref().map(record_row).into();
        }
    }
}

/// The keys and blocking job IDs. A key can be too long for a URL, so they are listed by their hashes, which are the cursors.
pub struct Keys {
    /// Each database, with its selected queues.
    sources: Vec<(QueueSystem, Arc<Connection>, Vec<QueueName>)>,
    /// The stuck job IDs of bunqueue's queues, each with its job's generation in place of a hash.
    bunqueue_ids: Vec<(u64, Key)>,
    total: u64,
    /// Why the list may be incomplete.
    pub note: Option<String>,
}

impl Keys {
    /// The cursor of the first page, with which all others start.
    pub const START: &str = "bullmq:";

    pub async fn read(server: &LocalServer, systems: Systems, queue: Option<&str>) -> Result<Keys> {
        let mut keys = Keys { sources: Vec::new(), bunqueue_ids: Vec::new(), total: 0, note: None };
        if systems == Systems::All {
            let typed = queue.map(str::to_owned);
            keys = read_core(server.broker(), move |core| keys.with_bunqueue_ids(core, typed.as_deref())).await?;
        }
        for (system, connection) in server.databases().await? {
            keys.note = keys.note.or(connection.incomplete_keys_note());
            let mut selected = Vec::new();
            for (name, counts) in connection.key_counts() {
                if queue.is_none_or(|queue| QueueSystem::selects(queue, &labeled(system, &name).name)) {
                    keys.total += counts.held_keys + counts.job_ids;
                    selected.push(name);
                }
            }
            keys.sources.push((system, connection, selected));
        }
        if queue.is_none() {
            keys.note = join_notes([keys.note, other_libraries_note(server).await?]);
        }
        Ok(keys)
    }

    fn with_bunqueue_ids(mut self, core: &CoreView<'_>, typed: Option<&str>) -> Keys {
        for queue in core.engine.queues() {
            if typed.is_none_or(|typed| bunqueue_name(typed) == Some(&*queue.name)) {
                self.bunqueue_ids.extend(local_key::stuck_ids(core, &queue).into_iter().map(|(job, id)| (job.0, id)));
                self.note = self.note.or_else(|| local_key::unchecked_ids_note(core, &queue));
            }
        }
        self.total += self.bunqueue_ids.len() as u64;
        self
    }

    #[must_use]
    pub fn total(&self) -> usize {
        self.total as usize
    }

    /// Returns a page, and the cursor of the next one.
    pub fn page(&self, after: &str, offset: usize, limit: usize) -> Result<(Vec<Value>, Option<String>)> {
        let invalid = |_| bad_request("after must be the `next` of an earlier page");
        let start = match after.trim_start_matches(Keys::START) {
            "" => None,
            hash => Some(u64::from_str_radix(hash, 16).map_err(invalid)?),
        };
        let end = offset.saturating_add(limit);
        let mut found = Vec::new();
        for (system, connection, queues) in &self.sources {
            let rows = connection.keys_after(queues, start, end.saturating_add(1));
            found.extend(rows.into_iter().map(|(hash, id)| (hash, id, Some((*system, connection)))));
        }
        for (index, (hash, _)) in self.bunqueue_ids.iter().enumerate() {
            if Some(*hash) > start {
                found.push((*hash, index as u64, None));
            }
        }
        found.sort_by_key(|(hash, ..)| *hash);
        let mut rows = Vec::new();
        let mut cursor = after.to_owned();
        for &(hash, id, source) in found.iter().take(end).skip(offset) {
            cursor = format!("{}{hash:016x}", Keys::START);
            let key = match source {
                Some((system, connection)) => {
                    connection.cached_key(id).map(|key| Key { queue: labeled(system, &key.queue), ..key })
                }
                None => Some(self.bunqueue_ids[id as usize].1.clone()),
            };
            let Some(key) = key else { continue };
            let Some(mut row) = key_row(&key).map(|row| key.queue.in_json(row)) else { continue };
            row["kind"] = key.kind.as_str().into();
            rows.push(row);
        }
        Ok((rows, (found.len() > end).then_some(cursor)))
    }
}

/// Returns a page of `GET /jobs`, which lists one system or queue after another.
pub fn jobs<'a>(inspector: &'a Inspector, systems: Systems, query: &'a JobsQuery) -> BoxFuture<'a, Result<Value>> {
    Box::pin(async move {
        let (server, queue) = (inspector.local_server()?, query.queue.as_deref());
        if systems == Systems::Bunqueue {
            let page = crate::jobs::row::page(server.broker(), query).await?;
            return Ok(json!({ "jobs": page.rows.iter().map(job_row).collect::<Vec<_>>(), "next": page.next }));
        }
        // Without a queue, a source is the local ID of an empty name.
        let mut sources = Vec::from_iter(
            bunqueue_name(queue.unwrap_or_default()).filter(|_| systems == Systems::All).map(str::to_owned),
        );
        match queue {
            Some(_) => sources.extend(read_queues(server, queue).await?.into_keys()),
            None => {
                sources.extend(server.databases().await?.keys().map(|system| system.local_id("".into()).into_owned()))
            }
        }
        let position = |source: &String| (system_of(source), source.clone());
        sources.sort_by_key(position);
        let cursor = query.after.as_deref().map(serde_json::from_str::<(String, Option<String>)>).transpose();
        let (start, after) =
            cursor.map_err(|_| bad_request("after: must be a value that a response returned"))?.unwrap_or_default();
        sources.retain(|source| position(source) >= position(&start));
        let (mut rows, mut notes, mut next) = (Vec::new(), Vec::new(), None);
        for source in sources {
            let limit = query.limit.min(PAGE_ROWS_MAX as u32).saturating_sub(rows.len() as u32);
            if limit == 0 {
                next = Some(json!([source, null]));
                break;
            }
            let part = JobsQuery {
                queue: queue.map(|_| source.clone()),
                after: after.clone().filter(|_| source == start),
                limit,
                ..query.clone()
            };
            let Reply::Jobs(page) = inspector.query_part(system_of(&source), QueueQuery::Jobs(part)).await? else {
                return Err(unexpected_reply());
            };
            rows.extend(page.rows.iter().map(job_row));
            notes.push(page.note);
            if page.next.is_some() {
                next = Some(json!([source, page.next]));
                break;
            }
        }
        if queue.is_none() {
            notes.push(other_libraries_note(server).await?);
        }
        Ok(json!({ "jobs": rows, "next": next.map(|next| next.to_string()), "note": join_notes(notes) }))
    })
}

fn job_row(job: &JobRow) -> Value {
    let key = job.key.as_ref().map(|key| &key.key);
    let row = |id: &str| json!({ "id": id, "queue": job.queue, "name": job.name, "state": job.state, "key": key });
    match split_qualified_id(&job.id).filter(|_| system_of(&job.queue) != QueueSystem::Bunqueue) {
        Some((_, id)) => local_key::queue(&job.queue).in_json(row(id)),
        None => row(&job.id),
    }
}

/// Returns the answer of `onceoverd why --json`.
pub fn why<'a>(server: &'a LocalServer, queue: &'a str, text: &'a str) -> BoxFuture<'a, Result<Value>> {
    Box::pin(async move {
        if text.is_empty() {
            return Err(bad_request(why::EMPTY_TEXT));
        }
        let broker = server.broker();
        let databases = server.databases().await?;
        let mut answers = Vec::new();
        for id in server.namesakes(queue).await?.all() {
            if system_of(id) == QueueSystem::Bunqueue || !databases.contains_key(&system_of(id)) {
                let backend = Guarded::in_process(Arc::new(CoreBackend(broker.clone())));
                answers.push(why::ask(&backend, address(broker).as_ref(), id, text, &[]).await?.why);
                continue;
            }
            let connection = &databases[&system_of(id)];
            let backend = connection.backend.labeled(system_of(id), TITLE);
            let mut known = connection.cached_rows(text);
            known.iter_mut().for_each(|row| row.queue = local_key::queue(&system_of(id).local_id(row.queue.id())));
            // A command could not reach the queue unless the broker's port serves it.
            let address = broker.redis_address().and(address(broker));
            answers.push(why::ask(&backend, address.as_ref(), id, text, &known).await?.why);
        }
        answers.sort_by_key(|why| !why.diagnosis.blocked);
        Ok(why::to_json(&answers))
    })
}

/// Returns the logged bunqueue add `seq` as a replay sends it. The caller sends it, so that it is answered like any add over HTTP.
pub fn add_for_replay(inspector: &Inspector, seq: u64) -> BoxFuture<'_, Result<SavingAdd>> {
    Box::pin(async move {
        let refused = |reason: String| ApiError::new(ApiErrorCode::Refused, reason);
        let find = move |core: &CoreView<'_>| match core.add_log.get(seq) {
            None if seq > core.add_log.newest_seq() => Err(not_found(format!("Add #{seq} does not exist."))),
            None => Err(add_not_found(seq)),
            Some(entry) if entry.scripted().is_some() => Err(refused(SCRIPTED_REPLAY.to_owned())),
            // There is no preview that could say that the job's payload has been edited.
            Some(entry) if entry.is_truncated() && full_payload(core, entry).is_none() => {
                Err(refused(Refusal::NotRecorded.to_string()))
            }
            Some(entry) => Ok(adds::describe(entry)),
        };
        let listed = read_core(inspector.broker()?, find).await??;
        let saver = inspector.add_saver().await?;
        let original = saver.backend.original_of_add(&listed, true).await.map_err(|error| refused(error.message))?;
        original.check(&AddEdits::default()).map_err(|refusal| refused(refusal.to_string()))?;
        SavingAdd::new(saver, original.request).map_err(|error| refused(error.message))
    })
}

/// Returns the address at which a command on this machine reaches the broker, or `None` if it accepts no clients.
fn address(broker: &BrokerHandle) -> Option<ServerUrl> {
    let BrokerStatus::Listening { mut addr } = broker.status() else { return None };
    if addr.ip().is_unspecified() {
        addr.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    Some(ServerUrl::broker(addr))
}

/// Returns the metrics of each queue. They are all unknown if the queues cannot be read.
pub fn metrics(server: &LocalServer) -> BoxFuture<'_, Result<Vec<RedisQueue>>> {
    Box::pin(async move {
        let Ok(databases) = server.databases().await else {
            let unknown =
                |id: &str| RedisQueue { local_id: id.to_owned(), jobs: BTreeMap::new(), keys: None, stuck_keys: None };
            let ids = read_core(server.broker(), move |core| {
                core.redis_queue_ids().map(|ids| ids.into_iter().map(unknown).collect())
            });
            return ids.await?.map_err(|error| ApiError::new(ApiErrorCode::Internal, error.to_string()));
        };
        let mut rows = Vec::new();
        for (system, connection) in databases {
            let is_complete = connection.incomplete_keys_note().is_none();
            let mut counts = connection.key_counts();
            rows.extend(connection.cache().queues.values().map(|queue| {
                let QueueKeyCounts { held_keys, stuck, .. } = counts.remove(&queue.name).unwrap_or_default();
                RedisQueue {
                    local_id: labeled(system, &queue.name).name,
                    jobs: queue.counts.clone(),
                    keys: is_complete.then_some(held_keys),
                    stuck_keys: (is_complete || stuck > 0).then_some(stuck),
                }
            }));
        }
        Ok(rows)
    })
}
