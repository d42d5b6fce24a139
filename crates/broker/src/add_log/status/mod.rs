//! Gives each logged add its status. Nothing is computed until a query asks, and then only for the adds whose status may have changed.

mod evidence;
mod index;
mod verdict;

pub(super) use index::StatusIndex;

use crate::add_log::{AddEntry, AddLog};
use evidence::payload_digest;
use onceover_backend::Content;
use onceover_backend::record::RecordedJob;
use onceover_backend::status::{AddStatus, NewerWork, StatusList, StatusReport};
use parking_lot::MutexGuard;

impl AddLog {
    fn current_statuses(&self) -> MutexGuard<'_, StatusIndex> {
        let mut index = self.statuses.lock();
        index.update(self);
        index
    }

    #[must_use]
    pub fn status(&self, seq: u64) -> AddStatus {
        self.current_statuses().verdict(seq).status
    }

    #[must_use]
    pub fn status_report(&self, seq: u64) -> StatusReport {
        let verdict = self.current_statuses().verdict(seq);
        let job_id = |creator: u64| self.get(creator)?.created_id();
        StatusReport {
            job: verdict.work.and_then(|work| job_id(work.creator)),
            newer: verdict
                .newer
                .map(|work| NewerWork { job: job_id(work.creator), is_pending: work.status == AddStatus::Pending }),
            ..verdict.summary()
        }
    }

    /// Returns the value of [`RowLinks::replayed_by`](onceover_backend::RowLinks::replayed_by) for an entry's job.
    #[must_use]
    pub fn replayed_by(&self, entry: &AddEntry) -> Option<u64> {
        if entry.removed_at().is_none() || entry.job_status() == Some(AddStatus::Completed) {
            return None;
        }
        let seq = self.current_statuses().verdict(entry.seq).summary().replay.filter(|replay| *replay != entry.seq)?;
        let replay = self.get(seq)?;
        // Two replays of one add can have different payloads, as when the second one undoes the first.
        let is_sibling = entry.original().is_some() && replay.original() != Some(entry.seq);
        (!is_sibling || payload_digest(entry) == payload_digest(replay)).then_some(seq)
    }

    /// Returns an entry's job, and sets [`RecordedJob::replayed_by`].
    #[must_use]
    pub fn listed_job(&self, entry: &AddEntry) -> Option<RecordedJob> {
        Some(RecordedJob { replayed_by: self.replayed_by(entry), ..entry.recorded_job()? })
    }

    /// Copies an entry, and sets [`AddEntry::status`].
    #[must_use]
    pub fn with_status(&self, entry: &AddEntry) -> AddEntry {
        AddEntry { status: Some(Box::new(self.status_report(entry.seq))), ..entry.clone() }
    }

    /// Works like [`AddLog::with_status`], and includes the job's result or error.
    #[must_use]
    pub fn with_output(&self, entry: &AddEntry) -> AddEntry {
        let work = self.current_statuses().verdict(entry.seq).work;
        let job = work.and_then(|work| self.get(work.creator)?.recorded_job());
        let mut report = self.status_report(entry.seq);
        report.output = match report.status {
            AddStatus::Completed => job.and_then(|job| job.result),
            AddStatus::Failed => job.and_then(|job| job.error).map(Content::from),
            _ => None,
        };
        AddEntry { status: Some(Box::new(report)), ..entry.clone() }
    }

    /// Counts a list's entries with a greater number than `since`.
    #[must_use]
    pub fn count_listed(&self, list: StatusList, since: u64) -> usize {
        let index = self.current_statuses();
        let numbers = index.list(list);
        if since == 0 { numbers.len() } else { numbers.range(since.saturating_add(1)..).count() }
    }

    #[must_use]
    pub fn is_listed(&self, list: StatusList, seq: u64) -> bool {
        self.current_statuses().list(list).contains(&seq)
    }

    /// Returns a list's entries with a smaller number than `before`, newest first.
    pub fn listed_before(&self, list: StatusList, mut before: u64) -> impl Iterator<Item = &AddEntry> {
        std::iter::from_fn(move || {
            before = *self.current_statuses().list(list).range(..before).next_back()?;
            self.get(before)
        })
    }
}
