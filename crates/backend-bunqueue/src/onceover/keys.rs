//! Reads keys with `ListDeduplicationKeys`, the only command that returns a key's TTL and its owner's state.

use crate::{Client, DEPENDENCIES_MAX, parse, refresh_limit};
use onceover_backend::budget::PageSize;
use onceover_backend::scripted::is_uuid;
use onceover_backend::{
    Blocker, Dedup, Duplicates, Error, JobState, Key, KeyKind, Omission, Owner, Page, Pages, async_trait,
};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap};

/// The broker lists this many keys in a few milliseconds, during which it serves no other client.
const PAGE_KEYS_MAX: u64 = 1_000;
/// Looking up one key costs about as much as listing this many.
const KEYS_PER_LOOKUP: u64 = 100;

/// The keys of one queue, or of all queues.
pub struct KeyPages(Cursor);

#[async_trait]
impl Pages<Key> for KeyPages {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        let (offset, after) = (self.0.offset, self.0.after);
        let Some(mut page) = self.0.next().await? else { return Ok(None) };
        for key in &mut page.rows {
            if let Err(error) = self.0.complete(key, DEPENDENCIES_MAX).await {
                (self.0.offset, self.0.after, self.0.is_at_end) = (offset, after, false);
                return Err(error);
            }
        }
        Ok(Some(page))
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::new()
    }
}

impl KeyPages {
    pub fn new(client: &Client, queue: Option<&str>) -> KeyPages {
        KeyPages(Cursor::new(client, queue, None))
    }
}

struct Cursor {
    client: Client,
    queue: Option<String>,
    /// An older broker ignores this, and lists the whole queue.
    key: Option<String>,
    size: PageSize,
    offset: u64,
    after: Option<u64>,
    /// Whether the broker reports renewals and blockers, and supports `key` and `after`. Known after the first page.
    is_current: bool,
    is_at_end: bool,
}

impl Cursor {
    fn new(client: &Client, queue: Option<&str>, key: Option<&str>) -> Cursor {
        Cursor {
            client: client.clone(),
            queue: queue.map(str::to_owned),
            key: key.map(str::to_owned),
            size: PageSize::new(PAGE_KEYS_MAX),
            offset: 0,
            after: None,
            is_current: false,
            is_at_end: false,
        }
    }

    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.is_at_end {
            return Ok(None);
        }
        let offset = if self.after.is_some() { 0 } else { self.offset };
        let request = |limit| {
            json!({
                "cmd": "ListDeduplicationKeys", "queue": self.queue, "key": self.key, "after": self.after, "offset": offset, "limit": limit,
            })
        };
        let page = self.client.connection().query_page(&mut self.size, request).await?;
        let data = &page.response["data"];
        let now = match data["now"].as_i64() {
            Some(now) => now,
            None => self.client.now().await?,
        };
        let rows = parse::rows(&data["keys"], |row| parse_key(row, now))?;
        (self.is_current, self.after) = (data.get("next").is_some(), data["next"].as_f64().map(|next| next as u64));
        self.is_at_end = if self.is_current { self.after.is_none() } else { (rows.len() as u64) < page.limit };
        self.offset += rows.len() as u64;
        Ok(Some(Page { rows, scanned: self.offset, total: data["total"].as_u64() }))
    }

    /// Derives from jobs the facts that an older broker does not report.
    async fn complete(&self, key: &mut Key, dependencies_max: usize) -> Result<(), Error> {
        if self.is_current {
            return Ok(());
        }
        let expires_at = key.expires_at();
        if let Some(owner) = key.owner.as_mut().filter(|owner| !owner.state.is_unfinished()) {
            let ttl_ms = owner.dedup.and_then(|dedup| dedup.ttl_ms);
            let started_at = expires_at.zip(ttl_ms).map(|(end, ttl)| end.saturating_sub_unsigned(ttl));
            key.renewed_at = started_at.filter(|at| Some(*at) > owner.added_at);
            // Rejected adds were not counted.
            key.duplicates = key.duplicates.filter(|_| key.renewed_at.is_none());
            if key.renewed_at.is_some() && owner.state != JobState::Gone {
                owner.finished_at = self.client.row(&owner.id).await?.and_then(|row| row.job.finished_at);
            }
        }
        self.client.find_blocker(key, dependencies_max).await
    }

    /// Returns the keys among `wanted`, each of which has the number of dependencies to check. Stops once all are found.
    async fn collect(mut self, mut wanted: BTreeMap<&str, usize>) -> Result<Vec<Key>, Error> {
        let mut found = Vec::new();
        while !wanted.is_empty()
            && let Some(page) = self.next().await?
        {
            for mut key in page.rows {
                let Some(dependencies_max) = wanted.remove(&*key.key) else { continue };
                self.complete(&mut key, dependencies_max).await?;
                found.push(key);
            }
            let unread = page.total.unwrap_or(0).saturating_sub(page.scanned);
            if self.is_current && unread > KEYS_PER_LOOKUP * wanted.len() as u64 {
                for key in std::mem::take(&mut wanted).into_keys() {
                    let page = Cursor::new(&self.client, self.queue.as_deref(), Some(key)).next().await?;
                    found.extend(page.into_iter().flat_map(|page| page.rows));
                }
            }
        }
        Ok(found)
    }
}

/// Returns a key, or `None` if it is free.
pub async fn find(client: &Client, queue: &str, key: &str) -> Result<Option<Key>, Error> {
    let mut found = Cursor::new(client, Some(queue), Some(key)).collect([(key, DEPENDENCIES_MAX)].into()).await?.pop();
    if let Some(owner) = found.as_mut().and_then(|key| key.owner.as_mut())
        && owner.state.is_unfinished()
        && !owner.holds_job_id
        // The job can be too large to read, which must not prevent a release.
        && let Ok(Some(row)) = client.row(&owner.id).await
    {
        owner.holds_job_id = row.has_custom_id;
    }
    Ok(found)
}

/// Reads keys and job IDs again, and returns them in the same order.
pub async fn refresh(client: &Client, keys: &[Key]) -> Result<Vec<Option<Key>>, Error> {
    let mut by_queue: BTreeMap<&str, BTreeMap<&str, usize>> = BTreeMap::new();
    for key in keys.iter().filter(|key| key.kind == KeyKind::Key) {
        by_queue.entry(&key.queue.name).or_default().insert(&key.key, refresh_limit(key));
    }
    let mut found = HashMap::new();
    for (queue, wanted) in by_queue {
        let only = wanted.keys().next().copied().filter(|_| wanted.len() == 1);
        let keys = Cursor::new(client, Some(queue), only).collect(wanted).await?;
        found.extend(keys.into_iter().map(|key| ((queue, key.key.clone()), key)));
    }
    let mut fresh = Vec::with_capacity(keys.len());
    for key in keys {
        fresh.push(match key.kind {
            KeyKind::Key => found.get(&(&*key.queue.name, key.key.clone())).cloned(),
            KeyKind::JobId => client.job_id(&key.key, refresh_limit(key)).await?,
        });
    }
    Ok(fresh)
}

/// A row of `ListDeduplicationKeys`. Older brokers lack some of the optional fields.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct KeyRecord<'a> {
    queue: &'a str,
    key: &'a str,
    job_id: &'a str,
    state: JobState,
    strategy: Option<&'a str>,
    ttl: Option<f64>,
    remaining_ms: Option<f64>,
    registered_at: f64,
    expires_at: Option<f64>,
    renewed_at: Option<f64>,
    finished_at: Option<f64>,
    hits: Option<u64>,
    extended: Option<u64>,
    has_deferred_add: Option<bool>,
    blocked_by: Option<BlockerRecord>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct BlockerRecord {
    queue: String,
    job_id: String,
    state: JobState,
    depth: u32,
}

fn parse_key(row: &Value, now: i64) -> Option<Key> {
    let record = KeyRecord::deserialize(row).ok()?;
    let strategy = record.strategy;
    let dedup = Dedup {
        ttl_ms: record.ttl.map(|ttl| ttl as u64),
        extend: strategy.map_or(record.extended.is_some(), |strategy| strategy == "extend"),
        replace: strategy == Some("replace"),
        keep_last: strategy == Some("keepLast"),
        reschedule: false,
        is_inferred: strategy.is_none(),
    };
    let blocked_by = record.blocked_by.map(|job| Blocker {
        queue: parse::queue(&job.queue),
        id: job.job_id,
        state: job.state,
        depth: job.depth,
    });
    let owner = Owner {
        // Only the job's record shows whether a UUID is a custom ID.
        holds_job_id: record.state.is_unfinished() && !is_uuid(record.job_id),
        version: record.registered_at.to_string(),
        added_at: Some(record.registered_at as i64),
        finished_at: record.finished_at.map(|at| at as i64),
        dedup: Some(dedup),
        blocked_by: blocked_by.map(Box::new),
        ..Owner::new(record.job_id, record.state)
    };
    let ttl_ms = record.remaining_ms.map(|remaining| remaining as u64);
    // `now` may come from a later request, but the remaining time counts from the listing.
    let listed_at = record.expires_at.zip(ttl_ms).map(|(end, ttl)| (end as i64).saturating_sub_unsigned(ttl));
    Some(Key {
        ttl_ms,
        has_deferred_add: record.has_deferred_add == Some(true),
        renewed_at: record.renewed_at.map(|at| at as i64),
        duplicates: record.hits.map(|hits| Duplicates::of_counters(hits, record.extended.unwrap_or(0))),
        ..Key::new(parse::queue(record.queue), record.key, Some(owner), listed_at.unwrap_or(now))
    })
}
