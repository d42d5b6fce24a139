//! Limits on the rows that a list reads. A limit cannot be created without the omission that it reports.

use crate::Omission;
use parking_lot::Mutex;
use std::sync::Arc;

/// The omissions that the limits of one list have recorded.
#[derive(Clone, Debug, Default)]
pub struct OmissionLog(Arc<Mutex<Vec<Omission>>>);

impl OmissionLog {
    /// Returns a limit of `max` rows, or none, that records `omission` when it leaves out a row.
    pub fn limit(&self, max: Option<usize>, omission: Omission) -> RowLimit {
        RowLimit { left: max, omission: Some(omission), log: self.clone() }
    }

    pub fn omissions(&self) -> Vec<Omission> {
        self.0.lock().clone()
    }
}

/// The number of rows that a list may still read.
#[derive(Debug)]
pub struct RowLimit {
    left: Option<usize>,
    /// `None` once it has been recorded.
    omission: Option<Omission>,
    log: OmissionLog,
}

impl RowLimit {
    /// Counts the rows, and drops those beyond the limit.
    pub fn apply<T>(&mut self, rows: &mut Vec<T>) {
        let Some(left) = &mut self.left else { return };
        if rows.len() > *left {
            rows.truncate(*left);
            self.log.0.lock().extend(self.omission.take());
        }
        *left -= rows.len();
    }

    /// Returns whether a row has been left out, after which the list may stop.
    pub fn is_exceeded(&self) -> bool {
        self.omission.is_none()
    }
}

#[cfg(test)]
mod row_limit_tests {
    use super::*;

    #[test]
    fn only_a_dropped_row_is_an_omission() {
        let log = OmissionLog::default();
        let mut limit = log.limit(Some(3), Omission::RowLimit(3));
        limit.apply(&mut vec![1, 2, 3]);
        assert_eq!((limit.is_exceeded(), log.omissions()), (false, Vec::new()));
        for _ in 0..2 {
            let mut rows = vec![4];
            limit.apply(&mut rows);
            assert_eq!((rows.len(), limit.is_exceeded(), log.omissions()), (0, true, vec![Omission::RowLimit(3)]));
        }
    }
}
