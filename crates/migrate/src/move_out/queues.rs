//! Moves queues in rounds. The queues of a round are paused on both sides until all of their jobs are on one side only.

use super::journal::{Journal, PauseState};
use super::report::Problem;
use super::server::{MAX_REQUESTS, total_jobs};
use super::survey::{self, Survey};
use super::{LocalQueue, Mover, rejected_locally, settings};
use crate::plural::counted;
use crate::{Error, Finished, Record};
use onceover_activity::{Outcome, quoted};
use onceover_engine::api::command::{Command, QueueCommand};
use serde_json::json;
use std::collections::BTreeSet;
use std::mem::take;
use std::sync::Arc;

/// Small queues share a round, and so its round trips and disk writes.
const MAX_QUEUES_PER_ROUND: usize = 100;

/// Splits queues into rounds: one large queue, or several that fit in one batch.
pub(super) fn rounds(queues: &[LocalQueue], interrupted: Option<&Journal>) -> Vec<Vec<Arc<str>>> {
    let resumed: Vec<_> = interrupted.into_iter().flat_map(Journal::queue_names).collect();
    let (mut rounds, mut jobs): (Vec<Vec<Arc<str>>>, u64) = (Vec::new(), 0);
    for queue in queues.iter().filter(|queue| !resumed.contains(&queue.name)) {
        jobs += queue.jobs;
        match rounds.last_mut() {
            Some(round) if round.len() < MAX_QUEUES_PER_ROUND && jobs <= MAX_REQUESTS as u64 => {
                round.push(Arc::clone(&queue.name))
            }
            _ => {
                rounds.push(vec![Arc::clone(&queue.name)]);
                jobs = queue.jobs;
            }
        }
    }
    interrupted.map(|_| resumed).into_iter().chain(rounds).collect()
}

impl Mover {
    /// `requested` is the queue that the user has named, if any.
    pub(super) async fn move_queues(
        &mut self,
        requested: Option<&str>,
        queues: &[LocalQueue],
        mut journal: Option<Journal>,
    ) -> Result<Finished, Error> {
        for round in rounds(queues, journal.as_ref()) {
            match self.move_round(round, &mut journal).await {
                Ok(true) => {}
                Ok(false) => return Err(self.stopped(requested, None, journal.as_ref())),
                Err(error) => return Err(self.stopped(requested, Some(&error), journal.as_ref())),
            }
        }
        let left = self.report_leftovers(requested.is_none(), queues).await;
        let left = left.map_err(|error| self.stopped(requested, Some(&error), None))?;
        let left = counted(&[(left, "unfinished job")]).map(|jobs| format!("Still local: {jobs}."));
        let report = [self.report.result(self.server.title())].into_iter().chain(left.clone());
        Ok(Finished { report: report.collect::<Vec<_>>().join("\n"), record: self.record(requested, left, false) })
    }

    /// Lists what has appeared since the preview, and returns the number of unfinished jobs that are still local.
    async fn report_leftovers(&mut self, is_for_all: bool, planned: &[LocalQueue]) -> Result<u64, Error> {
        let mut queues: BTreeSet<_> = planned.iter().map(|queue| Arc::clone(&queue.name)).collect();
        if is_for_all {
            for queue in self.broker.view(survey::all_queues).await? {
                if queues.insert(Arc::clone(&queue)) {
                    self.report.skip(Problem::QueueNotPreviewed, &format!("{queue:?}"), "");
                }
            }
        }
        // The survey works on a copy, so that an error does not lose the report.
        let survey = Survey::of_new_jobs(&queues, take(&mut self.targets.seen_jobs), self.report.clone());
        self.report = self.survey(survey).await?.report;
        let queues = Vec::from_iter(queues);
        self.report_new_schedules(&queues).await?;
        let unfinished = self.broker.view(move |core| {
            let counts = queues.iter().map(|queue| core.engine.counts(Some(queue)));
            counts
                .map(|jobs| jobs.waiting + jobs.prioritized + jobs.delayed + jobs.waiting_children + jobs.active)
                .sum()
        });
        Ok(unfinished.await?)
    }

    /// Returns false if the move was canceled. `journal` is set for as long as queues are left paused.
    async fn move_round(&mut self, mut queues: Vec<Arc<str>>, journal: &mut Option<Journal>) -> Result<bool, Error> {
        if self.progress.is_canceled() {
            return Ok(false);
        }
        let is_resumed = journal.is_some();
        let current = match journal {
            Some(current) => {
                self.check_pauses(current).await?;
                current
            }
            None => {
                let mut new = self.new_journal(&queues).await?;
                self.keep_to_planned_pauses(&mut new.queues);
                queues = new.queue_names();
                new.write(&self.broker.data_file())?;
                journal.insert(new)
            }
        };
        let queues = &queues[..];
        self.report_pause_collisions(&current.queues);
        self.change_queues(queues.iter().map(|queue| QueueCommand::Pause { queue: Arc::clone(queue) }).collect())
            .await?;
        self.server.require(queues.iter().map(|queue| json!({ "cmd": "Pause", "queue": queue })).collect()).await?;
        self.copy_settings(queues, false).await?;
        current.is_copying = true;
        current.write(&self.broker.data_file())?;
        // Schedules go first because they create jobs.
        self.move_schedules(queues, current).await?;
        let is_complete = self.move_jobs(queues).await?;
        // Jobs of an interrupted move may still exist on both sides until all of them have been checked.
        if is_complete || !is_resumed {
            current.is_copying = false;
            current.write(&self.broker.data_file())?;
            self.restore_pause_states(&current.queues).await?;
            // Moving an empty queue can consist of nothing but its pause.
            let is_copied = |state: &&PauseState| !state.paused_there && state.stays_paused_on_server();
            self.report.settings += current.queues.iter().filter(is_copied).count() as u64;
            Journal::remove(&self.broker.data_file())?;
            *journal = None;
        }
        Ok(is_complete)
    }

    /// Fails unless the server still has the pauses of an interrupted move. Without them, a job that the server lacks may have run there,
    /// or the address may lead to another server. Returns a warning for each queue that has lost its local pause.
    pub(super) async fn check_pauses(&mut self, journal: &Journal) -> Result<Vec<String>, Error> {
        let mut warnings = Vec::new();
        if !journal.is_copying {
            return Ok(warnings);
        }
        for PauseState { queue, paused_here, paused_there, .. } in
            self.new_journal(&journal.queue_names()).await?.queues
        {
            if !paused_there {
                return Err(Error::Move(format!(
                    "The interrupted move paused queue {queue:?} on {}, but it is not paused there now. If the queue was resumed, or the \
                     address now leads to another server, jobs could run twice. Check the server, and remove the local jobs that have run \
                     there. Then pause the server's queue with `onceoverd pause`, and repeat the move.",
                    self.server.address()
                )));
            }
            if !paused_here {
                warnings.push(format!(
                    "Warning: the local queue {queue:?} was resumed, reset or restored after the interruption. A job that has run here \
                     since then may also be on the server, and would run again."
                ));
            }
        }
        Ok(warnings)
    }

    /// Reads the pause states of queues on both sides.
    pub(super) async fn new_journal(&mut self, queues: &[Arc<str>]) -> Result<Journal, Error> {
        let names = queues.to_vec();
        let local = self.broker.view(move |core| names.iter().map(|name| settings::is_paused(core, name)).collect());
        let local: Vec<bool> = local.await?;
        let remote =
            self.server.require(queues.iter().map(|queue| json!({ "cmd": "IsPaused", "queue": queue })).collect());
        let state = |((queue, paused_here), remote): ((&Arc<str>, bool), serde_json::Value)| PauseState {
            queue: Arc::clone(queue),
            paused_here,
            paused_there: remote["paused"] == true,
            in_use_there: false,
        };
        let mut states: Vec<_> = queues.iter().zip(local).zip(remote.await?).map(state).collect();
        let differing: Vec<_> = states.iter_mut().filter(|state| state.paused_here && !state.paused_there).collect();
        let requests = differing.iter().map(|state| json!({ "cmd": "GetJobCounts", "queue": state.queue })).collect();
        for (state, counts) in differing.into_iter().zip(self.server.require(requests).await?) {
            state.in_use_there = total_jobs(&counts) > 0;
        }
        Ok(Journal::new(self.server.address(), states))
    }

    /// Leaves out a queue that was paused after the preview: its pause is not in the plan, and its jobs must not run without it.
    fn keep_to_planned_pauses(&mut self, states: &mut Vec<PauseState>) {
        states.retain_mut(|state| {
            state.in_use_there |= self.targets.pause_collisions.contains(&state.queue);
            let is_new_pause = state.paused_here && !self.targets.paused.contains(&state.queue);
            if is_new_pause {
                self.report.skip(Problem::QueuePaused, &format!("{:?}", state.queue), "");
            }
            !is_new_pause
        });
    }

    /// Reports each collision only once, whether the preview or the move finds it.
    pub(super) fn report_pause_collisions(&mut self, states: &[PauseState]) {
        for state in states.iter().filter(|state| state.paused_here && !state.stays_paused_on_server()) {
            if !self.targets.pause_collisions.insert(Arc::clone(&state.queue)) {
                continue;
            }
            let detail = "the server's queue has jobs and is not paused, so moved jobs can run";
            self.report.skip(Problem::SettingDiffers, &format!("pause of queue {:?}", state.queue), detail);
        }
    }

    async fn restore_pause_states(&mut self, states: &[PauseState]) -> Result<(), Error> {
        let remote = states.iter().filter(|state| !state.stays_paused_on_server());
        self.server.require(remote.map(|state| json!({ "cmd": "Resume", "queue": state.queue })).collect()).await?;
        let local = states.iter().filter(|state| !state.paused_here);
        self.change_queues(local.map(|state| QueueCommand::Resume { queue: Arc::clone(&state.queue) }).collect()).await
    }

    async fn change_queues(&self, commands: Vec<QueueCommand>) -> Result<(), Error> {
        let rejections = self.apply(commands.into_iter().map(Command::Queue).collect()).await?;
        rejections.iter().flatten().next().map_or(Ok(()), |rejection| Err(rejected_locally(rejection)))
    }

    /// Builds the error for a move that was interrupted or, without an `error`, canceled: the cause, what to do, and what was moved
    /// until then.
    fn stopped(&self, requested: Option<&str>, error: Option<&Error>, journal: Option<&Journal>) -> Error {
        let event = if error.is_some() { "The move was interrupted." } else { "The move was canceled." };
        let cause = error.map(|error| format!(" {}.", error.to_string().trim_end_matches('.'))).unwrap_or_default();
        let advice = match journal {
            Some(journal) => format!(
                "To finish, repeat the move. Until then, leave {} paused on both sides, or jobs may run twice.",
                journal.describe_queues()
            ),
            None => "To move the rest, repeat the move.".to_owned(),
        };
        Error::Stopped {
            message: format!("{event}{cause} No job is lost. {advice}\n{}", self.report.result(self.server.title())),
            record: self.record(requested, Some(format!("{event} {advice}")), journal.is_some()),
        }
    }

    /// `remark` says why the move is incomplete. While queues `are_left_paused`, the server may have more than was counted.
    fn record(&self, requested: Option<&str>, remark: Option<String>, are_left_paused: bool) -> Record {
        let moved = self.report.changes();
        let not_moved = self.report.not_moved().map(|items| format!("Not moved: {items}."));
        let detail = not_moved.into_iter().chain(remark).reduce(|first, second| format!("{first} {second}"));
        let outcome = Outcome::of_items(moved.is_some().into(), detail.is_some(), are_left_paused && moved.is_none());
        let moved = moved.or_else(|| (outcome == Outcome::Done).then(|| "no jobs".to_owned()));
        let source = requested.map(|queue| format!(" from {}", quoted(queue))).unwrap_or_default();
        Record { outcome, summary: moved.map(|items| format!("Moved {items}{source} to a bunqueue server")), detail }
    }
}
