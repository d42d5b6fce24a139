//! Tools that change something.

use crate::mcp::Assistant;
use crate::mcp::answer::{Answer, failed};
use crate::mcp::look::JobAsked;
use onceover_backend::JobChange;
use onceover_inspect::actions::jobs::{self, ActiveJobs};
use onceover_inspect::actions::keys::{self, DeferredAdd};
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
        let key = keys::find(&*self.place, &asked.queue, &asked.key, Some(&asked.owner)).await.map_err(failed)?;
        keys::release(&*self.place, &[key], DeferredAdd::Keep).await.into_result("key").map_err(failed)?;
        Ok("Released.".to_owned())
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
        let job = jobs::find(&*self.place, &asked.queue, &asked.id).await.map_err(failed)?.job;
        Ok(jobs::replay(&*self.place, &job, asked.data.as_deref()).await.map_err(failed)?.message)
    }
}

impl Assistant {
    async fn change(&self, asked: &JobAsked, change: JobChange, success: &str) -> Answer {
        let job = jobs::find(&*self.place, &asked.queue, &asked.id).await.map_err(failed)?.job;
        let report = jobs::apply(&*self.place, vec![job], change, ActiveJobs::Attempt, |_, _| {}).await;
        report.into_result("job").map_err(failed)?;
        Ok(success.to_owned())
    }
}
