//! Generates random steps for flows, groups and schedules.

use crate::adding::AddStep;
use crate::commands::Step;
use crate::flow_steps::{FlowStep, POLICIES, ParentOf};
use crate::generate::Generator;
use crate::group_steps::GroupStep;
use crate::groups::{Affinity, PullOptions, rate_of};
use crate::schedule_steps::{SaveStep, ScheduleStep};
use crate::schedules::{PATTERNS, Timing};
use onceover_engine::api::command::GroupAction;
use onceover_engine::time::Millis;

impl Generator<'_> {
    /// Generates a small flow, leaves first. Some jobs also depend on a job that is not their child.
    pub fn flow(&mut self) -> Step {
        let count = 2 + self.random.below(4);
        let first = self.labels + 1;
        let mut adds = Vec::new();
        for at in 0..count {
            let queue = self.queue();
            let plain = self.add(queue);
            let mut add = AddStep { label: first + at, queue, attempts: plain.attempts, ..AddStep::default() };
            (add.forget_done, add.forget_failed) = (plain.forget_done, plain.forget_failed);
            (add.group, add.group_max) = (plain.group, plain.group_max);
            add.id = plain.id.filter(|_| self.random.chance(20));
            if at + 1 < count && self.random.chance(90) {
                add.parent = Some(ParentOf::Joins(first + at + 1 + self.random.below(count - at - 1)));
                add.policy = self.random.pick(&POLICIES).0;
            }
            if self.random.chance(10) {
                add.after.push(first + self.random.below(count));
            }
            adds.push(add);
        }
        Step::Tree(FlowStep::Flow(adds))
    }

    pub fn tree(&mut self) -> Step {
        Step::Tree(match self.random.below(9) {
            0..=2 => FlowStep::Adopt { child: self.job(), parent: self.job() },
            3 | 4 => FlowStep::Detach(self.job()),
            5 => FlowStep::DropUnprocessed(self.job()),
            6 => FlowStep::Values(self.job()),
            7 => FlowStep::Failed(self.job()),
            _ => FlowStep::Ignored(self.job()),
        })
    }

    /// Gives an add a parent, children or a forward reference to a parent.
    pub fn relate(&mut self, add: &mut AddStep) {
        add.policy = self.random.pick(&POLICIES).0;
        match self.random.below(10) {
            0..=2 => add.parent = Some(ParentOf::Pending),
            3..=5 => add.parent = Some(ParentOf::Joins(self.job())),
            6 => add.parent = Some(ParentOf::Bare(self.job())),
            7 if self.random.chance(20) => add.parent = Some(ParentOf::OtherQueue(self.job())),
            _ => {
                add.children.push(self.job());
                add.children.push(self.job());
                add.children.dedup();
            }
        }
    }

    /// Generates a pull's group options. Uses few distinct limits, because the engine caps their number.
    pub fn group_options(&mut self) -> PullOptions {
        let affinity = match self.random.below(10) {
            0 => Affinity::Ungrouped,
            1 => Affinity::Group(self.random.below(3) as u8),
            _ => Affinity::Any,
        };
        let concurrency = self.random.pick(&[None, Some(1), Some(2)]);
        PullOptions { affinity, concurrency, rate: self.random.pick(&[None, None, Some((1, 50)), Some((2, 30))]) }
    }

    pub fn group_action(&mut self) -> Step {
        let queue = self.queue();
        let action = match self.random.below(16) {
            0 => return Step::Group(GroupStep::All(queue)),
            1 => GroupAction::JobsCount,
            2 => GroupAction::ActiveCount,
            3 | 4 => GroupAction::SetRate(rate_of(self.random.pick(&[(1, 50), (2, 20)]))),
            5 => GroupAction::Rate,
            6 => GroupAction::RemoveRate,
            7 => GroupAction::RateTtl(self.random.pick(&[None, Some(1), Some(2)])),
            8 | 9 => GroupAction::SetConcurrency(self.random.pick(&[1, 2])),
            10 => GroupAction::RemoveConcurrency,
            11 => GroupAction::Pause,
            12 | 13 => GroupAction::Resume,
            14 => self.random.pick(&[GroupAction::IsPaused, GroupAction::Concurrency]),
            _ => GroupAction::RateLimitFor(Millis(self.random.pick(&[10, 40, 6_000]))),
        };
        Step::Group(GroupStep::Of { queue, group: self.random.below(3) as u8, action })
    }

    pub fn schedule(&mut self) -> Step {
        let name = self.random.below(2) as u8;
        match self.random.below(10) {
            0 => return Step::Schedule(ScheduleStep::Delete(name)),
            1 => return Step::Schedule(ScheduleStep::RunNow(name)),
            _ => {}
        }
        let queue = self.queue();
        let mut add = self.add(queue);
        add.key = add.key.filter(|_| self.random.chance(30));
        // A schedule's jobs cannot refer to other jobs.
        (add.id, add.parent, add.repeat) = (None, None, None);
        add.after.clear();
        add.children.clear();
        let timing = match self.random.chance(60) {
            true => Timing::Every(self.random.pick(&[10, 30, 50, 4_000])),
            false => Timing::Pattern(self.random.below(PATTERNS.len() as u32) as u8),
        };
        Step::Schedule(ScheduleStep::Save(Box::new(SaveStep {
            name,
            timing,
            limit: self.random.pick(&[None, Some(1), Some(3)]),
            immediately: self.random.chance(30),
            catches_up: self.random.chance(40),
            needs_worker: self.random.chance(10),
            prevents_overlap: self.random.chance(70),
            removes_queued_job: self.random.chance(30),
            add,
        })))
    }
}
