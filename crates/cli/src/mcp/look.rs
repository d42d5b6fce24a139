//! Tools that only look.

use crate::mcp::Assistant;
use crate::mcp::answer::{self, Answer, failed, list};
use onceover_backend::{Add, AddsMode, Backend, Job, JobState, JobsQuery, Key, Queue, Verdict};
use onceover_inspect::actions::jobs;
use onceover_inspect::actions::keys::{self, DeferredAdd};
use onceover_inspect::text::visible;
use rmcp::handler::server::wrapper::Parameters;
use rmcp::{schemars, tool, tool_router};
use serde::Deserialize;

/// Adds that are told beside a key.
const ADDS_OF_KEY: usize = 20;

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeysAsked {
    /// Return only keys in this queue.
    queue: Option<String>,
    /// Return only stuck keys, which never expire and block new jobs.
    #[serde(default)]
    stuck: bool,
    /// Maximum number of results, up to 500. Defaults to 50.
    limit: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeyAsked {
    /// The queue name, as returned by list_keys.
    queue: String,
    /// The deduplication key.
    key: String,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct AddsAsked {
    /// Return only adds to this queue.
    queue: Option<String>,
    /// Return only adds with this deduplication key.
    key: Option<String>,
    /// Return only adds that created, or were duplicates of, the job with this ID.
    job: Option<String>,
    /// Maximum number of results, up to 500, newest first. Defaults to 50.
    limit: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct JobsAsked {
    /// Return only jobs in this queue.
    queue: Option<String>,
    /// Return only jobs in this state: waiting, prioritized, delayed, active, waiting-children, failed or completed.
    state: Option<String>,
    /// Return only jobs with all of these words in their ID, name, key, error or payload.
    #[serde(default)]
    words: String,
    /// Maximum number of results, up to 500. Defaults to 50.
    limit: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct JobAsked {
    /// The queue that contains the job.
    pub queue: String,
    /// The job ID.
    pub id: String,
}

#[tool_router(router = looking, vis = "pub(super)")]
impl Assistant {
    #[tool(
        description = "Lists held deduplication keys, with each key's owner, its remaining TTL and whether it is stuck.",
        annotations(read_only_hint = true)
    )]
    async fn list_keys(&self, Parameters(asked): Parameters<KeysAsked>) -> Answer {
        let wanted = |key: &Key| !asked.stuck || key.verdict() == Verdict::Stuck;
        list(self.place.keys(asked.queue.as_deref()), asked.limit, wanted, answer::key).await
    }

    #[tool(
        description = "Explains one deduplication key: its owner, the effect of releasing it, and the decisions for its recent adds.",
        annotations(read_only_hint = true)
    )]
    async fn explain_key(&self, Parameters(asked): Parameters<KeyAsked>) -> Answer {
        let held = match self.place.key(&asked.queue, &asked.key).await.map_err(failed)? {
            Some(key) => format!("{}\nIf released now: {}", answer::key(&key), keys::preview(&key, DeferredAdd::Keep)),
            None => format!(
                "Key {} is not held in {}. The next add with this key will create a job.",
                visible(&asked.key),
                visible(&asked.queue)
            ),
        };
        let of_key = |add: &Add| add.key.as_ref() == Some(&asked.key);
        let adds =
            list(self.place.adds(Some(&asked.queue), AddsMode::Past), Some(ADDS_OF_KEY), of_key, answer::add).await?;
        Ok(format!("{held}\nRecent adds, newest first:\n{adds}"))
    }

    #[tool(
        description = "Lists recent adds, newest first, and explains each decision, such as created, deduplicated, replaced or rejected.",
        annotations(read_only_hint = true)
    )]
    async fn list_adds(&self, Parameters(asked): Parameters<AddsAsked>) -> Answer {
        let is = |wanted: &Option<String>, have: &Option<String>| wanted.is_none() || wanted == have;
        let wanted = |add: &Add| is(&asked.key, &add.key) && is(&asked.job, &add.job);
        list(self.place.adds(asked.queue.as_deref(), AddsMode::Past), asked.limit, wanted, answer::add).await
    }

    #[tool(
        description = "Lists queues with their job counts by state and their worker counts.",
        annotations(read_only_hint = true)
    )]
    async fn list_queues(&self) -> Answer {
        list(self.place.queues(), Some(usize::MAX), |_: &Queue| true, answer::queue).await
    }

    #[tool(
        description = "Lists jobs, optionally filtered by queue, state and search words.",
        annotations(read_only_hint = true)
    )]
    async fn list_jobs(&self, Parameters(asked): Parameters<JobsAsked>) -> Answer {
        let unknown = |state: &str| format!("state must be a job state, such as failed, not {}", visible(state));
        let state = asked.state.map(|state| JobState::parse(&state).ok_or_else(|| unknown(&state))).transpose()?;
        let query =
            JobsQuery { queue: asked.queue, states: state.into_iter().collect(), words: asked.words, skip_data: true };
        list(self.place.jobs(query), asked.limit, |_: &Job| true, answer::job).await
    }

    #[tool(
        description = "Returns one job's details: its payload, options, result, errors and logs. Large values are truncated.",
        annotations(read_only_hint = true)
    )]
    async fn show_job(&self, Parameters(asked): Parameters<JobAsked>) -> Answer {
        answer::job_detail(jobs::find(&*self.place, &asked.queue, &asked.id).await.map_err(failed)?)
    }
}
