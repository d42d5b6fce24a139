//! Commands that query, limit and pause groups (docs/protocol.md, "Groups").

use crate::api::command::{GroupAction, GroupCommand};
use crate::api::reply::{GroupReply, Reply};
use crate::api::view::GroupView;
use crate::model::ids::QueueId;
use crate::model::settings::{GroupOptions, GroupSettings};
use crate::state::Engine;
use crate::state::groups::Group;
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

impl Engine {
    /// Returns a queue's groups that have queued jobs, active jobs or settings, in name order.
    pub fn groups(&self, queue: &str) -> impl Iterator<Item = GroupView> {
        let groups = self.queues.find(queue).map(|queue| queue.groups.iter());
        groups.into_iter().flatten().map(|(name, group)| GroupView {
            name: name.clone(),
            queued: group.queued,
            active: group.active,
            settings: group.settings,
        })
    }

    pub(crate) fn dispatch_group(&mut self, now: Timestamp, request: GroupCommand) -> Reply {
        Reply::Group(match request {
            GroupCommand::TotalJobCount { queue } => {
                GroupReply::Count(self.queues.find(&queue).map_or(0, |queue| queue.groups.queued()))
            }
            GroupCommand::Single { queue, group, action } => self.apply_group_action(now, &queue, &group, action),
        })
    }

    fn apply_group_action(
        &mut self,
        now: Timestamp,
        queue: &Arc<str>,
        name: &Arc<str>,
        action: GroupAction,
    ) -> GroupReply {
        let group = self.queues.find(queue).and_then(|queue| queue.groups.get(name));
        let settings = group.map_or(GroupSettings::default(), |group| group.settings);
        let next = match action {
            GroupAction::JobsCount => return GroupReply::Count(group.map_or(0, |group| group.queued)),
            GroupAction::ActiveCount => return GroupReply::Count(group.map_or(0, |group| group.active)),
            GroupAction::Rate => return GroupReply::Rate(settings.rate),
            GroupAction::RateTtl(max) => return GroupReply::Ttl(group.and_then(|group| time_left(group, now, max))),
            GroupAction::Concurrency => return GroupReply::Concurrency(settings.concurrency),
            GroupAction::IsPaused => return GroupReply::Paused(settings.paused),
            GroupAction::SetRate(rate) => GroupSettings { rate: Some(rate), ..settings },
            GroupAction::RemoveRate => GroupSettings { rate: None, ..settings },
            GroupAction::SetConcurrency(limit) => GroupSettings { concurrency: Some(limit), ..settings },
            GroupAction::RemoveConcurrency => GroupSettings { concurrency: None, ..settings },
            GroupAction::Pause => GroupSettings { paused: true, ..settings },
            GroupAction::Resume => GroupSettings { paused: false, ..settings },
            GroupAction::RateLimitFor(duration) => GroupSettings { held_until: Some(now.plus(duration)), ..settings },
        };
        let changed = next != settings;
        if changed {
            self.set_group(queue, name, next);
        }
        match action {
            GroupAction::RemoveRate | GroupAction::RemoveConcurrency => GroupReply::Removed(changed),
            GroupAction::Pause | GroupAction::Resume => GroupReply::Changed(changed),
            _ => GroupReply::Done,
        }
    }

    fn set_group(&mut self, queue: &Arc<str>, name: &Arc<str>, settings: GroupSettings) {
        let id = self.ensure_registered(queue);
        self.queues.get_mut(id).change_group(name, |group| group.settings = settings);
        self.dirty.group(queue, name);
        self.queues_to_serve.push(id);
        self.update_group_timer(id);
    }

    /// Counts a delivered job against its group's rate limits.
    pub(crate) fn count_start(&mut self, id: QueueId, name: &Arc<str>, options: &GroupOptions, now: Timestamp) {
        let queue = self.queues.get_mut(id);
        queue.groups.take(name, &options.limits, now);
        queue.ready.refresh_group(name, &queue.groups);
        self.update_group_timer(id);
    }

    /// Keeps the queue's timer set to the earliest expiration of a group's hold or rate window.
    fn update_group_timer(&mut self, id: QueueId) {
        let groups = &mut self.queues.get_mut(id).groups;
        let next = groups.next_expiration();
        let before = std::mem::replace(&mut groups.timer, next);
        if before != next {
            before.into_iter().for_each(|at| self.timers.cancel(at, Timer::GroupExpiry(id)));
            next.into_iter().for_each(|at| self.timers.set(at, Timer::GroupExpiry(id)));
        }
    }

    /// Removes expired holds and rate windows, and wakes the queue.
    pub(crate) fn expire_group_limits(&mut self, id: QueueId, now: Timestamp) {
        let queue = self.queues.get_mut(id);
        let name = queue.name.clone();
        for (group, was_held) in queue.groups.expire_due(now) {
            queue.ready.refresh_group(&group, &queue.groups);
            if was_held {
                self.dirty.group(&name, &group);
            }
        }
        self.queues_to_serve.push(id);
        self.update_group_timer(id);
    }

    /// Shifts holds and rate windows after the clock was set back by `by`, so that they keep their remaining duration.
    pub(crate) fn correct_groups(&mut self, id: QueueId, by: Millis) {
        let queue = self.queues.get_mut(id);
        let held = queue.groups.iter().filter(|(_, group)| group.expirations().next().is_some());
        let held: Vec<Arc<str>> = held.map(|(name, _)| name.clone()).collect();
        for group in held {
            queue.groups.change(&group, |group| group.set_back(by));
            self.dirty.group(&queue.name, &group);
        }
        self.update_group_timer(id);
    }

    /// Clears the settings and rate windows of a queue's groups.
    pub(crate) fn remove_groups(&mut self, id: QueueId) {
        let queue = self.queues.get_mut(id);
        let names: Vec<Arc<str>> = queue.groups.iter().map(|(name, _)| name.clone()).collect();
        let queue_name = queue.name.clone();
        for name in names {
            let had_row = queue.change_group(&name, |group| {
                group.windows.clear();
                std::mem::take(&mut group.settings) != GroupSettings::default()
            });
            if had_row {
                self.dirty.group(&queue_name, &name);
            }
        }
        self.update_group_timer(id);
    }

    /// Restores a group's stored settings.
    pub(crate) fn load_group(&mut self, queue: &Arc<str>, name: &Arc<str>, settings: GroupSettings) {
        let id = self.queues.ensure(queue);
        self.queues.register(id);
        self.queues.get_mut(id).change_group(name, |group| group.settings = settings);
        self.update_group_timer(id);
    }
}

/// Returns the time until the hold expires or, without a hold, until the last rate window with at least `max` starts expires. Returns 0 if
/// all windows have fewer starts, and `None` if there are no windows.
fn time_left(group: &Group, now: Timestamp, max: Option<u64>) -> Option<Millis> {
    if let Some(end) = group.settings.held_until {
        return Some(end.since(now));
    }
    let used_up = |taken: u64| max.is_none_or(|max| taken >= max);
    let windows = group.windows.iter();
    windows.map(|window| if used_up(window.starts) { window.expires_at.since(now) } else { Millis(0) }).max()
}

#[cfg(test)]
#[path = "group_tests.rs"]
mod group_tests;
