//! The keys that dry-run rules would generate, each with the job that would own it. They are not persisted: after a restart, the next add
//! with each key counts as the first.

use crate::collections::seeded_hash::SeededHasher;
use crate::model::ids::{Generation, JobId, QueueId};
use crate::time::Timestamp;
use std::collections::HashMap;
use std::sync::Arc;

/// A key that would be held.
#[derive(Clone, Debug)]
pub(crate) struct DryRunKey {
    pub(crate) owner: Generation,
    pub(crate) owner_id: JobId,
    /// The expiration time, or `None` to hold the key until its owner finishes.
    pub(crate) expires_at: Option<Timestamp>,
}

#[derive(Debug)]
pub(crate) struct DryRunKeys {
    by_key: HashMap<(QueueId, Arc<str>), DryRunKey, SeededHasher>,
}

impl DryRunKeys {
    pub(crate) fn new(keyed: &SeededHasher) -> DryRunKeys {
        DryRunKeys { by_key: HashMap::with_hasher(keyed.clone()) }
    }

    pub(crate) fn get(&self, key: &(QueueId, Arc<str>)) -> Option<&DryRunKey> {
        self.by_key.get(key)
    }

    pub(crate) fn len(&self) -> usize {
        self.by_key.len()
    }

    pub(crate) fn set(&mut self, key: (QueueId, Arc<str>), entry: DryRunKey) {
        self.by_key.insert(key, entry);
    }

    pub(crate) fn remove_queue(&mut self, queue: QueueId) {
        self.by_key.retain(|(of, _), _| *of != queue);
    }

    pub(crate) fn clear(&mut self) {
        self.by_key.clear();
    }
}
