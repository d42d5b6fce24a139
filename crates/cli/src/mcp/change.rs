//! Tools that change something.

use crate::mcp::Assistant;
use crate::mcp::answer::{Answer, failed};
use crate::mcp::look::JobAsked;
use onceover_backend::{Backend, JobChange, Outcome};
use onceover_inspect::backend::adds::replayed;
use onceover_inspect::backend::{holder, shown};
use rmcp::handler::server::wrapper::Parameters;
use rmcp::{schemars, tool, tool_router};
use serde::Deserialize;

#[derive(Deserialize, schemars::JsonSchema)]
pub struct ReleaseAsked {
    /// The queue that contains the key.
    queue: String,
    /// The deduplication key.
    key: String,
    /// The ID of the key's owner, from explain_key. If another job now holds the key, nothing is changed.
    owner: String,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct ReplayAsked {
    /// The queue that contains the job.
    queue: String,
    /// The ID of the job whose add to replay.
    id: String,
    /// A replacement payload, as JSON. Defaults to the job's payload.
    data: Option<String>,
}

#[tool_router(router = changing, vis = "pub(super)")]
impl Assistant {
    #[tool(
        description = "Releases a deduplication key so that the next add with it creates a job. The key's owner is not removed.",
        annotations(destructive_hint = true)
    )]
    async fn release_key(&self, Parameters(asked): Parameters<ReleaseAsked>) -> Answer {
        let Some(key) = self.place.key(&asked.queue, &asked.key).await.map_err(failed)? else {
            return Err(format!("Key {} is not held in {}.", shown(&asked.key), shown(&asked.queue)));
        };
        if key.owner.as_ref().is_none_or(|owner| owner.id != asked.owner) {
            return Err(format!("The key is not held by job {}. {}", shown(&asked.owner), holder(&key)));
        }
        told(self.place.release(&[key], false).await.map_err(failed)?.pop(), "Released.")
    }

    #[tool(description = "Retries a failed job.", annotations(destructive_hint = true))]
    async fn retry_job(&self, Parameters(asked): Parameters<JobAsked>) -> Answer {
        self.change(&asked, JobChange::Retry, "Retried. The job is waiting for a worker.").await
    }

    #[tool(description = "Promotes a delayed job so that it can run now.", annotations(destructive_hint = true))]
    async fn promote_job(&self, Parameters(asked): Parameters<JobAsked>) -> Answer {
        self.change(&asked, JobChange::Promote, "Promoted. The job is waiting for a worker.").await
    }

    #[tool(description = "Removes a job and releases its deduplication key.", annotations(destructive_hint = true))]
    async fn remove_job(&self, Parameters(asked): Parameters<JobAsked>) -> Answer {
        self.change(&asked, JobChange::Remove, "Removed.").await
    }

    #[tool(
        description = "Sends a job's add again, optionally with a different payload. Deduplication applies as it does to any other add.",
        annotations(destructive_hint = true)
    )]
    async fn replay_add(&self, Parameters(asked): Parameters<ReplayAsked>) -> Answer {
        let found = self.found(&asked.queue, &asked.id).await?;
        let done = self.place.replay(&found.job, asked.data.as_deref()).await.map_err(failed)?;
        Ok(replayed(&done))
    }
}

impl Assistant {
    async fn change(&self, asked: &JobAsked, change: JobChange, done: &str) -> Answer {
        let found = self.found(&asked.queue, &asked.id).await?;
        told(self.place.change_jobs(&[found.job], change).await.map_err(failed)?.pop(), done)
    }
}

fn told(outcome: Option<Outcome>, done: &str) -> Answer {
    match outcome {
        Some(Outcome::Applied) => Ok(done.to_owned()),
        Some(Outcome::Refused(reason)) => Err(format!("Nothing was changed: {reason}")),
        Some(Outcome::Unknown(reason)) => Err(format!("The change may have been applied: {reason}")),
        Some(Outcome::Stale) | None => {
            Err("Nothing was changed: the key or job has changed since it was read.".to_owned())
        }
    }
}
