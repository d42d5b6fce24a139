//! Reads how long a queue's jobs have been waiting or running. A broker makes delayed jobs ready itself, so they are never overdue.

use crate::job_list::{PAGE_ROWS_MAX, request};
use crate::{Client, parse};
use onceover_backend::budget::PageSize;
use onceover_backend::{COMPLETED_SAMPLES, sort_in_broker_order};
use onceover_backend::{Error, ErrorKind, JobState, Progress, Queue, SampledJob, SampledState, Timing};
use serde_json::{Value, json};

/// The pages of retried jobs that are searched for the last run.
const RETRY_PAGES_MAX: usize = 5;

impl Client {
    /// Downloads the first job of each list that is not empty.
    pub(crate) async fn timing(&self, queue: &Queue) -> Result<Timing, Error> {
        match self.read_timing(queue).await {
            Err(error)
                if matches!(
                    error.kind,
                    ErrorKind::Forbidden | ErrorKind::TooLarge | ErrorKind::InvalidInput | ErrorKind::Other
                ) =>
            {
                Ok(Timing { is_incomplete: true, ..Timing::default() })
            }
            timing => timing,
        }
    }

    async fn read_timing(&self, queue: &Queue) -> Result<Timing, Error> {
        let name = &queue.name.name;
        let mut jobs = Vec::new();
        for state in [JobState::Active, JobState::Prioritized, JobState::Waiting] {
            if queue.count(state) > 0 {
                jobs.extend(self.sample(request(name, state, 0, 1)).await?);
            }
        }
        let mut timing = Timing::default();
        if queue.waiting() > 0 {
            self.sample_order(queue, &mut jobs).await?;
        }
        timing.record(&jobs);
        let has_retry = jobs.iter().any(|job| job.state == SampledState::Waiting && job.started_at.is_some());
        if has_retry && queue.workers.unwrap_or(0) == 0 && queue.count(JobState::Active) == 0 {
            for state in [JobState::Prioritized, JobState::Waiting] {
                if queue.count(state) > 1 {
                    timing.busy_until = timing.busy_until.max(self.last_return(name, state).await?);
                }
            }
        }
        if queue.waiting() > 0 {
            for outcome in ["completed", "failed"] {
                let request = json!({ "cmd": "Metrics", "queue": name, "type": outcome, "start": 0, "end": 0 });
                // Older servers have no metrics for a queue, which can only make it look worse than it is.
                let response = self.connection.try_query(request).await?.unwrap_or_default();
                timing.moved_at =
                    timing.moved_at.max(parse::timestamp(&response["data"]["meta"]["prevTS"]).filter(|at| *at > 0));
            }
        }
        timing.has_never_run = timing.moved_at.is_none() && jobs.iter().all(|job| job.started_at.is_none());
        Ok(timing)
    }

    /// Adds the jobs that show whether later jobs keep going first, and when the last one started, unless the jobs run in order.
    async fn sample_order(&self, queue: &Queue, jobs: &mut Vec<SampledJob>) -> Result<(), Error> {
        let is_requeued = |job: &SampledJob| job.state == SampledState::Waiting && job.started_at.is_some();
        if jobs.iter().all(|job| job.priority == 0 && !job.is_lifo && !is_requeued(job)) {
            return Ok(());
        }
        let name = &queue.name.name;
        for state in [JobState::Prioritized, JobState::Waiting] {
            if queue.count(state) > 1 {
                jobs.extend(self.sample(request(name, state, queue.count(state) - 1, 1)).await?);
            }
        }
        jobs.extend(self.sample(request(name, JobState::Completed, 0, COMPLETED_SAMPLES as u64)).await?);
        sort_in_broker_order(jobs);
        Ok(())
    }

    /// Returns when a worker last left a job of this list. The list is in add order, so that job follows the retries of older ones.
    async fn last_return(&self, queue: &str, state: JobState) -> Result<Option<i64>, Error> {
        let mut size = PageSize::new(PAGE_ROWS_MAX);
        let mut offset = 0;
        let mut returned_at = None;
        for _ in 0..RETRY_PAGES_MAX {
            let page = self.connection.query_page(&mut size, |limit: u64| request(queue, state, offset, limit)).await?;
            let jobs = page.response["jobs"].as_array().into_iter().flatten();
            let Some(latest) = jobs.filter_map(|job| sampled_job(job)?.returned_at).max() else { break };
            returned_at = returned_at.max(Some(latest));
            offset += page.limit;
        }
        Ok(returned_at)
    }

    async fn sample(&self, request: Value) -> Result<Vec<SampledJob>, Error> {
        let response = self.connection.query(request).await?;
        Ok(response["jobs"].as_array().into_iter().flatten().filter_map(sampled_job).collect())
    }
}

fn sampled_job(job: &Value) -> Option<SampledJob> {
    let time = |field| parse::timestamp(&job[field]);
    let mut ready_at = time("runAt")?;
    let timeline = job["timeline"].as_array().map(Vec::as_slice).unwrap_or_default();
    let step_time = |step: &Value| parse::timestamp(&step["timestamp"]);
    let starts = || timeline.iter().filter(|step| step["state"] == "active").filter_map(step_time);
    let last_run = timeline.windows(2).rfind(|steps| steps[0]["state"] == "active");
    // A job becomes ready again when its last child completes, or its worker disconnects.
    for step in timeline.iter().skip(1) {
        if step["state"] == "waiting" || step["state"] == "prioritized" {
            ready_at = ready_at.max(step_time(step).unwrap_or(ready_at));
        }
    }
    Some(SampledJob {
        id: job["id"].as_str().map_or_else(|| job["id"].to_string(), str::to_owned),
        state: match job["state"].as_str() {
            Some("active") => SampledState::Active,
            Some("completed") => SampledState::Finished,
            _ => SampledState::Waiting,
        },
        added_at: time("createdAt")?,
        ready_at,
        started_at: time("startedAt").or_else(|| starts().next_back()),
        tried_since: starts().next(),
        // A disconnect adds no step, but sets the heartbeat.
        returned_at: last_run.and_then(|steps| step_time(&steps[1])).max(starts().next().and(time("lastHeartbeat"))),
        stalls: job["stallCount"].as_u64().unwrap_or(0),
        priority: job["priority"].as_i64().unwrap_or(0),
        is_lifo: job["lifo"] == true,
        progress: if job["progress"].as_f64() > Some(0.0) { Progress::Untimed } else { Progress::None },
    })
}
