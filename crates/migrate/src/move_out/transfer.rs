//! Moves jobs in batches: check their IDs, send them, read them back, and only then remove them locally.

use super::outgoing::{self, Batch, Comparison, JobRef, OutgoingJob};
use super::read_back::ReadBack;
use super::report::Problem;
use super::{Mover, rejected_locally};
use crate::Error;
use onceover_engine::api::rejection::Rejection;
use onceover_wire::encode::command::push_batch;
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::sync::Arc;

impl Mover {
    /// Moves the planned jobs of queues that are paused on both sides. Returns false if it stopped early because the move
    /// was canceled.
    pub(super) async fn move_jobs(&mut self, queues: &[Arc<str>]) -> Result<bool, Error> {
        let mut planned = Vec::new();
        for queue in queues {
            let Some(mut jobs) = self.targets.jobs.remove(queue) else { continue };
            self.recheck_keys(queue, &mut jobs).await?;
            if self.progress.is_canceled() {
                return Ok(false);
            }
            planned.extend(jobs.into_iter().map(|job| (Arc::clone(queue), job)));
        }
        planned.sort_by_key(|(_, job)| job.generation);
        let (mut remaining, mut read_back) = (VecDeque::from(planned), ReadBack::default());
        while !remaining.is_empty() && !self.progress.is_canceled() {
            let before = remaining.len();
            let batch;
            (batch, remaining) =
                self.broker.view(move |core| (outgoing::next_batch(core, &mut remaining), remaining)).await?;
            let Batch { jobs: mut batch, changed } = batch?;
            for (queue, job) in changed {
                let problem = if job.is_on_server { Problem::OnBothSides } else { Problem::ChangedAfterPreview };
                self.report.skip_id(problem, &job.id.to_string(), &queue, "");
            }
            batch.sort_by(|a, b| a.local.queue.cmp(&b.local.queue));
            if !self.move_batch(&batch, &mut read_back).await? {
                return Ok(false);
            }
            self.progress.advance((before - remaining.len()) as u64);
        }
        Ok(remaining.is_empty())
    }

    /// Returns false if the move was canceled before all jobs with taken IDs were compared.
    async fn move_batch(&mut self, batch: &[OutgoingJob], read_back: &mut ReadBack) -> Result<bool, Error> {
        // Adding a job replaces a completed job or a dead letter with the same ID, so a taken ID is never sent.
        let ids: Vec<&str> = batch.iter().map(|job| &*job.local.id).collect();
        let taken = self.inventory.has_ids(&mut self.server, &ids).await?;
        let with_taken_id = |wanted| batch.iter().zip(&taken).filter(move |(_, taken)| **taken == wanted);
        let new: Vec<&OutgoingJob> = with_taken_id(false).map(|(job, _)| job).collect();
        let existing: Vec<&OutgoingJob> = with_taken_id(true).map(|(job, _)| job).collect();

        let accepted = self.push(&new).await?;
        self.inventory.count_pushed(accepted.len());
        let records = read_back.read(&mut self.server, &self.inventory, &accepted).await?;
        let (mut stored, mut unwanted) = (Vec::new(), Vec::new());
        for job in accepted {
            match records.get(&job.local.id).map(|record| (job.compare(record), record)) {
                Some((Comparison::Identical, _)) => stored.push(job),
                Some((Comparison::Altered, _)) => unwanted.push((job, Problem::Altered)),
                Some((Comparison::Unrelated, record)) => self.report_taken_id(&job.local, record),
                None => self.report.skip_job(Problem::NotStored, &job.local, ""),
            }
        }
        unwanted.extend(self.remove_locally(&stored).await?.into_iter().map(|job| (job, Problem::Changed)));
        self.withdraw(&unwanted).await?;

        let mut already_stored = Vec::new();
        for job in existing {
            if self.progress.is_canceled() {
                return Ok(false);
            }
            if self.is_already_stored(job).await? {
                already_stored.push(job);
            }
        }
        for job in self.remove_locally(&already_stored).await? {
            self.report.skip_job(Problem::OnBothSides, &job.local, "");
        }
        Ok(true)
    }

    /// Returns whether the server's job with this ID is this very job, as after an interrupted move. Reports a collision otherwise.
    pub(super) async fn is_already_stored(&mut self, job: &OutgoingJob) -> Result<bool, Error> {
        match self.fetch(job).await? {
            Some(record) if job.compare(&record) == Comparison::Identical => return Ok(true),
            Some(record)
                if job.compare(&record) == Comparison::Altered
                    && self.targets.interrupted.contains(&job.local.queue) =>
            {
                self.report.skip_job(Problem::OnBothSides, &job.local, "");
            }
            Some(record) => self.report_taken_id(&job.local, &record),
            None => self.report.skip_job(Problem::IdTaken, &job.local, "the server's job has just been removed"),
        }
        Ok(false)
    }

    /// Reads one job in a round trip of its own, because its size is unknown.
    async fn fetch(&mut self, job: &OutgoingJob) -> Result<Option<Value>, Error> {
        Ok(self.server.look_up(vec![json!({ "cmd": "GetJob", "id": job.local.id })], "job").await?.pop().flatten())
    }

    fn report_taken_id(&mut self, job: &JobRef, record: &Value) {
        let (state, queue) = (record["state"].as_str().unwrap_or("unknown"), &record["queue"]);
        self.report.skip_job(Problem::IdTaken, job, &format!("the server's job is in queue {queue} ({state})"));
    }

    /// Sends jobs that are sorted by queue, and returns those that the server accepted, sorted the same way. Reports the others.
    async fn push<'a>(&mut self, jobs: &[&'a OutgoingJob]) -> Result<Vec<&'a OutgoingJob>, Error> {
        let request = |jobs: &[&OutgoingJob]| push_batch(&jobs[0].local.queue, jobs.iter().map(|job| &job.entry[..]));
        let parts: Vec<&[&OutgoingJob]> = jobs.chunk_by(|a, b| a.local.queue == b.local.queue).collect();
        let requests: Vec<_> = parts.iter().map(|part| request(part)).collect();
        let responses = self.server.send_encoded(&requests).await?;
        let mut pending: VecDeque<_> = parts.into_iter().zip(responses.into_iter().map(Some)).collect();
        let mut accepted = Vec::new();
        while let Some((part, response)) = pending.pop_front() {
            let response = match response {
                Some(response) => response,
                None => self.server.send_encoded(&[request(part)]).await?.remove(0),
            };
            match (response, part) {
                (Ok(response), _) => {
                    for (index, job) in part.iter().enumerate() {
                        match response["ids"][index].as_str() {
                            Some(owner) if owner != job.local.id => self.report.skip_job_with_key(&job.local, owner),
                            _ => accepted.push(*job),
                        }
                    }
                }
                // A request can fail after the job was stored.
                (Err(_), [job]) if self.fetch(job).await?.is_some() => accepted.push(*job),
                (Err(reason), [job]) => {
                    self.report.skip_job(Problem::Refused, &job.local, reason.trim_start_matches("jobs[0]: "));
                }
                // One refused job fails the whole request. Halving finds it and keeps the order of the others.
                (Err(_), _) => {
                    let (first, second) = part.split_at(part.len() / 2);
                    pending.push_front((second, None));
                    pending.push_front((first, None));
                }
            }
        }
        Ok(accepted)
    }

    /// Removes jobs that the server has stored and counts them as moved. Returns those that have changed or gone in the meantime.
    async fn remove_locally<'a>(&mut self, jobs: &[&'a OutgoingJob]) -> Result<Vec<&'a OutgoingJob>, Error> {
        let rejections = self.apply(jobs.iter().map(|job| job.removal.clone()).collect()).await?;
        let (mut changed, mut error) = (Vec::new(), None);
        for (job, rejection) in jobs.iter().zip(rejections) {
            match rejection {
                None => self.report.count_job(&job.local),
                Some(Rejection::CannotCancel) => changed.push(*job),
                Some(other) => error = Some(rejected_locally(&other)),
            }
        }
        error.map_or(Ok(changed), Err)
    }

    /// Removes copies that this batch has just added but that must not run.
    async fn withdraw(&mut self, jobs: &[(&OutgoingJob, Problem)]) -> Result<(), Error> {
        let requests = jobs.iter().map(|(job, _)| json!({ "cmd": "Cancel", "id": job.local.id })).collect();
        for ((job, problem), response) in jobs.iter().zip(self.server.send(requests).await?) {
            self.report.skip_job(if response.is_ok() { *problem } else { Problem::OnBothSides }, &job.local, "");
        }
        Ok(())
    }
}
