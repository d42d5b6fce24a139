//! Reads keys with `ListDeduplicationKeys`, the only command that returns a key's TTL and its owner's state.

use onceover_backend::budget::PageSize;
use onceover_backend::{Dedup, Error, JobState, Key, Owner, Page, Pages, async_trait};
use onceover_client::{Client, parse};
use serde_json::{Value, json};
use std::collections::{BTreeSet, HashMap};

/// The broker lists this many keys in a few milliseconds, during which it serves no other client.
const PAGE_KEYS_MAX: u64 = 1_000;

/// The keys of one queue, or of all queues.
pub struct KeyPages {
    client: Client,
    queue: Option<String>,
    size: PageSize,
    offset: u64,
    is_at_end: bool,
}

impl KeyPages {
    pub fn new(client: &Client, queue: Option<&str>) -> KeyPages {
        let (client, queue) = (client.clone(), queue.map(str::to_owned));
        KeyPages { client, queue, size: PageSize::new(PAGE_KEYS_MAX), offset: 0, is_at_end: false }
    }
}

#[async_trait]
impl Pages<Key> for KeyPages {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.is_at_end {
            return Ok(None);
        }
        let request = |limit| json!({ "cmd": "ListDeduplicationKeys", "queue": self.queue, "offset": self.offset, "limit": limit });
        let page = self.client.connection().query_page(&mut self.size, request).await?;
        let data = &page.response["data"];
        let now = match data["now"].as_i64() {
            Some(now) => now,
            None => self.client.now().await?,
        };
        let rows = parse::rows(&data["keys"], |row| parse_key(row, now))?;
        self.is_at_end = (rows.len() as u64) < page.limit;
        self.offset += rows.len() as u64;
        Ok(Some(Page { rows, scanned: self.offset, total: data["total"].as_u64() }))
    }
}

/// Looks up keys by queue and key, and returns them in the same order. Lists each queue once, and only until its keys are found.
pub async fn find(client: &Client, names: &[(&str, &str)]) -> Result<Vec<Option<Key>>, Error> {
    let mut found = HashMap::new();
    for queue in names.iter().map(|(queue, _)| *queue).collect::<BTreeSet<_>>() {
        let mut missing: BTreeSet<&str> = names.iter().filter(|name| name.0 == queue).map(|name| name.1).collect();
        let mut pages = KeyPages::new(client, Some(queue));
        while !missing.is_empty()
            && let Some(page) = pages.next().await?
        {
            found.extend(page.rows.into_iter().filter_map(|key| Some(((queue, missing.take(&*key.key)?), key))));
        }
    }
    Ok(names.iter().map(|name| found.get(name).cloned()).collect())
}

fn parse_key(row: &Value, read_at: i64) -> Option<Key> {
    let state = row["state"].as_str()?;
    let state = if state == JobState::Gone.as_str() { JobState::Gone } else { JobState::parse(state)? };
    let owner = Owner {
        version: row["registeredAt"].to_string(),
        added_at: parse::timestamp(&row["registeredAt"]),
        dedup: Some(Dedup { ttl_ms: row["ttl"].as_u64(), ..Dedup::default() }),
        ..Owner::new(row["jobId"].as_str()?, state)
    };
    Some(Key {
        ttl_ms: row["remainingMs"].as_i64().map(|remaining| remaining.max(0) as u64),
        ..Key::new(parse::queue(row["queue"].as_str()?), row["key"].as_str()?, Some(owner), read_at)
    })
}
