//! Finds the jobs that workers have yet to process, and the next time at which more become due.

use super::QueueKeys;
use crate::client::Client;
use crate::state::State;
use onceover_backend::{QueueIdentity, resolve_queue};
use onceover_broker::testing::{ACTIVE_IDS_MAX, BusyQueue, Obstacle, Workload};
use onceover_engine::time::Millis;
use onceover_keyspace::{Bytes, Reply, number};

/// The score of a delayed job is its due time multiplied by this, plus a sequence number.
const SCORES_PER_MS: i64 = 4_096;
/// How many jobs in each state are examined to tell the runs of schedules from other jobs.
const EXAMINED_MAX: &[u8] = b"200";

#[derive(Debug, Default)]
pub struct RedisWorkload {
    pub jobs: Workload,
    /// A reply is unsent, or a worker or `QueueEvents` has not returned to waiting, so its listeners may not have run.
    pub is_settling: bool,
    /// Like [`Workload::next_due`], but without the runs of schedules.
    pub next_unscheduled: Option<Millis>,
    /// The jobs that BullMQ workers have taken since the last reset.
    pub deliveries: u64,
    /// The queues that have received an add, and for which a worker has waited on the server.
    pub worker_queues: Vec<String>,
    /// The queues that have a worker.
    workers: Vec<QueueIdentity>,
}

impl RedisWorkload {
    #[must_use]
    pub fn has_worker(&self, queue: &str) -> bool {
        !resolve_queue(queue, &self.workers).is_empty()
    }
}

impl State {
    /// Also wakes the workers of due jobs, because their clock may have moved after the broker's.
    pub(crate) fn workload(&mut self, only: Option<&str>, due_by: Option<i64>) -> RedisWorkload {
        let queues = self.testing.as_ref().map(|testing| testing.queues.clone()).unwrap_or_default();
        let only = only.map(|name| self.queues_named(name));
        let workers = self.worker_prefixes().iter().map(|(db, prefix)| self.identify(*db, prefix)).collect();
        let mut found = RedisWorkload { workers, ..RedisWorkload::default() };
        (found.jobs.activity, found.deliveries) =
            self.testing.as_ref().map_or((0, 0), |testing| (testing.requests, testing.deliveries));
        for ((db, prefix), was_limited) in queues {
            let abandoned = self.check_locks(db, &prefix).abandoned;
            let is_selected = only.as_ref().is_none_or(|named| named.contains(&self.identify(db, &prefix)));
            let followers = |names: &[&str]| -> Vec<&Client> {
                let is_followed = |key: &Bytes| {
                    key.strip_prefix(&*prefix).is_some_and(|name| names.iter().any(|wanted| wanted.as_bytes() == name))
                };
                let clients = self.clients.values();
                clients.filter(|client| client.db == db && client.last_wait.as_ref().is_some_and(is_followed)).collect()
            };
            let (workers, listeners) = (followers(&["marker", "wait"]), followers(&["events"]));
            let mut queue = QueueKeys { keyspace: &mut self.keyspace, db, prefix: &prefix };
            let was_limited = was_limited && queue.is_bullmq();
            let mut jobs = Jobs::read(&mut queue, self.now, was_limited);
            let has_later_runs = due_by.is_some_and(|due_by| jobs.omit_runs_after(&mut queue, due_by, self.now));
            let unscheduled = jobs.next_unscheduled.into_iter().chain(abandoned.iter().copied()).min();
            found.next_unscheduled = found.next_unscheduled.into_iter().chain(unscheduled).min();
            for wait in [jobs.next_delayed, unscheduled, has_later_runs.then_some(Millis(0))].into_iter().flatten() {
                found.jobs.record_due(wait);
            }
            found.worker_queues.extend(workers.first().map(|_| display_name(&prefix)));
            if !is_selected {
                continue;
            }
            // A worker that has reached its rate limit sleeps instead of waiting on the server.
            let mut expected = workers.iter().filter(|_| !was_limited && !has_later_runs).chain(&listeners);
            found.is_settling |= expected.any(|client| client.is_expected && client.blocked.is_none());
            found.jobs.busy.extend(jobs.to_busy(&mut queue, was_limited, !workers.is_empty(), abandoned.len() as u64));
            if jobs.due > 0 {
                self.wake_workers(&prefix);
            }
        }
        found.is_settling |= self.clients.values().any(|client| client.is_expected && !client.output.bytes.is_empty());
        found
    }
}

/// A paused queue has only active jobs.
#[derive(Default)]
struct Jobs {
    waiting: u64,
    /// Delayed jobs that are due. Only a worker moves them to the waiting list.
    due: u64,
    active: u64,
    is_limited: bool,
    next_delayed: Option<Millis>,
    /// The time until the rate limit ends, or a delayed job that no schedule created is due.
    next_unscheduled: Option<Millis>,
}

/// Returns the time for which a schedule created this job. The IDs of such jobs are `repeat:SCHEDULE:TIME`.
fn scheduled_time(id: &[u8]) -> Option<i64> {
    number::integer(id.strip_prefix(b"repeat:")?.rsplit(|byte| *byte == b':').next()?).ok()
}

fn display_name(prefix: &[u8]) -> String {
    let name = String::from_utf8_lossy(&prefix[..prefix.len() - 1]);
    name.strip_prefix("bull:").unwrap_or(&name).to_owned()
}

impl Jobs {
    fn read(queue: &mut QueueKeys, now: i64, was_limited: bool) -> Jobs {
        let active = queue.count("llen", "active", &[]);
        if queue.is_paused() {
            return Jobs { active, ..Jobs::default() };
        }
        // Before BullMQ 5, the list also holds an entry that wakes the workers.
        let is_marker = |reply| matches!(reply, Reply::Bulk(id) if id.starts_with(b"0:"));
        let markers = u64::from(is_marker(queue.call("lindex", "wait", &[b"-1"])));
        let waiting = queue.count("llen", "wait", &[]) - markers + queue.count("zcard", "prioritized", &[]);
        let later = ((now + 1) * SCORES_PER_MS).to_string();
        let due = queue.count("zcount", "delayed", &[b"-inf", format!("({later}").as_bytes()]);
        let delayed = queue.ids("zrangebyscore", "delayed", &[later.as_bytes(), b"+inf", b"limit", b"0", EXAMINED_MAX]);
        // A schedule's job whose time has passed is waiting for a retry.
        let unscheduled = delayed.iter().find(|id| scheduled_time(id).is_none_or(|time| time <= now));
        let [next_delayed, unscheduled] =
            [delayed.first(), unscheduled].map(|id| match queue.call("zscore", "delayed", &[&id?[..]]) {
                Reply::Double(score) => Some(Millis(score as i64 / SCORES_PER_MS - now)),
                _ => None,
            });
        let limit = match queue.call("pttl", "limiter", &[]) {
            // A key expires in the millisecond after its TTL.
            Reply::Integer(ttl @ 0..) if was_limited && waiting + due > 0 => Some(Millis(ttl + 1)),
            _ => None,
        };
        let next_unscheduled = unscheduled.into_iter().chain(limit).min();
        Jobs { waiting, due, active, is_limited: limit.is_some(), next_delayed, next_unscheduled }
    }

    /// Leaves out the runs of schedules that became due after a time, and returns whether there are any. A queue whose handler is
    /// slower than its schedule would otherwise never be idle.
    fn omit_runs_after(&mut self, queue: &mut QueueKeys, due_by: i64, now: i64) -> bool {
        let mut count = |command, name| {
            let ids = queue.ids(command, name, &[b"0", EXAMINED_MAX]);
            ids.iter().filter_map(|id| scheduled_time(id)).filter(|time| (due_by + 1..=now).contains(time)).count()
                as u64
        };
        let before = self.waiting + self.due + self.active;
        self.waiting = self.waiting.saturating_sub(count("lrange", "wait") + count("zrange", "prioritized"));
        self.due = self.due.saturating_sub(count("zrange", "delayed"));
        self.active = self.active.saturating_sub(count("lrange", "active"));
        self.waiting + self.due + self.active < before
    }

    /// `abandoned` counts the active jobs whose worker has disconnected.
    fn to_busy(&self, queue: &mut QueueKeys, was_limited: bool, has_worker: bool, abandoned: u64) -> Option<BusyQueue> {
        let (ready, active) = (self.waiting + self.due, self.active);
        if ready + active == 0 {
            return None;
        }
        let oldest = format!("-{ACTIVE_IDS_MAX}");
        let mut ids = queue.ids("lrange", "active", &[oldest.as_bytes(), b"-1"]);
        ids.reverse();
        let concurrency = match queue.call("hget", "meta", &[b"concurrency"]) {
            Reply::Bulk(limit) => number::integer(&limit).ok(),
            _ => None,
        };
        let can_start = ready > 0 && !self.is_limited && concurrency.is_none_or(|limit| active.cast_signed() < limit);
        let obstacle = if active > 0 && active == abandoned && !can_start {
            Some(Obstacle::CrashedWorker)
        } else if active > 0 {
            ids.iter().any(|id| !queue.is_locked(id)).then_some(Obstacle::LostWorker)
        } else if self.is_limited {
            Some(Obstacle::RateLimit)
        } else if was_limited {
            Some(Obstacle::WorkerRateLimit)
        } else if !has_worker {
            Some(Obstacle::NoWorker)
        } else {
            (self.waiting == 0).then_some(Obstacle::WorkerClock)
        };
        Some(BusyQueue {
            queue: display_name(queue.prefix).into(),
            ready,
            active,
            active_ids: ids.iter().map(|id| String::from_utf8_lossy(id).into_owned()).collect(),
            obstacle,
        })
    }
}
