//! Serves `ONCEOVER ADDS` from the broker's add log. `crates/backend-bullmq/src/adds/add_log.rs` reads the fields.

use onceover_backend::Content;
use onceover_broker::BrokerHandle;
use onceover_broker::add_log::scripted::ScriptedAdd;
use onceover_broker::add_log::{AddEntry, AddLog};
use onceover_broker::common::clock::wall_now;
use onceover_keyspace::Reply;
use std::sync::Arc;

/// A page ends with the add that exceeds this size.
const PAGE_BYTES: usize = 1 << 20;
const PAGE_ADDS_MAX: usize = 20_000;

pub struct PageRequest {
    pub(crate) database: u8,
    /// A local ID.
    pub(crate) queue: Option<Arc<str>>,
    /// Whether the page has the adds after `start`, oldest first, or those before it, newest first.
    pub(crate) is_ascending: bool,
    pub(crate) start: u64,
    pub(crate) count: usize,
    pub(crate) has_statuses: bool,
    /// Selects only the add that created the queue's job with this ID and timestamp.
    pub(crate) job: Option<(String, i64)>,
}

impl PageRequest {
    /// Returns the numbers of the last evicted add and of the newest one, and the page. Blocks until the core has selected it. Older
    /// clients accept nothing more, so the log's gaps and flushes follow only for `BEFORE 0`, which those clients never send.
    pub(crate) fn read(self, broker: &BrokerHandle) -> Option<Reply> {
        let wants_gaps = !self.is_ascending && self.start == 0;
        let (evicted, newest, entries, gaps, flushes) = broker.read_add_log(move |log| {
            let mut flushes = log.flushes(wall_now());
            flushes.retain(|flush| flush.database.is_none_or(|database| database == self.database));
            (log.last_evicted_scripted(), log.newest_seq(), self.select(log), log.gaps().to_vec(), flushes)
        })?;
        let adds = entries.iter().filter_map(|entry| Some(encode(entry, entry.scripted()?))).collect();
        let mut items = vec![integer(evicted), integer(newest), Reply::Array(adds)];
        if wants_gaps {
            items.push(Reply::bulk(serde_json::to_string(&gaps).ok()?));
            items.push(Reply::bulk(serde_json::to_string(&flushes).ok()?));
        }
        Some(Reply::Array(items))
    }

    fn select(&self, log: &AddLog) -> Vec<AddEntry> {
        if let Some((queue, (id, timestamp))) = self.queue.as_ref().zip(self.job.as_ref()) {
            return Vec::from_iter(log.confirmed_creator(queue, id, *timestamp).map(|entry| log.with_status(entry)));
        }
        let entries: &mut dyn Iterator<Item = &AddEntry> =
            if self.is_ascending { &mut log.after(self.start) } else { &mut log.before(self.start) };
        let is_wanted = |add: &&Arc<ScriptedAdd>| {
            add.database == self.database && self.queue.as_ref().is_none_or(|queue| *queue == add.queue)
        };
        let wanted = entries.filter_map(|entry| Some((entry, entry.scripted().filter(is_wanted)?.bytes())));
        let (mut page, mut page_bytes) = (Vec::new(), 0);
        for (entry, bytes) in wanted.take(self.count.min(PAGE_ADDS_MAX)) {
            page.push(match self.count {
                1 => log.with_output(entry),
                _ if self.has_statuses => log.with_status(entry),
                _ => entry.clone(),
            });
            page_bytes += bytes;
            if page_bytes > PAGE_BYTES {
                break;
            }
        }
        page
    }
}

fn integer(number: u64) -> Reply {
    Reply::Integer(number.cast_signed())
}

fn encode(entry: &AddEntry, add: &ScriptedAdd) -> Reply {
    // A number stands for a value of that many bytes, which was too long to keep.
    let content = |value: &Content| value.text().map_or_else(|| integer(value.bytes().unwrap_or(0)), Reply::bulk);
    let fields = [
        ("number", Some(integer(entry.seq))),
        ("at", Some(Reply::Integer(add.at.0))),
        ("queue", Some(Reply::bulk(add.queue_name().to_string()))),
        ("decision", Some(Reply::bulk(add.backend_decision().as_str()))),
        ("existingState", add.existing_state.map(|state| Reply::bulk(state.as_str()))),
        ("trace", serde_json::to_string(&entry.trace()).ok().map(Reply::bulk)),
        ("name", add.name.as_deref().map(content)),
        ("key", add.key.as_deref().map(Reply::bulk)),
        ("data", add.data.as_deref().map(content)),
        ("options", Some(content(&add.options_json()))),
        ("hasChildren", add.has_children.then(|| Reply::bulk("1"))),
        ("customId", add.custom_id.as_deref().map(Reply::bulk)),
        ("job", add.job.as_deref().map(Reply::bulk)),
        ("replacedJob", add.replaced_job.as_deref().map(Reply::bulk)),
        ("existingData", add.existing_data.as_deref().map(content)),
        ("error", add.error.as_deref().map(Reply::bulk)),
        ("fault", add.fault.map(|fault| Reply::bulk(fault.as_str()))),
        ("client", Some(Reply::bulk(entry.client_label()))),
    ];
    Reply::Map(fields.into_iter().filter_map(|(name, value)| Some([Reply::bulk(name), value?])).flatten().collect())
}
