//! Requests that are waiting for a response, each with a deadline.

use crate::api::rejection::Rejection;
use crate::api::worker_command::Pull;
use crate::model::ids::{ConnId, Generation, Origin, ParkId, QueueId};
use crate::model::limits::PARKED_GROUP_OPTIONS_MAX;
use crate::model::settings::GroupOptions;
use crate::time::Timestamp;
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What a parked request waits for.
#[derive(Clone, Debug)]
pub(crate) enum WaitTarget {
    /// A job in the queue.
    Pull { queue: QueueId, pull: Pull },
    /// A job to finish.
    Job(Generation),
}

#[derive(Debug)]
pub(crate) struct ParkedRequest {
    pub(crate) origin: Origin,
    pub(crate) until: Timestamp,
    pub(crate) target: WaitTarget,
}

/// The parked pulls of one queue. Pulls with the same group options share a FIFO list.
#[derive(Debug, Default)]
pub(crate) struct ParkedPulls {
    by_options: BTreeMap<Option<Arc<GroupOptions>>, BTreeSet<ParkId>>,
    pub(crate) len: usize,
}

impl ParkedPulls {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the distinct group options of the parked pulls.
    pub(crate) fn group_options(&self) -> impl Iterator<Item = Option<&GroupOptions>> {
        self.by_options.keys().map(Option::as_deref)
    }

    /// Returns the longest-waiting pull that a ready job satisfies.
    pub(crate) fn first_of(&self, is_served: impl Fn(Option<&GroupOptions>) -> bool) -> Option<ParkId> {
        let served = self.by_options.iter().filter(|(options, _)| is_served(options.as_deref()));
        served.filter_map(|(_, line)| line.first()).min().copied()
    }

    pub(crate) fn has_room(&self, options: &Option<Arc<GroupOptions>>) -> Result<(), Rejection> {
        match self.by_options.len() < PARKED_GROUP_OPTIONS_MAX || self.by_options.contains_key(options) {
            true => Ok(()),
            false => Err(Rejection::TooManyGroupLimits(PARKED_GROUP_OPTIONS_MAX)),
        }
    }

    pub(crate) fn insert(&mut self, options: Option<Arc<GroupOptions>>, park: ParkId) {
        self.len += usize::from(self.by_options.entry(options).or_default().insert(park));
    }

    pub(crate) fn remove(&mut self, options: &Option<Arc<GroupOptions>>, park: ParkId) {
        let Some(line) = self.by_options.get_mut(options) else { return };
        self.len -= usize::from(line.remove(&park));
        if line.is_empty() {
            self.by_options.remove(options);
        }
    }
}

/// All parked requests, in order of arrival.
#[derive(Debug, Default)]
pub(crate) struct Parked {
    pub(crate) requests: BTreeMap<ParkId, ParkedRequest>,
    pub(crate) per_conn: FxHashMap<ConnId, BTreeSet<ParkId>>,
    pub(crate) waits_for: FxHashMap<Generation, BTreeSet<ParkId>>,
    pub(crate) next: u64,
}

impl Parked {
    pub(crate) fn iter(&self) -> impl Iterator<Item = (ParkId, Timestamp)> {
        self.requests.iter().map(|(park, request)| (*park, request.until))
    }
}
