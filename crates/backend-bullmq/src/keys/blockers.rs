//! Finds the descendant that keeps a flow's parent waiting: one that has failed permanently or no longer exists.
//!
//! A job's `dependencies` set has the Redis keys of the children that it still waits for. BullMQ removes a child from it in the
//! script that completes the child, or that fails it if the parent may continue.

use crate::layout::children::parse_scan;
use crate::layout::job_key::{self, JobKey};
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{is_present, list, number, text};
use crate::transport::{atomic, error};
use onceover_backend::{Blocker, Error, ErrorKind, JobState, Key, Owner};
use redis::{Pipeline, Value};
use std::collections::VecDeque;

/// Descendants checked per owner when a row is read again, which an open list does every second.
pub const QUICK: usize = 100;
/// Descendants checked per owner in a scan, or for a key that was requested by name.
const THOROUGH: usize = 10_000;
/// The `COUNT` of one `SSCAN`.
const SCAN_COUNT: usize = 100;
/// Sets that are scanned, or children that are confirmed, in one round trip.
const SETS_PER_ROUND_TRIP: usize = 10;
/// Children whose states are read in one round trip.
const CHILDREN_PER_ROUND_TRIP: usize = 4 * BATCH_SIZE;

/// A page of children that has yet to be read.
#[derive(Clone)]
struct Step {
    /// The index of the owner.
    root: usize,
    /// The queues and IDs of the owner and its descendants, down to the parent of these children.
    path: Vec<(Keyspace, String)>,
    cursor: String,
}

impl Step {
    fn parent_key(&self) -> String {
        self.path.last().map(|(keyspace, id)| keyspace.key(id)).unwrap_or_default()
    }

    /// Takes a child's `parentKey`. A job that names another parent or none has only reused the ID, and will not notify this one.
    fn is_confirmed_by(&self, parent_key: &Value) -> bool {
        text(parent_key) == Some(self.parent_key())
    }
}

struct Search<'a> {
    conn: &'a Connection,
    /// Each owner, with the number of descendants that may still be checked for it.
    owners: Vec<(&'a mut Owner, usize)>,
    steps: VecDeque<Step>,
}

/// Sets [`Owner::blocked_by`] wherever that can make a row stuck, checking about `limit` descendants of each owner.
pub async fn find(conn: &Connection, keys: &mut [Key], limit: usize) -> Result<(), Error> {
    Search::new(conn, keys, limit, |owner| owner.state == JobState::WaitingChildren).run().await
}

/// Searches again, and much further, for the owners whose search has ended early.
pub async fn find_thoroughly(conn: &Connection, keys: &mut [Key]) -> Result<(), Error> {
    Search::new(conn, keys, THOROUGH, |owner| owner.has_unchecked_dependencies).run().await
}

impl<'a> Search<'a> {
    fn new(conn: &'a Connection, keys: &'a mut [Key], limit: usize, is_wanted: fn(&Owner) -> bool) -> Search<'a> {
        let mut search = Search { conn, owners: Vec::new(), steps: VecDeque::new() };
        for key in keys.iter_mut().filter(|key| key.ttl_ms.is_none()) {
            let Some(owner) = key.owner.as_mut().filter(|owner| is_wanted(owner)) else { continue };
            let path = vec![(Keyspace::from(&key.queue), owner.id.clone())];
            owner.has_unchecked_dependencies = false;
            search.steps.push_back(Step { root: search.owners.len(), path, cursor: "0".to_owned() });
            search.owners.push((owner, limit));
        }
        search
    }

    async fn run(mut self) -> Result<(), Error> {
        loop {
            let steps = self.next_steps();
            if steps.is_empty() {
                break;
            }
            let children = self.read_children(&steps).await?;
            for batch in children.chunks(CHILDREN_PER_ROUND_TRIP) {
                self.check_children(&steps, batch).await?;
            }
        }
        for (owner, _) in self.owners {
            owner.has_unchecked_dependencies &= owner.blocked_by.is_none();
        }
        Ok(())
    }

    fn next_steps(&mut self) -> Vec<Step> {
        let mut steps = Vec::new();
        while steps.len() < SETS_PER_ROUND_TRIP
            && let Some(step) = self.steps.pop_front()
        {
            match &mut self.owners[step.root] {
                (owner, _) if owner.blocked_by.is_some() => {}
                (owner, limit) if *limit == 0 || self.conn.is_denied("SSCAN") => {
                    owner.has_unchecked_dependencies = true
                }
                _ => steps.push(step),
            }
        }
        steps
    }

    /// Returns the Redis key of each child, with the index of its step.
    async fn read_children(&mut self, steps: &[Step]) -> Result<Vec<(usize, String)>, Error> {
        let mut commands = Pipeline::new();
        for step in steps {
            push_scan(&mut commands, step);
        }
        let mut found = Vec::new();
        for (index, (step, response)) in steps.iter().zip(self.conn.try_query(&commands).await?).enumerate() {
            let (owner, limit) = &mut self.owners[step.root];
            owner.has_unchecked_dependencies |= matches!(response, Value::ServerError(_));
            if error::is_command_denied(&response) {
                self.conn.deny("SSCAN");
            }
            let (children, cursor) = parse_scan(&response, 1);
            *limit = limit.saturating_sub(children.len());
            self.steps.extend(cursor.map(|cursor| Step { cursor, ..step.clone() }));
            found.extend(children.into_iter().map(|child| (index, child)));
        }
        Ok(found)
    }

    async fn check_children(&mut self, steps: &[Step], children: &[(usize, String)]) -> Result<(), Error> {
        let mut commands = Pipeline::new();
        for (_, child) in children {
            commands.cmd("HMGET").arg(child).arg(&["parentKey", "finishedOn"]);
            commands.cmd("EXISTS").arg(format!("{child}:dependencies"));
        }
        let responses = self.conn.try_query(&commands).await?;
        let mut suspects = VecDeque::new();
        let mut parents = Vec::new();
        for ((index, child), responses) in children.iter().zip(responses.chunks(2)) {
            let step = &steps[*index];
            match list(&responses[0]) {
                [parent, finished] if !step.is_confirmed_by(parent) || is_present(finished) => {
                    suspects.push_back((step, child))
                }
                [_, _] if number(&responses[1]) == Some(1) => parents.push((step, child)),
                [_, _] => {}
                // The child is in a queue that this user may not read, or on another node.
                _ => self.owners[step.root].0.has_unchecked_dependencies = true,
            }
        }
        for ((step, _), JobKey { keyspace, id, is_certain }) in parents.iter().zip(resolve(self.conn, &parents).await?)
        {
            self.owners[step.root].0.has_unchecked_dependencies |= !is_certain;
            let job = (keyspace, id);
            if !step.path.contains(&job) {
                let path = step.path.iter().cloned().chain([job]).collect();
                self.steps.push_back(Step { root: step.root, path, cursor: "0".to_owned() });
            }
        }
        while !suspects.is_empty() {
            let batch: Vec<_> = suspects.drain(..suspects.len().min(SETS_PER_ROUND_TRIP)).collect();
            self.confirm(&batch).await?;
            suspects.retain(|(step, _)| self.owners[step.root].0.blocked_by.is_none());
        }
        Ok(())
    }

    /// Checks, in one transaction for each child, that it has failed or is gone, that its parent still depends on it, and that
    /// every job on the way to it is waiting for children.
    async fn confirm(&mut self, suspects: &[(&Step, &String)]) -> Result<(), Error> {
        let (mut commands, mut ends) = (Pipeline::new(), Vec::new());
        let keys = resolve(self.conn, suspects).await?;
        for ((step, child), JobKey { keyspace, id, .. }) in suspects.iter().zip(&keys) {
            commands.cmd("MULTI");
            push_scan(&mut commands, step);
            commands.cmd("HMGET").arg(child).arg(&["parentKey", "finishedOn"]);
            commands.cmd("ZSCORE").arg(keyspace.key("failed")).arg(id);
            for (keyspace, id) in &step.path {
                commands.cmd("ZSCORE").arg(keyspace.key("waiting-children")).arg(id);
            }
            commands.cmd("EXEC");
            ends.push(commands.len() - 1);
        }
        let responses = match atomic::query(self.conn, &commands).await {
            Err(error) if !matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated) => Vec::new(),
            responses => responses?,
        };
        for (((step, child), key), end) in suspects.iter().zip(keys).zip(ends) {
            let owner = &mut self.owners[step.root].0;
            owner.has_unchecked_dependencies |= !key.is_certain;
            match responses.get(end) {
                Some(response) => {
                    owner.blocked_by =
                        owner.blocked_by.take().or_else(|| parse_blocker(step, child, key, response).map(Box::new))
                }
                None => owner.has_unchecked_dependencies = true,
            }
        }
        Ok(())
    }
}

fn parse_blocker(step: &Step, child: &str, key: JobKey, response: &Value) -> Option<Blocker> {
    let [children, fields, failed, ancestors @ ..] = list(response) else { return None };
    let state = match list(fields) {
        [parent, _] if !step.is_confirmed_by(parent) => JobState::Gone,
        [_, finished] if is_present(failed) && is_present(finished) => JobState::Failed,
        _ => return None,
    };
    let is_awaited = ancestors.iter().all(is_present) && parse_scan(children, 1).0.iter().any(|member| member == child);
    let JobKey { keyspace, id, .. } = key;
    is_awaited.then(|| Blocker {
        queue: keyspace.queue(),
        id,
        state,
        depth: u32::try_from(step.path.len()).unwrap_or(u32::MAX),
    })
}

fn push_scan(commands: &mut Pipeline, step: &Step) {
    let set = format!("{}:dependencies", step.parent_key());
    commands.cmd("SSCAN").arg(set).arg(&step.cursor).arg("COUNT").arg(SCAN_COUNT);
}

async fn resolve(conn: &Connection, children: &[(&Step, &String)]) -> Result<Vec<JobKey>, Error> {
    let hashes: Vec<String> = children.iter().map(|(_, child)| String::clone(child)).collect();
    job_key::resolve(conn, &hashes).await
}
