//! What identifies a queue, and which queues a name refers to.

use crate::{Error, ErrorKind};
use serde_json::{Value, json};
use std::borrow::Cow;
use std::fmt;

/// Identifies a queue on a server that has several systems or databases.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueueIdentity {
    pub system: QueueSystem,
    pub name: QueueName,
}

/// Where a queue is stored. BullMQ and Bull are one system, because they use the same Redis keys for a name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum QueueSystem {
    #[default]
    Bunqueue,
    BullMq {
        database: u8,
    },
}

/// Identifies a queue within one system and database, which is all that one [`Backend`](crate::Backend) reaches.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueueName {
    /// Separates the queues of applications that share a server; `None` if the server has no prefixes.
    pub prefix: Option<String>,
    pub name: String,
}

/// How a text refers to a queue, from the closest match to the loosest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NameMatch {
    /// `shop:mail` for that queue.
    Qualified,
    /// `mail` for `bull:mail`, or for a queue without a prefix.
    Exact,
    /// `mail` for `shop:mail`.
    OtherPrefix,
    /// `mail` for a Bull queue that is listed as `eu:mail`. Redis keys do not show where the prefix ends.
    Suffix,
}

/// A bunqueue name cannot contain `@`, so this suffix never makes an ID ambiguous.
const BULLMQ_SUFFIX: &str = "@bullmq";
/// Lets a user name a bunqueue queue without its BullMQ namesakes.
const BUNQUEUE_SUFFIX: &str = "@bunqueue";

impl QueueSystem {
    /// Turns a [`QueueName::id`] into the queue's ID on the local server: `mail` for bunqueue, `mail@bullmq` for database 0, and
    /// `mail@bullmq-3` for database 3.
    pub fn local_id(self, id: Cow<'_, str>) -> Cow<'_, str> {
        match self {
            QueueSystem::Bunqueue => id,
            QueueSystem::BullMq { database: 0 } => format!("{id}{BULLMQ_SUFFIX}").into(),
            QueueSystem::BullMq { database } => format!("{id}{BULLMQ_SUFFIX}-{database}").into(),
        }
    }

    /// Splits what a user typed into the system, if it names one, and the queue.
    pub fn split_typed(text: &str) -> (Option<QueueSystem>, &str) {
        match (text.strip_suffix(BUNQUEUE_SUFFIX), QueueSystem::split_local_id(text)) {
            (Some(name), _) => (Some(QueueSystem::Bunqueue), name),
            (None, (system, name)) => (Some(system).filter(|system| *system != QueueSystem::Bunqueue), name),
        }
    }

    /// Returns whether a read of the `typed` queue includes the one with this local ID. A bare name includes all its namesakes.
    pub fn selects(typed: &str, local_id: &str) -> bool {
        let ((wanted, text), (system, id)) = (QueueSystem::split_typed(typed), QueueSystem::split_local_id(local_id));
        let loosest = if wanted.is_some() { NameMatch::Exact } else { NameMatch::OtherPrefix };
        let is_alias = || {
            system != QueueSystem::Bunqueue
                && (id.ends_with(text) || text.ends_with(id))
                && QueueIdentity::parse(local_id).name.match_name(text).is_some_and(|found| found <= loosest)
        };
        wanted.is_none_or(|wanted| wanted == system) && (id == text || is_alias())
    }

    /// Reverses [`QueueSystem::local_id`].
    pub fn split_local_id(text: &str) -> (QueueSystem, &str) {
        let bullmq = text.rsplit_once(BULLMQ_SUFFIX).and_then(|(id, rest)| {
            let database = if rest.is_empty() { 0 } else { rest.strip_prefix('-')?.parse().ok()? };
            Some((QueueSystem::BullMq { database }, id))
        });
        bullmq.unwrap_or((QueueSystem::Bunqueue, text))
    }
}

impl QueueIdentity {
    /// Reverses [`QueueIdentity::local_id`]. After the default prefix, a colon counts as part of the name.
    pub fn parse(local_id: &str) -> QueueIdentity {
        let (system, id) = QueueSystem::split_local_id(local_id);
        let name = match (system, id.split_once(':')) {
            (QueueSystem::Bunqueue, _) => QueueName { prefix: None, name: id.to_owned() },
            (_, Some((prefix @ QueueName::DEFAULT_PREFIX, name))) => {
                QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() }
            }
            _ => QueueName::from_redis_id(id),
        };
        QueueIdentity { system, name }
    }

    /// See [`QueueSystem::local_id`].
    pub fn local_id(&self) -> Cow<'_, str> {
        self.system.local_id(self.name.id())
    }
}

impl QueueName {
    /// The prefix that BullMQ and Bull use unless another one is configured.
    pub const DEFAULT_PREFIX: &str = "bull";

    /// Parses the ID or the qualified name of a Redis queue. Assumes that the name has no colon, which only Bull allows. The ID and the
    /// qualified name of the result are right in either case.
    pub fn from_redis_id(id: &str) -> QueueName {
        let (prefix, name) = id.rsplit_once(':').unwrap_or((QueueName::DEFAULT_PREFIX, id));
        QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() }
    }

    /// Returns the fields that identify the queue in JSON output. Only a name that is a BullMQ queue's local ID has more than two.
    pub fn json_fields(&self) -> Value {
        match QueueIdentity::parse(&self.name) {
            QueueIdentity { system: QueueSystem::BullMq { database }, name } if self.prefix.is_none() => {
                json!({ "prefix": name.prefix, "queue": name.name, "queueId": self.name, "system": "bullmq", "database": database })
            }
            _ => json!({ "prefix": self.prefix, "queue": self.name }),
        }
    }

    /// Adds [`QueueName::json_fields`] to a JSON object.
    pub fn in_json(&self, mut row: Value) -> Value {
        if let (Some(row), Value::Object(fields)) = (row.as_object_mut(), self.json_fields()) {
            row.extend(fields);
        }
        row
    }

    pub fn has_default_prefix(&self) -> bool {
        self.prefix.as_deref() == Some(QueueName::DEFAULT_PREFIX)
    }

    /// Returns the name with its prefix, unless that is the default. The activity log names queues in this way.
    pub fn short(&self) -> String {
        if self.has_default_prefix() { self.name.clone() } else { self.to_string() }
    }

    /// Returns the shortest text that resolves to this queue, whichever other queues exist. Rows and links use it.
    pub fn id(&self) -> Cow<'_, str> {
        let needs_no_prefix = self.prefix.is_none() || (self.has_default_prefix() && !self.name.contains(':'));
        if needs_no_prefix { Cow::Borrowed(&self.name) } else { Cow::Owned(self.to_string()) }
    }

    /// Returns `None` if the text cannot refer to this queue.
    pub fn match_name(&self, text: &str) -> Option<NameMatch> {
        let Some(prefix) = &self.prefix else { return (self.name == text).then_some(NameMatch::Exact) };
        // This rules out most queues without allocating.
        if !text.ends_with(&self.name) && !self.name.ends_with(text) {
            return None;
        }
        let qualified = self.to_string();
        if qualified == text {
            return Some(NameMatch::Qualified);
        }
        Some(match qualified.strip_suffix(text)?.strip_suffix(':')? {
            QueueName::DEFAULT_PREFIX => NameMatch::Exact,
            omitted if omitted == prefix => NameMatch::OtherPrefix,
            _ => NameMatch::Suffix,
        })
    }
}

impl fmt::Display for QueueName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.prefix {
            Some(prefix) => write!(f, "{prefix}:{}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

impl AsRef<QueueName> for QueueName {
    fn as_ref(&self) -> &QueueName {
        self
    }
}

impl AsRef<QueueName> for QueueIdentity {
    fn as_ref(&self) -> &QueueName {
        &self.name
    }
}

/// The queues of an Onceover broker that a typed name can mean. Every front end resolves names with it.
#[derive(Debug)]
pub struct Namesakes {
    /// The name without `@bunqueue`.
    typed: String,
    ids: Vec<String>,
}

impl Namesakes {
    /// `redis_ids` are the local IDs of BullMQ and Bull queues. `has_bunqueue` says whether a bunqueue queue has the typed name.
    pub fn new(typed: &str, has_bunqueue: bool, mut redis_ids: Vec<String>) -> Namesakes {
        redis_ids.retain(|id| QueueSystem::selects(typed, id));
        let (system, name) = QueueSystem::split_typed(typed);
        let typed = if system == Some(QueueSystem::Bunqueue) { name } else { typed }.to_owned();
        if redis_ids.is_empty() || (has_bunqueue && system.is_none()) {
            redis_ids.insert(0, typed.clone());
        }
        Namesakes { typed, ids: redis_ids }
    }

    /// Takes the name as it is, for a server that has only one queue system.
    pub fn exactly(typed: &str) -> Namesakes {
        Namesakes { typed: typed.to_owned(), ids: vec![typed.to_owned()] }
    }

    /// Returns the local IDs of the queues that a read covers, starting with bunqueue's. There is at least one, which need not exist.
    pub fn all(&self) -> &[String] {
        &self.ids
    }

    /// Returns the local ID for a request that takes a single queue, such as a change. A bunqueue queue keeps its name.
    ///
    /// # Errors
    /// Several BullMQ queues match equally well.
    pub fn one(&self) -> Result<String, Error> {
        if self.ids.len() == 1 || self.ids[0] == self.typed {
            return Ok(self.ids[0].clone());
        }
        if let [queue] = &resolve_queue(&self.typed, self.ids.iter().map(|id| QueueIdentity::parse(id)))[..] {
            return Ok(queue.local_id().into_owned());
        }
        let message = format!("More than one queue is named `{}`. Use {}.", self.typed, self.quoted_except(""));
        Err(Error::new(ErrorKind::InvalidInput, message))
    }

    /// Says that a change of the `chosen` queue leaves out its namesakes, if it has any.
    pub fn note(&self, chosen: &str) -> Option<String> {
        if self.ids.len() == 1 {
            return None;
        }
        let library = if chosen == self.typed { "bunqueue " } else { "" };
        let others = self.quoted_except(chosen);
        Some(format!(
            "This applies only to the {library}queue `{chosen}`. For a BullMQ or Bull queue with that name, use {others}."
        ))
    }

    fn quoted_except(&self, excluded: &str) -> String {
        let ids: Vec<String> = self.ids.iter().filter(|id| *id != excluded).map(|id| format!("`{id}`")).collect();
        ids.join(" or ")
    }
}

/// Returns the queues that match the text most closely. More than one means that the text is ambiguous.
pub fn resolve_queue<Q: AsRef<QueueName>>(text: &str, queues: impl IntoIterator<Item = Q>) -> Vec<Q> {
    let matches: Vec<(NameMatch, Q)> =
        queues.into_iter().filter_map(|queue| Some((queue.as_ref().match_name(text)?, queue))).collect();
    let closest = matches.iter().map(|(found, _)| *found).min();
    matches.into_iter().filter(|(found, _)| Some(*found) == closest).map(|(_, queue)| queue).collect()
}

#[cfg(test)]
#[path = "queue_identity_tests.rs"]
mod queue_identity_tests;
