//! Dead letters in the naive model: settings, automatic retries and expiration (docs/protocol.md, "Dead letters").

use crate::coverage::cover;
use crate::naive::{Generation, Job, Model, Response, State};
use onceover_engine::api::command::DlqPatch;

const WEEK: i64 = 604_800_000;
const HOUR: i64 = 3_600_000;

impl Model {
    fn set_of(&self, job: &Job) -> DlqPatch {
        self.dlq[usize::from(job.spec.step.queue)]
    }

    /// Returns whether the queue's settings still allow an automatic retry of this dead letter.
    pub fn should_retry(&self, job: &Job) -> bool {
        let set = self.set_of(job);
        set.auto_retry == Some(true) && job.retried < set.max_auto_retries.unwrap_or(3)
    }

    /// Sets the retry and expiration times of a job that has failed permanently.
    pub fn set_dead_letter_times(&mut self, at: Generation) {
        let job = &self.jobs[at];
        let set = self.set_of(job);
        let first = set.auto_retry_interval.map_or(HOUR, |interval| interval.0);
        let retry_at = self.should_retry(job).then(|| self.now + first * (1 << job.retried));
        let age = set.max_age.map_or(Some(WEEK), |age| age.map(|age| age.0));
        let gone_at = age.map(|age| self.now + age);
        let job = &mut self.jobs[at];
        (job.retry_at, job.expires_at) = (retry_at, gone_at);
    }

    /// Runs an automatic retry. The retry counts even if another unfinished job owns the key.
    pub fn auto_retry(&mut self, at: Generation) {
        let retried = self.jobs[at].retried + 1;
        let comes_back = self.retry(at);
        cover("dead letter", if comes_back { "retried by itself" } else { "cannot come back" });
        self.jobs[at].retried = retried;
        if !comes_back {
            let gone_at = self.jobs[at].expires_at;
            self.set_dead_letter_times(at);
            self.jobs[at].expires_at = gone_at;
        }
    }

    /// Removes a finished job. A key with a TTL stays held.
    pub fn forget(&mut self, at: Generation) {
        self.jobs[at].state = State::Gone;
        if self.entries.iter().any(|entry| entry.owner == at && entry.expires_at > Some(self.now)) {
            cover("evicted", "window stays");
        }
    }

    /// Handles SetDlqConfig.
    pub fn set_dlq(&mut self, queue: u8, patch: DlqPatch) -> Response {
        let set = &mut self.dlq[usize::from(queue)];
        *set = DlqPatch {
            auto_retry: patch.auto_retry.or(set.auto_retry),
            auto_retry_interval: patch.auto_retry_interval.or(set.auto_retry_interval),
            max_auto_retries: patch.max_auto_retries.or(set.max_auto_retries),
            max_age: patch.max_age.or(set.max_age),
            max_entries: patch.max_entries.or(set.max_entries),
        };
        self.evict_dead(queue);
        Response::Ok
    }

    /// Removes the oldest dead letters above the queue's limit.
    pub fn evict_dead(&mut self, queue: u8) {
        let max = self.dlq[usize::from(queue)].max_entries.map_or(self.retain, |max| max as usize);
        let dead = |at: &Generation| self.jobs[*at].spec.step.queue == queue && self.jobs[*at].state == State::Failed;
        let mut dead: Vec<Generation> = (0..self.jobs.len()).filter(dead).collect();
        dead.sort_by_key(|at| (self.jobs[*at].finished_at, *at));
        for at in dead.iter().take(dead.len().saturating_sub(max)) {
            cover("dead letter", "evicted");
            self.forget(*at);
        }
    }
}
