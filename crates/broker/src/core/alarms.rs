//! The core's part in alarms: it calls webhooks, and keeps which causes are muted. `onceover-inspect` finds them.

use super::Core;
use crate::core::message::AlarmMessage;
use onceover_engine::time::Timestamp;
use onceover_store::{Record, Storage};

impl<S: Storage> Core<S> {
    /// Between two commits.
    pub(super) fn see_to_alarms(&mut self, now: Timestamp, messages: Vec<AlarmMessage>) {
        for message in messages {
            match message {
                AlarmMessage::Raised(alarm) => {
                    self.publisher.courier.iter().for_each(|courier| courier.raise(now, &alarm))
                }
                AlarmMessage::Mute { cause, muted, answer } => {
                    // Whoever asked may have gone.
                    let _ = answer.send(self.storage.record(Record::Muted { cause, muted }));
                }
            }
        }
    }
}
