//! Calls webhooks for alerts, and stores which causes are muted. `onceover-inspect` detects the alerts.

use super::Core;
use crate::core::message::AlertMessage;
use onceover_engine::time::Timestamp;
use onceover_store::{HistoryChange, Storage};

impl<S: Storage> Core<S> {
    /// Handles alert messages. Must be called between two commits.
    pub(super) fn handle_alerts(&mut self, now: Timestamp, messages: Vec<AlertMessage>) {
        for message in messages {
            match message {
                AlertMessage::Raised(alert) => {
                    self.publisher.dispatcher.iter().for_each(|dispatcher| dispatcher.raise(now, &alert))
                }
                AlertMessage::Mute { cause, muted, respond_to } => {
                    // The caller may have stopped waiting.
                    let _ = respond_to.send(self.storage.record(HistoryChange::Muted { cause, muted }));
                }
            }
        }
    }
}
