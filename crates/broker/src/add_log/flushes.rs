//! Remembers the flushes of Redis databases, which delete jobs together with their entries in the add log.

use crate::add_log::AddLog;
use onceover_backend::record::Flush;
use onceover_engine::time::Timestamp;

const FLUSHES_MAX: usize = 20;
/// How long a flush is reported.
const NOTICE_MS: i64 = 24 * 3_600_000;

impl AddLog {
    /// Returns the recent flushes, oldest first.
    #[must_use]
    pub fn flushes(&self, now: Timestamp) -> Vec<Flush> {
        self.flushes.iter().filter(|flush| now.0.saturating_sub(flush.at) < NOTICE_MS).cloned().collect()
    }

    /// Removes and counts the adds of the flushed databases.
    pub(crate) fn record_flush(&mut self, mut flush: Flush) {
        let before = self.len();
        self.remove_database(flush.database);
        flush.adds = (before - self.len()) as u64;
        if flush.jobs == 0 && flush.adds == 0 {
            return;
        }
        tracing::info!(
            client = flush.client,
            database = flush.database,
            jobs = flush.jobs,
            "a Redis client flushed data"
        );
        if self.flushes.len() >= FLUSHES_MAX {
            self.flushes.remove(0);
        }
        self.flushes.push(flush);
        // This saves the notice before the client gets its reply.
        self.has_flushed_rows = true;
    }
}
