//! Tools that only look.

use crate::terminal::mcp::Assistant;
use crate::terminal::mcp::answer::{self, Answer, failed, list};
use onceover_inspect::place::{release, shown};
use onceover_place::{Add, AddsWay, Job, JobDetail, JobState, JobsQuery, Key, Place, Queue, Verdict};
use rmcp::handler::server::wrapper::Parameters;
use rmcp::{schemars, tool, tool_router};
use serde::Deserialize;

/// Adds that are told beside a key.
const ADDS_OF_KEY: usize = 20;

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeysAsked {
    /// Only keys of this queue.
    queue: Option<String>,
    /// Only keys that nothing will ever end.
    #[serde(default)]
    stuck: bool,
    /// So many at most: 50 when it is left out, up to 500.
    limit: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeyAsked {
    /// The queue, as list_keys writes it.
    queue: String,
    /// The deduplication key.
    key: String,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct AddsAsked {
    /// Only adds to this queue.
    queue: Option<String>,
    /// Only adds with this deduplication key.
    key: Option<String>,
    /// Only adds that made or returned the job with this ID.
    job: Option<String>,
    /// So many at most, newest first: 50 when it is left out, up to 500.
    limit: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct JobsAsked {
    /// Only jobs of this queue.
    queue: Option<String>,
    /// waiting, prioritized, delayed, active, waiting-children, failed or completed.
    state: Option<String>,
    /// Only jobs that have all these words in their ID, name, key, error or data.
    #[serde(default)]
    words: String,
    /// So many at most: 50 when it is left out, up to 500.
    limit: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct JobAsked {
    /// Its queue.
    pub queue: String,
    /// Its ID.
    pub id: String,
}

#[tool_router(router = looking, vis = "pub(super)")]
impl Assistant {
    #[tool(
        description = "Lists deduplication keys: which job holds each, for how long, and whether anything will ever end it.",
        annotations(read_only_hint = true)
    )]
    async fn list_keys(&self, Parameters(asked): Parameters<KeysAsked>) -> Answer {
        let wanted = |key: &Key| !asked.stuck || key.verdict() == Verdict::Stray;
        list(self.place.keys(asked.queue.as_deref()), asked.limit, wanted, answer::key).await
    }

    #[tool(
        description = "Explains one deduplication key: who holds it, what a release would do, and what became of its last adds.",
        annotations(read_only_hint = true)
    )]
    async fn explain_key(&self, Parameters(asked): Parameters<KeyAsked>) -> Answer {
        let held = match self.place.key(&asked.queue, &asked.key).await.map_err(failed)? {
            Some(key) => format!("{}\nIf it is released now: {}", answer::key(&key), release(&key, false)),
            None => format!(
                "Nobody holds {} in {}: the next add with it makes a job.",
                shown(&asked.key),
                shown(&asked.queue)
            ),
        };
        let of_key = |add: &Add| add.key.as_ref() == Some(&asked.key);
        let adds =
            list(self.place.adds(Some(&asked.queue), AddsWay::Back), Some(ADDS_OF_KEY), of_key, answer::add).await?;
        Ok(format!("{held}\nIts last adds, newest first:\n{adds}"))
    }

    #[tool(
        description = "Lists what became of adds, newest first, and why: a new job, a returned one, a replaced one, or nothing.",
        annotations(read_only_hint = true)
    )]
    async fn list_adds(&self, Parameters(asked): Parameters<AddsAsked>) -> Answer {
        let is = |wanted: &Option<String>, have: &Option<String>| wanted.is_none() || wanted == have;
        let wanted = |add: &Add| is(&asked.key, &add.key) && is(&asked.job, &add.job);
        list(self.place.adds(asked.queue.as_deref(), AddsWay::Back), asked.limit, wanted, answer::add).await
    }

    #[tool(
        description = "Lists the queues with their jobs in each state and their workers.",
        annotations(read_only_hint = true)
    )]
    async fn list_queues(&self) -> Answer {
        list(self.place.queues(), Some(usize::MAX), |_: &Queue| true, answer::queue).await
    }

    #[tool(description = "Lists jobs by queue, state and words.", annotations(read_only_hint = true))]
    async fn list_jobs(&self, Parameters(asked): Parameters<JobsAsked>) -> Answer {
        let unknown = |state: &str| format!("state must be the state of a job, such as failed, not {}", shown(state));
        let state = asked.state.map(|state| JobState::parse(&state).ok_or_else(|| unknown(&state))).transpose()?;
        let query =
            JobsQuery { queue: asked.queue, states: state.into_iter().collect(), words: asked.words, skip_data: true };
        list(self.place.jobs(query), asked.limit, |_: &Job| true, answer::job).await
    }

    #[tool(
        description = "Tells all that is known of one job: its data, options, result, errors and log. Large values are truncated.",
        annotations(read_only_hint = true)
    )]
    async fn show_job(&self, Parameters(asked): Parameters<JobAsked>) -> Answer {
        answer::job_detail(self.found(&asked.queue, &asked.id).await?)
    }
}

impl Assistant {
    /// A job that has to exist.
    pub(super) async fn found(&self, queue: &str, id: &str) -> Result<JobDetail, String> {
        let found = self.place.job(queue, id).await.map_err(failed)?;
        found.ok_or_else(|| format!("There is no job {} in {}.", shown(id), shown(queue)))
    }
}
