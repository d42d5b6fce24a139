//! Words the counts of a bulk action.

use crate::api::bulk::{BulkAction, BulkSummary};
use crate::changes::jobs::{change_message, count_with_verb};
use crate::changes::keys::{ReleaseSummary, restore_message};

impl BulkSummary {
    pub fn message(self) -> String {
        let BulkSummary { action, applied, skipped } = self;
        match action {
            BulkAction::Jobs(change) if skipped == 0 => change_message(change, applied),
            BulkAction::Jobs(change) => {
                format!("{} {} skipped.", change_message(change, applied), count_with_verb(skipped))
            }
            BulkAction::Release { active } => {
                ReleaseSummary { keys: applied, active, changed: skipped, error: None }.message()
            }
            BulkAction::Restore => restore_message(applied, skipped, None),
        }
    }
}
