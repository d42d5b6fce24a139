//! Empties the engine while its clients stay connected (docs/http.md, "Reset").

use crate::api::command::Command;
use crate::api::effects::{Effects, Output};
use crate::api::reply::Reply;
use crate::api::worker_command::Pull;
use crate::model::job::Blob;
use crate::state::Engine;
use crate::state::parked::WaitTarget;
use crate::time::{Millis, Timestamp};

impl Engine {
    /// Replaces this engine with an empty one that keeps the registered workers and waiting pulls, and responds to all other
    /// pending requests. The clock changes from `before` to `now`, which may be earlier.
    ///
    /// Generations keep increasing, so that a stale reference never names a new job. The caller must empty the storage too.
    pub fn reset(&mut self, before: Timestamp, now: Timestamp, seed: u64, effects: &mut Effects) {
        let old = std::mem::replace(self, Engine::new(self.config.clone(), seed));
        self.next_at_least(old.next);
        self.workers.by_id = old.workers.by_id;
        self.workers.shift_clock(now.since(before));
        for worker in self.workers.by_id.values_mut() {
            (worker.registered_at, worker.full_since) = (worker.registered_at.min(now), None);
        }
        self.tick(now, effects);
        for request in old.parked.requests.into_values() {
            match request.target {
                WaitTarget::Pull { pull, .. } => {
                    let timeout = request.until.since(before).max(Millis(0));
                    self.handle(now, request.origin, Command::Pull(Pull { timeout, ..pull }), effects);
                }
                WaitTarget::Job(_) => {
                    let reply = Reply::Waited { key: None, completed: false, result: Blob::Absent, failed: None };
                    effects.outputs.push(Output::Reply { to: request.origin, reply });
                }
            }
        }
        for mut run in old.chunked.pending {
            let reply = run.work.response().unwrap_or_else(Reply::Rejected);
            effects.outputs.extend(run.requester.map(|to| Output::Reply { to, reply }));
        }
    }
}
