//! The order of jobs in the UI's pages, and the cursors that continue a listing.
//!
//! A cursor holds the sort position of the last job scanned, not just its identity, so the next page continues at the right position even
//! if that job has changed or been removed.

use crate::model::ids::{Generation, QueueId};
use crate::model::job_state::JobState;
use crate::state::queue::Queue;
use crate::state::ready::{GroupPosition, ReadyCursor, ReadyPosition};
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
pub(crate) enum ListPosition {
    /// Waiting and prioritized jobs, in delivery order.
    Ready(ReadyCursor),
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
    pub(crate) position: ListPosition,
}

impl Cursor {
    /// Returns the cursor for the start of a list, used when a page ends before its first job.
    pub(crate) fn start() -> String {
        "start".to_owned()
    }

    /// Returns whether all jobs with this state and queue come before the cursor.
    pub(crate) fn is_past(&self, state: usize, queue: QueueId) -> bool {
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
        let generation = Generation(u64::try_from(number()?).ok()?);
        let (at, priority, fifo) = (number()?, i32::try_from(number()?).ok()?, number()? == 1);
        let position = match (PAGE_ORDER.get(state)?, parts.next()) {
            (JobState::Waiting | JobState::Prioritized, Some(group)) => {
                ListPosition::Ready(ReadyCursor::InGroup(Arc::from(group), GroupPosition { priority, generation }))
            }
            (JobState::Waiting | JobState::Prioritized, None) => {
                ListPosition::Ready(ReadyCursor::Ungrouped(ReadyPosition {
                    priority: Reverse(priority),
                    fifo,
                    order: at,
                    generation,
                }))
            }
            (JobState::Delayed | JobState::Failed | JobState::Completed, _) => {
                ListPosition::At(Timestamp(at), generation)
            }
            (JobState::Active | JobState::WaitingChildren, _) => ListPosition::Nth(generation),
        };
        Some(Cursor { state, queue, position })
    }
}

impl std::fmt::Display for Cursor {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (generation, at, priority, fifo, group) = match &self.position {
            ListPosition::Ready(ReadyCursor::Ungrouped(position)) => {
                (position.generation, position.order, position.priority.0, i32::from(position.fifo), None)
            }
            ListPosition::Ready(ReadyCursor::InGroup(group, position)) => {
                (position.generation, 0, position.priority, 0, Some(group))
            }
            ListPosition::At(at, generation) => (*generation, at.0, 0, 0, None),
            ListPosition::Nth(generation) => (*generation, 0, 0, 0, None),
        };
        write!(out, "{}.{}.{}.{at}.{priority}.{fifo}", self.state, self.queue.0, generation.0)?;
        group.map_or(Ok(()), |group| write!(out, ".{group}"))
    }
}

impl ListPosition {
    fn timestamp(&self) -> Option<(Timestamp, Generation)> {
        match self {
            ListPosition::At(at, generation) => Some((*at, *generation)),
            ListPosition::Ready(_) | ListPosition::Nth(_) => None,
        }
    }

    fn nth(&self) -> Option<Generation> {
        match self {
            ListPosition::Nth(generation) => Some(*generation),
            ListPosition::Ready(_) | ListPosition::At(..) => None,
        }
    }
}

fn next(generation: Generation) -> Generation {
    Generation(generation.0.saturating_add(1))
}

impl Queue {
    /// Lists the jobs in a state in page order, starting after `after`.
    pub(crate) fn listed(
        &self,
        state: JobState,
        after: Option<ListPosition>,
    ) -> Box<dyn Iterator<Item = (ListPosition, Generation)> + '_> {
        let at = |(at, generation): &(Timestamp, Generation)| (ListPosition::At(*at, *generation), *generation);
        let time = after.as_ref().and_then(ListPosition::timestamp);
        match state {
            JobState::Waiting | JobState::Prioritized => {
                let after = match after {
                    Some(ListPosition::Ready(after)) => Some(after),
                    Some(ListPosition::At(..) | ListPosition::Nth(_)) | None => None,
                };
                let listed = self.ready.listed(state == JobState::Prioritized, after);
                Box::new(listed.map(|(position, generation)| (ListPosition::Ready(position), generation)))
            }
            JobState::Delayed => {
                let from = time.map_or(0, |(at, generation)| self.delayed.rank(&(at, next(generation))));
                Box::new(self.delayed.slice(from..self.delayed.len()).map(at))
            }
            JobState::Failed | JobState::Completed => {
                let list = if state == JobState::Failed { &self.failed } else { &self.completed };
                let end = time.map_or(list.len(), |time| list.rank(&time));
                Box::new(list.slice(0..end).rev().map(at))
            }
            JobState::WaitingChildren => {
                let from =
                    after.and_then(|after| after.nth()).map_or(0, |generation| self.blocked.rank(&next(generation)));
                Box::new(
                    self.blocked
                        .slice(from..self.blocked.len())
                        .map(|generation| (ListPosition::Nth(*generation), *generation)),
                )
            }
            JobState::Active => {
                let from =
                    after.and_then(|after| after.nth()).map_or(0, |generation| self.active.rank(&next(generation)));
                Box::new(
                    self.active
                        .slice(from..self.active.len())
                        .map(|generation| (ListPosition::Nth(*generation), *generation)),
                )
            }
        }
    }
}

#[cfg(test)]
#[path = "page_order_tests.rs"]
mod page_order_tests;
