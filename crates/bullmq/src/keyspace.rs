//! BullMQ's Redis key names. All keys of a queue start with its base, `<prefix>:<queue>`, and a colon. A prefix can
//! contain colons, but a queue name cannot.

use onceover_backend::QueueName;

/// The prefix that BullMQ uses unless another is configured.
pub const DEFAULT_PREFIX: &str = "bull";

/// Builds the Redis keys of one queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Keyspace(String);

impl Keyspace {
    /// Creates the keyspace for a base such as `bull:orders`.
    pub fn new(base: &str) -> Keyspace {
        Keyspace(format!("{base}:"))
    }

    /// Returns the Redis key for a fixed name such as `wait`, or for a job ID.
    pub fn key(&self, name: &str) -> String {
        format!("{}{name}", self.0)
    }

    /// Returns the Redis key that stores the ID of a deduplication key's owner.
    pub fn dedup_key(&self, key: &str) -> String {
        format!("{}de:{key}", self.0)
    }

    /// Returns the Redis key that stores the add deferred until the owner finishes.
    pub fn deferred_key(&self, key: &str) -> String {
        format!("{}dn:{key}", self.0)
    }

    /// Returns the Redis key that stores the lock token of the worker running a job.
    pub fn lock_key(&self, job: &str) -> String {
        format!("{}{job}:lock", self.0)
    }

    pub fn logs_key(&self, job: &str) -> String {
        format!("{}{job}:logs", self.0)
    }

    /// Returns `<prefix>:<queue>`.
    pub fn base(&self) -> &str {
        self.0.trim_end_matches(':')
    }

    pub fn queue(&self) -> QueueName {
        let base = self.base();
        match base.rsplit_once(':') {
            Some((prefix, name)) => QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() },
            None => QueueName { prefix: None, name: base.to_owned() },
        }
    }
}

impl From<&QueueName> for Keyspace {
    fn from(queue: &QueueName) -> Keyspace {
        Keyspace::new(&queue.to_string())
    }
}

/// Returns every way to split a `de:` or `dn:` Redis key into a base and a deduplication key. A deduplication key can
/// contain anything, even what looks like another base, so the caller must check which queue exists.
pub fn parse_dedup_key(redis_key: &str) -> impl Iterator<Item = (&str, &str)> {
    let colons = redis_key.match_indices(':').map(|(index, _)| index);
    colons.filter_map(|index| {
        let (base, rest) = redis_key.split_at(index);
        let key = rest.strip_prefix(":de:").or_else(|| rest.strip_prefix(":dn:"))?;
        let (prefix, queue) = base.rsplit_once(':')?;
        (!prefix.is_empty() && !queue.is_empty()).then_some((base, key))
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

#[cfg(test)]
#[path = "keyspace_tests.rs"]
mod keyspace_tests;
