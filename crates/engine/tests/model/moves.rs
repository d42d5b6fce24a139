//! Manual changes in the naive model: moving jobs, retrying them and releasing keys.

use crate::commands::RULE_KEY;
use crate::coverage::cover;
use crate::naive::{Generation, Id, Model, Rejection, Response, State};
use onceover_engine::model::job_state::JobState;

impl Model {
    fn state_text(&self, id: Id) -> &'static str {
        let shown = self.by_id(id).and_then(|at| self.jobs[at].shown(self.now));
        shown.map_or("unknown", JobState::as_str)
    }

    fn requeue(&mut self, at: Generation, run_at: i64) {
        let job = &mut self.jobs[at];
        job.state = State::Queued;
        job.delivery = None;
        job.run_at = run_at;
        self.touch(at);
    }

    pub fn promote(&mut self, id: Id) -> Response {
        let delayed = |at: &Generation| self.jobs[*at].shown(self.now) == Some(JobState::Delayed);
        match self.by_id(id).filter(delayed) {
            Some(at) => {
                self.jobs[at].run_at = self.now;
                self.touch(at);
                Response::Ok
            }
            None => Response::Rejected(Rejection::NotDelayed),
        }
    }

    /// Handles ChangePriority.
    pub fn priority(&mut self, id: Id, priority: i32) -> Response {
        match self.by_id(id).filter(|at| self.jobs[*at].state == State::Queued) {
            // A grouped job cannot have a negative priority.
            Some(at) if self.jobs[at].group().is_some() && priority < 0 => Response::Rejected(Rejection::Some),
            Some(at) => {
                self.jobs[at].priority = priority;
                self.touch(at);
                Response::Ok
            }
            None => Response::Rejected(Rejection::NotInQueue),
        }
    }

    /// Handles ChangeDelay.
    pub fn delay(&mut self, id: Id, token: Option<usize>, delay: i64) -> Response {
        let known = self.by_id(id).filter(|at| matches!(self.jobs[*at].state, State::Queued | State::Active));
        let Some(at) = known else { return Response::Rejected(Rejection::CannotChangeDelay) };
        if self.jobs[at].state == State::Active
            && let Err(reason) = self.check_token(at, token)
        {
            return Response::Rejected(reason);
        }
        self.requeue(at, self.now + delay);
        Response::Ok
    }

    pub fn move_to_delayed(&mut self, id: Id, token: Option<usize>, delay: i64) -> Response {
        let Some(at) = self.by_id(id) else { return Response::Rejected(Rejection::NotFound) };
        if !matches!(self.jobs[at].state, State::Queued | State::Active) {
            return Response::Rejected(Rejection::WrongState(self.state_text(id)));
        }
        self.delay(id, token, delay)
    }

    pub fn move_to_wait(&mut self, id: Id, token: Option<usize>) -> Response {
        let Some(at) = self.by_id(id) else { return Response::Rejected(Rejection::CannotMoveToWait("unknown")) };
        let state = self.jobs[at].state;
        match state {
            State::Active => {
                if let Err(reason) = self.check_token(at, token) {
                    return Response::Rejected(reason);
                }
                self.requeue(at, self.now);
                Response::Ok
            }
            State::Queued => {
                if self.jobs[at].run_at > self.now {
                    self.jobs[at].run_at = self.now;
                    self.touch(at);
                }
                Response::Ok
            }
            State::Failed if self.retry(at) => Response::Ok,
            State::Failed => Response::Rejected(Rejection::NotInDlq),
            State::Blocked | State::Completed | State::Gone => {
                Response::Rejected(Rejection::CannotMoveToWait(self.state_text(id)))
            }
        }
    }

    pub fn move_to_waiting_children(&mut self, id: Id, token: Option<usize>) -> Response {
        let Some(at) = self.by_id(id).filter(|at| self.jobs[*at].state == State::Active) else {
            return Response::Rejected(Rejection::NotActive);
        };
        if let Err(reason) = self.check_token(at, token) {
            return Response::Rejected(reason);
        }
        let children = self.jobs[at].children.clone();
        let unresolved = self.unfinished_dependencies(at, children);
        if !unresolved.is_empty() {
            cover("parked", "waits for its children");
        }
        let job = &mut self.jobs[at];
        let missing: Vec<Id> = unresolved.iter().copied().filter(|id| !job.depends_on.contains(id)).collect();
        job.depends_on.extend(missing);
        job.state = State::Blocked;
        job.parked = unresolved.is_empty();
        job.unresolved = unresolved;
        job.delivery = None;
        Response::Moved
    }

    /// Retries a finished job, reclaiming its key with a full TTL. Returns false if another unfinished job owns the key.
    pub fn retry(&mut self, at: Generation) -> bool {
        if self.is_taken(at) {
            cover("retry", "refused");
            return false;
        }
        let step = &self.jobs[at].spec.step;
        if let Some(entry) = step.key.and_then(|key| self.valid(step.queue, key)) {
            let is_own = self.entries[entry].owner == at;
            cover("retry", if is_own { "own window" } else { "moves a window without a live owner" });
        }
        let now = self.now;
        let job = &mut self.jobs[at];
        job.state = State::Queued;
        job.run_at = now;
        job.attempts = 0;
        job.stalls = 0;
        job.late = None;
        job.timed_out.clear();
        job.retried = 0;
        job.has_result = false;
        job.remove_when_linked = false;
        self.take_key(at);
        self.retry_finished(at);
        true
    }

    /// Blocks a retried job on its unfinished dependencies, except those that wait for it.
    fn retry_finished(&mut self, at: Generation) {
        let unresolved = self.unfinished_dependencies(at, self.jobs[at].depends_on.clone());
        if !unresolved.is_empty() {
            cover("retry", "waits again");
            self.jobs[at].state = State::Blocked;
        }
        self.jobs[at].unresolved = unresolved;
        self.touch(at);
    }

    /// Handles RetryDlq and RetryCompleted, oldest job first. Each retry sees the effects of the earlier ones.
    pub fn retry_all(&mut self, queue: u8, state: State, id: Option<Id>, count: Option<u32>) -> Response {
        let matches = |at: &Generation| {
            let job = &self.jobs[*at];
            job.spec.step.queue == queue && job.state == state && id.is_none_or(|id| job.id == id)
        };
        let mut jobs: Vec<Generation> = (0..self.jobs.len()).filter(matches).collect();
        jobs.sort_by_key(|at| (self.jobs[*at].finished_at, *at));
        if id.is_none() {
            jobs.truncate(count.map_or(usize::MAX, |count| count as usize));
        }
        let retried = jobs.into_iter().filter(|at| self.retry(*at)).count();
        Response::Count(retried as u64)
    }

    pub fn purge_dlq(&mut self, queue: u8) -> Response {
        let dead = |at: &Generation| self.jobs[*at].spec.step.queue == queue && self.jobs[*at].state == State::Failed;
        let dead: Vec<Generation> = (0..self.jobs.len()).filter(dead).collect();
        dead.iter().for_each(|at| self.remove_job(*at));
        Response::Count(dead.len() as u64)
    }

    /// Handles RemoveDlqJob.
    pub fn remove_dlq(&mut self, queue: u8, id: Id) -> Response {
        let dead = |at: &Generation| self.jobs[*at].spec.step.queue == queue && self.jobs[*at].state == State::Failed;
        match self.by_id(id).filter(dead) {
            Some(at) => {
                self.remove_job(at);
                Response::Removed(true)
            }
            None => Response::Removed(false),
        }
    }

    /// Handles GetDeduplicationJobId.
    pub fn owner(&self, queue: u8, key: u8) -> Response {
        Response::Owner(self.valid(queue, key).map(|entry| self.entries[entry].owner_id))
    }

    /// Handles RemoveDeduplicationKey.
    pub fn remove_key(&mut self, queue: u8, key: u8) -> Response {
        let valid = self.valid(queue, key).map(|at| self.entries.remove(at));
        Response::KeysRemoved(u64::from(valid.is_some()))
    }

    /// Handles RemoveDeduplicationRule for a queue that no longer has a rule, which still releases the rule's keys.
    pub fn stop_rule(&mut self, queue: u8) -> Response {
        self.remove_key(queue, RULE_KEY);
        Response::Removed(false)
    }

    /// Handles RemoveJobDeduplicationKey. Releases the key only if the job still owns it.
    pub fn remove_job_key(&mut self, id: Id) -> Response {
        let Some(at) = self.by_id(id) else { return Response::Removed(false) };
        let step = &self.jobs[at].spec.step;
        let owned =
            step.key.and_then(|key| self.valid(step.queue, key)).filter(|entry| self.entries[*entry].owner == at);
        if let Some(entry) = owned {
            self.entries.remove(entry);
        }
        Response::Removed(owned.is_some())
    }
}
