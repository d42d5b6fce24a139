//! Reports the progress of the UI's running changes, and stops them. A change is named by the ID of its plan.

use onceover_activity::saved::Archive;
use onceover_backend::interrupt::StopFlag;
use onceover_views::text::words::count;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::{Arc, Weak};

/// Clones share the changes.
#[derive(Clone, Default)]
pub(crate) struct RunningChanges(Arc<Mutex<HashMap<String, Change>>>);

struct Change {
    /// Counts the progress, and is dropped when the change ends.
    archive: Weak<Archive>,
    stop: StopFlag,
}

impl RunningChanges {
    /// Returns the flag that stops this change.
    pub fn register(&self, plan: Option<&str>, archive: &Arc<Archive>) -> StopFlag {
        let stop = StopFlag::default();
        if let Some(plan) = plan {
            let mut changes = self.0.lock();
            changes.retain(|_, change| change.archive.strong_count() > 0);
            // A second confirmation of a running plan is refused.
            changes.entry(plan.to_owned()).or_insert(Change { archive: Arc::downgrade(archive), stop: stop.clone() });
        }
        stop
    }

    pub fn stop(&self, plan: &str) {
        if let Some(change) = self.0.lock().get(plan) {
            change.stop.set();
        }
    }

    /// Returns an empty string until the change has applied something.
    pub fn progress(&self, plan: &str) -> String {
        let archive = self.0.lock().get(plan).and_then(|change| change.archive.upgrade());
        match archive.map_or(0, |archive| archive.receipt().applied) {
            0 => String::new(),
            applied => format!("{} done so far.", count(applied)),
        }
    }
}
