//! Finds the completed jobs of a cleanup that a failed job needs for its retry. bunqueue's `Clean` cannot be told to skip a job. It keeps
//! the dependencies of unfinished jobs, but only on PostgreSQL does that include retried ones. An Onceover broker keeps their results.

use super::numbers;
use super::postgres::{self, Retried};
use crate::job_list::has_jobs;
use crate::job_search::JobSearch;
use crate::old_jobs::aged_from;
use crate::{Client, ServerKind};
use onceover_backend::JobState::{Active, Delayed, Failed, Prioritized, Waiting};
use onceover_backend::{Consequence, Error, Job, JobState, SearchBudget, Target};
use serde_json::Value;
use std::collections::HashMap;

const RETRIED_STATES: [JobState; 4] = [Waiting, Prioritized, Delayed, Active];

/// Implements [`Writer::note_failed_dependents`](onceover_backend::Writer::note_failed_dependents).
pub async fn note(client: &Client, targets: &mut [Target<Job>], budget: SearchBudget) -> Result<(), Error> {
    if client.kind() != ServerKind::Bunqueue {
        return Ok(());
    }
    // Only PostgreSQL checks a retried job's dependencies again. Otherwise only a child matters, for its result.
    let is_postgres = postgres::is_in_use(client).await?;
    let candidates = targets.iter().map(|target| &target.job).filter(|job| is_postgres || job.links.is_tied);
    let Some(newest) = candidates.clone().map(aged_from).max() else { return Ok(()) };
    let dependents = candidates.map(|job| (job.id.clone(), None)).collect();
    let mut search = Search { client, is_postgres, budget, dependents };
    let searched = search.read_queues(newest).await;
    search.budget.tolerate(searched)?;
    for target in targets {
        target.consequences.extend(search.consequence(&target.job.id));
    }
    Ok(())
}

struct Search<'a> {
    client: &'a Client,
    is_postgres: bool,
    budget: SearchBudget,
    /// Has each candidate's ID, with the ID of a job that needs it once one is found.
    dependents: HashMap<String, Option<String>>,
}

impl Search<'_> {
    /// `newest` is the time at which the last candidate completed.
    async fn read_queues(&mut self, newest: i64) -> Result<(), Error> {
        let queues = self.client.queue_names(None).await?;
        let counts = self.client.job_counts_of_all(&queues).await?;
        for (queue, counts) in queues.iter().zip(&counts) {
            if has_jobs(counts, Failed) {
                self.read_failed(&queue.name).await?;
            }
        }
        for (queue, counts) in queues.iter().zip(&counts) {
            if !self.is_postgres && RETRIED_STATES.into_iter().any(|state| has_jobs(counts, state)) {
                self.read_retried(&queue.name, newest).await?;
            }
        }
        Ok(())
    }

    async fn read_failed(&mut self, queue: &str) -> Result<(), Error> {
        let mut list = JobSearch::new(self.client, queue, &[Failed]);
        while let Some(jobs) = self.next_page(&mut list).await? {
            for job in &jobs {
                self.record(job);
            }
        }
        Ok(())
    }

    /// A parent is added before its children complete, so jobs that were added after `until` are not read.
    async fn read_retried(&mut self, queue: &str, until: i64) -> Result<(), Error> {
        let mut list = JobSearch::new(self.client, queue, &RETRIED_STATES).oldest_first();
        while let Some(jobs) = self.next_page(&mut list).await? {
            for job in &jobs {
                if job["createdAt"].as_f64() > Some(until as f64) {
                    return Ok(());
                }
                if Retried::of(job) == Retried::Yes {
                    self.record(job);
                }
            }
        }
        Ok(())
    }

    /// Returns `None` at the end of the list or the budget.
    async fn next_page(&mut self, list: &mut JobSearch<'_>) -> Result<Option<Vec<Value>>, Error> {
        if list.cursor.is_at_end() || !self.budget.may_read() {
            return Ok(None);
        }
        let page = list.next().await?;
        self.budget.spend(page.new_jobs, page.bytes);
        self.budget.record_gaps(&list.cursor);
        Ok(Some(page.jobs))
    }

    fn record(&mut self, job: &Value) {
        let field = if self.is_postgres { "dependsOn" } else { "childrenIds" };
        for id in job[field].as_array().into_iter().flatten().filter_map(numbers::to_text) {
            if let Some(dependent) = self.dependents.get_mut(&id) {
                *dependent = numbers::to_text(&job["id"]);
            }
        }
    }

    fn consequence(&self, id: &str) -> Option<Consequence> {
        match self.dependents.get(id)?.clone() {
            Some(dependent) if self.is_postgres => Some(Consequence::BlocksRetry { dependent }),
            Some(parent) => Some(Consequence::DeletesResult { parent }),
            None => Some(Consequence::UncheckedFailedJobs { reason: self.budget.gap()?.to_owned() }),
        }
    }
}
