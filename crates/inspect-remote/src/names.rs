//! Display names of queues and jobs. A queue's prefix is shown only if another queue has the same name.

use onceover_backend::QueueName;
use std::collections::{BTreeMap, HashMap};

/// The display name of every queue seen so far.
#[derive(Debug, Default)]
pub struct Names {
    display: BTreeMap<QueueName, String>,
    /// The first queue with each name.
    first: HashMap<String, QueueName>,
}

impl Names {
    /// Adds a queue, and updates the display names of queues with the same name.
    pub fn register(&mut self, queue: &QueueName) {
        if self.display.contains_key(queue) {
            return;
        }
        let first = self.first.entry(queue.name.clone()).or_insert_with(|| queue.clone());
        if first == queue {
            self.display.insert(queue.clone(), queue.name.clone());
        } else {
            self.display.extend([&*first, queue].map(|namesake| (namesake.clone(), namesake.to_string())));
        }
    }

    /// Returns an empty string for an unregistered queue.
    pub fn display(&self, queue: &QueueName) -> &str {
        self.display.get(queue).map_or("", String::as_str)
    }

    /// Finds a queue by its display name or its qualified name.
    pub fn find(&self, text: &str) -> Option<&QueueName> {
        let found =
            self.display.iter().find(|(queue, display_name)| **display_name == text || queue.to_string() == text);
        found.map(|(queue, _)| queue)
    }

    /// Returns the qualified name to pass to the backend. An unknown name is returned unchanged.
    pub fn qualified(&self, text: &str) -> String {
        self.find(text).map_or_else(|| text.to_owned(), ToString::to_string)
    }

    pub fn len(&self) -> usize {
        self.display.len()
    }
}

#[cfg(test)]
#[path = "names_tests.rs"]
mod names_tests;
