//! Describes a `FLUSHDB` or `FLUSHALL` before it runs.

use super::decision::Data;
use crate::state::State;
use onceover_backend::record::Flush;
use onceover_backend::scripted::client_label;
use onceover_keyspace::{DATABASES, Reply};

impl State {
    /// The add log fills in the number of adds.
    #[cold]
    pub(crate) fn describe_flush(&mut self, database: Option<u8>) -> Box<Flush> {
        let databases = database.map_or(0..DATABASES, |db| db..db + 1);
        let jobs = databases.map(|db| count_jobs(Data(&mut self.keyspace, db))).sum();
        let at = self.now;
        let client = self.client();
        let process = client.identity.as_ref().and_then(|identity| identity.process());
        let name = if client.name.is_empty() {
            process.map(|process| process.name.as_str())
        } else {
            Some(client.name.as_str())
        };
        Box::new(Flush { at, client: client_label(client.address.clone(), name), database, jobs, adds: 0 })
    }
}

/// Counts the jobs of every queue. A queue that has had a job has an ID counter.
fn count_jobs(mut data: Data<'_>) -> u64 {
    let Reply::Array(counters) = data.read(&[b"keys", b"*:id"]) else { return 0 };
    let mut jobs = 0;
    for counter in counters {
        let Reply::Bulk(counter) = counter else { continue };
        let prefix = &counter[..counter.len() - "id".len()];
        for state in ["wait", "paused", "active", "delayed", "prioritized", "waiting-children", "completed", "failed"] {
            let name = [prefix, state.as_bytes()].concat();
            let is_list = matches!(state, "wait" | "paused" | "active");
            let command = if is_list { "llen" } else { "zcard" };
            let Reply::Integer(count) = data.read(&[command.as_bytes(), &name]) else { continue };
            // BullMQ 4 wakes its workers with a marker among the jobs.
            let has_marker = is_list && data.string(&[b"lindex", &name, b"-1"]).is_some_and(|id| id.starts_with(b"0:"));
            jobs += count.unsigned_abs() - u64::from(has_marker);
        }
    }
    jobs
}
