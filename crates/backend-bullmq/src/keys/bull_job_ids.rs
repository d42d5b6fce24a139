//! Adds the job IDs that were seen to block an add to the key list. Bull announces such an add, but does not record it.

use crate::BullMq;
use crate::queues::bull_memory::known_queues;
use crate::transport::keyspace::Keyspace;
use onceover_backend::{
    Backend, Error, ErrorKind, JobState, Key, KeyKind, Omission, Owner, Page, Pages, Verdict, async_trait,
};
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// A key list that continues with the job IDs of each Bull queue as soon as the queue has been detected.
pub struct KeysWithJobIds {
    backend: BullMq,
    queue: Option<String>,
    keys: Box<dyn Pages<Key>>,
    is_at_end: bool,
    progress: (u64, Option<u64>),
    /// The IDs that were known when each queue was detected. Another list can record more at any time.
    blocking_ids: BTreeMap<Keyspace, HashSet<String>>,
    pending: BTreeSet<Keyspace>,
    omissions: Vec<Omission>,
}

impl KeysWithJobIds {
    pub fn new(backend: BullMq, queue: Option<&str>, keys: Box<dyn Pages<Key>>) -> KeysWithJobIds {
        KeysWithJobIds {
            backend,
            queue: queue.map(str::to_owned),
            keys,
            is_at_end: false,
            progress: (0, None),
            blocking_ids: BTreeMap::new(),
            pending: BTreeSet::new(),
            omissions: Vec::new(),
        }
    }

    async fn read_keys(&mut self) -> Result<Vec<Key>, Error> {
        let page = self.keys.next().await?;
        self.is_at_end = page.is_none();
        let queues = known_queues(&self.backend.servers, self.queue.as_deref());
        let Page { mut rows, scanned, total } = page.unwrap_or_else(|| self.page(Vec::new()));
        self.progress = (scanned, total);
        let mut memory = self.backend.bull.lock();
        rows.iter().filter(|key| queues.contains(&Keyspace::from(&key.queue))).for_each(|key| memory.record_key(key));
        for queue in queues {
            if !self.blocking_ids.contains_key(&queue) {
                self.blocking_ids.insert(queue.clone(), memory.blocking_ids(&queue));
                self.pending.insert(queue);
            }
        }
        let is_listed_later =
            |row: &Key| self.blocking_ids.get(&Keyspace::from(&row.queue)).is_some_and(|ids| ids.contains(&row.key));
        rows.retain(|row| row.kind == KeyKind::Key || !is_listed_later(row));
        Ok(rows)
    }

    async fn read_job_ids(&mut self, keyspace: &Keyspace) -> Result<Vec<Key>, Error> {
        let ids = self.blocking_ids.get(keyspace).cloned().unwrap_or_default();
        let row = |id| Key::job_id(keyspace.queue(), Owner::new(id, JobState::Failed), 0);
        let rows = self.backend.refresh_keys(&ids.into_iter().map(row).collect::<Vec<_>>()).await?;
        Ok(rows.into_iter().flatten().filter(|row| row.verdict() == Verdict::Retained).collect())
    }

    fn page(&self, rows: Vec<Key>) -> Page<Key> {
        Page { rows, scanned: self.progress.0, total: self.progress.1 }
    }
}

#[async_trait]
impl Pages<Key> for KeysWithJobIds {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        let Some(keyspace) = self.pending.first().cloned() else {
            if self.is_at_end {
                return Ok(None);
            }
            let rows = self.read_keys().await?;
            return Ok((!self.is_at_end || !self.pending.is_empty()).then(|| self.page(rows)));
        };
        let rows = match self.read_job_ids(&keyspace).await {
            Err(error) if matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated) => {
                return Err(error);
            }
            Err(error) => {
                let part = format!("the job IDs of {}", keyspace.queue());
                self.omissions.push(Omission::Unreadable { part, error });
                Vec::new()
            }
            Ok(rows) => rows,
        };
        self.pending.remove(&keyspace);
        Ok(Some(self.page(rows)))
    }

    fn omissions(&self) -> Vec<Omission> {
        [self.keys.omissions(), self.omissions.clone()].concat()
    }
}
