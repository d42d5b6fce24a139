//! Finds keys through the jobs that hold them. bunqueue cannot list keys, but a key never outlives its job, so scanning the
//! unfinished jobs finds them all.

use super::features::{Feature, UPGRADE};
use super::{numbers, owner_search, postgres};
use crate::job_list::has_jobs;
use crate::packed::pack;
use crate::push::Push;
use crate::{Client, DEPENDENCIES_MAX, JobList, Row, refresh_limit};
use onceover_backend::{
    AddRequest, Error, ErrorKind, JobState, Key, KeyKind, Omission, Owner, Page, Pages, QueueName, async_trait,
};
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashSet, VecDeque};

/// The keys of one queue, or of all queues.
pub struct KeyPages {
    client: Client,
    queue: Option<String>,
    /// Queues that have not been started. `None` before the first page.
    queues: Option<VecDeque<QueueName>>,
    /// The unfinished lists of the current queue.
    lists: VecDeque<JobList>,
    /// Jobs whose keys have not been looked up yet.
    jobs: Vec<Row>,
    /// Keys already returned. A job can appear twice if it changes state during the scan.
    returned: HashSet<(QueueName, String)>,
    /// The keys of the current queue whose owners may have lost them. They are returned last, unless a certain owner turns up.
    doubtful: BTreeMap<String, Key>,
    scanned: u64,
    gaps: Vec<Omission>,
}

#[async_trait]
impl Pages<Key> for KeyPages {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.jobs.is_empty() {
            self.lists.retain(|list| !list.is_at_end());
            if let Some(list) = self.lists.front_mut() {
                self.jobs = list.next().await?;
                self.gaps.extend(list.key_omission().filter(|gap| !self.gaps.contains(gap)));
                self.scanned += self.jobs.len() as u64;
            } else if !self.doubtful.is_empty() {
                let rows = std::mem::take(&mut self.doubtful).into_values().collect();
                return Ok(Some(Page { rows, scanned: self.scanned, total: None }));
            } else if !self.start_next_queue().await? {
                return Ok(None);
            }
        }
        Ok(Some(Page { rows: self.look_up_keys().await?, scanned: self.scanned, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.gaps.clone()
    }
}

impl KeyPages {
    pub fn new(client: &Client, queue: Option<&str>) -> KeyPages {
        KeyPages {
            client: client.clone(),
            queue: queue.map(str::to_owned),
            queues: None,
            lists: VecDeque::new(),
            jobs: Vec::new(),
            returned: HashSet::new(),
            doubtful: BTreeMap::new(),
            scanned: 0,
            gaps: Vec::new(),
        }
    }

    /// Returns false when no queue is left.
    async fn start_next_queue(&mut self) -> Result<bool, Error> {
        let queues = match &mut self.queues {
            Some(queues) => queues,
            None => self.queues.insert(self.client.queue_names(self.queue.as_deref()).await?.into()),
        };
        let Some(queue) = queues.front() else { return Ok(false) };
        let counts = self.client.job_counts(&queue.name).await?;
        // One request for several states can make bunqueue load every job before the page from its database.
        let states = JobState::LISTED.into_iter().filter(|state| state.is_unfinished() && has_jobs(&counts, *state));
        self.lists = states.map(|state| JobList::new(self.client.clone(), queue.name.clone(), state, true)).collect();
        queues.pop_front();
        Ok(true)
    }

    async fn put_certain_owners_first(&mut self) -> Result<(), Error> {
        let is_uncertain = |row: &Row| row.job.key.is_some() && !postgres::is_certain_owner(row);
        if self.jobs.iter().any(is_uncertain) && postgres::is_in_use(&self.client).await? {
            self.jobs.sort_by_key(is_uncertain);
        }
        Ok(())
    }

    async fn look_up_keys(&mut self) -> Result<Vec<Key>, Error> {
        let mut names = HashSet::new();
        let mut lookups = Vec::new();
        self.put_certain_owners_first().await?;
        for row in &self.jobs {
            let Some(key) = &row.job.key else { continue };
            if postgres::has_lost_key(&self.client, row).await? {
                continue;
            }
            // Several jobs can have the same key, but only one holds it.
            let name = (row.job.queue.clone(), key.clone());
            if !self.returned.contains(&name) && names.insert(name) {
                lookups.push((row, key));
            }
        }
        if lookups.is_empty() {
            self.jobs.clear();
            return Ok(Vec::new());
        }
        require_lookups(&self.client)?;
        // This request also reconnects, which `send_all` does not.
        let now = self.client.now().await?;
        // One round trip per page lets the list keep ahead of the workers.
        let mut requests = Vec::new();
        for (row, key) in &lookups {
            requests.extend(numbers::forms(key).iter().map(|key| pack(&owner_request(&row.job.queue.name, key))));
        }
        let requests: Vec<&[u8]> = requests.iter().map(|request| &request[..]).collect();
        let responses = self.client.connection().send_all(&requests, &|| false).await;
        let mut responses = responses.unwrap_or_default().into_iter();
        let mut keys = Vec::new();
        for (row, key) in lookups {
            let mut id = None;
            for form in numbers::forms(key) {
                let response = match responses.next().flatten() {
                    Some(response) => response?,
                    // A single request waits for the rate limit, and reports a connection that stays lost.
                    None => self.client.connection().query(owner_request(&row.job.queue.name, &form)).await?,
                };
                id = id.or(numbers::to_text(&response["data"]["jobId"]));
            }
            let mut owner = match id {
                Some(id) if id == row.job.id => Some(row.clone()),
                Some(id) => self.client.row(&id).await?,
                None => None,
            };
            if postgres::may_hide_owner(&self.client, owner.as_ref()).await?
                && (postgres::is_certain_owner(row) || !may_be_owner(&self.client, owner.as_ref()).await?)
            {
                owner = Some(row.clone());
            }
            let is_doubtful = postgres::may_hide_owner(&self.client, owner.as_ref()).await?;
            let mut held = None;
            if let Some(owner) = owner {
                held = held_key(&self.client, &owner, key, now).await?;
            }
            if let Some(held) = &mut held {
                self.client.find_blocker(held, DEPENDENCIES_MAX).await?;
            }
            if is_doubtful {
                names.remove(&(row.job.queue.clone(), key.clone()));
                self.doubtful.extend(held.map(|held| (key.clone(), held)));
            } else {
                self.doubtful.remove(key);
                keys.extend(held);
            }
        }
        self.returned.extend(names);
        self.jobs.clear();
        Ok(keys)
    }
}

/// Returns a key with its current owner, or `None` if the key is free. Fails with [`ErrorKind::TooLarge`] if that is unknown.
pub async fn find(client: &Client, queue: &str, key: &str, dependencies_max: usize) -> Result<Option<Key>, Error> {
    let reported = read_owner(client, queue, key).await?;
    if !postgres::may_hide_owner(client, reported.as_ref()).await? {
        return describe(client, reported, key, dependencies_max).await;
    }
    let found = owner_search::find_owner(client, queue, key).await?;
    if !found.is_partial {
        return describe(client, found.owner, key, dependencies_max).await;
    }
    match describe(client, found.owner.or(reported), key, dependencies_max).await? {
        Some(held) => Ok(Some(Key { may_have_other_owner: true, ..held })),
        None => Err(owner_search::too_large(key)),
    }
}

/// Works like [`find`], but never searches the queue, so on PostgreSQL it can miss a new owner.
pub async fn find_again(client: &Client, key: &Key, dependencies_max: usize) -> Result<Option<Key>, Error> {
    let mut owner = read_owner(client, &key.queue.name, &key.key).await?;
    if let Some(previous) = &key.owner
        && postgres::may_hide_owner(client, owner.as_ref()).await?
    {
        owner = postgres::read_if_owner(client, &previous.id, &key.key).await?.or(owner);
    }
    describe(client, owner, &key.key, dependencies_max).await
}

/// Returns whether the job `id` holds `key` on PostgreSQL.
pub async fn is_held_by(client: &Client, id: &str, key: &str) -> Result<bool, Error> {
    let Some(row) = postgres::read_if_owner(client, id, key).await? else { return Ok(false) };
    Ok(held_key(client, &row, key, client.now().await?).await?.is_some())
}

async fn may_be_owner(client: &Client, reported: Option<&Row>) -> Result<bool, Error> {
    let Some(reported) = reported else { return Ok(false) };
    Ok(!postgres::has_lost_key(client, reported).await?)
}

async fn describe(
    client: &Client,
    owner: Option<Row>,
    key: &str,
    dependencies_max: usize,
) -> Result<Option<Key>, Error> {
    let Some(owner) = owner else { return Ok(None) };
    let Some(mut key) = held_key(client, &owner, key, client.now().await?).await? else { return Ok(None) };
    client.find_blocker(&mut key, dependencies_max).await?;
    Ok(Some(key))
}

/// An owner that is replaced between the two reads is missing, although its key is still held.
pub(super) async fn read_owner(client: &Client, queue: &str, key: &str) -> Result<Option<Row>, Error> {
    const ATTEMPTS_MAX: usize = 20;
    require_lookups(client)?;
    let mut missing = None;
    for _ in 0..ATTEMPTS_MAX {
        let id = owner_id(client, queue, key).await?;
        let Some(id) = id.filter(|id| missing.as_ref() != Some(id)) else { return Ok(None) };
        if let Some(owner) = client.row(&id).await? {
            return Ok(Some(owner));
        }
        missing = Some(id);
    }
    Err(Error::new(ErrorKind::Other, format!("The owner of key `{key}` kept changing while it was read. Try again.")))
}

/// A key cannot be inferred from the jobs either, because such a server still lists the jobs that `replace` has deleted.
fn require_lookups(client: &Client) -> Result<(), Error> {
    if client.lacks(Feature::KeyCommands) {
        return Err(Error::new(ErrorKind::Forbidden, format!("This bunqueue version cannot look up keys. {UPGRADE}")));
    }
    Ok(())
}

/// Reads keys and job IDs again, and returns them in the same order.
pub async fn refresh(client: &Client, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let mut fresh = Vec::with_capacity(keys.len());
    for key in keys {
        fresh.push(match key.kind {
            KeyKind::Key => find_again(client, key, refresh_limit(key)).await?,
            KeyKind::JobId => client.job_id(&key.key, refresh_limit(key)).await?,
        });
    }
    Ok(fresh)
}

/// Returns the key of a job if the server confirms that the job holds it. A job's record keeps its key after the key has expired or
/// been released.
pub async fn confirm(client: &Client, row: &Row, now: i64) -> Result<Option<Key>, Error> {
    let Some(name) = &row.job.key else { return Ok(None) };
    let Some(mut key) = held_key(client, row, name, now).await? else { return Ok(None) };
    let Some(reported) = owner_id(client, &key.queue.name, &key.key).await? else { return Ok(None) };
    if reported != row.job.id && !postgres::is_in_use(client).await? {
        return Ok(None);
    }
    let dependencies_max = refresh_limit(&key);
    client.find_blocker(&mut key, dependencies_max).await?;
    Ok(Some(key))
}

/// Also returns `None` if the server cannot look up keys.
pub async fn owner_id(client: &Client, queue: &str, key: &str) -> Result<Option<String>, Error> {
    Ok(find_held(client, queue, key).await?.map(|(_, owner)| owner))
}

/// Returns a key as the server holds it, and its owner's ID.
async fn find_held(client: &Client, queue: &str, key: &str) -> Result<Option<(Value, String)>, Error> {
    if client.lacks(Feature::KeyCommands) {
        return Ok(None);
    }
    for form in client.name_forms(key) {
        let response = client.connection().query(owner_request(queue, &form)).await?;
        if let Some(owner) = numbers::to_text(&response["data"]["jobId"]) {
            return Ok(Some((form, owner)));
        }
    }
    Ok(None)
}

/// Gives an add's key the type in which the server holds it, so that the add meets the owner that its preview names.
pub async fn match_held_type(client: &Client, request: &mut AddRequest) -> Result<(), Error> {
    let Some(key) = request.job.key.as_deref().filter(|key| numbers::from_text(key).is_some()) else { return Ok(()) };
    if let Some((held, _)) = find_held(client, &request.queue.name, key).await? {
        let mut fields = Push::from(&*request).fields;
        fields["uniqueKey"] = held;
        request.options = Some(fields.to_string());
    }
    Ok(())
}

fn owner_request(queue: &str, key: &Value) -> Value {
    json!({ "cmd": "GetDeduplicationJobId", "queue": queue, "deduplicationId": key })
}

async fn held_key(client: &Client, owner: &Row, key: &str, now: i64) -> Result<Option<Key>, Error> {
    // The next add takes the key from a job that has finished or was drained.
    if postgres::has_lost_key(client, owner).await? {
        return Ok(None);
    }
    let mut key = key_of_job(owner, key, now);
    key.accepts_extend =
        matches!(owner.job.state, JobState::Active | JobState::WaitingChildren) && postgres::is_in_use(client).await?;
    let may_be_extended = owner.dedup.extend && !owner.dedup.replace;
    // On PostgreSQL, the server reports an expired key until the next add.
    let has_expired = key.ttl_ms == Some(0) && !may_be_extended && postgres::is_in_use(client).await?;
    Ok((!has_expired).then_some(key))
}

/// Describes `key` as held by a job at time `now`. The TTL counts from the job's add, since extensions are not reported.
fn key_of_job(Row { job, dedup, has_custom_id, deferred_version, received_at, .. }: &Row, key: &str, now: i64) -> Key {
    let has_deferred_add = deferred_version.is_some();
    // Deferring an add removes the key's TTL.
    let ttl = if has_deferred_add { None } else { dedup.ttl_ms };
    let expires_at = received_at.or(job.added_at).zip(ttl).map(|(added_at, ttl)| added_at.saturating_add_unsigned(ttl));
    let owner = Owner {
        version: job.added_at.unwrap_or_default().to_string(),
        added_at: job.added_at,
        runs_at: job.runs_at,
        started_at: job.started_at,
        dedup: Some(*dedup),
        holds_job_id: *has_custom_id,
        ..Owner::new(job.id.clone(), job.state)
    };
    Key {
        ttl_ms: expires_at.map(|expires_at| u64::try_from(expires_at - now).unwrap_or(0)),
        is_ttl_minimum: expires_at.is_some_and(|expires_at| dedup.extend || expires_at < now),
        has_deferred_add,
        release_discards_deferred_add: has_deferred_add,
        deferred_version: deferred_version.clone(),
        ..Key::new(job.queue.clone(), key, Some(owner), now)
    }
}
