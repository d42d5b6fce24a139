//! Collects what a preview says about its jobs.

use onceover_activity::saved::SavedJob;
use onceover_backend::QueueName;
use onceover_views::text::words::{code, count};
use std::collections::BTreeMap;

/// Why a job is not added. Scripts rely on these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum SkipReason {
    /// The job has come back before, or the server has it.
    AlreadyBack,
    /// That is possible, but unknown.
    MayBeBack,
    /// The job came back, and a later change has a copy of it.
    RemovedAgain,
    /// A job on the server has the key or ID.
    Blocked,
    /// Another job of the same change stands for this one.
    Superseded,
    /// The job belongs to a flow, schedule or group.
    Unsupported,
    /// The server does not accept the add.
    Rejected,
    /// The job passed the preview, but could not be added then.
    Changed,
}

/// A job that was selected, but not added.
pub struct SkippedJob {
    pub queue: QueueName,
    pub id: String,
    pub reason: SkipReason,
}

impl SkippedJob {
    pub(in crate::saved) fn new(saved: &SavedJob, reason: SkipReason) -> SkippedJob {
        SkippedJob { queue: saved.copy.job.queue.clone(), id: saved.copy.job.id.clone(), reason }
    }
}

/// For each kind of remark, the number of jobs, and the ID and sentences of the first.
#[derive(Default)]
pub(super) struct Remarks(BTreeMap<&'static str, (u64, String, String)>);

impl Remarks {
    pub(super) fn add(&mut self, kind: &'static str, saved: &SavedJob, text: impl Into<String>) {
        self.0.entry(kind).or_insert_with(|| (0, code(&saved.copy.job.id), text.into())).0 += 1;
    }

    pub(super) fn has(&self, kind: &str) -> bool {
        self.0.contains_key(kind)
    }

    pub(super) fn sentences(&self, prefix: &str) -> Vec<String> {
        let describe = |(jobs, id, text): &(u64, String, String)| match jobs {
            1 if prefix.is_empty() => format!("Job {id}: {text}"),
            1 => format!("{prefix}job {id}: {text}"),
            _ => format!("{prefix}{} jobs, such as job {id}: {text}", count(*jobs)),
        };
        self.0.values().map(describe).collect()
    }
}
