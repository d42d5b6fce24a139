//! Rereads cached adds on request. Their statuses and late marks change when jobs run, which polling for new adds does not report.

use crate::connection::Connection;
use onceover_actions::adds::has_add_log;
use onceover_backend::status::AddStatus;
use onceover_backend::{Add, AddsMode, Backend, Capability, QueueName, Result};
use onceover_views::api::request::{AddsChip, AddsQuery};
use std::collections::BTreeMap;

const RECHECK_INTERVAL_MS: i64 = 5_000;
/// The queues that one request rereads, and the pages of adds for each.
const QUEUES_MAX: usize = 3;
const PAGES_MAX: usize = 5;

impl Connection {
    /// Updates the adds if the query selects by what can change. A broker's log is cheap enough to read for every query.
    pub(crate) async fn recheck_late_for(&self, query: &AddsQuery) {
        let has_chip = query.chip == AddsChip::Late || query.chip.status_list().is_some();
        if has_chip || query.filter.contains("late:") || query.filter.contains("status:") || has_add_log(&self.backend)
        {
            self.recheck_late(None).await;
        }
        self.cache().log.expire_statuses();
    }

    /// Updates every cached add, for a change that depends on their statuses.
    pub(crate) async fn recheck_all(&self) -> Result<()> {
        let oldest = self.cache().log.oldest().map(|add| add.at);
        if let Some(since) = oldest {
            self.reread_adds(None, since, usize::MAX).await?;
        }
        Ok(())
    }

    /// Updates the adds in the queue of one add, or in all queues.
    pub(crate) async fn recheck_late(&self, seq: Option<u64>) {
        if self.backend.capabilities().reason(Capability::PastAdds).is_some() {
            return;
        }
        // A broker has one log for all its queues.
        if seq.is_none() && has_add_log(&self.backend) {
            let due = self.take_due_queues(None, usize::MAX);
            if let Some(since) = due.iter().map(|(_, since)| *since).min()
                && self.reread_adds(None, since, QUEUES_MAX * PAGES_MAX).await.is_err()
            {
                for (queue, _) in &due {
                    self.cache().log.doubt_late(queue, None);
                }
            }
            return;
        }
        for (queue, since) in self.take_due_queues(seq, QUEUES_MAX) {
            if self.reread_adds(Some(&queue), since, PAGES_MAX).await.is_err() {
                self.cache().log.doubt_late(&queue, None);
            }
        }
    }

    /// Returns the queues to reread, each with the time of its oldest add that may have changed.
    fn take_due_queues(&self, seq: Option<u64>, max: usize) -> Vec<(QueueName, i64)> {
        let mut cache = self.cache();
        let (now, log) = (cache.now(), &mut cache.log);
        log.rechecked_at.retain(|_, at| (0..RECHECK_INTERVAL_MS).contains(&(now - *at)));
        let adds = log
            .before(seq.map_or(u64::MAX, |seq| seq.saturating_add(1)))
            .take_while(|(found, _)| seq.is_none_or(|seq| seq == *found));
        let mut oldest = BTreeMap::new();
        oldest.extend(adds.filter(|(_, add)| may_change(add)).map(|(_, add)| (&add.queue, add.at)));
        let due = oldest.into_iter().filter(|(queue, _)| !log.rechecked_at.contains_key(*queue)).take(max);
        let due: Vec<_> = due.map(|(queue, at)| (queue.clone(), at)).collect();
        log.rechecked_at.extend(due.iter().map(|(queue, _)| (queue.clone(), now)));
        due
    }

    async fn reread_adds(&self, queue: Option<&QueueName>, since: i64, pages_max: usize) -> Result<()> {
        let mut pages = self.backend.adds(queue.map(ToString::to_string).as_deref(), AddsMode::Past);
        for _ in 0..pages_max {
            let Some(page) = pages.next().await? else { break };
            let log = &mut self.cache().log;
            for add in &page.rows {
                log.update_late(add);
                log.update_status(add);
            }
            if page.rows.last().is_some_and(|add| add.at < since) {
                break;
            }
        }
        Ok(())
    }
}

fn may_change(add: &Add) -> bool {
    let has_status = add.is_created() || add.seq().is_some();
    add.trace.library.is_some()
        && (add.is_late() != Some(false) || (has_status && add.status() != AddStatus::Completed))
}
