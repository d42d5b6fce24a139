//! The round-robin order of the groups in a queue that have a ready job.
//!
//! Which groups can be served depends on a pull's limits. Each distinct set of limits has its own list of available groups, updated
//! whenever a group changes. A pull therefore finds its group without a scan, however many groups are blocked.

use crate::api::rejection::Rejection;
use crate::model::limits::{GROUP_LIMITS_IDLE, GROUP_LIMITS_MAX};
use crate::model::settings::GroupLimits;
use crate::state::groups::Groups;
use crate::time::Timestamp;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The groups that are available to workers with one set of limits.
#[derive(Debug, Default)]
struct View {
    limits: GroupLimits,
    free: BTreeMap<u64, Arc<str>>,
    /// The time of the last pull with these limits.
    used_at: Timestamp,
}

/// The round-robin order. A group has the same position in every view that contains it.
#[derive(Debug)]
pub(crate) struct RoundRobin {
    /// The first view has no limits and is never removed.
    views: Vec<View>,
    last: u64,
}

impl Default for RoundRobin {
    fn default() -> RoundRobin {
        RoundRobin { views: vec![View::default()], last: 0 }
    }
}

impl RoundRobin {
    /// Returns the next available group.
    pub(crate) fn first(&self, limits: &GroupLimits) -> Option<&Arc<str>> {
        let view = self.views.iter().find(|view| view.limits == *limits).expect("a view is made before it is asked");
        view.free.first_key_value().map(|(_, name)| name)
    }

    /// Allocates a position after all others.
    pub(crate) fn next_position(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    /// Removes the group at this position from every view.
    pub(crate) fn remove(&mut self, turn: u64) {
        self.views.iter_mut().for_each(|view| drop(view.free.remove(&turn)));
    }

    /// Puts the group at this position in every view in which it is available, and removes it from the others.
    pub(crate) fn update_group(&mut self, turn: u64, name: &Arc<str>, groups: &Groups) {
        let group = groups.get(name);
        for view in &mut self.views {
            if group.is_none_or(|group| group.is_available(&view.limits)) {
                view.free.insert(turn, name.clone());
            } else {
                view.free.remove(&turn);
            }
        }
    }

    /// Marks the view for these limits as used, building it from `line` if it does not exist.
    pub(crate) fn prepare_view<'a>(
        &mut self,
        limits: &GroupLimits,
        now: Timestamp,
        line: impl Iterator<Item = (u64, &'a Arc<str>)>,
        groups: &Groups,
    ) -> Result<(), Rejection> {
        if let Some(view) = self.views.iter_mut().find(|view| view.limits == *limits) {
            view.used_at = now;
            return Ok(());
        }
        // A view's cost is linear in the number of groups, so clients must not be able to create one with every pull.
        if self.views.len() > GROUP_LIMITS_MAX {
            return Err(Rejection::TooManyGroupLimits(GROUP_LIMITS_MAX));
        }
        let free = line.filter(|(_, name)| groups.is_available(name, limits)).map(|(turn, name)| (turn, name.clone()));
        self.views.push(View { limits: *limits, free: free.collect(), used_at: now });
        Ok(())
    }

    /// Removes the views that no recent or parked pull uses.
    pub(crate) fn prune_views(&mut self, now: Timestamp, is_waited_for: impl Fn(&GroupLimits) -> bool) {
        let is_used = |view: &View| {
            view.limits == GroupLimits::default()
                || now.since(view.used_at) < GROUP_LIMITS_IDLE
                || is_waited_for(&view.limits)
        };
        self.views.retain(is_used);
    }

    /// Returns each view with its groups, for invariant checks.
    pub(crate) fn views(&self) -> impl Iterator<Item = (&GroupLimits, &BTreeMap<u64, Arc<str>>)> {
        self.views.iter().map(|view| (&view.limits, &view.free))
    }
}
