//! Keys whose counters have changed since they were last written.

use crate::model::ids::EntryId;
use crate::time::Timestamp;
use rustc_hash::FxHashSet;
use std::collections::VecDeque;

#[derive(Debug, Default)]
pub(crate) struct PendingKeyStats {
    /// Ordered by first unwritten change. Some of these keys may have been released since.
    pub(crate) waiting: VecDeque<EntryId>,
    pub(crate) is_waiting: FxHashSet<EntryId>,
    /// The time of the write timer, which is set while any key is waiting.
    pub(crate) due: Option<Timestamp>,
}

impl PendingKeyStats {
    pub(crate) fn due(&self) -> Option<Timestamp> {
        self.due
    }
}
