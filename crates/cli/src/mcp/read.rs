//! The read-only tools.

use crate::listing::Listing;
use crate::mcp::McpServer;
use crate::mcp::response::{self, Response, error_message, list};
use onceover_backend::{Add, AddsMode, Backend, Capability, Job, JobState, JobsQuery, Key, Queue};
use onceover_inspect::actions::jobs;
use onceover_inspect::actions::keys::{self, DeferredAdd};
use onceover_inspect::text::visible;
use rmcp::handler::server::wrapper::Parameters;
use rmcp::{schemars, tool, tool_router};
use serde::Deserialize;

/// Recent adds that `explain_key` lists.
const KEY_ADDS_MAX: usize = 20;

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeysArgs {
    /// Return only keys in this queue.
    queue: Option<String>,
    /// Return only stuck keys, which never expire and block new jobs.
    #[serde(default)]
    stuck: bool,
    /// Maximum number of results, up to 500. Defaults to 50.
    limit: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeyArgs {
    /// The queue name, as returned by list_keys.
    queue: String,
    /// The deduplication key.
    key: String,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct AddsArgs {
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
pub struct JobsArgs {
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
pub struct JobArgs {
    /// The queue that contains the job.
    pub queue: String,
    /// The job ID.
    pub id: String,
}

#[tool_router(router = read_tools, vis = "pub(super)")]
impl McpServer {
    #[tool(
        description = "Lists held deduplication keys, with each key's owner, its remaining TTL and whether it is stuck.",
        annotations(read_only_hint = true)
    )]
    async fn list_keys(&self, Parameters(args): Parameters<KeysArgs>) -> Response {
        let filter = |key: &Key| !args.stuck || key.is_stuck();
        let queue = args.queue.as_deref();
        list(Listing::new(&*self.backend, queue, "key", self.backend.keys(queue)), args.limit, filter, response::key)
            .await
    }

    #[tool(
        description = "Explains one deduplication key: its owner, the effect of releasing it, and the decisions for its recent adds.",
        annotations(read_only_hint = true)
    )]
    async fn explain_key(&self, Parameters(args): Parameters<KeyArgs>) -> Response {
        let held = match self.backend.key(&args.queue, &args.key).await.map_err(error_message)? {
            Some(key) => {
                format!("{}\nIf released now: {}", response::key(&key), keys::preview(&key, DeferredAdd::Keep))
            }
            None => format!(
                "Key {} is not held in {}. The next add with this key will create a job.",
                visible(&args.key),
                visible(&args.queue)
            ),
        };
        if let Some(reason) = self.backend.capabilities().reason(Capability::PastAdds) {
            return Ok(format!("{held}\nRecent adds are not available. {reason}"));
        }
        let has_key = |add: &Add| add.key.as_ref() == Some(&args.key);
        let adds = list(self.past_adds(Some(&args.queue)), Some(KEY_ADDS_MAX), has_key, response::add).await?;
        Ok(format!("{held}\nRecent adds, newest first:\n{adds}"))
    }

    #[tool(
        description = "Lists recent adds, newest first, and explains each decision, such as created, deduplicated, replaced or rejected.",
        annotations(read_only_hint = true)
    )]
    async fn list_adds(&self, Parameters(args): Parameters<AddsArgs>) -> Response {
        let is = |filter: &Option<String>, actual: &Option<String>| filter.is_none() || filter == actual;
        let filter = |add: &Add| is(&args.key, &add.key) && is(&args.job, &add.job);
        list(self.past_adds(args.queue.as_deref()), args.limit, filter, response::add).await
    }

    #[tool(
        description = "Lists queues with their job counts by state and their worker counts.",
        annotations(read_only_hint = true)
    )]
    async fn list_queues(&self) -> Response {
        let queues = Listing::new(&*self.backend, None, "queue", self.backend.queues());
        list(queues, Some(usize::MAX), |_: &Queue| true, response::queue).await
    }

    #[tool(
        description = "Lists jobs, optionally filtered by queue, state and search words.",
        annotations(read_only_hint = true)
    )]
    async fn list_jobs(&self, Parameters(args): Parameters<JobsArgs>) -> Response {
        let unknown = |state: &str| format!("state must be a job state, such as failed, not {}", visible(state));
        let state = args.state.map(|state| JobState::parse(&state).ok_or_else(|| unknown(&state))).transpose()?;
        let query = JobsQuery {
            queue: args.queue.clone(),
            states: state.into_iter().collect(),
            words: args.words,
            skip_data: true,
        };
        let jobs = Listing::new(&*self.backend, args.queue.as_deref(), "job", self.backend.jobs(query));
        list(jobs, args.limit, |_: &Job| true, response::job).await
    }

    #[tool(
        description = "Returns one job's details: its payload, options, result, errors and logs. Large values are truncated.",
        annotations(read_only_hint = true)
    )]
    async fn show_job(&self, Parameters(args): Parameters<JobArgs>) -> Response {
        response::job_detail(jobs::find(&*self.backend, &args.queue, &args.id).await.map_err(error_message)?)
    }
}

impl McpServer {
    fn past_adds<'a>(&'a self, queue: Option<&'a str>) -> Listing<'a, Add> {
        Listing::new(&*self.backend, queue, "add", self.backend.adds(queue, AddsMode::Past))
    }
}
