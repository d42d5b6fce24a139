//! The counts of a bulk action. Those of several libraries are added up, so that the user reads one result.

use onceover_backend::JobChange;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BulkAction {
    Jobs(JobChange),
    /// `active` counts the keys that the user left out because their jobs were active.
    Release {
        active: u64,
    },
    Restore,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BulkSummary {
    pub action: BulkAction,
    pub applied: u64,
    pub skipped: u64,
}

impl BulkSummary {
    pub fn new(action: BulkAction, applied: usize, skipped: usize) -> BulkSummary {
        BulkSummary { action, applied: applied as u64, skipped: skipped as u64 }
    }

    /// Adds the counts of the same action in another library.
    #[must_use]
    pub fn plus(mut self, other: BulkSummary) -> BulkSummary {
        if let (BulkAction::Release { active }, BulkAction::Release { active: more }) = (&mut self.action, other.action)
        {
            *active += more;
        }
        BulkSummary { applied: self.applied + other.applied, skipped: self.skipped + other.skipped, ..self }
    }
}
