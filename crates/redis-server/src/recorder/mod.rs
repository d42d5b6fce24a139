//! Records what each add of BullMQ or Bull requested, and what its script decided.
//!
//! An add is recognized by its arguments. Its decision comes from comparing a few keys before and after the script, so it does
//! not depend on events, which some duplicates do not write. Recording never changes what a script does.

mod decision;
mod finish;
mod flush;
mod job_events;
mod libraries;
mod page;
mod request;
mod schedule;

pub(crate) use decision::PendingAdd;
pub(crate) use finish::finished_job;
pub(crate) use libraries::Libraries;
pub use page::PageRequest;
pub(crate) use schedule::scheduled_add;

use onceover_backend::{Content, QueueName, QueueSystem};
use onceover_broker::add_log::scripted::ScriptedAdd;
use onceover_broker::common::limits::ADD_LOG_PAYLOAD_BYTES_MAX;
use std::sync::Arc;

/// An add that lacks its queue, its client and its time.
pub(crate) struct Record<'a> {
    /// Such as `bull:mail:`.
    pub(crate) prefix: &'a [u8],
    pub(crate) add: ScriptedAdd,
    /// A library's client sent the add and it was not rejected, so faults apply to it.
    pub(crate) allows_faults: bool,
}

/// Remembers the queue that was used last, because the next script most likely uses it too.
#[derive(Default)]
pub(crate) struct QueueIds {
    last: (u8, Vec<u8>),
    id: Arc<str>,
}

impl QueueIds {
    /// Returns the local ID of the queue with this key prefix, which ends with a colon.
    pub(crate) fn get(&mut self, database: u8, prefix: &[u8]) -> Arc<str> {
        if (self.last.0, &self.last.1[..]) != (database, prefix) {
            (self.last, self.id) = ((database, prefix.to_vec()), local_id(database, &prefix[..prefix.len() - 1]));
        }
        Arc::clone(&self.id)
    }
}

/// Returns the local ID of a queue such as `bull:mail`.
pub(crate) fn local_id(database: u8, base: &[u8]) -> Arc<str> {
    QueueSystem::BullMq { database }.local_id(QueueName::from_redis_id(&String::from_utf8_lossy(base)).id()).into()
}

/// Returns `None` for a value that is too long to keep.
fn text<T: for<'a> From<&'a str>>(bytes: &[u8]) -> Option<T> {
    // Validating is much faster than the lossy conversion.
    let convert = || str::from_utf8(bytes).map_or_else(|_| T::from(&String::from_utf8_lossy(bytes)), T::from);
    (bytes.len() <= ADD_LOG_PAYLOAD_BYTES_MAX).then(convert)
}

fn content(bytes: &[u8]) -> Content {
    text(bytes).map_or_else(|| Content::not_loaded(Some(bytes.len() as u64)), Content::Loaded)
}

/// Starts the record of an add with this name, payload and options.
fn requested(name: Option<&[u8]>, data: Option<&[u8]>, options: &[u8]) -> ScriptedAdd {
    let mut add = ScriptedAdd {
        data: data.map(content).map(Arc::new),
        options: (options.len() <= ADD_LOG_PAYLOAD_BYTES_MAX).then(|| options.into()),
        options_bytes: options.len() as u64,
        ..ScriptedAdd::default()
    };
    add.name = name.map(content).map(Arc::new);
    add
}
