//! Logs and counts what the scripts of BullMQ and Bull have done.

use super::Core;
use crate::add_log::scripted::ScriptEvent;
use onceover_engine::time::Timestamp;
use onceover_store::Storage;

impl<S: Storage> Core<S> {
    /// Call this before the scripts' changes are committed.
    pub(crate) fn announce_scripts(&mut self, now: Timestamp, events: &[ScriptEvent]) {
        if !events.is_empty() {
            self.add_log_saver.before_commit(now, events.len(), &self.add_log, &mut self.storage);
        }
    }

    /// Call this after the scripts' changes are committed.
    pub(crate) fn record_scripts(&mut self, now: Timestamp, events: Vec<ScriptEvent>) {
        self.revision += 1;
        for event in events {
            match event {
                ScriptEvent::Add(add, source) => {
                    add.decision.into_iter().for_each(|code| self.history.count_scripted_add(&add.queue, code));
                    self.change_log(1, move |log| log.record_scripted(now, add, source));
                }
                ScriptEvent::CallSite(late) => self.change_log(0, |log| log.record_call_site(*late)),
                ScriptEvent::Finished(queue, outcome) => self.history.count_scripted_outcome(&queue, outcome),
                ScriptEvent::Job(event) => self.change_log(0, |log| log.record_scripted_event(*event)),
                ScriptEvent::Disconnected(conn) => self.change_log(0, move |log| log.record_disconnect(conn, now)),
                ScriptEvent::Flushed(flush) => self.change_log(0, move |log| log.record_flush(*flush)),
            }
        }
        self.save_add_log(now);
    }
}
