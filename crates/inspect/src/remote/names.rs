//! What queues are called: by their name alone, unless another queue has the same under another prefix.

use onceover_backend::QueueName;
use std::collections::BTreeMap;

/// The queues that were met.
#[derive(Debug, Default)]
pub struct Names(BTreeMap<QueueName, String>);

impl Names {
    /// Remembers a queue.
    pub fn meet(&mut self, queue: &QueueName) {
        if self.0.contains_key(queue) {
            return;
        }
        self.0.insert(queue.clone(), String::new());
        let same: Vec<QueueName> = self.0.keys().filter(|other| other.name == queue.name).cloned().collect();
        for one in &same {
            let shown = if same.len() == 1 { one.name.clone() } else { one.to_string() };
            self.0.insert(one.clone(), shown);
        }
    }

    /// What it is called; a queue that was never met has no name here.
    pub fn of(&self, queue: &QueueName) -> &str {
        self.0.get(queue).map_or("", String::as_str)
    }

    /// The queue that is called so, now or before another one came that has the same name.
    pub fn find(&self, text: &str) -> Option<&QueueName> {
        let called = self.0.iter().find(|(queue, shown)| **shown == text || queue.to_string() == text);
        called.map(|(queue, _)| queue)
    }

    /// The same as the place understands it, met or not.
    pub fn full(&self, text: &str) -> String {
        self.find(text).map_or_else(|| text.to_owned(), ToString::to_string)
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }
}

/// A job's name for the window, whose requests name jobs by one text alone: in other systems an id is unique in its queue only.
pub fn job_name(queue: &str, id: &str) -> String {
    format!("{}/{id}", queue.replace('%', "%25").replace('/', "%2F"))
}

/// Queue and id behind it.
pub fn job_of(name: &str) -> Option<(String, &str)> {
    let (queue, id) = name.split_once('/')?;
    Some((queue.replace("%2F", "/").replace("%25", "%"), id))
}

#[cfg(test)]
#[path = "names_tests.rs"]
mod names_tests;
