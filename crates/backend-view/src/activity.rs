//! Tracks when each queue last changed, so that what was read from an idle queue is not read again.

use crate::cache::{Cache, KeyName};
use crate::cached_key::CachedKey;
use onceover_backend::{Instant, JobState, MinuteCount, Omission, QueueName, QueueUpdate, Schedule};
use std::collections::{HashMap, HashSet};
use std::time::Duration;

/// Nothing counts as unchanged if the last poll is older than this, because changes are no longer being detected.
const POLL_MAX_AGE: Duration = Duration::from_millis(2_500);
/// Everything is read again after this long, in case it was changed in a way that the server does not signal.
const UNCHANGED_MAX_AGE: Duration = Duration::from_secs(600);
/// The UI stops refreshing its screen once the cache has not changed for this long.
const IDLE_AFTER: Duration = Duration::from_secs(4);

/// What is known about changes on the server, and the results that are kept while there are none.
#[derive(Debug, Default)]
pub struct Activity {
    /// When each queue whose changes are reported was last seen to change.
    changed_at: HashMap<QueueName, Instant>,
    /// The queues whose changes are not reported.
    polled: HashSet<QueueName>,
    any_changed_at: Option<Instant>,
    invalidated_at: Option<Instant>,
    /// The end of the last poll, if it succeeded and all queues are known, and the revision that it left and since when.
    polled_at: Option<Instant>,
    revision: Option<(u64, Instant)>,
    /// When a change was last seen after the first pass over the queues.
    pub news_at: Option<Instant>,
    /// When a new queue or a large removal last made a key scan urgent.
    pub keys_outdated_at: Option<Instant>,
    /// The keys that the UI requested last.
    pub visible_keys: Vec<KeyName>,
    pub schedules: Option<(Instant, Vec<Schedule>, Vec<Omission>)>,
    pub minute_counts: HashMap<QueueName, MinuteCounts>,
}

/// A result of `Backend::counts_per_minute`.
#[derive(Clone, Debug)]
pub struct MinuteCounts {
    pub read_at: Instant,
    pub since: i64,
    pub counts: Option<Vec<MinuteCount>>,
}

impl Activity {
    /// Returns whether a queue, or with `None` every queue, is known to be unchanged since a time.
    pub fn is_unchanged(&self, queue: Option<&QueueName>, since: Instant) -> bool {
        let changed_at = match queue {
            Some(queue) => self.changed_at.get(queue).copied(),
            None => self.any_changed_at.filter(|_| self.polled.is_empty()),
        };
        self.polled_at.is_some_and(|at| at.elapsed() < POLL_MAX_AGE)
            && since.elapsed() < UNCHANGED_MAX_AGE
            && changed_at.is_some_and(|at| at < since)
            && self.invalidated_at < Some(since)
    }

    /// Returns whether a key has had no reported change since it was read. A parent depends on jobs in any queue.
    pub fn is_key_unchanged(&self, held: &CachedKey) -> bool {
        let is_parent = held.key().owner.as_ref().is_some_and(|owner| owner.state == JobState::WaitingChildren);
        self.is_unchanged((!is_parent).then_some(&held.queue.name), held.read_at)
    }

    /// Returns whether a change to a queue has been noticed since a time.
    pub fn has_changed_since(&self, queue: &QueueName, since: Instant) -> bool {
        self.changed_at.get(queue).copied().max(self.invalidated_at) > Some(since)
    }

    /// Returns whether the queue's changes are not reported.
    pub fn is_polled(&self, queue: &QueueName) -> bool {
        self.polled.contains(queue)
    }

    /// Returns whether the server reports the changes to every queue.
    pub fn is_watching_all(&self) -> bool {
        self.polled.is_empty() && !self.changed_at.is_empty()
    }

    /// Treats everything that has been read as outdated.
    pub fn invalidate(&mut self) {
        self.invalidated_at = Some(Instant::now());
    }

    /// Records a change that the user made, so that its effects are read at once.
    pub fn record_own_change(&mut self) {
        self.invalidate();
        self.news_at = self.invalidated_at;
    }

    /// Records a new add, or any other change.
    pub fn record_change(&mut self, queue: &QueueName) {
        let now = Instant::now();
        if let Some(changed_at) = self.changed_at.get_mut(queue) {
            *changed_at = now;
        }
        (self.any_changed_at, self.news_at) = (Some(now), Some(now));
    }
}

impl Cache {
    /// Stores a page of queue updates. `is_first_pass` means that the queues are not new, only new to this cache.
    pub fn apply_updates(&mut self, updates: Vec<QueueUpdate>, is_first_pass: bool) {
        let (now, revision) = (Instant::now(), self.revision);
        for update in updates {
            let activity = &mut self.activity;
            let queue = match update {
                QueueUpdate::Changed(queue) => {
                    activity.polled.remove(&queue.name);
                    activity.changed_at.insert(queue.name.clone(), now);
                    // Jobs can change without changing a count.
                    self.revision += 1;
                    queue
                }
                QueueUpdate::Polled(queue) => {
                    activity.changed_at.remove(&queue.name);
                    activity.polled.insert(queue.name.clone());
                    queue
                }
                QueueUpdate::Removed(name) => {
                    activity.changed_at.remove(&name);
                    activity.polled.remove(&name);
                    activity.minute_counts.remove(&name);
                    self.remove_queue(&name);
                    continue;
                }
            };
            if !is_first_pass && !self.queues.contains_key(&queue.name) {
                self.activity.keys_outdated_at = Some(now);
            }
            self.insert_queues(vec![queue]);
        }
        if self.revision != revision {
            self.activity.any_changed_at = Some(now);
            self.activity.news_at = (!is_first_pass).then_some(now).or(self.activity.news_at);
        }
    }

    /// Records a poll. `is_current` means that it would have seen any change.
    pub fn record_poll(&mut self, is_current: bool) {
        self.activity.polled_at = is_current.then(Instant::now);
        if self.activity.revision.is_none_or(|(revision, _)| revision != self.revision) {
            self.activity.revision = Some((self.revision, Instant::now()));
        }
    }

    /// Returns whether the UI's screens stay current until the revision changes. An active job can log without an event, and the
    /// note on a throttled queue counts down.
    pub fn is_idle(&self) -> bool {
        let is_settled = |(revision, since): (u64, Instant)| revision == self.revision && since.elapsed() >= IDLE_AFTER;
        self.activity.revision.is_some_and(is_settled)
            && self.activity.is_unchanged(None, Instant::now())
            && self
                .queues
                .values()
                .all(|queue| queue.counts.get(&JobState::Active) == Some(&0) && queue.throttle().is_none())
    }
}

#[cfg(test)]
#[path = "activity_tests.rs"]
mod activity_tests;
