//! Dead letters: settings, automatic retries, expiration and client commands (docs/protocol.md, "Dead letters").
//!
//! A job that fails permanently gets two wall-clock timestamps: its next automatic retry and its expiration. Both are timers, so they are
//! accurate to the millisecond and need no polling.

use crate::api::command::{DeadLetterCommand, DlqFilter, DlqPatch};
use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::api::reply::{DlqStats, Reply};
use crate::model::ids::{Generation, JobId, QueueId};
use crate::model::job::{AutoRetries, FailureReason, StoredState};
use crate::model::key::FreedBy;
use crate::model::limits::RESPONSE_RECORDS_MAX;
use crate::model::settings::{DlqConfig, QueueSettings};
use crate::state::Engine;
use crate::time::Timestamp;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

impl Engine {
    pub(crate) fn dead_letters(&mut self, now: Timestamp, request: DeadLetterCommand) -> Result<Reply, Rejection> {
        Ok(match request {
            DeadLetterCommand::List { queue, count, filter } => {
                let mut keys = self.dead(&queue, &filter);
                keys.truncate(count.unwrap_or(usize::MAX));
                if keys.len() > RESPONSE_RECORDS_MAX {
                    return Err(Rejection::ResponseTooLarge);
                }
                Reply::Dlq(keys.into_iter().map(|generation| self.record(self.job(generation), now)).collect())
            }
            DeadLetterCommand::Stats { queue } => self.dlq_stats(queue),
            DeadLetterCommand::Remove { queue, id, may_delete } => {
                self.check_removal(now, &id, may_delete.as_deref())?;
                self.remove_dlq_job(now, &queue, &id)
            }
            DeadLetterCommand::Config { queue } => {
                let config = self.queues.find(&queue).map_or(QueueSettings::default().dlq, |queue| queue.settings.dlq);
                Reply::DlqConfig(self.dlq_config(config))
            }
            DeadLetterCommand::Configure { queue, patch } => self.set_dlq_config(now, &queue, patch),
        })
    }

    /// Returns the dead letters that match a filter, oldest first.
    pub(crate) fn dead(&self, name: &str, filter: &DlqFilter) -> VecDeque<Generation> {
        let Some(queue) = self.queues.find(name) else { return VecDeque::new() };
        let matches = |(at, generation): &&(Timestamp, Generation)| {
            let reason = self.job(*generation).failure().map(|failure| failure.reason.as_str());
            filter.reason.as_deref().is_none_or(|requested| reason == Some(requested))
                && filter.older_than.is_none_or(|until| *at <= until)
                && filter.newer_than.is_none_or(|from| *at >= from)
        };
        let found = queue.failed.iter().filter(matches).skip(filter.offset).take(filter.limit.unwrap_or(usize::MAX));
        found.map(|(_, generation)| *generation).collect()
    }

    /// Returns the jobs that RetryDlq selects, oldest first.
    pub(crate) fn to_retry(
        &self,
        name: &str,
        id: Option<JobId>,
        count: Option<usize>,
        filter: Option<DlqFilter>,
    ) -> VecDeque<Generation> {
        match (filter, id) {
            (Some(filter), _) => self.dead(name, &filter),
            (None, Some(id)) => {
                let queue = self.queues.find(name).map(|queue| queue.id);
                queue.and_then(|queue| self.finished_in(queue, &id, StoredState::Failed)).into_iter().collect()
            }
            (None, None) => self.dead(name, &DlqFilter { limit: count, ..DlqFilter::default() }),
        }
    }

    fn remove_dlq_job(&mut self, now: Timestamp, name: &str, id: &JobId) -> Reply {
        let queue = self.queues.find(name).map(|queue| queue.id);
        let Some(generation) = queue.and_then(|queue| self.finished_in(queue, id, StoredState::Failed)) else {
            return Reply::Removed(false);
        };
        self.remove_job(generation, Some(FreedBy::Cancelled), now);
        Reply::Removed(true)
    }

    fn dlq_stats(&self, name: Arc<str>) -> Reply {
        let mut stats = DlqStats::default();
        let mut counts: BTreeMap<&'static str, u64> = BTreeMap::new();
        if let Some(queue) = self.queues.find(&name) {
            stats.total = queue.failed.len() as u64;
            stats.oldest = queue.failed.first().map(|(at, _)| *at);
            stats.newest = queue.failed.last().map(|(at, _)| *at);
            for (_, generation) in &queue.failed {
                let job = self.job(*generation);
                let reason = job.failure().map_or(FailureReason::Unknown, |failure| failure.reason);
                *counts.entry(reason.as_str()).or_default() += 1;
                stats.pending_retry += u64::from(queue.settings.dlq.retry_due_at(job).is_some());
            }
        }
        stats.by_reason = counts.into_iter().collect();
        Reply::DlqStats { queue: name, stats }
    }

    pub fn dead_letter_limit(&self, queue: &str) -> usize {
        let limit = self.settings_of(queue).and_then(|settings| settings.dlq.max_entries);
        limit.map_or(self.config.failed_max, |limit| limit as usize)
    }

    /// Returns the effective configuration, with the broker's default filled in for `max_entries`.
    pub(crate) fn dlq_config(&self, config: DlqConfig) -> DlqConfig {
        let of_broker = u32::try_from(self.config.failed_max).unwrap_or(u32::MAX);
        DlqConfig { max_entries: Some(config.max_entries.unwrap_or(of_broker)), ..config }
    }

    /// Handles SetDlqConfig. Existing timestamps are kept, but a retry runs only while the queue has automatic retries enabled. A patch
    /// that changes nothing does not create the queue.
    fn set_dlq_config(&mut self, now: Timestamp, name: &Arc<str>, patch: DlqPatch) -> Reply {
        let old = self.queues.find(name).map_or(QueueSettings::default().dlq, |queue| queue.settings.dlq);
        let mut new = patch.apply(old);
        // A limit equal to the broker's default is not stored.
        let of_broker = self.dlq_config(DlqConfig { max_entries: None, ..new }).max_entries;
        new.max_entries = new.max_entries.filter(|max| Some(*max) != of_broker);
        if new == old {
            return Reply::Ok;
        }
        let id = self.ensure_registered(name);
        for (_, generation) in &self.queues.get(id).failed {
            let job = self.jobs.get(*generation).expect("a generation in a set names a job");
            old.timers(job).for_each(|(at, timer)| self.timers.cancel(at, timer));
            new.timers(job).for_each(|(at, timer)| self.timers.set(at, timer));
        }
        self.queues.get_mut(id).settings.dlq = new;
        self.dirty.queue(name);
        self.evict_dead(id, now);
        Reply::Ok
    }

    /// Removes the oldest dead letters above the queue's limit. Keys with a TTL stay held.
    pub(crate) fn evict_dead(&mut self, queue: QueueId, now: Timestamp) {
        let max = self.queues.get(queue).settings.dlq.max_entries.map_or(self.config.failed_max, |max| max as usize);
        while self.queues.get(queue).failed.len() > max {
            let oldest = self.queues.get(queue).failed.first().expect("more than the bound are there").1;
            self.remove_job(oldest, None, now);
        }
    }

    /// Retries a dead letter automatically. If another unfinished job owns its key, the retry still counts and the next delay doubles.
    /// Otherwise an interval of 0 would loop forever.
    pub(crate) fn dead_retry_due(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        let job = self.job(generation);
        let queue = job.queue;
        let before = job.rare().and_then(|rare| rare.auto_retries).map_or(0, |retries| retries.count);
        let retries = Some(AutoRetries { count: before + 1, last_at: now });
        if self.retry_finished(generation, now, retries) {
            effects.notify(
                now,
                "dlq:auto-retried",
                [("queue", (&self.queues.get(queue).name).into()), ("count", 1_u64.into())],
            );
            return;
        }
        let next = self.queues.get(queue).settings.dlq.next_retry_at(retries, now);
        self.leave(generation);
        let rare = self.job_mut(generation).rare_mut();
        rare.auto_retries = retries;
        if let Some(failure) = rare.failure.as_mut() {
            failure.next_retry_at = next;
        }
        self.enter(generation, now);
    }

    /// Removes an expired dead letter. A key with a TTL stays held.
    pub(crate) fn expire_dead_letter(&mut self, generation: Generation, now: Timestamp, effects: &mut Effects) {
        let queue = self.job(generation).queue;
        effects.notify(now, "dlq:expired", [("queue", (&self.queues.get(queue).name).into()), ("count", 1_u64.into())]);
        self.remove_job(generation, None, now);
    }
}
