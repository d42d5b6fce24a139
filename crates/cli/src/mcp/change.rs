//! The tools that make changes.

use crate::mcp::McpServer;
use crate::mcp::read::JobArgs;
use crate::mcp::response::{Response, error_message};
use onceover_actions::adds;
use onceover_actions::jobs::{self, CompletedJobs};
use onceover_actions::keys::{self, DeferredAdd};
use onceover_activity::{Change, Verb};
use onceover_backend::JobChange;
use rmcp::handler::server::wrapper::Parameters;
use rmcp::model::JsonObject;
use rmcp::{schemars, tool, tool_router};
use serde::Deserialize;

#[derive(Deserialize, schemars::JsonSchema)]
pub struct ReleaseArgs {
    /// The queue that contains the key.
    queue: String,
    /// The deduplication key.
    key: String,
    /// The ID of the key's owner, from explain_key. If another job now holds the key, nothing is changed.
    owner: String,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct ReplayArgs {
    /// The queue that contains the job.
    queue: String,
    /// The ID of the job whose add to replay.
    id: String,
    /// A replacement payload, as JSON text or an object. Defaults to the job's payload.
    data: Option<String>,
}

#[tool_router(router = change_tools, vis = "pub(super)")]
impl McpServer {
    #[tool(
        title = "Unblock a deduplication key",
        description = "Releases a deduplication key so that the next add with it creates a job. The key's owner is not removed.",
        annotations(destructive_hint = true)
    )]
    async fn release_key(&self, Parameters(args): Parameters<ReleaseArgs>) -> Response {
        let key = keys::find(&*self.backend, &self.address, &args.queue, &args.key, Some(&args.owner))
            .await
            .map_err(error_message)?;
        let plan = keys::plan_release(&self.backend, &[key], DeferredAdd::Keep);
        keys::release(&self.backend, plan).await.into_result("key").map_err(error_message)?;
        Ok("Released.".to_owned())
    }

    #[tool(
        title = "Run a failed job again",
        description = "Retries a failed job.",
        annotations(destructive_hint = true)
    )]
    async fn retry_job(&self, Parameters(args): Parameters<JobArgs>) -> Response {
        self.change(&args, JobChange::Retry, "Retried. The job is waiting for a worker.").await
    }

    #[tool(
        title = "Run a delayed job now",
        description = "Promotes a delayed job so that it can run now.",
        annotations(destructive_hint = true)
    )]
    async fn promote_job(&self, Parameters(args): Parameters<JobArgs>) -> Response {
        self.change(&args, JobChange::Promote, "Promoted. The job is waiting for a worker.").await
    }

    #[tool(
        title = "Delete a job and release its key",
        description = "Removes a job and releases its deduplication key.",
        annotations(destructive_hint = true)
    )]
    async fn remove_job(&self, Parameters(args): Parameters<JobArgs>) -> Response {
        self.change(&args, JobChange::Remove, "Removed.").await
    }

    #[tool(
        title = "Send a job's add again",
        description = "Sends a job's add again, optionally with a different payload. Deduplication applies as it does to any other add.",
        annotations(destructive_hint = true)
    )]
    async fn replay_add(&self, Parameters(args): Parameters<ReplayArgs>) -> Response {
        let job = jobs::find(&*self.backend, &args.queue, &args.id).await.map_err(error_message)?.job;
        let plan = adds::plan_replay(&self.backend, &job, args.data.as_deref()).await.map_err(error_message)?;
        Ok(adds::replay(&self.backend, plan).await.map_err(error_message)?.message)
    }
}

impl McpServer {
    async fn change(&self, args: &JobArgs, change: JobChange, success: &str) -> Response {
        let job = jobs::find(&*self.backend, &args.queue, &args.id).await.map_err(error_message)?.job;
        let consequences =
            jobs::apply_one(&self.backend, job, change, CompletedJobs::Skip).await.map_err(error_message)?;
        Ok(consequences.iter().fold(success.to_owned(), |text, consequence| format!("{text}\nWarning: {consequence}")))
    }
}

/// Describes a call of a tool in this file for the activity log. A tool without wording of its own is recorded by its name.
pub fn describe(tool: &str, arguments: &JsonObject) -> Change {
    let text = |name: &str| arguments.get(name).and_then(|value| value.as_str());
    let named = |verb, noun, name| Change::named(verb, noun, text(name).unwrap_or_default()).in_queue(text("queue"));
    match tool {
        "release_key" => named(Verb::RELEASE, "key", "key"),
        "retry_job" => named(Verb::RETRY, "job", "id"),
        "promote_job" => named(Verb::PROMOTE, "job", "id"),
        "remove_job" => named(Verb::REMOVE, "job", "id"),
        "replay_add" => Change::replay(text("queue"), text("id").unwrap_or_default()),
        _ => Change::named(Verb::new("tool", "Call", "Called"), "tool", tool).in_queue(text("queue")).confidential(),
    }
}
