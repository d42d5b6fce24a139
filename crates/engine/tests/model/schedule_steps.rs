//! Schedule steps: their text format and their translation to engine commands.

use crate::adding::{AddStep, Words, flags, option};
use crate::commands::Step;
use crate::drive::Harness;
use crate::naive::Spec;
use crate::schedules::{PATTERNS, Rule, Timing};
use crate::translate::Exchange;
use onceover_engine::api::command::{Command, SaveSchedule, ScheduleCommand};
use onceover_engine::model::schedule;
use onceover_engine::time::Millis;
use onceover_engine::time::calendar::Pattern;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

/// The index in `KEYS` of the first default key for schedules' jobs.
const OVERLAP_KEY: u8 = 4;

/// A schedule step. Schedules are identified by number.
#[derive(Clone, Debug, PartialEq)]
pub enum ScheduleStep {
    /// Cron.
    Save(Box<SaveStep>),
    /// CronDelete.
    Delete(u8),
    /// The UI's Run now action.
    RunNow(u8),
}

/// The arguments of Cron.
#[derive(Clone, Debug, PartialEq)]
pub struct SaveStep {
    pub name: u8,
    pub timing: Timing,
    pub limit: Option<u64>,
    pub immediately: bool,
    /// Catch up on missed runs.
    pub catches_up: bool,
    pub needs_worker: bool,
    /// Jobs without a key get the schedule's own key.
    pub prevents_overlap: bool,
    /// `preventOverlap` was set explicitly, which removes a queued job from the previous definition.
    pub removes_queued_job: bool,
    pub add: AddStep,
}

impl fmt::Display for ScheduleStep {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let save = match self {
            ScheduleStep::Save(save) => save,
            ScheduleStep::Delete(name) => return write!(out, "cron-delete {name}"),
            ScheduleStep::RunNow(name) => return write!(out, "cron-run {name}"),
        };
        write!(out, "cron {}", save.name)?;
        match save.timing {
            Timing::Every(every) => write!(out, " every={every}"),
            Timing::Pattern(at) => write!(out, " pattern={at}"),
        }?;
        option(out, "limit", save.limit)?;
        let names = ["now", "makes-up", "needs-worker", "no-overlap", "back"];
        let set =
            [save.immediately, save.catches_up, save.needs_worker, save.prevents_overlap, save.removes_queued_job];
        let all: Vec<(&str, bool)> = names.into_iter().zip(set).collect();
        flags(out, &all)?;
        write!(out, " | {}", save.add)
    }
}

/// Parses a schedule step. Returns `None` for any other kind of step.
pub fn parse(kind: &str, rest: &str, words: &Words<'_>) -> Option<Step> {
    Some(Step::Schedule(match kind {
        "cron-delete" => ScheduleStep::Delete(words.number(1)),
        "cron-run" => ScheduleStep::RunNow(words.number(1)),
        "cron" => {
            let (rule, add) = rest.split_once('|').expect("a rule and an add");
            let (rule, add) = (Words::new(rule), Words::new(add).add());
            let every = rule.option("every").map(Timing::Every);
            ScheduleStep::Save(Box::new(SaveStep {
                name: rule.number(0),
                timing: every.unwrap_or_else(|| Timing::Pattern(rule.option("pattern").expect("a timing"))),
                limit: rule.option("limit"),
                immediately: rule.flag("now"),
                catches_up: rule.flag("makes-up"),
                needs_worker: rule.flag("needs-worker"),
                prevents_overlap: rule.flag("no-overlap"),
                removes_queued_job: rule.flag("back"),
                add,
            }))
        }
        _ => return None,
    }))
}

pub fn name_text(name: u8) -> Arc<str> {
    Arc::from(format!("s{name}"))
}

impl Harness {
    /// Translates a schedule step into an engine command and the model's response.
    pub fn translate_schedule(&mut self, step: &ScheduleStep) -> Exchange {
        let (request, response) = match step {
            ScheduleStep::Delete(name) => {
                (ScheduleCommand::Delete { name: name_text(*name) }, self.model.delete_schedule(*name))
            }
            ScheduleStep::RunNow(name) => {
                (ScheduleCommand::RunNow { name: name_text(*name), may_delete: None }, self.model.run_now(*name))
            }
            ScheduleStep::Save(save) => {
                let (request, rule) = self.save(save);
                (request, self.model.save(rule, save.immediately, save.removes_queued_job))
            }
        };
        (1, Command::Schedule(request), response)
    }

    fn save(&self, save: &SaveStep) -> (ScheduleCommand, Rule) {
        let has_own_key = save.prevents_overlap && save.add.key.is_none();
        let own_key = OVERLAP_KEY + save.name;
        let step = AddStep { key: if has_own_key { Some(own_key) } else { save.add.key }, ..save.add.clone() };
        let spec = Rc::new(Spec { schedule: Some((save.name, has_own_key)), ..Spec::plain(step) });
        let SaveStep { timing, limit, needs_worker, immediately, removes_queued_job, .. } = *save;
        let (name, skips_missed) = (save.name, !save.catches_up);
        let add = self.add(&spec);
        let rule = schedule::ScheduleSpec {
            name: name_text(name),
            timing: match timing {
                Timing::Every(every) => schedule::Timing::Every(Millis(every)),
                Timing::Pattern(at) => {
                    let text = PATTERNS[usize::from(at)].0;
                    schedule::Timing::Calendar(Pattern::parse(text, None).expect("a pattern"))
                }
            },
            also_every: None,
            timezone: None,
            limit,
            skip_missed_on_restart: skips_missed,
            skip_if_no_worker: needs_worker,
            spec: add.spec,
            dedup_key: add.dedup_key,
        };
        let requested = SaveSchedule { rule: Arc::new(rule), data: add.data, immediately, removes_queued_job };
        (ScheduleCommand::Save(Box::new(requested)), Rule { name, timing, limit, skips_missed, needs_worker, spec })
    }
}
