//! Describes the failed or missing job that keeps a parent waiting.

use crate::api::view::{BlockingJob, JobError};
use crate::text::words::code;
use onceover_backend::Blocker;

/// The facts about a blocker that still exists.
pub struct FailedJob {
    /// The ID by which the UI opens the job.
    pub id: String,
    pub name: String,
    pub error: Option<JobError>,
}

pub fn describe(blocker: &Blocker, job: Option<FailedJob>) -> BlockingJob {
    let relation = if blocker.depth > 1 { "descendant" } else { "child" };
    let Some(FailedJob { id, name, error }) = job else {
        let title = format!("Blocked: a {relation} no longer exists");
        let text = format!("This job waits for job {}, so it will never run.", code(&blocker.id));
        return BlockingJob { id: None, name: blocker.id.clone(), title, text, error: None };
    };
    let name = if name.is_empty() { blocker.id.clone() } else { name };
    BlockingJob {
        id: Some(id),
        title: format!("Blocked: {} failed", code(&name)),
        text: format!("This job cannot run until its {relation} {} is retried and completes.", code(&name)),
        name,
        error,
    }
}

/// Describes a job that is waiting for children but has none.
pub fn no_children() -> BlockingJob {
    let text =
        "This job will not run until a child is added and completes. Check whether the add of a child was rejected.";
    BlockingJob {
        id: None,
        name: String::new(),
        title: "Blocked: no children".to_owned(),
        text: text.to_owned(),
        error: None,
    }
}
