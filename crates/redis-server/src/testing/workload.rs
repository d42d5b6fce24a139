//! Finds the jobs that workers have yet to process, and the next time at which more become due.

use super::QueueKeys;
use crate::client::Client;
use crate::state::State;
use onceover_backend::{QueueIdentity, resolve_queue};
use onceover_broker::testing::{ACTIVE_IDS_MAX, BusyQueue, Obstacle, Workload};
use onceover_engine::time::Millis;
use onceover_keyspace::{Bytes, Reply};

/// The score of a delayed job is its due time multiplied by this, plus a sequence number.
const SCORES_PER_MS: i64 = 4_096;

#[derive(Debug, Default)]
pub struct RedisWorkload {
    pub jobs: Workload,
    /// A reply is unsent, or a worker or `QueueEvents` has not returned to waiting, so its listeners may not have run.
    pub is_settling: bool,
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
    pub(crate) fn workload(&mut self, only: Option<&str>) -> RedisWorkload {
        let queues = self.testing.as_ref().map(|testing| testing.queues.clone()).unwrap_or_default();
        let only = only.map(|name| self.queues_named(name));
        let workers = self.worker_prefixes().iter().map(|(db, prefix)| self.identify(*db, prefix)).collect();
        let mut found = RedisWorkload { workers, ..RedisWorkload::default() };
        for ((db, prefix), was_limited) in queues {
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
            let jobs = Jobs::read(&mut queue, self.now, was_limited);
            jobs.next_due.into_iter().for_each(|wait| found.jobs.record_due(wait));
            if !is_selected {
                continue;
            }
            // A worker that has reached its rate limit sleeps instead of waiting on the server.
            let mut expected = workers.iter().filter(|_| !was_limited).chain(&listeners);
            found.is_settling |= expected.any(|client| client.is_expected && client.blocked.is_none());
            found.jobs.busy.extend(jobs.to_busy(&mut queue, was_limited, !workers.is_empty()));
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
    is_limited: bool,
    next_due: Option<Millis>,
}

impl Jobs {
    fn read(queue: &mut QueueKeys, now: i64, was_limited: bool) -> Jobs {
        if queue.is_paused() {
            return Jobs::default();
        }
        // Before BullMQ 5, the list also holds an entry that wakes the workers.
        let is_marker = |reply| matches!(reply, Reply::Bulk(id) if id.starts_with(b"0:"));
        let markers = u64::from(is_marker(queue.call("lindex", "wait", &[b"-1"])));
        let waiting = queue.count("llen", "wait", &[]) - markers + queue.count("zcard", "prioritized", &[]);
        let later = ((now + 1) * SCORES_PER_MS).to_string();
        let due = queue.count("zcount", "delayed", &[b"-inf", format!("({later}").as_bytes()]);
        let next =
            queue.call("zrangebyscore", "delayed", &[later.as_bytes(), b"+inf", b"withscores", b"limit", b"0", b"1"]);
        let delay = match next {
            Reply::Pairs(pair) => match pair[..] {
                [_, Reply::Double(score)] => Some(Millis(score as i64 / SCORES_PER_MS - now)),
                _ => None,
            },
            _ => None,
        };
        let limit = match queue.call("pttl", "limiter", &[]) {
            // A key expires in the millisecond after its TTL.
            Reply::Integer(ttl @ 0..) if was_limited && waiting + due > 0 => Some(Millis(ttl + 1)),
            _ => None,
        };
        Jobs { waiting, due, is_limited: limit.is_some(), next_due: delay.into_iter().chain(limit).min() }
    }

    fn to_busy(&self, queue: &mut QueueKeys, was_limited: bool, has_worker: bool) -> Option<BusyQueue> {
        let (ready, active) = (self.waiting + self.due, queue.count("llen", "active", &[]));
        if ready + active == 0 {
            return None;
        }
        let oldest = format!("-{ACTIVE_IDS_MAX}");
        let ids: Vec<Bytes> = match queue.call("lrange", "active", &[oldest.as_bytes(), b"-1"]) {
            Reply::Array(ids) => {
                ids.into_iter().rev().filter_map(|id| if let Reply::Bulk(id) = id { Some(id) } else { None }).collect()
            }
            _ => Vec::new(),
        };
        let obstacle = if active > 0 {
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
        let name = String::from_utf8_lossy(&queue.prefix[..queue.prefix.len() - 1]);
        Some(BusyQueue {
            queue: name.strip_prefix("bull:").unwrap_or(&name).into(),
            ready,
            active,
            active_ids: ids.iter().map(|id| String::from_utf8_lossy(id).into_owned()).collect(),
            obstacle,
        })
    }
}
