//! Works out what a move would do, without changing either side.

use super::journal::Journal;
use super::outgoing::{self, JobRef};
use super::server::MAX_REQUESTS;
use super::survey::Survey;
use super::{LocalQueue, Mover, queues};
use crate::Error;
use onceover_engine::model::ids::Generation;
use serde_json::json;

/// No command of bunqueue reveals whether it has a data path.
const MEMORY_WARNING: &str = "Warning: a bunqueue server without a data path keeps jobs only in memory and loses them when it restarts. \
    Onceover cannot detect this. Check that the server has BUNQUEUE_DATA_PATH or BUNQUEUE_POSTGRES_URL set.";

impl Mover {
    pub(super) async fn preview(
        &mut self,
        queues: Vec<LocalQueue>,
        mut interrupted: Option<Journal>,
    ) -> Result<String, Error> {
        let queue_count = queues.len() as u64;
        let survey =
            self.survey(Survey::of_everything(queues.iter().map(|queue| queue.name.clone()).collect())).await?;
        self.progress.advance(survey.jobs_in_flows());
        let mut notes = survey.notes();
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
            self.report_pause_collisions(&journal.queues);
            self.copy_settings(&round, true).await?;
            self.preview_schedules(&round, &journal.schedules).await?;
        }
        for jobs in Vec::from_iter(survey.jobs).chunks(MAX_REQUESTS) {
            self.check_canceled()?;
            self.preview_jobs(jobs.to_vec()).await?;
            self.progress.advance(jobs.len() as u64);
        }
        self.check_canceled()?;
        notes.push(MEMORY_WARNING.to_owned());
        Ok(format!("{}\n{}", self.report.preview(self.server.title(), queue_count), notes.join("\n")))
    }

    fn check_canceled(&self) -> Result<(), Error> {
        match self.progress.is_canceled() {
            true => Err(Error::Move("The move was canceled. Nothing was changed.".into())),
            false => Ok(()),
        }
    }

    async fn preview_jobs(&mut self, jobs: Vec<Generation>) -> Result<(), Error> {
        let jobs = self.broker.view(move |core| outgoing::refs(core, &jobs)).await?;
        let ids: Vec<&str> = jobs.iter().map(|job| &*job.id).collect();
        let taken = self.inventory.has_ids(&mut self.server, &ids).await?;
        let mut with_key = Vec::new();
        for (job, is_taken) in jobs.into_iter().zip(taken) {
            if is_taken {
                self.check_canceled()?;
                let generation = job.generation;
                if let Some(encoded) = self.broker.view(move |core| outgoing::encode(core, generation)).await??
                    && self.is_already_stored(&encoded).await?
                {
                    self.report.count_job(&job);
                }
            } else if job.key.as_ref().is_some_and(|key| self.inventory.may_have_key(&job.queue, key)) {
                with_key.push(job);
            } else {
                self.report.count_job(&job);
            }
        }
        self.preview_keys(with_key).await
    }

    async fn preview_keys(&mut self, jobs: Vec<JobRef>) -> Result<(), Error> {
        let request =
            |job: &JobRef| json!({ "cmd": "GetDeduplicationJobId", "queue": job.queue, "deduplicationId": job.key });
        let responses = self.server.require(jobs.iter().map(request).collect()).await?;
        let owners: Vec<Option<&str>> = responses.iter().map(|response| response["data"]["jobId"].as_str()).collect();
        // A key whose job no longer exists blocks nothing.
        let owner_ids: Vec<&str> = owners.iter().flatten().copied().collect();
        let mut exists = self.inventory.has_ids(&mut self.server, &owner_ids).await?.into_iter();
        for (job, owner) in jobs.iter().zip(owners) {
            match owner {
                Some(owner) if exists.next() == Some(true) => self.report.skip_job_with_key(job, owner),
                _ => self.report.count_job(job),
            }
        }
        Ok(())
    }
}
