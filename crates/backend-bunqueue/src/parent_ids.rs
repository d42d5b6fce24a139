//! Continues a key list with the custom IDs of jobs that wait for a job that will never complete. No other ID can be stuck on a broker.

use crate::{Client, DEPENDENCIES_MAX, JobList, Row};
use onceover_backend::{
    Error, JobIdScope, JobState, Key, KeyHealth, Omission, OmissionLog, Owner, Page, Pages, QueueName, RowLimit,
    async_trait,
};

/// The waiting parents that are read per queue with [`JobIdScope::Limited`]. Each can take many requests.
const PARENTS_MAX: usize = 50;

pub struct WithParentIds {
    client: Client,
    queue: Option<String>,
    scope: JobIdScope,
    keys: Box<dyn Pages<Key>>,
    progress: (u64, Option<u64>),
    /// The queues that have not been started. `None` until the keys have ended.
    queues: Option<Vec<QueueName>>,
    /// The current queue's parents.
    list: Option<(JobList, RowLimit)>,
    limits: OmissionLog,
    gaps: Vec<Omission>,
    unchecked: Vec<Row>,
}

impl WithParentIds {
    pub fn new(client: &Client, queue: Option<&str>, scope: JobIdScope, keys: Box<dyn Pages<Key>>) -> WithParentIds {
        let (client, queue) = (client.clone(), queue.map(str::to_owned));
        WithParentIds {
            client,
            queue,
            scope,
            keys,
            progress: (0, None),
            queues: None,
            list: None,
            limits: OmissionLog::default(),
            gaps: Vec::new(),
            unchecked: Vec::new(),
        }
    }

    /// Takes one step, which can be repeated after an error. Returns `None` at the end.
    async fn next_ids(&mut self) -> Result<Option<Vec<Key>>, Error> {
        if let Some(Row { job, .. }) = self.unchecked.last() {
            let mut id = Key::job_id(job.queue.clone(), Owner::from(job), self.client.now().await?);
            self.client.find_blocker(&mut id, DEPENDENCIES_MAX).await?;
            self.unchecked.pop();
            return Ok(Some(if id.health() == KeyHealth::Healthy { Vec::new() } else { vec![id] }));
        }
        match &mut self.list {
            Some((list, limit)) if !list.is_at_end() && !limit.is_exceeded() => {
                self.unchecked = list.next().await?;
                self.gaps.extend(list.key_omission().filter(|gap| !self.gaps.contains(gap)));
                limit.apply(&mut self.unchecked);
                self.unchecked.retain(|row| row.has_custom_id);
            }
            _ => {
                let (queues, state) = (self.queues.get_or_insert_default(), JobState::WaitingChildren);
                let Some(queue) = queues.last() else { return Ok(None) };
                let has_parents = self.client.job_counts(&queue.name).await?[state.as_str()] != 0;
                self.list = queues.pop().filter(|_| has_parents).map(|queue| {
                    let list = JobList::new(self.client.clone(), queue.name.clone(), state, true);
                    (list, self.scope.limit(&self.limits, queue, state, PARENTS_MAX))
                });
            }
        }
        Ok(Some(Vec::new()))
    }
}

#[async_trait]
impl Pages<Key> for WithParentIds {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.queues.is_none() {
            if let Some(page) = self.keys.next().await? {
                self.progress = (page.scanned, page.total);
                return Ok(Some(page));
            }
            if self.scope == JobIdScope::None {
                return Ok(None);
            }
            let mut queues = self.client.queue_names(None).await?;
            queues.retain(|queue| self.queue.as_ref().is_none_or(|name| *name == queue.name));
            self.queues = Some(queues);
        }
        let (scanned, total) = self.progress;
        Ok(self.next_ids().await?.map(|rows| Page { rows, scanned, total }))
    }

    fn omissions(&self) -> Vec<Omission> {
        [self.keys.omissions(), self.limits.omissions(), self.gaps.clone()].concat()
    }
}
