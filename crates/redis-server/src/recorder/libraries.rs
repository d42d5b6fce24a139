//! Tells from a script's source which library sent it, and which options it reads. A queue's recorded version would not do,
//! because it names only the last program that opened the queue.

use hashbrown::HashMap;
use onceover_backend::System;
use onceover_backend::trace::{Feature, Library};
use onceover_lua::ScriptId;

/// The libraries of further scripts are unknown.
const SCRIPTS_MAX: usize = 10_000;
/// Text that occurs only in a script that has the feature, newest first.
const MARKERS: [(&str, Feature); 4] = [
    ("['reschedule']", Feature::Reschedule),
    ("['keepLastIfActive']", Feature::KeepLast),
    ("['replace']", Feature::Replace),
    ("deduplicat", Feature::Key),
];

#[derive(Default)]
pub(crate) struct Libraries(HashMap<ScriptId, Library>);

impl Libraries {
    pub(crate) fn learn(&mut self, id: &ScriptId, source: &[u8]) {
        if self.0.len() < SCRIPTS_MAX {
            self.0.entry(*id).or_insert_with(|| identify(&String::from_utf8_lossy(source)));
        }
    }

    pub(crate) fn get(&self, id: &ScriptId) -> Option<Library> {
        self.0.get(id).copied()
    }
}

fn identify(source: &str) -> Library {
    // Bull publishes its events, whereas BullMQ writes them to a stream.
    let system = if source.contains("XADD") { System::BullMq } else { System::Bull };
    let newest = match MARKERS.iter().find(|(marker, _)| source.contains(marker)) {
        Some((_, feature)) => *feature,
        // A BullMQ that has only `debounce` ignores `deduplication`, which is what advice would name.
        None if system == System::Bull && source.contains("debounce") => Feature::Key,
        None => Feature::JobId,
    };
    Library { system, newest_feature: Some(newest) }
}
