//! BullMQ's Redis key names. All keys of a queue start with its base, `<prefix>:<queue>`, and a colon. A prefix can
//! be empty or contain colons. Only Bull and older versions of BullMQ allow a colon in a queue name.

use onceover_backend::{Job, JobState, QueueName};
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

/// The prefix that BullMQ uses unless another is configured.
pub const DEFAULT_PREFIX: &str = QueueName::DEFAULT_PREFIX;

/// Builds the Redis keys of one queue. Two keyspaces are equal if their bases are.
#[derive(Clone, Debug)]
pub struct Keyspace {
    /// The base and a colon.
    start: String,
    /// The length of the prefix, or `None` if the base has no colon.
    prefix_length: Option<usize>,
}

impl Keyspace {
    /// Creates the keyspace for a base such as `bull:orders`. The queue's name follows the last colon.
    pub fn new(base: &str) -> Keyspace {
        Keyspace { start: [base, ":"].concat(), prefix_length: base.rfind(':') }
    }

    /// Returns the keyspace as a queue under the default prefix whose name contains a colon, if its base allows that reading.
    pub fn with_colon_in_name(&self) -> Option<Keyspace> {
        let name = self.base().strip_prefix(DEFAULT_PREFIX)?.strip_prefix(':')?;
        name.contains(':').then(|| Keyspace { start: self.start.clone(), prefix_length: Some(DEFAULT_PREFIX.len()) })
    }

    /// Returns the Redis key for a fixed name such as `wait`, or for a job ID.
    pub fn key(&self, name: &str) -> String {
        [&self.start, name].concat()
    }

    /// Returns the Redis key that stores the ID of a deduplication key's owner.
    pub fn dedup_key(&self, key: &str) -> String {
        format!("{}de:{key}", self.start)
    }

    /// Returns the Redis key that stores the add deferred until the owner finishes.
    pub fn deferred_key(&self, key: &str) -> String {
        format!("{}dn:{key}", self.start)
    }

    /// Returns the Redis key that stores the lock token of the worker running a job.
    pub fn lock_key(&self, job: &str) -> String {
        format!("{}{job}:lock", self.start)
    }

    pub fn logs_key(&self, job: &str) -> String {
        format!("{}{job}:logs", self.start)
    }

    /// Returns `<prefix>:<queue>`.
    pub fn base(&self) -> &str {
        &self.start[..self.start.len() - 1]
    }

    /// Returns whether the prefix itself shows that the keys belong to BullMQ or Bull. Any other could be an application's.
    pub fn has_library_prefix(&self) -> bool {
        matches!(self.start.split(':').next(), Some("bull" | "{bull}"))
    }

    /// Returns the text that decides the cluster slot of the queue's keys, or the whole base if it has no hash tag.
    pub fn hash_tag(&self) -> &str {
        let tag = self.start.split_once('{').and_then(|(_, rest)| rest.split_once('}'));
        tag.map(|(tag, _)| tag).filter(|tag| !tag.is_empty()).unwrap_or(&self.start)
    }

    pub fn queue(&self) -> QueueName {
        let base = self.base();
        match self.prefix_length {
            Some(length) => QueueName { prefix: Some(base[..length].to_owned()), name: base[length + 1..].to_owned() },
            None => QueueName { prefix: None, name: base.to_owned() },
        }
    }
}

impl From<&QueueName> for Keyspace {
    fn from(queue: &QueueName) -> Keyspace {
        Keyspace { start: format!("{queue}:"), prefix_length: queue.prefix.as_ref().map(String::len) }
    }
}

impl PartialEq for Keyspace {
    fn eq(&self, other: &Keyspace) -> bool {
        self.start == other.start
    }
}

impl Eq for Keyspace {}

impl Ord for Keyspace {
    fn cmp(&self, other: &Keyspace) -> Ordering {
        self.start.cmp(&other.start)
    }
}

impl PartialOrd for Keyspace {
    fn partial_cmp(&self, other: &Keyspace) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for Keyspace {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.start.hash(state);
    }
}

/// Returns every way to split a `de:` or `dn:` Redis key into a base and a deduplication key. A deduplication key can
/// contain anything, even what looks like another base, so the caller must check which queue exists.
pub fn parse_dedup_key(redis_key: &str) -> impl Iterator<Item = (&str, &str)> {
    let colons = redis_key.match_indices(':').map(|(index, _)| index);
    colons.filter_map(|index| {
        let (base, rest) = redis_key.split_at(index);
        let key = rest.strip_prefix(":de:").or_else(|| rest.strip_prefix(":dn:"))?;
        let (_, queue) = base.rsplit_once(':')?;
        (!queue.is_empty()).then_some((base, key))
    })
}

/// Returns the bases of all queues that this Redis key could belong to.
pub fn candidate_bases(redis_key: &str) -> impl Iterator<Item = &str> {
    redis_key.match_indices(':').skip(1).map(|(index, _)| &redis_key[..index])
}

/// Escapes text so that it matches only itself in a `SCAN` pattern.
pub fn escape_glob(text: &str) -> String {
    let mut pattern = String::with_capacity(text.len());
    for character in text.chars() {
        if matches!(character, '*' | '?' | '[' | ']' | '\\') {
            pattern.push('\\');
        }
        pattern.push(character);
    }
    pattern
}

/// Returns whether a job belongs to a schedule. BullMQ reports a duplicate of its next job each time the schedule is saved.
pub fn is_scheduled(id: &str) -> bool {
    id.starts_with("repeat:")
}

/// The library that a queue belongs to. Both store jobs, logs and deduplication keys under the same names, so most reads
/// are shared. Changes are not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flavor {
    BullMq,
    /// Bull 3 or 4.
    Bull,
}

impl Flavor {
    /// Corrects a row that was read from a job's hash. Bull counts only the attempts that failed.
    pub fn complete_job(self, job: Job) -> Job {
        let uncounted = u64::from(self == Flavor::Bull && job.state == JobState::Completed);
        Job { attempts: job.attempts.map(|attempts| attempts.saturating_add(uncounted)), ..job }
    }
}

#[cfg(test)]
#[path = "keyspace_tests.rs"]
mod keyspace_tests;
