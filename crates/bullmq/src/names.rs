//! How BullMQ calls what it keeps: everything of a queue begins with `<prefix>:<queue>:`. A prefix may have colons, the name of
//! a queue has none.

use onceover_backend::QueueName;

/// The prefix of programs that set none.
pub const PREFIX: &str = "bull";

/// The names of one queue's keys.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Names(String);

impl Names {
    /// From what all of them begin with, the last colon left out.
    pub fn new(beginning: &str) -> Names {
        Names(format!("{beginning}:"))
    }

    /// One of the fixed ones, or the hash of a job.
    pub fn at(&self, name: &str) -> String {
        format!("{}{name}", self.0)
    }

    /// Holds the id of the job that has a deduplication key.
    pub fn owner(&self, key: &str) -> String {
        format!("{}de:{key}", self.0)
    }

    /// Holds the add that is kept for the end of that job.
    pub fn next(&self, key: &str) -> String {
        format!("{}dn:{key}", self.0)
    }

    /// Holds the token of the worker that has a job.
    pub fn lock(&self, job: &str) -> String {
        format!("{}{job}:lock", self.0)
    }

    /// Holds the lines that workers logged about a job.
    pub fn logs(&self, job: &str) -> String {
        format!("{}{job}:logs", self.0)
    }

    /// What all of them begin with, the last colon left out.
    pub fn beginning(&self) -> &str {
        self.0.trim_end_matches(':')
    }

    /// What a person calls the queue.
    pub fn queue(&self) -> QueueName {
        let beginning = self.beginning();
        match beginning.rsplit_once(':') {
            Some((prefix, name)) => QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() },
            None => QueueName { prefix: None, name: beginning.to_owned() },
        }
    }
}

impl From<&QueueName> for Names {
    fn from(queue: &QueueName) -> Names {
        Names::new(&queue.to_string())
    }
}

/// The ways in which a name can be that of a deduplication key, or of an add that is kept for one: what the queue's names begin
/// with, and the key. A key may hold anything, even what looks like another queue; queues that exist decide.
pub fn as_key(name: &str) -> impl Iterator<Item = (&str, &str)> {
    let colons = name.match_indices(':').map(|(at, _)| at);
    colons.filter_map(|at| {
        let (beginning, rest) = name.split_at(at);
        let key = rest.strip_prefix(":de:").or_else(|| rest.strip_prefix(":dn:"))?;
        let (prefix, queue) = beginning.rsplit_once(':')?;
        (!prefix.is_empty() && !queue.is_empty()).then_some((beginning, key))
    })
}

/// What the names of a queue may begin with to which this name belongs.
pub fn beginnings(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices(':').skip(1).map(|(at, _)| &name[..at])
}

/// A text as a pattern of `SCAN` that matches only itself.
pub fn literally(text: &str) -> String {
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
#[path = "names_tests.rs"]
mod names_tests;
