//! Works out what a move would do, without changing either side.

use super::journal::Journal;
use super::outgoing::{self, JobRef};
use super::plan::PlannedJob;
use super::report::Problem;
use super::server::MAX_REQUESTS;
use super::survey::Survey;
use super::{LocalQueue, Mover, queues};
use crate::Error;
use crate::plural::counted;
use onceover_engine::model::ids::{Generation, JobId};
use std::sync::Arc;

/// No command of bunqueue reveals whether it has a data path.
const MEMORY_WARNING: &str = "Warning: a bunqueue server without a data path keeps jobs only in memory and loses them when it restarts. \
    Onceover cannot detect this. Check that the server has BUNQUEUE_DATA_PATH or BUNQUEUE_POSTGRES_URL set.";

impl Mover {
    /// Fills in the targets, and returns the text of the preview.
    pub(super) async fn preview(
        &mut self,
        queues: &[LocalQueue],
        mut interrupted: Option<Journal>,
    ) -> Result<String, Error> {
        let survey =
            self.survey(Survey::of_everything(queues.iter().map(|queue| queue.name.clone()).collect())).await?;
        let mut notes = survey.notes(self.server.is_postgres);
        (self.report, self.targets.seen_jobs) = (survey.report, survey.seen);
        if let Some(journal) = &interrupted {
            notes.extend(self.check_pauses(journal).await?);
            self.targets.interrupted = journal.queue_names();
            self.report_sent_jobs(survey.kept, &journal.queue_names()).await?;
        }
        for round in queues::rounds(queues, interrupted.as_ref()) {
            self.check_canceled()?;
            let journal = match interrupted.take() {
                Some(journal) => {
                    notes.insert(
                        0,
                        format!("The interrupted move of {} will be finished first.", journal.describe_queues()),
                    );
                    journal
                }
                None => self.new_journal(&round).await?,
            };
            let paused = journal.queues.iter().filter(|state| state.paused_here);
            self.targets.paused.extend(paused.map(|state| Arc::clone(&state.queue)));
            self.report_pause_collisions(&journal.queues);
            self.copy_settings(&round, true).await?;
            self.preview_schedules(&round, &journal).await?;
        }
        for jobs in Vec::from_iter(survey.jobs).chunks(MAX_REQUESTS) {
            self.check_canceled()?;
            self.preview_jobs(jobs.to_vec()).await?;
        }
        self.check_canceled()?;
        let with_ttl = counted(&[(self.report.keys_with_ttl, "key with a TTL")]);
        notes.extend(with_ttl.map(|keys| format!("{keys} will be released early if the job finishes first.")));
        let with_history = counted(&[(self.report.with_history, "job with an earlier attempt")]);
        notes.extend(
            with_history.map(|jobs| format!("{jobs} will move without the errors and progress of that attempt.")),
        );
        if !self.server.is_postgres {
            notes.push(MEMORY_WARNING.to_owned());
        }
        Ok(format!("{}\n{}", self.report.preview(self.server.title(), queues.len() as u64), notes.join("\n")))
    }

    /// Reports the `kept` jobs that an interrupted move of these queues may have sent while they could still move.
    async fn report_sent_jobs(&mut self, mut kept: Vec<(String, Arc<str>)>, queues: &[Arc<str>]) -> Result<(), Error> {
        kept.retain(|(_, queue)| queues.contains(queue));
        for jobs in kept.chunks(MAX_REQUESTS) {
            self.check_canceled()?;
            let ids: Vec<&str> = jobs.iter().map(|(id, _)| &**id).collect();
            let taken = self.inventory.has_ids(&mut self.server, &ids).await?;
            for ((id, queue), _) in jobs.iter().zip(taken).filter(|(_, is_taken)| *is_taken) {
                self.report.skip_id(Problem::OnBothSides, id, queue, "");
            }
        }
        Ok(())
    }

    fn check_canceled(&self) -> Result<(), Error> {
        match self.progress.is_canceled() {
            true => Err(Error::Move("The move was canceled. Nothing was changed.".into())),
            false => Ok(()),
        }
    }

    async fn preview_jobs(&mut self, jobs: Vec<Generation>) -> Result<(), Error> {
        let found = self.broker.view(move |core| {
            let find = |job| core.engine.job_by_generation(job).and_then(|job| outgoing::job_ref(core, job)).ok_or(job);
            jobs.into_iter().map(find).collect::<Vec<_>>()
        });
        let mut jobs = Vec::new();
        for job in found.await? {
            match job {
                Ok(job) => jobs.push(job),
                // It has changed since the survey, so the preview does not show it.
                Err(generation) => drop(self.targets.seen_jobs.remove(&generation)),
            }
        }
        let ids: Vec<&str> = jobs.iter().map(|job| &*job.id).collect();
        let taken = self.inventory.has_ids(&mut self.server, &ids).await?;
        let mut with_key = Vec::new();
        for (job, is_taken) in jobs.into_iter().zip(taken) {
            if is_taken {
                self.check_canceled()?;
                let (generation, version) = (job.generation, job.version);
                if let Some(encoded) =
                    self.broker.view(move |core| outgoing::encode(core, generation, version)).await??
                    && self.is_already_stored(&encoded).await?
                {
                    self.plan_job(&job, true);
                }
            } else if job.key.as_ref().is_some_and(|key| self.inventory.may_have_key(&job.queue, key)) {
                with_key.push(job);
            } else {
                self.plan_job(&job, false);
            }
        }
        for job in self.with_free_keys(with_key).await? {
            self.plan_job(&job, false);
        }
        Ok(())
    }

    fn plan_job(&mut self, job: &JobRef, is_on_server: bool) {
        self.report.count_job(job);
        let (generation, id, version) = (job.generation, JobId::parse(&job.id), job.version);
        let planned = PlannedJob { generation, id, version, is_on_server };
        self.targets.jobs.entry(Arc::clone(&job.queue)).or_default().push(planned);
    }
}
