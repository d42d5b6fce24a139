//! Lists a queue's old jobs in the order in which the server cleans them.

use crate::{Client, JobList, Row, ServerKind};
use onceover_backend::{Cleanup, Content, Error, Job, JobState, Omission, Page, Pages, QueueName, async_trait};

/// One more than a plan takes, so that it can tell that there are more.
const KEPT_ROWS: usize = Cleanup::PLAN_JOBS_MAX + 1;

impl Client {
    pub fn old_jobs(&self, queue: &QueueName, cleanup: Cleanup) -> Box<dyn Pages<Job>> {
        let scan = JobList::for_change(self.clone(), queue.name.clone(), cleanup.state);
        Box::new(OldJobs {
            client: self.clone(),
            scan,
            cleanup,
            oldest: Vec::new(),
            scanned: 0,
            has_more: false,
            has_unknown_ages: false,
        })
    }
}

/// Returns the time from which a job's age is counted. A job whose time of failure is unknown counts as the newest.
pub fn aged_from(job: &Job) -> i64 {
    if job.state == JobState::Failed {
        return job.finished_at.unwrap_or(i64::MAX);
    }
    job.finished_at.filter(|_| !job.state.is_unfinished()).or(job.added_at).unwrap_or_default()
}

/// The protocol lists jobs by the time of their add, so the oldest are known only at the end of the list.
struct OldJobs {
    client: Client,
    scan: JobList,
    cleanup: Cleanup,
    oldest: Vec<Job>,
    scanned: u64,
    has_more: bool,
    /// Whether a job was left out because its time of failure is unknown.
    has_unknown_ages: bool,
}

impl OldJobs {
    /// Sorts the jobs and drops the newest ones. Jobs of the same age stay together.
    fn trim(&mut self) {
        match self.client.kind() {
            ServerKind::Bunqueue => self.oldest.sort_by(|a, b| (aged_from(a), &a.id).cmp(&(aged_from(b), &b.id))),
            ServerKind::Onceover => {
                // Finished jobs are listed newest first.
                if !self.cleanup.state.is_unfinished() {
                    self.oldest.reverse();
                }
                self.oldest.sort_by_key(|job| (aged_from(job), job.added_at));
            }
        }
        if self.oldest.len() > KEPT_ROWS {
            let newest = aged_from(&self.oldest[KEPT_ROWS - 1]);
            self.oldest.retain(|job| aged_from(job) <= newest);
            self.has_more = true;
        }
    }
}

#[async_trait]
impl Pages<Job> for OldJobs {
    async fn next(&mut self) -> Result<Option<Page<Job>>, Error> {
        if self.scan.is_at_end() {
            return Ok(None);
        }
        for Row { job, .. } in self.scan.next().await? {
            self.scanned += 1;
            if self.cleanup.has_age_limit && job.state == JobState::Failed && job.finished_at.is_none() {
                // A job that has just been retried or evicted has no dead letter either.
                if !self.has_unknown_ages {
                    self.has_unknown_ages = self.client.state(&job.id).await? == Some(JobState::Failed);
                }
            } else if self.cleanup.selects(&job) {
                self.oldest.push(Job {
                    name: String::new(),
                    error: None,
                    data: Content::not_loaded(job.data.bytes()),
                    ..job
                });
            }
        }
        // The server would remove a completed job that the plan has missed.
        if self.cleanup.state == JobState::Completed {
            self.scan.require_no_gaps()?;
        }
        if self.scan.is_at_end() || self.oldest.len() > KEPT_ROWS + KEPT_ROWS / 4 {
            self.trim();
        }
        let rows = if self.scan.is_at_end() { std::mem::take(&mut self.oldest) } else { Vec::new() };
        Ok(Some(Page { rows, scanned: self.scanned, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        let mut omissions = Vec::from_iter(self.scan.omission());
        if self.has_more {
            omissions.push(Omission::RowLimit(KEPT_ROWS as u64));
        }
        if self.has_unknown_ages {
            omissions.push(Omission::Unrecorded("The server did not report when some jobs failed.".to_owned()));
        }
        omissions
    }
}
