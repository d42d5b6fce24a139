//! Resolves the queue names in requests and filters. The IDs in rows never depend on which queues are known.

use crate::rows::values::{Queue as QueueLabel, qualified_id};
use onceover_backend::{NameMatch, QueueName, QueueSystem, resolve_queue};
use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

/// Builds the IDs by which the UI refers to queues and jobs. On the local server, they include the system and the database.
#[derive(Clone, Copy, Debug, Default)]
pub struct Ids(pub Option<QueueSystem>);

impl Ids {
    pub fn queue(self, queue: &QueueName) -> Cow<'_, str> {
        match self.0 {
            Some(system) => system.local_id(queue.id()),
            None => queue.id(),
        }
    }

    pub fn job(self, queue: &QueueName, id: &str) -> String {
        qualified_id(&self.queue(queue), id)
    }

    /// Returns the [`QueueName::id`] within a local ID of this database.
    fn strip(self, text: &str) -> Option<&str> {
        let (system, id) = QueueSystem::split_local_id(text);
        (self.0 == Some(system)).then_some(id)
    }
}

/// Every queue seen so far. A deleted queue remains, so that the ID in one of its rows cannot resolve to a namesake.
#[derive(Debug, Default)]
pub struct Names {
    /// Each queue and its qualified name, by its ID.
    queues: HashMap<String, (QueueName, String)>,
    /// The number of queues with each name.
    namesakes: HashMap<String, usize>,
    /// Whether the server's queues have all been listed once.
    pub is_complete: bool,
    pub ids: Ids,
    /// On the local server, the names that belong to bunqueue queues.
    pub bunqueue_names: HashSet<String>,
}

impl Names {
    pub fn register(&mut self, queue: &QueueName) {
        let id = queue.id();
        if !self.queues.contains_key(&*id) {
            self.queues.insert(id.into_owned(), (queue.clone(), queue.to_string()));
            *self.namesakes.entry(queue.name.clone()).or_default() += 1;
        }
    }

    /// Returns the one queue that the text refers to, or `None` if only the backend can decide that.
    pub fn find(&self, text: &str) -> Option<&QueueName> {
        if let Some(id) = self.ids.strip(text) {
            return self.queues.get(id).map(|(queue, _)| queue);
        }
        if let Some((queue, _)) = self.queues.get(text) {
            return Some(queue);
        }
        let [queue] = resolve_queue(text, self.queues.values().map(|(queue, _)| queue))[..] else { return None };
        // A queue that has not been listed yet could be a closer match.
        let loosest = if self.is_complete { NameMatch::OtherPrefix } else { NameMatch::Qualified };
        (queue.match_name(text)? <= loosest).then_some(queue)
    }

    /// Returns the qualified name to pass to the backend. An unknown name is returned unchanged.
    pub fn qualified(&self, text: &str) -> String {
        if let Some(id) = self.ids.strip(text) {
            return QueueName::from_redis_id(id).to_string();
        }
        self.find(text).map_or_else(|| text.to_owned(), ToString::to_string)
    }

    /// Returns the queue's ID. An unknown name is returned unchanged.
    pub fn id(&self, text: &str) -> String {
        self.find(text).map_or_else(|| text.to_owned(), |queue| self.ids.queue(queue).into_owned())
    }

    /// Returns a queue's ID, and the other name that selects it in a filter. That is never another queue's ID.
    pub fn label<'a>(&'a self, queue: &'a QueueName, id: &'a str) -> QueueLabel<'a> {
        if self.ids.0.is_some() {
            return QueueLabel::local(id, |name| self.bunqueue_names.contains(name));
        }
        let name = match self.queues.get(&queue.name) {
            None => &queue.name,
            Some((owner, qualified)) if owner == queue && self.has_namesakes(queue) => qualified,
            Some(_) => id,
        };
        QueueLabel { display: id, name }
    }

    /// Returns the name under which version 0.3 saved each queue's alerts and history, with the queue's ID, where they differ.
    pub fn former_names(&self) -> Vec<(String, String)> {
        let names = self.queues.iter().map(|(id, (queue, qualified))| {
            (if self.has_namesakes(queue) { qualified.clone() } else { queue.name.clone() }, id.clone())
        });
        names.filter(|(former, _)| !self.queues.contains_key(former)).collect()
    }

    fn has_namesakes(&self, queue: &QueueName) -> bool {
        self.namesakes.get(&queue.name).is_some_and(|queues| *queues > 1)
    }
}

#[cfg(test)]
#[path = "names_tests.rs"]
mod names_tests;
