//! Groups in the naive model: round-robin order, limits, pauses and sizes (docs/protocol.md, "Groups").
//!
//! A group is in the round-robin order while it has a ready job. Whenever one of its jobs leaves the ready set, for any reason, the group
//! moves to the end. The order after a restart is unspecified and follows the engine's load order.

use crate::coverage::cover;
use crate::naive::{Generation, Job, Model, Rejection, Response, Spec, State};
use onceover_engine::api::command::GroupAction;
use onceover_engine::api::reply::GroupReply;
use onceover_engine::time::Millis;

/// The maximum number of starts, and the duration in ms.
pub type Rate = (u64, i64);

/// The jobs that a worker accepts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Affinity {
    #[default]
    Any,
    Ungrouped,
    Group(u8),
}

/// A pull's group options.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PullOptions {
    pub affinity: Affinity,
    pub concurrency: Option<u64>,
    pub rate: Option<Rate>,
}

/// A group's pause, hold and limits.
#[derive(Clone, Debug)]
pub struct Group {
    queue: u8,
    name: u8,
    paused: bool,
    held_until: Option<i64>,
    rate: Option<Rate>,
    concurrency: Option<u64>,
    /// One window per rate: the rate, the expiration time and the number of starts.
    windows: Vec<(Rate, i64, u64)>,
}

impl Job {
    pub fn group(&self) -> Option<(u8, u8)> {
        self.spec.step.group.map(|group| (self.spec.step.queue, group))
    }
}

impl Model {
    fn group(&self, of: (u8, u8)) -> Option<&Group> {
        self.groups.iter().find(|group| (group.queue, group.name) == of)
    }

    fn group_mut(&mut self, (queue, name): (u8, u8)) -> &mut Group {
        let at = self.groups.iter().position(|group| (group.queue, group.name) == (queue, name));
        let at = at.unwrap_or_else(|| {
            let (rate, concurrency, windows) = (None, None, Vec::new());
            self.groups.push(Group { queue, name, paused: false, held_until: None, rate, concurrency, windows });
            self.groups.len() - 1
        });
        &mut self.groups[at]
    }

    fn count_in(&self, of: (u8, u8), state: State) -> u64 {
        self.jobs.iter().filter(|job| job.group() == Some(of) && job.state == state).count() as u64
    }

    /// Updates the round-robin order after a job's state or position has changed.
    pub fn touch(&mut self, at: Generation) {
        let Some(group) = self.jobs[at].group() else { return };
        let was_lined = std::mem::replace(&mut self.jobs[at].is_ready_in_group, false);
        let has_others = self.jobs.iter().any(|job| job.is_ready_in_group && job.group() == Some(group));
        if was_lined {
            self.group_order.retain(|other| *other != group);
            if has_others {
                self.group_order.push(group);
            }
        }
        let job = &mut self.jobs[at];
        if job.state == State::Queued && job.run_at <= self.now {
            job.is_ready_in_group = true;
            if !self.group_order.contains(&group) {
                self.group_order.push(group);
            }
        }
    }

    /// Rebuilds the round-robin order by job age after a restart, before active jobs are recovered.
    pub fn rebuild_order(&mut self) {
        self.group_order.clear();
        for at in 0..self.jobs.len() {
            self.jobs[at].is_ready_in_group = false;
            self.touch(at);
        }
        self.groups.iter_mut().for_each(|group| group.windows.clear());
    }

    fn is_available(&self, of: (u8, u8), options: PullOptions) -> bool {
        let Some(group) = self.group(of) else {
            return options.concurrency.is_none_or(|max| self.count_in(of, State::Active) < max);
        };
        if group.paused || group.held_until.is_some_and(|end| self.now < end) {
            cover("group", if group.paused { "paused" } else { "held" });
            return false;
        }
        let max = options.concurrency.map(|own| group.concurrency.unwrap_or(own));
        if max.is_some_and(|max| self.count_in(of, State::Active) >= max) {
            cover("group", if group.concurrency.is_some() { "its own concurrency" } else { "a worker's concurrency" });
            return false;
        }
        let rate = options.rate.map(|own| group.rate.unwrap_or(own));
        let windows = group.windows.iter().filter(|(of, end, _)| Some(*of) == rate && self.now < *end);
        let is_full = windows.into_iter().any(|((max, _), _, taken)| taken >= max);
        if is_full {
            cover("group", if group.rate.is_some() { "its own rate" } else { "a worker's rate" });
        }
        !is_full
    }

    /// Returns the job that a pull with these options receives.
    pub fn first_for(&self, queue: u8, options: PullOptions) -> Option<Generation> {
        let is_ready = |at: &Generation| {
            let job = &self.jobs[*at];
            job.spec.step.queue == queue && job.state == State::Queued && job.run_at <= self.now
        };
        let ready = || (0..self.jobs.len()).filter(is_ready);
        let order = |at: &Generation| (-self.jobs[*at].priority, self.jobs[*at].run_at, *at);
        let ungrouped = || ready().filter(|at| self.jobs[*at].group().is_none()).min_by_key(order);
        // Within a group, a lower priority number comes first, and then an earlier add.
        let lane_order = |at: &Generation| (self.jobs[*at].priority, *at);
        let of_group = |of| ready().filter(|at| self.jobs[*at].group() == Some(of)).min_by_key(lane_order);
        match options.affinity {
            Affinity::Ungrouped => ungrouped(),
            Affinity::Group(name) => of_group((queue, name)).filter(|_| self.is_available((queue, name), options)),
            Affinity::Any => ungrouped().or_else(|| {
                let mut line = self.group_order.iter().filter(|group| group.0 == queue);
                let free = line.find(|group| self.is_available(**group, options))?;
                if self.group_order.iter().filter(|group| group.0 == queue).count() > 1 {
                    cover("group", "takes its turn among others");
                }
                of_group(*free)
            }),
        }
    }

    /// Counts a delivered job against its group's rate limits.
    pub fn count_start(&mut self, at: Generation, options: Option<PullOptions>) {
        let now = self.now;
        let Some((of, own)) = self.jobs[at].group().zip(options.and_then(|options| options.rate)) else { return };
        let group = self.group_mut(of);
        group.windows.retain(|(_, end, _)| now < *end);
        let rate = group.rate.unwrap_or(own);
        if !group.windows.iter().any(|(of, _, _)| *of == rate) {
            group.windows.push((rate, now + rate.1, 0));
        }
        group.windows.iter_mut().for_each(|(_, _, taken)| *taken += 1);
    }

    /// Checks that the add's group has room for it once `replaced` is removed.
    pub fn has_room(&self, spec: &Spec, replaced: Option<Generation>) -> Result<(), Rejection> {
        let of = spec.step.group.map(|group| (spec.step.queue, group));
        let Some((of, max)) = of.zip(spec.step.group_max) else { return Ok(()) };
        let replaced_job = replaced.map(|at| &self.jobs[at]);
        let replaced_job = replaced_job.is_some_and(|job| job.state == State::Queued && job.group() == Some(of));
        if self.count_in(of, State::Queued) - u64::from(replaced_job) < max {
            return Ok(());
        }
        cover("group", "full");
        Err(Rejection::Some)
    }

    /// Checks that each group has room for the flow's jobs that would be queued in it.
    pub fn check_group_sizes(&self, specs: &[std::rc::Rc<Spec>]) -> Result<(), Rejection> {
        for (at, spec) in specs.iter().enumerate().filter(|(_, spec)| spec.after.is_empty()) {
            let group_of = |spec: &Spec| spec.step.group.map(|group| (spec.step.queue, group));
            let Some((of, max)) = group_of(spec).zip(spec.step.group_max) else { continue };
            let before =
                specs[..at].iter().filter(|other| other.after.is_empty() && group_of(other) == Some(of)).count();
            if self.count_in(of, State::Queued) + before as u64 >= max {
                cover("group", "full for a flow");
                return Err(Rejection::Some);
            }
        }
        Ok(())
    }

    /// Handles a group command.
    pub fn apply_group_action(&mut self, of: (u8, u8), action: GroupAction) -> Response {
        let (queued, active) = (self.count_in(of, State::Queued), self.count_in(of, State::Active));
        let now = self.now;
        let group = self.group_mut(of);
        let held = group.held_until.filter(|end| now < *end);
        Response::Group(match action {
            GroupAction::JobsCount => GroupReply::Count(queued),
            GroupAction::ActiveCount => GroupReply::Count(active),
            GroupAction::Rate => GroupReply::Rate(group.rate.map(rate_of)),
            GroupAction::SetRate(rate) => {
                group.rate = Some((rate.max, rate.duration.0));
                GroupReply::Done
            }
            GroupAction::RemoveRate => GroupReply::Removed(group.rate.take().is_some()),
            GroupAction::SetConcurrency(max) => {
                group.concurrency = Some(max);
                GroupReply::Done
            }
            GroupAction::Concurrency => GroupReply::Concurrency(group.concurrency),
            GroupAction::RemoveConcurrency => GroupReply::Removed(group.concurrency.take().is_some()),
            GroupAction::Pause => GroupReply::Changed(!std::mem::replace(&mut group.paused, true)),
            GroupAction::Resume => GroupReply::Changed(std::mem::replace(&mut group.paused, false)),
            GroupAction::IsPaused => GroupReply::Paused(group.paused),
            GroupAction::RateLimitFor(time) => {
                group.held_until = Some(now + time.0);
                GroupReply::Done
            }
            GroupAction::RateTtl(max) => {
                let open = group.windows.iter().filter(|(_, end, _)| now < *end);
                let wait = |(_, end, taken): &(Rate, i64, u64)| {
                    if max.is_none_or(|max| *taken >= max) { end - now } else { 0 }
                };
                GroupReply::Ttl(held.map(|end| end - now).or_else(|| open.map(wait).max()).map(Millis))
            }
        })
    }

    /// Handles GetGroupsJobsCount.
    pub fn in_groups(&self, queue: u8) -> Response {
        let is_in = |job: &&Job| job.state == State::Queued && job.group().is_some_and(|group| group.0 == queue);
        Response::Group(GroupReply::Count(self.jobs.iter().filter(is_in).count() as u64))
    }

    /// Clears a queue's group settings, as Obliterate does.
    pub fn forget_groups(&mut self, queue: u8) {
        self.groups.retain(|group| group.queue != queue);
    }

    /// Returns the expiration times of all holds and rate windows.
    pub fn group_deadlines(&self) -> impl Iterator<Item = i64> {
        self.groups.iter().flat_map(|group| group.windows.iter().map(|(_, end, _)| *end).chain(group.held_until))
    }
}

/// Converts a rate to the engine's type.
pub fn rate_of((max, duration): Rate) -> onceover_engine::model::settings::Rate {
    onceover_engine::model::settings::Rate { max, duration: Millis(duration) }
}
