//! Finds the job that keeps another job waiting, and reads what holds a job ID. Uses only commands that bunqueue has too.

use crate::bunqueue::numbers;
use crate::{Client, Row, ServerKind, parse};
use onceover_backend::{Blocker, Error, JobState, Key, Owner};
use serde_json::{Value, json};
use std::collections::{BTreeSet, HashSet, VecDeque};

/// Dependencies checked for one owner. Each takes a request, which counts toward bunqueue's rate limit.
pub const DEPENDENCIES_MAX: usize = 1_000;
/// The same when a row that was not blocked is read again, which an open list does every second.
const DEPENDENCIES_PER_REFRESH: usize = 10;

/// Returns how many dependencies to check when `before` is read again.
pub fn refresh_limit(before: &Key) -> usize {
    let was_blocked = before.owner.as_ref().is_some_and(|owner| owner.blocked_by.is_some());
    if was_blocked { DEPENDENCIES_MAX } else { DEPENDENCIES_PER_REFRESH }
}

/// A breadth-first search through the jobs that an owner waits for.
struct Search<'a> {
    client: &'a Client,
    /// Waiting jobs whose dependencies are yet to be checked, with the depth of those dependencies.
    pending: VecDeque<(String, u32)>,
    seen: HashSet<String>,
    limit: usize,
    is_incomplete: bool,
}

impl Client {
    /// Returns the job that holds a job ID. IDs span queues, and a finished job gives up its ID to the next add.
    pub async fn job_id(&self, id: &str, dependencies_max: usize) -> Result<Option<Key>, Error> {
        // An add treats an empty ID as none.
        let record = if id.is_empty() { None } else { self.record(id).await? };
        let Some(record) = record else { return Ok(None) };
        // bunqueue compares an add only with the IDs that other adds have set.
        let is_compared = |row: &Row| self.kind == ServerKind::Onceover || row.has_custom_id;
        let Some(Row { job, has_custom_id, .. }) =
            Row::new(&record).filter(|row| is_compared(row) && row.job.state.is_unfinished())
        else {
            return Ok(None);
        };
        let mut key = Key::job_id(job.queue.clone(), Owner::from(&job), self.now().await?);
        key.is_generated_id = !has_custom_id;
        self.find_blocker(&mut key, dependencies_max).await?;
        Ok(Some(key))
    }

    /// Implements [`Backend::blocker`](onceover_backend::Backend::blocker). [`Client::job_id`] leaves out a parent with a generated ID.
    pub async fn blocker(&self, parent: &str, dependencies_max: usize) -> Result<Option<Blocker>, Error> {
        let Some(row) = self.record(parent).await?.as_ref().and_then(Row::new) else { return Ok(None) };
        let mut key = Key::job_id(row.job.queue.clone(), Owner::from(&row.job), self.now().await?);
        self.find_blocker(&mut key, dependencies_max).await?;
        Ok(key.owner.and_then(|owner| owner.blocked_by).map(|blocker| *blocker))
    }

    /// Sets [`Owner::blocked_by`] if that can make the key stuck, checking up to `dependencies_max` jobs.
    pub async fn find_blocker(&self, key: &mut Key, dependencies_max: usize) -> Result<(), Error> {
        let is_relevant = |owner: &&mut Owner| owner.state == JobState::WaitingChildren;
        let (None, Some(owner)) = (key.ttl_ms, key.owner.as_mut().filter(is_relevant)) else { return Ok(()) };
        let pending = VecDeque::from([(owner.id.clone(), 1)]);
        let mut search =
            Search { client: self, pending, seen: HashSet::new(), limit: dependencies_max, is_incomplete: false };
        while owner.blocked_by.is_none()
            && let Some((waiting, depth)) = search.pending.pop_front()
        {
            let Some(blocker) = search.check(&waiting, depth).await? else { continue };
            // The reads were not atomic. A job that still waits after all of them was waiting throughout.
            if self.state(&waiting).await? == Some(JobState::WaitingChildren) {
                owner.blocked_by = Some(Box::new(blocker));
            }
        }
        owner.has_unchecked_dependencies = search.is_incomplete && owner.blocked_by.is_none();
        Ok(())
    }
}

impl Search<'_> {
    /// Checks the direct dependencies of one waiting job.
    async fn check(&mut self, waiting: &str, depth: u32) -> Result<Option<Blocker>, Error> {
        let Some(record) = self.client.record(waiting).await? else { return Ok(None) };
        let (mut missing, mut has_unfinished) = (None, false);
        let dependencies = dependencies(&record);
        for id in dependencies.iter().map(String::as_str) {
            if self.limit == 0 {
                self.is_incomplete = true;
                self.pending.clear();
                return Ok(None);
            }
            self.limit -= 1;
            let state = self.client.state(id).await?;
            has_unfinished |= state.is_some_and(JobState::is_unfinished);
            match state {
                None => missing = missing.or(Some(id)),
                Some(JobState::Failed) => match self.failed(id, waiting, depth).await? {
                    Failed::Permanently(blocker) => return Ok(Some(blocker)),
                    Failed::Tolerated => {}
                    Failed::MayRunAgain => has_unfinished = true,
                },
                Some(JobState::WaitingChildren) if self.seen.insert(id.to_owned()) => {
                    self.pending.push_back((id.to_owned(), depth + 1));
                }
                Some(_) => {}
            }
        }
        // A missing job may have completed and been removed. It is to blame only if there is nothing else to wait for.
        let queue = parse::queue(record["queue"].as_str().unwrap_or_default());
        let gone = |id: &str| Blocker { queue, id: id.to_owned(), state: JobState::Gone, depth };
        Ok(missing.filter(|_| !has_unfinished).map(gone))
    }

    async fn failed(&mut self, id: &str, waiting: &str, depth: u32) -> Result<Failed, Error> {
        let child = self.client.detail(id).await?;
        let Some(child) = child.filter(|child| child.job.state == JobState::Failed) else {
            return Ok(Failed::MayRunAgain);
        };
        if child.may_fail && child.parent.as_deref() == Some(waiting) {
            return Ok(Failed::Tolerated);
        }
        let request = json!({ "cmd": "GetDlqConfig", "queue": child.job.queue.name });
        if self.client.connection.query(request).await?["config"]["autoRetry"] == true {
            // A job's record does not say whether it has automatic retries left.
            self.is_incomplete = true;
            return Ok(Failed::MayRunAgain);
        }
        Ok(Failed::Permanently(Blocker { queue: child.job.queue, id: child.job.id, state: JobState::Failed, depth }))
    }
}

fn dependencies(record: &Value) -> BTreeSet<String> {
    let lists = ["dependsOn", "childrenIds"].into_iter().filter_map(|field| record[field].as_array());
    lists.flatten().filter_map(numbers::to_text).collect()
}

/// What a failed dependency means for the job that waits for it.
enum Failed {
    Permanently(Blocker),
    /// The job continues without it.
    Tolerated,
    MayRunAgain,
}
