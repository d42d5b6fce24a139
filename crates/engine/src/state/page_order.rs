//! The order of jobs in the UI's pages, and the cursors that continue a listing.
//!
//! A cursor holds the sort position of the last job scanned, not just its identity, so the next page continues at the right position even
//! if that job has changed or been removed.

use crate::model::ids::{Generation, QueueId};
use crate::model::job_state::JobState;
use crate::state::queue::Queue;
use crate::state::ready::{After, LanePlace, Place};
use crate::time::Timestamp;
use std::cmp::Reverse;
use std::sync::Arc;

pub(crate) const PAGE_ORDER: [JobState; 7] = [
    JobState::Active,
    JobState::Prioritized,
    JobState::Waiting,
    JobState::Delayed,
    JobState::WaitingChildren,
    JobState::Failed,
    JobState::Completed,
];

/// A job's position among the jobs with the same queue and state.
#[derive(Clone, Debug)]
pub(crate) enum ListPlace {
    /// Waiting and prioritized jobs, in delivery order.
    Ready(After),
    /// Delayed jobs by due time, and failed and completed jobs by finish time.
    At(Timestamp, Generation),
    /// All other jobs, in insertion order.
    Nth(Generation),
}

/// Where a page ended.
#[derive(Clone, Debug)]
pub(crate) struct Cursor {
    /// Index into `PAGE_ORDER`.
    pub(crate) state: usize,
    pub(crate) queue: QueueId,
    pub(crate) place: ListPlace,
}

impl Cursor {
    /// Returns the cursor for the start of a list, used when a page ends before its first job.
    pub(crate) fn start() -> String {
        "start".to_owned()
    }

    /// Returns whether all jobs with this state and queue come before the cursor.
    pub(crate) fn is_behind(&self, state: usize, queue: QueueId) -> bool {
        (state, queue) < (self.state, self.queue)
    }

    pub(crate) fn is_in(&self, state: usize, queue: QueueId) -> bool {
        (state, queue) == (self.state, self.queue)
    }

    /// Returns `None` for the start cursor and for invalid text.
    pub(crate) fn parse(text: &str) -> Option<Cursor> {
        let mut parts = text.splitn(7, '.');
        let mut number = || parts.next()?.parse::<i64>().ok();
        let state = usize::try_from(number()?).ok()?;
        let queue = QueueId(u32::try_from(number()?).ok()?);
        let key = Generation(u64::try_from(number()?).ok()?);
        let (at, priority, fifo) = (number()?, i32::try_from(number()?).ok()?, number()? == 1);
        let place = match (PAGE_ORDER.get(state)?, parts.next()) {
            (JobState::Waiting | JobState::Prioritized, Some(group)) => {
                ListPlace::Ready(After::InLane(Arc::from(group), LanePlace { priority, run_at: at, key }))
            }
            (JobState::Waiting | JobState::Prioritized, None) => {
                ListPlace::Ready(After::Ungrouped(Place { priority: Reverse(priority), fifo, order: at, key }))
            }
            (JobState::Delayed | JobState::Failed | JobState::Completed, _) => ListPlace::At(Timestamp(at), key),
            (JobState::Active | JobState::WaitingChildren, _) => ListPlace::Nth(key),
        };
        Some(Cursor { state, queue, place })
    }
}

impl std::fmt::Display for Cursor {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (key, at, priority, fifo, group) = match &self.place {
            ListPlace::Ready(After::Ungrouped(place)) => {
                (place.key, place.order, place.priority.0, i32::from(place.fifo), None)
            }
            ListPlace::Ready(After::InLane(group, place)) => (place.key, place.run_at, place.priority, 0, Some(group)),
            ListPlace::At(at, key) => (*key, at.0, 0, 0, None),
            ListPlace::Nth(key) => (*key, 0, 0, 0, None),
        };
        write!(out, "{}.{}.{}.{at}.{priority}.{fifo}", self.state, self.queue.0, key.0)?;
        group.map_or(Ok(()), |group| write!(out, ".{group}"))
    }
}

impl ListPlace {
    fn moment(&self) -> Option<(Timestamp, Generation)> {
        match self {
            ListPlace::At(at, key) => Some((*at, *key)),
            ListPlace::Ready(_) | ListPlace::Nth(_) => None,
        }
    }

    fn nth(&self) -> Option<Generation> {
        match self {
            ListPlace::Nth(key) => Some(*key),
            ListPlace::Ready(_) | ListPlace::At(..) => None,
        }
    }
}

fn next(key: Generation) -> Generation {
    Generation(key.0.saturating_add(1))
}

impl Queue {
    /// Lists the jobs in a state in page order, starting after `after`.
    pub(crate) fn listed(
        &self,
        state: JobState,
        after: Option<ListPlace>,
    ) -> Box<dyn Iterator<Item = (ListPlace, Generation)> + '_> {
        let at = |(at, key): &(Timestamp, Generation)| (ListPlace::At(*at, *key), *key);
        let moment = after.as_ref().and_then(ListPlace::moment);
        match state {
            JobState::Waiting | JobState::Prioritized => {
                let after = match after {
                    Some(ListPlace::Ready(after)) => Some(after),
                    Some(ListPlace::At(..) | ListPlace::Nth(_)) | None => None,
                };
                let listed = self.ready.listed(state == JobState::Prioritized, after);
                Box::new(listed.map(|(place, key)| (ListPlace::Ready(place), key)))
            }
            JobState::Delayed => {
                let from = moment.map_or(0, |(at, key)| self.delayed.rank(&(at, next(key))));
                Box::new(self.delayed.slice(from..self.delayed.len()).map(at))
            }
            JobState::Failed | JobState::Completed => {
                let list = if state == JobState::Failed { &self.failed } else { &self.completed };
                let end = moment.map_or(list.len(), |moment| list.rank(&moment));
                Box::new(list.slice(0..end).rev().map(at))
            }
            JobState::WaitingChildren => {
                let from = after.and_then(|after| after.nth()).map_or(0, |key| self.blocked.rank(&next(key)));
                Box::new(self.blocked.slice(from..self.blocked.len()).map(|key| (ListPlace::Nth(*key), *key)))
            }
            JobState::Active => {
                let from = after.and_then(|after| after.nth()).map_or(0, |key| self.active.rank(&next(key)));
                Box::new(self.active.slice(from..self.active.len()).map(|key| (ListPlace::Nth(*key), *key)))
            }
        }
    }
}

#[cfg(test)]
#[path = "page_order_tests.rs"]
mod page_order_tests;
