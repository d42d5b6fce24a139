//! Work on many jobs: queue-wide commands, a large ACKB, releasing a closed connection's jobs, and the lock sweep. It runs in chunks,
//! interleaved with other commands.
//!
//! `Obliterate` and `Drain` continue until nothing is left, so they take effect at the time of their response and also remove jobs that
//! were added in between. The queue delivers no jobs meanwhile. Other commands select their jobs at the start and recheck each job when
//! they reach it. Each chunk is committed like any other step. If the broker stops midway, the remaining jobs are unchanged and no response
//! has been sent.

use crate::api::command::ChunkedCommand;
use crate::api::effects::{Effects, Output};
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::model::ids::{ConnId, EntryId, Generation, Origin};
use crate::model::job::{Job, StoredState};
use crate::model::job_state::{CleanState, JobState};
use crate::model::key::FreedBy;
use crate::model::limits::{CHECKED_PER_JOB, CHUNK_BYTES_PER_JOB, CLEANED_MAX};
use crate::rules::notify::notify_command;
use crate::state::Engine;
use crate::state::chunked::{BulkAction, ChunkedRun, ChunkedWork};
use crate::state::queue::Queue;
use crate::time::Timestamp;
use std::sync::Arc;

impl Engine {
    pub(crate) fn chunked_work(&self, now: Timestamp, command: ChunkedCommand) -> ChunkedWork {
        let each = |jobs, action| ChunkedWork::Bulk { jobs, action, count: 0 };
        match command {
            ChunkedCommand::Obliterate { queue } => ChunkedWork::Empty { queue, all: true, count: 0, seen: None },
            ChunkedCommand::Drain { queue } => ChunkedWork::Empty { queue, all: false, count: 0, seen: None },
            ChunkedCommand::Clean { queue, grace, state, limit } => {
                let until = Timestamp(now.0.saturating_sub(grace.0));
                ChunkedWork::Clean { queue, state, until, left: limit.min(CLEANED_MAX), after: None, ids: Vec::new() }
            }
            ChunkedCommand::PromoteJobs { queue, count } => each(self.delayed_in(&queue, count), BulkAction::Promote),
            ChunkedCommand::RetryCompleted { queue, id, count, until } => {
                each(self.completed_in(&queue, id, count, until), BulkAction::Retry(StoredState::Completed))
            }
            ChunkedCommand::RetryDlq { queue, id, count, filter } => {
                each(self.to_retry(&queue, id, count, filter), BulkAction::Retry(StoredState::Failed))
            }
            ChunkedCommand::PurgeDlq { queue } => each(self.dead(&queue, &Default::default()), BulkAction::Purge),
        }
    }

    /// Runs the first chunk. Returns the response if that finishes the work.
    pub(crate) fn begin(
        &mut self,
        now: Timestamp,
        origin: Origin,
        work: ChunkedWork,
        effects: &mut Effects,
    ) -> Option<Result<Reply, Rejection>> {
        self.begin_run(now, ChunkedRun { work, requester: Some(origin), notification: None }, effects)
    }

    /// Starts returning a closed connection's jobs to their queues.
    pub(crate) fn begin_release(&mut self, now: Timestamp, conn: ConnId, effects: &mut Effects) {
        self.begin_run(
            now,
            ChunkedRun { work: ChunkedWork::Release(conn), requester: None, notification: None },
            effects,
        );
    }

    /// Starts checking all active jobs, unless a sweep is still running.
    pub(crate) fn begin_sweep(&mut self, now: Timestamp, effects: &mut Effects) {
        if self.chunked.pending.iter().any(|run| matches!(run.work, ChunkedWork::Sweep(_))) {
            return;
        }
        let active = self.queues.iter().flat_map(|queue| queue.active.iter().copied()).collect();
        self.begin_run(
            now,
            ChunkedRun { work: ChunkedWork::Sweep(active), requester: None, notification: None },
            effects,
        );
    }

    fn begin_run(
        &mut self,
        now: Timestamp,
        mut run: ChunkedRun,
        effects: &mut Effects,
    ) -> Option<Result<Reply, Rejection>> {
        self.set_emptying(&run.work, true);
        let done = self.run_chunk(now, &mut run.work, effects);
        match done {
            true => self.set_emptying(&run.work, false),
            false => {
                self.chunked.at = now;
                self.chunked.pending.push_back(run);
                return None;
            }
        }
        Some(run.work.response())
    }

    /// Returns whether any chunked work is unfinished.
    pub fn has_chunked(&self) -> bool {
        !self.chunked.pending.is_empty()
    }

    /// Sets the maximum number of jobs per chunk, at least 1. `None` stops `tick` from running chunks.
    pub fn pace_chunked(&mut self, max: Option<usize>) {
        self.chunked.paused = max.is_none();
        self.chunked.max_jobs = max.unwrap_or(self.chunked.max_jobs).max(1);
    }

    /// Runs one pending chunk. Returns false if there is none or the work is paused.
    pub(crate) fn run_next_chunk(&mut self, now: Timestamp, effects: &mut Effects) -> bool {
        if self.chunked.paused {
            return false;
        }
        let Some(mut run) = self.chunked.pending.pop_front() else { return false };
        self.chunked.at = now;
        if !self.run_chunk(now, &mut run.work, effects) {
            self.chunked.pending.push_back(run);
            return true;
        }
        self.set_emptying(&run.work, false);
        if let Some(to) = run.requester {
            let response = run.work.response();
            if let (Some(command), Ok(reply)) = (run.notification, &response) {
                notify_command(now, &command, reply, effects);
            }
            let reply = response.unwrap_or_else(Reply::Rejected);
            effects.outputs.push(Output::Reply { to, reply });
        }
        true
    }

    /// Returns all jobs of closed connections to their queues, however long it takes. Call it before shutdown.
    pub fn finish_releases(&mut self, now: Timestamp, effects: &mut Effects) {
        let runs = std::mem::take(&mut self.chunked.pending);
        for run in runs {
            match run.work {
                ChunkedWork::Release(conn) => while !self.release_some(conn, now, effects) {},
                _ => self.chunked.pending.push_back(run),
            }
        }
    }

    /// Suspends or resumes delivery from a queue that is being emptied.
    fn set_emptying(&mut self, work: &ChunkedWork, begins: bool) {
        let ChunkedWork::Empty { queue, .. } = work else { return };
        let Some(id) = self.queues.find(queue).map(|queue| queue.id) else { return };
        let queue = self.queues.get_mut(id);
        match begins {
            true => queue.emptying_commands += 1,
            false => queue.emptying_commands -= 1,
        }
        // The refill timer for parked pulls must be canceled or set again.
        self.queues_to_serve.push(id);
    }

    /// Deletes a queue that has no jobs, with its keys and settings.
    pub(crate) fn obliterate_now(&mut self, now: Timestamp, queue: &Arc<str>, effects: &mut Effects) {
        let mut work = ChunkedWork::Empty { queue: Arc::clone(queue), all: true, count: 0, seen: None };
        while !self.run_chunk(now, &mut work, effects) {}
    }

    /// Runs one chunk. Returns true after the last one.
    fn run_chunk(&mut self, now: Timestamp, work: &mut ChunkedWork, effects: &mut Effects) -> bool {
        let max = self.chunked.max_jobs;
        match work {
            ChunkedWork::Empty { queue, all, count, seen } => {
                let Some(found) = self.queues.find(queue) else {
                    effects.obliterated.extend(all.then(|| Arc::clone(queue)));
                    return true;
                };
                // Remove at least twice as many jobs as were added since the last chunk, so that the command terminates.
                let added = found.totals.pushed.saturating_sub(seen.unwrap_or(found.totals.pushed));
                *seen = Some(found.totals.pushed);
                let min = usize::try_from(added).map_or(usize::MAX, |added| 2 * added);
                let (removed, is_last) =
                    if *all { self.obliterate_some(now, queue, min) } else { self.drain_some(now, queue, min) };
                effects.bulk_jobs_changed += removed;
                *count += removed as u64;
                if is_last && *all {
                    effects.outputs.push(Output::RuleChanged(Arc::clone(queue)));
                    effects.obliterated.push(Arc::clone(queue));
                }
                is_last
            }
            ChunkedWork::Clean { queue, state, until, left, after, ids } => {
                let requested = max.min(*left);
                let (found, is_all) = self.to_clean(queue, *state, *until, requested, after);
                effects.bulk_jobs_changed += found.len();
                *left -= found.len();
                let is_last = is_all || *left == 0;
                for generation in found {
                    ids.push(self.job(generation).id.clone());
                    self.remove_job(generation, Some(FreedBy::Cleaned), now);
                }
                is_last
            }
            ChunkedWork::Bulk { jobs, action, count } => {
                let (chunk, is_all) = self.take_chunk(jobs.iter().copied(), max, 0);
                effects.bulk_jobs_changed += chunk.len();
                jobs.drain(..chunk.len());
                for generation in chunk {
                    *count += u64::from(self.apply_bulk_action(now, generation, *action));
                }
                is_all
            }
            ChunkedWork::Acks(acks) => self.ack_some(now, acks, max, effects),
            ChunkedWork::Release(conn) => self.release_some(*conn, now, effects),
            ChunkedWork::FreeKeysOfRule { queue, next, end, .. } => {
                self.free_some_rule_keys(now, queue, next, *end, effects)
            }
            ChunkedWork::Sweep(active) => {
                let mut lost = 0;
                for _ in 0..max.saturating_mul(CHECKED_PER_JOB) {
                    if lost == max {
                        break;
                    }
                    let Some(generation) = active.pop_front() else { return true };
                    lost += usize::from(self.check_lock(generation, now, effects));
                }
                active.is_empty()
            }
        }
    }

    /// Selects the jobs for one chunk: up to `max`, or `min` if that is greater. Also returns whether that was all of them. Jobs that no
    /// longer exist count too.
    fn take_chunk(&self, keys: impl Iterator<Item = Generation>, max: usize, min: usize) -> (Vec<Generation>, bool) {
        let (mut chunk, mut bytes) = (Vec::new(), 0);
        for generation in keys {
            let is_full = chunk.len() >= max || chunk.len() + bytes / CHUNK_BYTES_PER_JOB >= self.chunked.max_jobs;
            if is_full && chunk.len() >= min {
                return (chunk, false);
            }
            bytes += self.jobs.get(generation).map_or(0, Job::payload_bytes);
            chunk.push(generation);
        }
        (chunk, true)
    }

    fn apply_bulk_action(&mut self, now: Timestamp, generation: Generation, what: BulkAction) -> bool {
        let Some(job) = self.jobs.get(generation) else { return false };
        match what {
            BulkAction::Retry(state) => job.state == state && self.requeue(generation, now),
            BulkAction::Purge if job.state == StoredState::Failed => {
                self.remove_job(generation, Some(FreedBy::Cleaned), now);
                true
            }
            BulkAction::Promote if job.state == StoredState::Queued && !job.ready => {
                self.make_due(generation, now);
                true
            }
            BulkAction::Purge | BulkAction::Promote => false,
        }
    }

    /// Removes one chunk of ready and delayed jobs with their keys. Returns the number removed and whether they were the last.
    fn drain_some(&mut self, now: Timestamp, name: &str, min: usize) -> (usize, bool) {
        let Some(queue) = self.queues.find(name) else { return (0, true) };
        let pending = queue.ready.iter().chain(queue.delayed.iter().map(|(_, generation)| *generation));
        let (pending, is_all) = self.take_chunk(pending, self.chunked.max_jobs, min);
        for generation in &pending {
            self.remove_job(*generation, Some(FreedBy::Drained), now);
        }
        (pending.len(), is_all)
    }

    /// Removes one chunk of jobs and keys, including active jobs. The last chunk also removes the queue's settings. Schedules are kept, as
    /// in bunqueue 2.9.5: they belong to the broker, and their next run recreates the queue.
    fn obliterate_some(&mut self, now: Timestamp, name: &Arc<str>, min: usize) -> (usize, bool) {
        let Some(queue) = self.queues.find(name) else { return (0, true) };
        let id = queue.id;
        let (jobs, mut is_all) = self.take_chunk(queue.all_jobs(), self.chunked.max_jobs, min);
        for generation in &jobs {
            self.remove_job(*generation, Some(FreedBy::Obliterated), now);
        }
        let mut removed = jobs.len();
        if is_all {
            // Keys with a TTL whose owners were removed earlier.
            let max = self.chunked.max_jobs.max(min).saturating_sub(removed);
            let rest: Vec<EntryId> = self.queues.get(id).keys.iter().copied().take(max).collect();
            for entry in &rest {
                self.free_key(*entry, FreedBy::Obliterated, now);
            }
            removed += rest.len();
            is_all = rest.len() < max;
        }
        if is_all {
            self.remove_rate(id);
            self.remove_groups(id);
            self.queues.reset(id);
            self.dirty.queue(name);
        }
        (removed, is_all)
    }

    /// Returns the next jobs for Clean, oldest first, and whether they are the last. Completed jobs that are still needed are skipped and
    /// not checked again. `after` becomes `None` once all have been checked.
    fn to_clean(
        &self,
        name: &str,
        state: CleanState,
        until: Timestamp,
        max: usize,
        after: &mut Option<(Timestamp, Generation)>,
    ) -> (Vec<Generation>, bool) {
        let Some(queue) = self.queues.find(name) else { return (Vec::new(), true) };
        let oldest = |states: &[JobState]| {
            let of = |state: &JobState| queue.by_age(*state).iter().take(max + 1).take_while(|(at, _)| *at <= until);
            let mut found: Vec<(Timestamp, Generation)> = states.iter().flat_map(of).copied().collect();
            found.sort_unstable();
            self.take_chunk(found.into_iter().map(|(_, generation)| generation), max, 0)
        };
        match state {
            CleanState::AnyPending => oldest(&[JobState::Waiting, JobState::Prioritized, JobState::Delayed]),
            CleanState::Waiting => oldest(&[JobState::Waiting]),
            CleanState::Prioritized => oldest(&[JobState::Prioritized]),
            CleanState::Delayed => oldest(&[JobState::Delayed]),
            CleanState::Completed => {
                let found = self.completed_to_clean(queue, until, max, after);
                let is_all = found.len() < max && after.is_none();
                (found, is_all)
            }
            CleanState::Failed => {
                let old = queue.failed.iter().take_while(|(at, _)| *at <= until);
                self.take_chunk(old.map(|(_, generation)| *generation), max, 0)
            }
            CleanState::Nothing => (Vec::new(), true),
        }
    }

    /// Selects completed jobs, skipping those whose result a blocked job needs.
    fn completed_to_clean(
        &self,
        queue: &Queue,
        until: Timestamp,
        max: usize,
        after: &mut Option<(Timestamp, Generation)>,
    ) -> Vec<Generation> {
        let start = after.map_or(0, |after| queue.completed.rank(&after));
        let mut found = Vec::new();
        for (scanned, entry) in queue.completed.slice(start..usize::MAX).enumerate() {
            if entry.0 > until {
                break;
            }
            if found.len() == max || scanned == self.chunked.max_jobs {
                *after = Some(*entry);
                return found;
            }
            if !self.is_needed(entry.1) {
                found.push(entry.1);
            }
        }
        *after = None;
        found
    }
}

#[cfg(test)]
#[path = "chunked_tests.rs"]
mod chunked_tests;
