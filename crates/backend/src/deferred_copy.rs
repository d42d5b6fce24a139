//! Keeps the copy of a deferred add current while a backend deletes that add on a server without conditional commands.

use crate::saved::{CopyRead, ListOrder, Saved, Unsaved, current_store, record_unchecked};
use crate::{Error, Job, Outcome};

/// The copy of the deferred add that one command deletes.
pub struct DeferredCopy {
    /// The [`JobCopy::version`](crate::saved::JobCopy::version) of the copy, which is empty if none could be read.
    version: Option<String>,
    row: Option<Job>,
    /// Set if the deferred add appeared after the change had saved its copies.
    late: Option<Saved>,
    now: i64,
}

impl DeferredCopy {
    /// `saved` is the version that the change has saved, if any. `now` is the server's time.
    pub fn new(saved: Option<String>, now: i64) -> DeferredCopy {
        DeferredCopy { version: saved, row: None, late: None, now }
    }

    /// Saves the deferred add that `row` stands for, unless the copy already has this `version`.
    pub fn update(&mut self, row: Job, version: String, read: impl FnOnce() -> CopyRead) {
        let Ok(store) = current_store() else { return };
        if store.retention().is_none() || self.version.as_deref() == Some("") {
            return;
        }
        if self.version.as_ref() != Some(&version) {
            let Some(copy) = read().map_err(|error| error.message).transpose() else { return };
            if self.version.is_some() {
                store.amend(&row, copy);
            } else {
                let number = copy.and_then(|copy| store.save(&[copy], ListOrder::Unknown, self.now).remove(0));
                let copies = vec![(0, number.map_err(|cause| Unsaved::new(&row.id, cause)))];
                self.late = Some(Saved { store: Some(store), copies });
            }
        }
        self.version = Some(version);
        self.row = Some(row);
    }

    /// Records that the command may have deleted a newer version than the last [update](DeferredCopy::update) has seen.
    pub fn record_unchecked(&self) {
        if let Some(row) = &self.row {
            record_unchecked(row);
        }
    }

    /// Records the command's outcome for a copy that was saved late. The change settles the copies that it has saved itself.
    pub fn settle(self, outcome: Result<Outcome, Error>) {
        let Some(late) = self.late else { return };
        if outcome == Ok(Outcome::Applied)
            && let Some(store) = &late.store
            && let Some(row) = &self.row
        {
            store.record_changed(row);
        }
        late.record_fates(outcome.map(|outcome| vec![outcome]).as_deref());
    }
}
