//! A queue's ready jobs, in delivery order (docs/protocol.md, "Pulling jobs").
//!
//! Ungrouped jobs come first, by descending priority. Within a priority, LIFO jobs come first, newest first, then the rest by `runAt` and
//! insertion order. Groups follow round-robin. Within a group, jobs are ordered by ascending priority number, then by insertion order.

use crate::api::rejection::Rejection;
use crate::collections::ranked_set::RankedSet;
use crate::model::ids::Generation;
use crate::model::job::Job;
use crate::model::settings::{Affinity, GroupLimits, GroupOptions};
use crate::state::groups::Groups;
use crate::state::round_robin::RoundRobin;
use crate::time::Timestamp;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

/// The sort key of an ungrouped job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ReadyPosition {
    pub(crate) priority: Reverse<i32>,
    pub(crate) fifo: bool,
    pub(crate) order: i64,
    pub(crate) generation: Generation,
}

impl ReadyPosition {
    /// Sorts after all prioritized jobs and before all waiting jobs.
    const FIRST_WAITING: ReadyPosition =
        ReadyPosition { priority: Reverse(0), fifo: false, order: i64::MIN, generation: Generation(0) };

    pub(crate) fn of(job: &Job) -> ReadyPosition {
        let order = if job.lifo { -(job.generation.0.cast_signed()) } else { job.run_at.0 };
        ReadyPosition { priority: Reverse(job.priority), fifo: !job.lifo, order, generation: job.generation }
    }
}

/// The sort key of a job within its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct GroupPosition {
    pub(crate) priority: i32,
    pub(crate) generation: Generation,
}

impl GroupPosition {
    /// Sorts after all waiting jobs and before all prioritized jobs.
    const FIRST_PRIORITIZED: GroupPosition = GroupPosition { priority: 1, generation: Generation(0) };

    pub(crate) fn of(job: &Job) -> GroupPosition {
        GroupPosition { priority: job.priority, generation: job.generation }
    }
}

/// The position after which a listing of ready jobs continues.
#[derive(Clone, Debug)]
pub(crate) enum ReadyCursor {
    Ungrouped(ReadyPosition),
    InGroup(Arc<str>, GroupPosition),
}

/// A group's ready jobs.
#[derive(Debug)]
struct GroupJobs {
    /// The group's position in the round-robin order.
    turn: u64,
    positions: BTreeSet<GroupPosition>,
}

/// The ready jobs of one queue.
#[derive(Debug, Default)]
pub(crate) struct Ready {
    ungrouped: RankedSet<ReadyPosition>,
    by_group: BTreeMap<Arc<str>, GroupJobs>,
    round_robin: RoundRobin,
    grouped: usize,
}

impl Ready {
    pub(crate) fn len(&self) -> usize {
        self.ungrouped.len() + self.grouped
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the job that a pull would receive next. If `options` is `None`, any job qualifies and no group limits apply.
    pub(crate) fn first(&self, options: Option<&GroupOptions>, groups: &Groups) -> Option<Generation> {
        let (affinity, limits) = options.map_or((&Affinity::Any, &GroupLimits::NONE), |it| (&it.affinity, &it.limits));
        let ungrouped = || self.ungrouped.first().map(|position| position.generation);
        let of_group = |name: &Arc<str>| self.by_group.get(name)?.positions.first().map(|position| position.generation);
        match affinity {
            Affinity::Any => ungrouped().or_else(|| of_group(self.round_robin.first(limits)?)),
            Affinity::Ungrouped => ungrouped(),
            Affinity::Group(name) => of_group(name).filter(|_| groups.is_available(name, limits)),
        }
    }

    /// Prepares the view of the groups for a pull with these limits.
    pub(crate) fn prepare_view(
        &mut self,
        limits: &GroupLimits,
        now: Timestamp,
        groups: &Groups,
    ) -> Result<(), Rejection> {
        let line = self.by_group.iter().map(|(name, group_jobs)| (group_jobs.turn, name));
        self.round_robin.prepare_view(limits, now, line, groups)
    }

    pub(crate) fn round_robin(&self) -> &RoundRobin {
        &self.round_robin
    }

    pub(crate) fn round_robin_mut(&mut self) -> &mut RoundRobin {
        &mut self.round_robin
    }

    /// Returns the groups that have a ready job, with their round-robin positions.
    pub(crate) fn group_order(&self) -> impl Iterator<Item = (u64, &Arc<str>)> {
        self.by_group.iter().map(|(name, group_jobs)| (group_jobs.turn, name))
    }

    /// Rechecks whether a group can be served after its state has changed.
    pub(crate) fn refresh_group(&mut self, group: &Arc<str>, groups: &Groups) {
        if let Some(group_jobs) = self.by_group.get(group) {
            self.round_robin.update_group(group_jobs.turn, group, groups);
        }
    }

    /// Returns false if the job was already present.
    pub(crate) fn insert(&mut self, job: &Job, groups: &Groups) -> bool {
        let Some(group) = job.group() else { return self.ungrouped.insert(ReadyPosition::of(job)) };
        self.grouped += 1;
        if let Some(group_jobs) = self.by_group.get_mut(group) {
            return group_jobs.positions.insert(GroupPosition::of(job));
        }
        let turn = self.round_robin.next_position();
        self.round_robin.update_group(turn, group, groups);
        self.by_group.insert(group.clone(), GroupJobs { turn, positions: BTreeSet::from([GroupPosition::of(job)]) });
        true
    }

    /// Returns whether the job was present. Its group moves to the end of the round-robin order.
    pub(crate) fn remove(&mut self, job: &Job, groups: &Groups) -> bool {
        let Some(group) = job.group() else { return self.ungrouped.remove(&ReadyPosition::of(job)) };
        let Some(group_jobs) = self.by_group.get_mut(group) else { return false };
        let was_there = group_jobs.positions.remove(&GroupPosition::of(job));
        self.grouped -= usize::from(was_there);
        self.round_robin.remove(group_jobs.turn);
        if group_jobs.positions.is_empty() {
            self.by_group.remove(group);
        } else {
            group_jobs.turn = self.round_robin.next_position();
            self.round_robin.update_group(group_jobs.turn, group, groups);
        }
        was_there
    }

    /// Iterates over the ungrouped jobs in order, then over each group's jobs.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Generation> {
        let lanes = self.by_group.values().flat_map(|group_jobs| &group_jobs.positions);
        self.ungrouped.iter().map(|position| position.generation).chain(lanes.map(|position| position.generation))
    }

    /// Lists the prioritized or the waiting jobs in the order of `iter`, starting after `after` if it is given. The job at `after` need not
    /// exist anymore.
    pub(crate) fn listed(
        &self,
        prioritized: bool,
        after: Option<ReadyCursor>,
    ) -> impl Iterator<Item = (ReadyCursor, Generation)> + '_ {
        let waiting_from = self.ungrouped.rank(&ReadyPosition::FIRST_WAITING);
        let all = if prioritized { 0..waiting_from } else { waiting_from..self.ungrouped.len() };
        let (positions, lanes_from, within) = match after {
            None => (all, Unbounded, None),
            Some(ReadyCursor::Ungrouped(position)) => {
                // Find the next greater position, because the job at this one may have been removed.
                let next = self.ungrouped.rank(&ReadyPosition {
                    generation: Generation(position.generation.0.saturating_add(1)),
                    ..position
                });
                (next.clamp(all.start, all.end)..all.end, Unbounded, None)
            }
            Some(ReadyCursor::InGroup(group, position)) => (0..0, Included(group.clone()), Some((group, position))),
        };
        let ungrouped =
            self.ungrouped.slice(positions).map(|position| (ReadyCursor::Ungrouped(*position), position.generation));
        let lanes = self.by_group.range::<Arc<str>, _>((lanes_from, Unbounded)).flat_map(move |(group, group_jobs)| {
            let first = if prioritized { Included(GroupPosition::FIRST_PRIORITIZED) } else { Unbounded };
            let end = if prioritized { Unbounded } else { Excluded(GroupPosition::FIRST_PRIORITIZED) };
            let fits = |position: &GroupPosition| (*position >= GroupPosition::FIRST_PRIORITIZED) == prioritized;
            let behind = within.as_ref().filter(|(here, position)| here == group && fits(position));
            let from = behind.map_or(first, |(_, position)| Excluded(*position));
            let positions = group_jobs.positions.range((from, end));
            positions.map(|position| (ReadyCursor::InGroup(group.clone(), *position), position.generation))
        });
        ungrouped.chain(lanes)
    }
}
