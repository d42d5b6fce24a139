//! Calls webhooks for alerts, and stores which causes are muted. `onceover-inspect` detects the alerts.

use super::Core;
use crate::core::message::AlarmMessage;
use onceover_engine::time::Timestamp;
use onceover_store::{HistoryChange, Storage};

impl<S: Storage> Core<S> {
    /// Handles alert messages. Must be called between two commits.
    pub(super) fn see_to_alarms(&mut self, now: Timestamp, messages: Vec<AlarmMessage>) {
        for message in messages {
            match message {
                AlarmMessage::Raised(alarm) => {
                    self.publisher.courier.iter().for_each(|courier| courier.raise(now, &alarm))
                }
                AlarmMessage::Mute { cause, muted, answer } => {
                    // The caller may have stopped waiting.
                    let _ = answer.send(self.storage.record(HistoryChange::Muted { cause, muted }));
                }
            }
        }
    }
}
