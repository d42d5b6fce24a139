//! Moves queues in rounds. The queues of a round are paused on both sides until all of their jobs are on one side only.

use super::journal::{Journal, PauseState};
use super::report::Problem;
use super::server::{MAX_REQUESTS, total_jobs};
use super::{LocalQueue, Mover, rejected_locally, settings};
use crate::Error;
use onceover_engine::api::command::{Command, QueueCommand};
use serde_json::json;
use std::sync::Arc;

/// Small queues share a round, and so its round trips and disk writes.
const MAX_QUEUES_PER_ROUND: usize = 100;

/// Splits queues into rounds: one large queue, or several that fit in one batch.
pub(super) fn rounds(queues: Vec<LocalQueue>, interrupted: Option<&Journal>) -> Vec<Vec<Arc<str>>> {
    let resumed: Vec<_> = interrupted.into_iter().flat_map(Journal::queue_names).collect();
    let (mut rounds, mut jobs): (Vec<Vec<Arc<str>>>, u64) = (Vec::new(), 0);
    for queue in queues.into_iter().filter(|queue| !resumed.contains(&queue.name)) {
        jobs += queue.jobs;
        match rounds.last_mut() {
            Some(round) if round.len() < MAX_QUEUES_PER_ROUND && jobs <= MAX_REQUESTS as u64 => round.push(queue.name),
            _ => {
                rounds.push(vec![queue.name]);
                jobs = queue.jobs;
            }
        }
    }
    interrupted.map(|_| resumed).into_iter().chain(rounds).collect()
}

impl Mover {
    pub(super) async fn move_queues(
        &mut self,
        queues: Vec<LocalQueue>,
        mut journal: Option<Journal>,
    ) -> Result<String, Error> {
        for round in rounds(queues, journal.as_ref()) {
            match self.move_round(&round, &mut journal).await {
                Ok(true) => {}
                Ok(false) => return Err(self.stopped("The move was canceled.", journal.as_ref())),
                Err(error) => {
                    let cause = format!("The move was interrupted. {}.", error.to_string().trim_end_matches('.'));
                    return Err(self.stopped(&cause, journal.as_ref()));
                }
            }
        }
        Ok(self.report.result(self.server.title()))
    }

    /// Returns false if the move was canceled. `journal` is set for as long as queues are left paused.
    async fn move_round(&mut self, queues: &[Arc<str>], journal: &mut Option<Journal>) -> Result<bool, Error> {
        if self.progress.is_canceled() {
            return Ok(false);
        }
        let is_resumed = journal.is_some();
        let current = match journal {
            Some(current) => current,
            None => {
                let new = self.new_journal(queues).await?;
                new.write(&self.broker.data_file())?;
                journal.insert(new)
            }
        };
        self.report_pause_collisions(&current.queues);
        self.change_queues(queues.iter().map(|queue| QueueCommand::Pause { queue: Arc::clone(queue) }).collect())
            .await?;
        self.server.require(queues.iter().map(|queue| json!({ "cmd": "Pause", "queue": queue })).collect()).await?;
        self.copy_settings(queues, false).await?;
        // Schedules go first because they create jobs.
        self.move_schedules(queues, current).await?;
        let is_complete = self.move_jobs(queues).await?;
        // Jobs of an interrupted move may still exist on both sides until all of them have been checked.
        if is_complete || !is_resumed {
            self.restore_pause_states(&current.queues).await?;
            Journal::remove(&self.broker.data_file())?;
            *journal = None;
        }
        Ok(is_complete)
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

    pub(super) fn report_pause_collisions(&mut self, states: &[PauseState]) {
        for state in states.iter().filter(|state| state.paused_here && !state.stays_paused_on_server()) {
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

    /// Builds the error for a move that ended early: the cause, what to do, and what was moved until then.
    fn stopped(&self, cause: &str, journal: Option<&Journal>) -> Error {
        let advice = match journal {
            Some(journal) => format!(
                "To finish, repeat the move. Until then, leave {} paused on both sides, or jobs may run twice.",
                journal.describe_queues()
            ),
            None => "To move the rest, repeat the move.".to_owned(),
        };
        Error::Move(format!("{cause} No job is lost. {advice}\n{}", self.report.result(self.server.title())))
    }
}
