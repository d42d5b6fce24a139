//! A queue's ready jobs, in delivery order (docs/protocol.md, "Pulling jobs").
//!
//! Ungrouped jobs come first, by descending priority. Within a priority, LIFO jobs come first, newest first, then the rest by `runAt` and
//! insertion order. Groups follow round-robin. Within a group, jobs are ordered by ascending priority number, then by `runAt`.

use crate::api::rejection::Rejection;
use crate::collections::ranked_set::RankedSet;
use crate::model::ids::Generation;
use crate::model::job::Job;
use crate::model::settings::{Affinity, GroupLimits, GroupWants};
use crate::state::groups::Groups;
use crate::state::round_robin::RoundRobin;
use crate::time::Timestamp;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::sync::Arc;

/// The sort key of an ungrouped job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub(crate) priority: Reverse<i32>,
    pub(crate) fifo: bool,
    pub(crate) order: i64,
    pub(crate) key: Generation,
}

impl Place {
    /// Sorts after all prioritized jobs and before all waiting jobs.
    const FIRST_WAITING: Place = Place { priority: Reverse(0), fifo: false, order: i64::MIN, key: Generation(0) };

    pub(crate) fn of(job: &Job) -> Place {
        let order = if job.lifo { -(job.key.0.cast_signed()) } else { job.run_at.0 };
        Place { priority: Reverse(job.priority), fifo: !job.lifo, order, key: job.key }
    }
}

/// The sort key of a job within its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LanePlace {
    pub(crate) priority: i32,
    pub(crate) run_at: i64,
    pub(crate) key: Generation,
}

impl LanePlace {
    /// Sorts after all waiting jobs and before all prioritized jobs.
    const FIRST_PRIORITIZED: LanePlace = LanePlace { priority: 1, run_at: i64::MIN, key: Generation(0) };

    pub(crate) fn of(job: &Job) -> LanePlace {
        LanePlace { priority: job.priority, run_at: job.run_at.0, key: job.key }
    }
}

/// The position after which a listing of ready jobs continues.
#[derive(Clone, Debug)]
pub(crate) enum After {
    Ungrouped(Place),
    InLane(Arc<str>, LanePlace),
}

/// A group's ready jobs.
#[derive(Debug)]
struct Lane {
    /// The group's position in the round-robin order.
    turn: u64,
    places: BTreeSet<LanePlace>,
}

/// The ready jobs of one queue.
#[derive(Debug, Default)]
pub(crate) struct Ready {
    ungrouped: RankedSet<Place>,
    lanes: BTreeMap<Arc<str>, Lane>,
    turns: RoundRobin,
    grouped: usize,
}

impl Ready {
    pub(crate) fn len(&self) -> usize {
        self.ungrouped.len() + self.grouped
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the job that a pull would receive next. If `wants` is `None`, any job qualifies and no group limits apply.
    pub(crate) fn first(&self, wants: Option<&GroupWants>, groups: &Groups) -> Option<Generation> {
        let (affinity, limits) = wants.map_or((&Affinity::Any, &GroupLimits::NONE), |it| (&it.affinity, &it.limits));
        let ungrouped = || self.ungrouped.first().map(|place| place.key);
        let of_group = |name: &Arc<str>| self.lanes.get(name)?.places.first().map(|place| place.key);
        match affinity {
            Affinity::Any => ungrouped().or_else(|| of_group(self.turns.first(limits)?)),
            Affinity::Ungrouped => ungrouped(),
            Affinity::Group(name) => of_group(name).filter(|_| groups.is_free(name, limits)),
        }
    }

    /// Prepares the view of the groups for a pull with these limits.
    pub(crate) fn learn(&mut self, limits: &GroupLimits, now: Timestamp, groups: &Groups) -> Result<(), Rejection> {
        let line = self.lanes.iter().map(|(name, lane)| (lane.turn, name));
        self.turns.learn(limits, now, line, groups)
    }

    pub(crate) fn turns(&self) -> &RoundRobin {
        &self.turns
    }

    pub(crate) fn turns_mut(&mut self) -> &mut RoundRobin {
        &mut self.turns
    }

    /// Returns the groups that have a ready job, with their round-robin positions.
    pub(crate) fn line(&self) -> impl Iterator<Item = (u64, &Arc<str>)> {
        self.lanes.iter().map(|(name, lane)| (lane.turn, name))
    }

    /// Rechecks whether a group can be served after its state has changed.
    pub(crate) fn review(&mut self, group: &Arc<str>, groups: &Groups) {
        if let Some(lane) = self.lanes.get(group) {
            self.turns.stand(lane.turn, group, groups);
        }
    }

    /// Returns false if the job was already present.
    pub(crate) fn insert(&mut self, job: &Job, groups: &Groups) -> bool {
        let Some(group) = job.group() else { return self.ungrouped.insert(Place::of(job)) };
        self.grouped += 1;
        if let Some(lane) = self.lanes.get_mut(group) {
            return lane.places.insert(LanePlace::of(job));
        }
        let turn = self.turns.line_up();
        self.turns.stand(turn, group, groups);
        self.lanes.insert(group.clone(), Lane { turn, places: BTreeSet::from([LanePlace::of(job)]) });
        true
    }

    /// Returns whether the job was present. Its group moves to the end of the round-robin order.
    pub(crate) fn remove(&mut self, job: &Job, groups: &Groups) -> bool {
        let Some(group) = job.group() else { return self.ungrouped.remove(&Place::of(job)) };
        let Some(lane) = self.lanes.get_mut(group) else { return false };
        let was_there = lane.places.remove(&LanePlace::of(job));
        self.grouped -= usize::from(was_there);
        self.turns.leave(lane.turn);
        if lane.places.is_empty() {
            self.lanes.remove(group);
        } else {
            lane.turn = self.turns.line_up();
            self.turns.stand(lane.turn, group, groups);
        }
        was_there
    }

    /// Iterates over the ungrouped jobs in order, then over each group's jobs.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Generation> {
        let lanes = self.lanes.values().flat_map(|lane| &lane.places);
        self.ungrouped.iter().map(|place| place.key).chain(lanes.map(|place| place.key))
    }

    /// Lists the prioritized or the waiting jobs in the order of `iter`, starting after `after` if it is given. The job at `after` need not
    /// exist anymore.
    pub(crate) fn listed(
        &self,
        prioritized: bool,
        after: Option<After>,
    ) -> impl Iterator<Item = (After, Generation)> + '_ {
        let waiting_from = self.ungrouped.rank(&Place::FIRST_WAITING);
        let whole = if prioritized { 0..waiting_from } else { waiting_from..self.ungrouped.len() };
        let (places, lanes_from, within) = match after {
            None => (whole, Unbounded, None),
            Some(After::Ungrouped(place)) => {
                // Find the next greater position, because the job at this one may have been removed.
                let next = self.ungrouped.rank(&Place { key: Generation(place.key.0.saturating_add(1)), ..place });
                (next.clamp(whole.start, whole.end)..whole.end, Unbounded, None)
            }
            Some(After::InLane(group, place)) => (0..0, Included(group.clone()), Some((group, place))),
        };
        let ungrouped = self.ungrouped.slice(places).map(|place| (After::Ungrouped(*place), place.key));
        let lanes = self.lanes.range::<Arc<str>, _>((lanes_from, Unbounded)).flat_map(move |(group, lane)| {
            let first = if prioritized { Included(LanePlace::FIRST_PRIORITIZED) } else { Unbounded };
            let end = if prioritized { Unbounded } else { Excluded(LanePlace::FIRST_PRIORITIZED) };
            let fits = |place: &LanePlace| (*place >= LanePlace::FIRST_PRIORITIZED) == prioritized;
            let behind = within.as_ref().filter(|(here, place)| here == group && fits(place));
            let from = behind.map_or(first, |(_, place)| Excluded(*place));
            let places = lane.places.range((from, end));
            places.map(|place| (After::InLane(group.clone(), *place), place.key))
        });
        ungrouped.chain(lanes)
    }
}
