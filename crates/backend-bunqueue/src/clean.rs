//! Lists and removes a queue's old jobs.

use crate::{Client, JobList};
use onceover_backend::{
    CleanBatch, Cleaned, Cleanup, Content, Error, Job, JobChange, JobState, Omission, Page, Pages, QueueName,
    async_trait,
};
use serde_json::json;

/// One more than a plan takes, so that it can tell that there are more.
const KEPT_ROWS: usize = Cleanup::PLAN_JOBS_MAX + 1;

impl Client {
    pub fn old_jobs(&self, queue: &QueueName, cleanup: Cleanup) -> Box<dyn Pages<Job>> {
        let list = Some(JobList::new(self.clone(), queue.name.clone(), cleanup.state, false));
        Box::new(OldJobs { list, cleanup, oldest: Vec::new(), scanned: 0, has_more: false })
    }

    pub async fn clean(&self, batch: CleanBatch<'_>) -> Result<Cleaned, Error> {
        if batch.state != JobState::Completed {
            return Ok(Cleaned::of_outcomes(&self.change_jobs(batch.jobs, JobChange::Remove).await?));
        }
        // No command removes one completed job. `Clean` takes the oldest first, and the server's own clock says when a job
        // completed, so the jobs up to the newest planned one are exactly the planned ones that remain.
        let Some(newest) = batch.jobs.iter().map(age_order).max() else { return Ok(Cleaned::default()) };
        let (limit, grace) = (batch.jobs.len() as u64, self.now().await?.saturating_sub(newest).max(0));
        let command =
            json!({ "cmd": "Clean", "queue": batch.queue.name, "state": "completed", "grace": grace, "limit": limit });
        let response = self.connection.execute_now(command).await??;
        response["ids"].as_array().into_iter().flatten().filter_map(|id| id.as_str()).for_each(|id| self.evict(id));
        let removed = response["count"].as_u64().unwrap_or(0);
        Ok(Cleaned { removed, skipped: limit.saturating_sub(removed), ..Cleaned::default() })
    }
}

fn age_order(job: &Job) -> i64 {
    job.finished_at.filter(|_| !job.state.is_unfinished()).or(job.added_at).unwrap_or_default()
}

/// The protocol lists jobs by the time of their add, so the oldest are known only at the end of the list.
struct OldJobs {
    /// `None` once the jobs have been returned.
    list: Option<JobList>,
    cleanup: Cleanup,
    oldest: Vec<Job>,
    scanned: u64,
    has_more: bool,
}

#[async_trait]
impl Pages<Job> for OldJobs {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        let Some(list) = &mut self.list else { return Ok(None) };
        let (rows, is_at_end) = (list.next().await?, list.is_at_end());
        self.scanned += rows.len() as u64;
        let old = rows.into_iter().map(|row| row.job).filter(|job| self.cleanup.selects(job));
        self.oldest.extend(old.map(|job| Job {
            name: String::new(),
            error: None,
            data: Content::not_loaded(None),
            ..job
        }));
        if is_at_end || self.oldest.len() > KEPT_ROWS + KEPT_ROWS / 4 {
            self.oldest.sort_by_key(|job| (age_order(job), job.added_at));
            self.has_more |= self.oldest.len() > KEPT_ROWS;
            self.oldest.truncate(KEPT_ROWS);
        }
        let rows = self.list.take_if(|_| is_at_end).map(|_| std::mem::take(&mut self.oldest)).unwrap_or_default();
        Ok(Some(Page { rows, scanned: self.scanned, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.has_more.then_some(Omission::RowLimit(KEPT_ROWS as u64)).into_iter().collect()
    }
}
