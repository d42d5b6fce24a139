//! Commands that workers send to pull jobs, finish them, renew locks and register.

use crate::model::ids::JobId;
use crate::model::job_spec::Payload;
use crate::model::settings::GroupOptions;
use crate::time::{Millis, Timestamp};
use std::sync::Arc;

/// `PULL` or `PULLB`.
#[derive(Clone, Debug, PartialEq)]
pub struct Pull {
    pub queue: Arc<str>,
    /// Maximum number of jobs: 1 for `PULL`, and 1 to 1,000 for `PULLB`.
    pub count: u32,
    /// Whether to respond in the `PULLB` format.
    pub bulk: bool,
    /// How long to park if no job is available, from 0 to 60,000ms.
    pub timeout: Millis,
    /// The name to lock the jobs under. `None` delivers them without a lock.
    pub owner: Option<Arc<str>>,
    pub lock_ttl: Millis,
    /// For a pull without an `owner`, whether the job stays active after the connection closes.
    pub detach: bool,
    /// `None` accepts any job and sets no group limits.
    pub group: Option<Arc<GroupOptions>>,
}

/// `ACK`, or one entry of `ACKB`.
#[derive(Clone, Debug, PartialEq)]
pub struct Ack {
    pub id: JobId,
    /// The lock token, if the job was delivered with a lock.
    pub token: Option<String>,
    /// `None` completes the job without a result.
    pub result: Option<Payload>,
    /// Whether to remove the job regardless of its own `removeOnComplete` option.
    pub remove: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Fail {
    pub id: JobId,
    /// The lock token, if the job was delivered with a lock.
    pub token: Option<String>,
    pub error: Option<String>,
    /// Whether to skip the remaining attempts.
    pub unrecoverable: bool,
    /// At most 100 stack trace lines, trimmed and non-empty.
    pub stack: Vec<String>,
    /// Whether to remove the job if this failure is permanent.
    pub remove: bool,
}

/// A job ID with the token that authorizes changes to the job.
#[derive(Clone, Debug, PartialEq)]
pub struct Claim {
    pub id: JobId,
    /// The lock token, if the job was delivered with a lock.
    pub token: Option<String>,
}

/// `JobHeartbeat` or `ExtendLock`, or one entry of their bulk forms.
#[derive(Clone, Debug, PartialEq)]
pub struct Renewal {
    pub claim: Claim,
    /// Applies only to this renewal. `None` uses the lock's own TTL.
    pub duration: Option<Millis>,
}

/// The arguments of `RegisterWorker`.
#[derive(Clone, Debug, PartialEq)]
pub struct WorkerInfo {
    /// The ID that the worker chose, if any.
    pub worker_id: Option<String>,
    pub name: String,
    pub queues: Vec<Arc<str>>,
    /// Maximum number of concurrent jobs.
    pub concurrency: u32,
    pub hostname: String,
    pub pid: u64,
    /// As reported by the worker.
    pub started_at: Option<Timestamp>,
}

/// Truncates `text` at a character boundary and appends an ellipsis if it exceeds `bytes_max`. The result fits in `bytes_max`.
pub(crate) fn truncate(mut text: String, bytes_max: usize) -> String {
    if text.len() > bytes_max {
        let ellipsis = "…";
        text.truncate(text.floor_char_boundary(bytes_max - ellipsis.len()));
        text.push_str(ellipsis);
        text.shrink_to_fit();
    }
    text
}

#[cfg(test)]
mod work_tests {
    use super::truncate;

    #[test]
    fn text_is_truncated_at_a_character_boundary() {
        assert_eq!(truncate("12345".to_owned(), 5), "12345");
        assert_eq!(truncate("123456".to_owned(), 5), "12…");
        assert_eq!(truncate("1ä3456".to_owned(), 5), "1…");
    }
}
