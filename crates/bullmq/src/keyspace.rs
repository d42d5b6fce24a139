//! How BullMQ calls what it keeps: everything of a queue begins with `<prefix>:<queue>:`. A prefix may have colons, the name of
//! a queue has none.

use onceover_backend::QueueName;

/// The prefix of programs that set none.
pub const DEFAULT_PREFIX: &str = "bull";

/// The names of one queue's keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Keyspace(String);

impl Keyspace {
    /// From what all of them begin with, the last colon left out.
    pub fn new(base: &str) -> Keyspace {
        Keyspace(format!("{base}:"))
    }

    /// One of the fixed ones, or the hash of a job.
    pub fn key(&self, name: &str) -> String {
        format!("{}{name}", self.0)
    }

    /// Holds the id of the job that has a deduplication key.
    pub fn dedup_key(&self, key: &str) -> String {
        format!("{}de:{key}", self.0)
    }

    /// Holds the add that is kept for the end of that job.
    pub fn deferred_key(&self, key: &str) -> String {
        format!("{}dn:{key}", self.0)
    }

    /// Holds the token of the worker that has a job.
    pub fn lock_key(&self, job: &str) -> String {
        format!("{}{job}:lock", self.0)
    }

    /// Holds the lines that workers logged about a job.
    pub fn logs_key(&self, job: &str) -> String {
        format!("{}{job}:logs", self.0)
    }

    /// What all of them begin with, the last colon left out.
    pub fn base(&self) -> &str {
        self.0.trim_end_matches(':')
    }

    /// What a person calls the queue.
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

/// The ways in which a name can be that of a deduplication key, or of an add that is kept for one: what the queue's names begin
/// with, and the key. A key may hold anything, even what looks like another queue; queues that exist decide.
pub fn parse_dedup_key(redis_key: &str) -> impl Iterator<Item = (&str, &str)> {
    let colons = redis_key.match_indices(':').map(|(index, _)| index);
    colons.filter_map(|index| {
        let (base, rest) = redis_key.split_at(index);
        let key = rest.strip_prefix(":de:").or_else(|| rest.strip_prefix(":dn:"))?;
        let (prefix, queue) = base.rsplit_once(':')?;
        (!prefix.is_empty() && !queue.is_empty()).then_some((base, key))
    })
}

/// What the names of a queue may begin with to which this name belongs.
pub fn candidate_bases(redis_key: &str) -> impl Iterator<Item = &str> {
    redis_key.match_indices(':').skip(1).map(|(index, _)| &redis_key[..index])
}

/// A text as a pattern of `SCAN` that matches only itself.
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
