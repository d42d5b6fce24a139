//! The limits of a search through unfinished jobs, and the reason why it has not covered them all.

use crate::budget::SEARCH_JOBS;
use crate::{Error, ErrorKind, Instant, ListCursor, Result, format_bytes};
use std::time::Duration;

/// The limits for a new add, whose form repeats the search while the user types.
const QUICK_SEARCH_JOBS: usize = 500;
pub(crate) const QUICK_SEARCH_BYTES: usize = 2 * 1024 * 1024;
/// The result of a search that exceeded those limits is reused for this long, because an open form refreshes its prediction.
pub(crate) const EXPENSIVE_RESULT_MAX_AGE: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub struct SearchBudget {
    bytes_max: usize,
    time_max: Duration,
    is_quick: bool,
    jobs: usize,
    bytes: usize,
    started: Option<Instant>,
    gap: Option<String>,
}

impl SearchBudget {
    pub(crate) fn new(bytes_max: usize, time_max: Duration, is_quick: bool) -> SearchBudget {
        SearchBudget { bytes_max, time_max, is_quick, jobs: 0, bytes: 0, started: None, gap: None }
    }

    pub fn is_quick(&self) -> bool {
        self.is_quick
    }

    /// Returns why some jobs were not checked, as a complete sentence.
    pub fn gap(&self) -> Option<&str> {
        self.gap.as_deref()
    }

    /// Reports that some unfinished jobs were not checked. `reason` is a complete sentence.
    pub fn mark_incomplete(&mut self, reason: impl Into<String>) {
        self.gap.get_or_insert_with(|| reason.into());
    }

    /// Marks the search as incomplete if `cursor` may have missed jobs.
    pub fn record_gaps(&mut self, cursor: &ListCursor) {
        if cursor.may_have_gaps() {
            self.mark_incomplete("The jobs changed faster than they could be read.");
        }
    }

    /// Counts listed jobs and received bytes against the budget.
    pub fn spend(&mut self, jobs: usize, bytes: usize) {
        self.jobs += jobs;
        self.bytes += bytes;
    }

    /// Returns whether to send another request. Marks the search as incomplete if its time or bytes are used up.
    pub fn may_read(&mut self) -> bool {
        let limit = if self.started.get_or_insert_with(Instant::now).elapsed() > self.time_max {
            format!("{}s", self.time_max.as_secs())
        } else if self.bytes > self.bytes_max {
            format_bytes(self.bytes_max as u64)
        } else {
            return true;
        };
        self.mark_incomplete(format!("The search reached its limit of {limit}."));
        false
    }

    /// Works like [`SearchBudget::may_read`], for a request that lists more jobs.
    pub fn may_list(&mut self) -> bool {
        if self.jobs > SEARCH_JOBS || (self.is_quick && self.is_expensive()) {
            self.mark_incomplete("The queue has too many unfinished jobs to search them all.");
            return false;
        }
        self.may_read()
    }

    pub(crate) fn is_expensive(&self) -> bool {
        self.jobs > QUICK_SEARCH_JOBS || self.bytes > QUICK_SEARCH_BYTES
    }

    /// Turns a denied or oversized read into a gap, because a search must not block its change.
    pub fn tolerate(&mut self, searched: Result<()>) -> Result<()> {
        match searched {
            Err(Error { kind: ErrorKind::Forbidden | ErrorKind::TooLarge, message, .. }) => {
                self.mark_incomplete(message);
                Ok(())
            }
            searched => searched,
        }
    }
}
