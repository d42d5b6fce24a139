//! Keeps jobs local whose deduplication keys are held on the server.

use super::Mover;
use super::outgoing::{self, JobRef};
use super::plan::PlannedJob;
use super::report::Problem;
use super::server::{KeyOwner, MAX_REQUESTS};
use crate::Error;
use onceover_backend_bunqueue::unfinished_jobs;
use onceover_engine::model::ids::Generation;
use serde_json::json;
use std::collections::HashSet;
use std::sync::Arc;

impl Mover {
    /// Returns the jobs whose keys are free, and reports the others. Ends early if the move is canceled.
    pub(super) async fn with_free_keys(&mut self, jobs: Vec<JobRef>) -> Result<Vec<JobRef>, Error> {
        let request =
            |job: &JobRef| json!({ "cmd": "GetDeduplicationJobId", "queue": job.queue, "deduplicationId": job.key });
        let responses = self.server.require(jobs.iter().map(request).collect()).await?;
        let owners: Vec<Option<&str>> = responses.iter().map(|response| response["data"]["jobId"].as_str()).collect();
        let owner_ids: Vec<&str> = owners.iter().flatten().copied().collect();
        // A key whose job no longer exists blocks nothing. On PostgreSQL, `key_owner` reads that job anyway.
        let exists = if self.server.is_postgres {
            vec![true; owner_ids.len()]
        } else {
            self.inventory.has_ids(&mut self.server, &owner_ids).await?
        };
        let mut exists = exists.into_iter();
        let mut free = Vec::new();
        for (job, owner) in jobs.into_iter().zip(owners) {
            let Some(reported) = owner.filter(|_| exists.next() == Some(true)) else {
                free.push(job);
                continue;
            };
            if self.progress.is_canceled() {
                break;
            }
            let key = job.key.as_deref().unwrap_or_default();
            match self.server.key_owner(&job.queue, key, reported).await? {
                KeyOwner::None => free.push(job),
                KeyOwner::Job(owner) => self.report.skip_job_with_key(&job, &owner),
                KeyOwner::Unknown => {
                    let detail = "repeat the move when that queue is shorter, or let the job run locally";
                    self.report.skip_job(Problem::KeyUnchecked, &job, detail);
                }
            }
        }
        Ok(free)
    }

    /// Drops the planned jobs whose keys have been taken since the preview, if sending them could delete the owner's deferred add.
    ///
    /// The queue must be paused on the server. Only an active job gains a deferred add, so a later owner cannot have one.
    pub(super) async fn recheck_keys(&mut self, queue: &Arc<str>, planned: &mut Vec<PlannedJob>) -> Result<(), Error> {
        if !self.server.can_any_add_delete_deferred_add {
            return Ok(());
        }
        let counts = self.server.require(vec![json!({ "cmd": "GetJobCounts", "queue": queue })]).await?;
        if unfinished_jobs(&counts[0]["counts"]) == 0 {
            return Ok(());
        }
        let unsent: Vec<Generation> =
            planned.iter().filter(|job| !job.is_on_server).map(|job| job.generation).collect();
        let mut kept = HashSet::new();
        for generations in unsent.chunks(MAX_REQUESTS) {
            if self.progress.is_canceled() {
                return Ok(());
            }
            let generations = generations.to_vec();
            let with_key = self.broker.view(move |core| {
                let jobs = generations.into_iter().filter_map(|job| core.engine.job_by_generation(job));
                jobs.filter_map(|job| outgoing::job_ref(core, job)).filter(|job| job.key.is_some()).collect::<Vec<_>>()
            });
            let with_key = with_key.await?;
            kept.extend(with_key.iter().map(|job| job.generation));
            for job in self.with_free_keys(with_key).await? {
                kept.remove(&job.generation);
            }
        }
        planned.retain(|job| !kept.contains(&job.generation));
        self.progress.advance(kept.len() as u64);
        Ok(())
    }
}
