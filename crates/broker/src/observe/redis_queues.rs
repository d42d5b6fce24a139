//! Tells clients which BullMQ and Bull queues are stored and where they are served, whether or not the Redis server is running.

use crate::observe::core_view::CoreView;
use onceover_backend::scripted::schedule;
use onceover_backend::{Decision, QueueName, QueueSystem};
use onceover_keyspace::{Change, KeyId, KeyRow, Kind};
use onceover_store::StoreError;
use serde_json::{Value, json};
use std::cell::{Cell, OnceCell};
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// The size of each list in a summary, counting [`ROW_BYTES`] for each row besides its text.
const LIST_BYTES_MAX: usize = 4 * 1024 * 1024;
const ROW_BYTES: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct RedisQueues {
    /// The local ID of each marker's queue. Read from the database on first use, and then updated with each commit.
    markers: OnceCell<BTreeMap<KeyId, String>>,
    pub(crate) is_port_shared: Cell<bool>,
    pub(crate) extra_port: Cell<Option<u16>>,
    /// False on an ephemeral broker, where the fault `drop-response` closes a connection right after an add.
    pub(crate) accepts_late_call_sites: Cell<bool>,
}

impl RedisQueues {
    pub(crate) fn record_commit(&mut self, changes: &[Change]) {
        if let Some(markers) = self.markers.get_mut() {
            update(markers, changes);
        }
    }

    /// Call this when the database is replaced.
    pub(crate) fn forget(&mut self) {
        self.markers.take();
    }
}

fn update(markers: &mut BTreeMap<KeyId, String>, changes: &[Change]) {
    for change in changes {
        match change {
            Change::PutKey(row) => match marked_queue(row) {
                Some(queue) => _ = markers.insert(row.id, queue),
                None => _ = markers.remove(&row.id),
            },
            Change::DeleteKey { id, .. } => _ = markers.remove(id),
            Change::PutElement { .. } | Change::DeleteElement { .. } => {}
        }
    }
}

/// Recognizes BullMQ's settings and events, and the job counter, which is the only key that Bull always keeps.
fn marked_queue(row: &KeyRow) -> Option<String> {
    let value = row.value.as_deref().unwrap_or_default();
    let base = match row.kind {
        Kind::Hash => {
            row.name.strip_suffix(b":meta").filter(|_| String::from_utf8_lossy(value).contains("opts.maxLenEvents"))
        }
        Kind::Stream => row.name.strip_suffix(b":events"),
        Kind::String => row.name.strip_suffix(b":id").filter(|_| value.iter().all(u8::is_ascii_digit)),
        _ => None,
    };
    let name = QueueName::from_redis_id(&String::from_utf8_lossy(base.filter(|base| base.contains(&b':'))?));
    Some(QueueSystem::BullMq { database: row.db }.local_id(name.id()).into_owned())
}

impl CoreView<'_> {
    /// Returns the local IDs of the stored BullMQ and Bull queues.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn redis_queue_ids(&self) -> Result<BTreeSet<&str>, StoreError> {
        let markers = &self.redis_queues.markers;
        if markers.get().is_none() {
            let mut found = BTreeMap::new();
            update(&mut found, &self.storage.queue_markers()?);
            markers.get_or_init(|| found);
        }
        Ok(markers.get().into_iter().flat_map(BTreeMap::values).map(String::as_str).collect())
    }
}

/// `crates/backend-bunqueue/src/onceover/redis.rs` reads the fields.
pub(crate) fn summary(core: &CoreView<'_>, with_job_ids: bool) -> Value {
    let (queues, mut error) = match core.redis_queue_ids() {
        Ok(queues) => (queues, None),
        Err(error) => (BTreeSet::new(), Some(error.to_string())),
    };
    let mut limited = |rows: &mut dyn Iterator<Item = (usize, Value)>| {
        let mut bytes = 0;
        let rows: Vec<Value> = rows
            .map_while(|(size, row)| {
                bytes += size + ROW_BYTES;
                (bytes <= LIST_BYTES_MAX).then_some(row)
            })
            .collect();
        if bytes > LIST_BYTES_MAX {
            error = Some("the list is too long".to_owned());
        }
        rows
    };
    let queues = limited(&mut queues.into_iter().map(|id| (id.len(), json!(id))));
    let job_ids = with_job_ids.then(|| duplicated_job_ids(core)).into_iter().flatten();
    let job_ids =
        limited(&mut job_ids.map(|((queue, id), (count, at))| (queue.len() + id.len(), json!([queue, id, count, at]))));
    let mut schedule_hashes = serde_json::Map::new();
    let mut bytes = 0;
    for schedule in core.engine.schedules() {
        bytes += ROW_BYTES + schedule.rule.name.len() + schedule.data.as_ref().map_or(0, |data| data.len());
        if !with_job_ids || bytes > LIST_BYTES_MAX {
            break;
        }
        schedule_hashes.insert(
            schedule.rule.name.to_string(),
            onceover_backend::hash_of(&schedule.data.as_deref()).to_string().into(),
        );
    }
    let RedisQueues { is_port_shared, extra_port, .. } = core.redis_queues;
    let has_data = !queues.is_empty() || core.storage.has_keyspace().unwrap_or(true);
    json!({
        "queues": queues, "jobIds": job_ids, "hasData": has_data, "shared": is_port_shared.get(), "port": extra_port.get(),
        "scheduleHashes": schedule_hashes, "error": error,
        "lateCallSites": core.redis_queues.accepts_late_call_sites.get(), "splitCallSites": true,
        "newestAdd": core.add_log.newest_seq(), "newestConnection": core.connections.newest().map(|client| client.conn.0),
    })
}

/// Returns, by queue and job ID, the number of duplicates since the job was created and the time of the last one.
fn duplicated_job_ids<'a>(core: &CoreView<'a>) -> BTreeMap<(&'a str, &'a str), (u64, i64)> {
    let (mut created, mut found) = (HashSet::new(), BTreeMap::new());
    for add in core.add_log.iter().filter_map(|entry| entry.scripted()) {
        let Some(id) = add.custom_id.as_deref().filter(|id| schedule(id).is_none()) else { continue };
        let name = (&*add.queue, id);
        match add.backend_decision() {
            Decision::Created | Decision::Replaced => _ = created.insert(name),
            Decision::ExistingJobId if !created.contains(&name) => found.entry(name).or_insert((0, add.at.0)).0 += 1,
            _ => {}
        }
    }
    found
}
