//! Group steps and a pull's group options: their text format and their translation to engine commands.

use crate::adding::{Words, option};
use crate::commands::{Step, queue_name};
use crate::drive::Harness;
use crate::groups::{Affinity, PullOptions, Rate, rate_of};
use crate::translate::{Exchange, QUEUE_TEXTS};
use onceover_engine::api::command::{Command, GroupAction, GroupCommand};
use onceover_engine::model::job_spec::Group;
use onceover_engine::model::settings::{Affinity as EngineAffinity, GroupLimits, GroupOptions};
use onceover_engine::time::Millis;
use std::fmt;
use std::sync::Arc;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum GroupStep {
    /// GetGroupsJobsCount.
    All(u8),
    /// Any other group command.
    Of { queue: u8, group: u8, action: GroupAction },
}

fn group_text(group: u8) -> Arc<str> {
    Arc::from(format!("g{group}"))
}

pub fn group_of(group: Option<u8>, max_size: Option<u64>) -> Option<Group> {
    group.map(|group| Group { id: group_text(group), max_size })
}

fn pair(rate: Rate) -> String {
    format!("{}/{}", rate.0, rate.1)
}

impl fmt::Display for PullOptions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.affinity {
            Affinity::Any => out.write_str(" groups"),
            Affinity::Ungrouped => out.write_str(" ungrouped"),
            Affinity::Group(group) => write!(out, " group={group}"),
        }?;
        option(out, "most", self.concurrency)?;
        option(out, "rate", self.rate.map(pair))
    }
}

impl Words<'_> {
    fn rate(&self) -> Option<Rate> {
        let text = self.all("rate").next()?;
        let (max, duration) = text.split_once('/').expect("a rate");
        Some((self.value(max), self.value(duration)))
    }

    /// Parses a pull's group options.
    pub fn parse_options(&self) -> Option<PullOptions> {
        let affinity = match self.option("group") {
            Some(group) => Affinity::Group(group),
            None if self.flag("ungrouped") => Affinity::Ungrouped,
            None if self.flag("groups") => Affinity::Any,
            None => return None,
        };
        Some(PullOptions { affinity, concurrency: self.option("most"), rate: self.rate() })
    }
}

/// Converts a pull's group options to the engine's type.
pub fn translate_options(options: Option<PullOptions>) -> Option<Arc<GroupOptions>> {
    let PullOptions { affinity, concurrency, rate } = options?;
    let affinity = match affinity {
        Affinity::Any => EngineAffinity::Any,
        Affinity::Ungrouped => EngineAffinity::Ungrouped,
        Affinity::Group(group) => EngineAffinity::Group(group_text(group)),
    };
    Some(Arc::new(GroupOptions { affinity, limits: GroupLimits { concurrency, rate: rate.map(rate_of) } }))
}

impl fmt::Display for GroupStep {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (queue, group, action) = match *self {
            GroupStep::All(queue) => return write!(out, "group-jobs {}", queue_name(queue)),
            GroupStep::Of { queue, group, action } => (queue, group, action),
        };
        write!(out, "group {} {group}", queue_name(queue))?;
        match action {
            GroupAction::JobsCount => out.write_str(" count"),
            GroupAction::ActiveCount => out.write_str(" active"),
            GroupAction::SetRate(rate) => write!(out, " rate={}", pair((rate.max, rate.duration.0))),
            GroupAction::Rate => out.write_str(" get-rate"),
            GroupAction::RemoveRate => out.write_str(" no-rate"),
            GroupAction::RateTtl(max) => {
                out.write_str(" ttl")?;
                option(out, "jobs", max)
            }
            GroupAction::SetConcurrency(max) => write!(out, " most={max}"),
            GroupAction::Concurrency => out.write_str(" get-most"),
            GroupAction::RemoveConcurrency => out.write_str(" no-most"),
            GroupAction::Pause => out.write_str(" pause"),
            GroupAction::Resume => out.write_str(" resume"),
            GroupAction::IsPaused => out.write_str(" is-paused"),
            GroupAction::RateLimitFor(time) => write!(out, " hold={}", time.0),
        }
    }
}

/// Parses a group step. Returns `None` for any other kind of step.
pub fn parse(kind: &str, words: &Words<'_>) -> Option<Step> {
    if kind == "group-jobs" {
        return Some(Step::Group(GroupStep::All(words.queue(1))));
    }
    if kind != "group" {
        return None;
    }
    let action = match words.words[3] {
        "count" => GroupAction::JobsCount,
        "active" => GroupAction::ActiveCount,
        "get-rate" => GroupAction::Rate,
        "no-rate" => GroupAction::RemoveRate,
        "ttl" => GroupAction::RateTtl(words.option("jobs")),
        "get-most" => GroupAction::Concurrency,
        "no-most" => GroupAction::RemoveConcurrency,
        "pause" => GroupAction::Pause,
        "resume" => GroupAction::Resume,
        "is-paused" => GroupAction::IsPaused,
        _ => match (words.rate(), words.option("most"), words.option("hold")) {
            (Some(rate), _, _) => GroupAction::SetRate(rate_of(rate)),
            (None, Some(max), _) => GroupAction::SetConcurrency(max),
            (None, None, hold) => GroupAction::RateLimitFor(Millis(hold.expect("what about the group"))),
        },
    };
    Some(Step::Group(GroupStep::Of { queue: words.queue(1), group: words.number(2), action }))
}

impl Harness {
    /// Translates a group step into an engine command and the model's response.
    pub fn translate_group(&mut self, step: GroupStep) -> Exchange {
        let text = |queue: u8| QUEUE_TEXTS[usize::from(queue)].clone();
        let (request, response) = match step {
            GroupStep::All(queue) => (GroupCommand::TotalJobCount { queue: text(queue) }, self.model.in_groups(queue)),
            GroupStep::Of { queue, group, action } => {
                let request = GroupCommand::Single { queue: text(queue), group: group_text(group), action };
                (request, self.model.apply_group_action((queue, group), action))
            }
        };
        (1, Command::Group(request), response)
    }
}
