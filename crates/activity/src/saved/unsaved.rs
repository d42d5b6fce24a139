//! Counts the jobs that a change has deleted without a copy, so that its undo does not look complete.

use super::Archive;
use rusqlite::OptionalExtension;

impl Archive {
    /// Stores this change's count, if it has a copy to undo. The next batch corrects a write that has failed.
    pub(super) fn record_unsaved(&self) {
        let receipt = self.receipt();
        if receipt.saved == 0 || receipt.unsaved == 0 {
            return;
        }
        let row = (&self.change, receipt.unsaved.cast_signed());
        let _ = self.write(|connection| Ok(connection.execute("INSERT OR REPLACE INTO unsaved VALUES (?, ?)", row)?));
    }

    /// Returns 0 if the change has no such jobs, or could not record them.
    pub fn count_unsaved(&self, change: &str) -> Result<u64, String> {
        self.store.read(|connection| {
            let jobs = connection.query_row("SELECT jobs FROM unsaved WHERE change = ?", [change], |row| row.get(0));
            Ok(jobs.optional()?.map_or(0, i64::unsigned_abs))
        })
    }
}
