//! The read-only tools.

use crate::jobs::queues_with_job;

use crate::mcp::guard::with_warnings;
use crate::mcp::response::{self, Range, Response, error_message, list};
use crate::mcp::{McpServer, suggest};
use crate::search::{self, JobMatcher};
use crate::{check, queues, why};
use onceover_actions::jobs;
use onceover_actions::saved::text::unsaved_note;
use onceover_args::check::CheckOptions;
use onceover_args::choice::parse_state;
use onceover_args::jobs::SearchText;
use onceover_args::saved::RemovedJob;
use onceover_backend::budget::time_limit;
use onceover_backend::{
    Add, AddsMode, Backend, Guarded, Instant, Job, JobIdScope, JobsQuery, Key, KeyHealth, Queue, QueueName,
};
use rmcp::handler::server::wrapper::Parameters;
use rmcp::{schemars, tool, tool_router};
use serde::Deserialize;

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeysArgs {
    /// Return only keys in this queue.
    queue: Option<String>,
    /// Return only keys and job IDs that are or may be stuck, which means that they block new jobs until someone intervenes.
    #[serde(default)]
    stuck: bool,
    /// Return only keys that match this filter, such as `key:user-* state:failed left:<10s`. Terms are words, field:value or -field:value.
    #[serde(default)]
    filter: String,
    #[serde(flatten)]
    range: Range,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct KeyArgs {
    /// The queue name, as returned by list_keys.
    queue: String,
    /// The deduplication key or the custom job ID (jobId).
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
    /// Return only adds that match this filter, such as `decision:deduplicated age:<1h`. Terms are words, field:value or -field:value.
    #[serde(default)]
    filter: String,
    #[serde(flatten)]
    range: Range,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct QueuesArgs {
    /// Number of queues to skip, to continue a list that was cut off. Defaults to 0.
    offset: Option<usize>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct JobsArgs {
    /// Return only jobs in this queue.
    queue: Option<String>,
    /// Return only jobs in this state: waiting, prioritized, delayed, active, waiting-children, failed or completed.
    state: Option<String>,
    /// Return only jobs with all of these words in their ID, name, key, error or payload. `"shop": 7` matches a payload field.
    #[serde(default)]
    words: String,
    /// Return removed jobs instead, from their saved copies or a broker's add log.
    #[serde(default)]
    removed: bool,
    /// Return only the jobs that the change with this ID removed. Implies removed.
    change: Option<String>,
    /// Return only jobs that match this filter, such as `name:send error:*smtp* added:today`. Terms are words, field:value or -field:value.
    #[serde(default)]
    filter: String,
    #[serde(flatten)]
    range: Range,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct JobArgs {
    /// The queue that contains the job.
    queue: String,
    /// The job ID.
    id: String,
    /// Return the record of a removed job with this ID.
    #[serde(default)]
    removed: bool,
    /// Return the copy that the change with this ID saved, instead of the newest one. Implies removed.
    change: Option<String>,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct CheckArgs {
    /// Check only this queue.
    queue: Option<String>,
}

#[tool_router(router = read_tools, vis = "pub(super)")]
impl McpServer {
    #[tool(
        title = "Find what is wrong",
        description = "Lists stuck keys and job IDs, queues that are not moving, and likely bugs such as queued copies, most serious first, each with an example and its fix.",
        annotations(read_only_hint = true)
    )]
    async fn check(&self, Parameters(args): Parameters<CheckArgs>) -> Response {
        let options = CheckOptions { queues: Vec::from_iter(args.queue), ..CheckOptions::default() };
        let deadline = Some(Instant::now() + time_limit(response::SEARCH_TIME_MAX));
        let report = check::report::read(&self.backend, &self.address, &options, deadline).await;
        Ok(check::command::as_text(&report.map_err(error_message)?))
    }

    #[tool(
        title = "Find held and stuck deduplication keys",
        description = "Lists held deduplication keys and the job IDs of retained jobs that block adds, with each row's kind, owner, remaining TTL and whether it is stuck.",
        annotations(read_only_hint = true)
    )]
    async fn list_keys(&self, Parameters(args): Parameters<KeysArgs>) -> Response {
        let filter = |key: &Key| !args.stuck || key.health() != KeyHealth::Healthy;
        let keys = search::keys(&*self.backend, args.queue.as_deref(), &args.filter, JobIdScope::All)
            .await
            .map_err(error_message)?;
        list(keys, args.range, filter, response::key).await
    }

    #[tool(
        title = "Explain why a key or job ID blocks adds",
        description = "Says what an add with this deduplication key or job ID would do now, why, how to fix and prevent it, and what happened to its recent adds.",
        annotations(read_only_hint = true)
    )]
    async fn explain_key(&self, Parameters(args): Parameters<KeyArgs>) -> Response {
        let mut texts = Vec::new();
        let mut names = Vec::new();
        for answer in why::ask_all(&self.backend, &self.address, &args.queue, &args.key).await.map_err(error_message)? {
            let adds = answer.adds.iter().zip(answer.why.recent_adds.iter().flatten());
            let lines =
                why::lines(&answer.why, adds.map(|(add, recent)| response::explained_add(add, &recent.why)).collect());
            names.push(QueueName { prefix: answer.why.prefix.clone(), name: answer.why.queue.clone() });
            let calls = if self.allows_changes { suggest::for_fixes(&answer.why) } else { String::new() };
            texts.push(lines.into_iter().map(|(_, line)| line).collect::<Vec<_>>().join("\n") + &calls);
        }
        if texts.len() > 1 {
            for (text, name) in texts.iter_mut().zip(names) {
                *text = format!("Queue {}\n{text}", onceover_views::text::words::visible(&name.to_string()));
            }
        }
        Ok(texts.join("\n\nAnother queue has the same name.\n"))
    }

    #[tool(
        title = "Show recent adds and their decisions",
        description = "Lists recent adds, newest first, and explains each decision, such as created, deduplicated, replaced or rejected. Each status says whether the payload ran; filter by status:not-run to find missing work.",
        annotations(read_only_hint = true)
    )]
    async fn list_adds(&self, Parameters(args): Parameters<AddsArgs>) -> Response {
        let is = |filter: &Option<String>, actual: &Option<String>| filter.is_none() || filter == actual;
        let filter = |add: &Add| is(&args.key, &add.key) && is(&args.job, &add.job);
        let adds = search::adds(&*self.backend, args.queue.as_deref(), AddsMode::Past, &args.filter).await;
        list(adds.map_err(error_message)?, args.range, filter, response::add).await
    }

    #[tool(
        title = "Show job counts and workers by queue",
        description = "Lists queues with their job counts by state, their workers, and what holds their jobs back, such as missing workers, a hanging job or a limit.",
        annotations(read_only_hint = true)
    )]
    async fn list_queues(&self, Parameters(args): Parameters<QueuesArgs>) -> Response {
        let now = self.backend.now().await.map_err(error_message)?;
        let queues = queues::listing(&self.backend, None);
        let text = list(
            queues,
            Range { limit: Some(usize::MAX), offset: args.offset },
            |_: &Queue| true,
            |queue| response::queue(queue, now),
        )
        .await?;
        Ok(match crate::listing::other_libraries_note(&*self.backend).await {
            Some(note) if !text.contains(&note) => format!("{text}\n{note}"),
            _ => text,
        })
    }

    #[tool(
        title = "Search jobs by queue, state or text",
        description = "Lists jobs, optionally filtered by queue, state, search words and a filter. Each row says what matched.",
        annotations(read_only_hint = true)
    )]
    async fn list_jobs(&self, Parameters(args): Parameters<JobsArgs>) -> Response {
        let change = args.change.filter(|change| !change.is_empty());
        let state = args.state.map(|state| parse_state("state", &state.trim().to_lowercase())).transpose()?;
        let query = JobsQuery {
            states: state.into_iter().collect(),
            skip_data: true,
            removed: args.removed || change.is_some(),
            ..JobsQuery::default()
        };
        let text = SearchText { words: vec![args.words], filter: args.filter };
        let matcher = JobMatcher::new(&*self.backend, &text).await.map_err(error_message)?;
        let write = |job: &Job| match matcher.matches(job).describe() {
            Some(matched) => format!("{}, {matched}", response::job(job)),
            None => response::job(job),
        };
        let queue = args.queue.as_deref();
        let jobs = matcher.list_any(&self.backend, &self.archive, queue, query, change.clone()).await;
        let mut text = list(jobs.map_err(error_message)?, args.range, |_: &Job| true, write).await?;
        if let Some(change) = &change
            && let Some(warning) = unsaved_note(&self.archive, change).map_err(error_message)?
        {
            text += &format!("\n{warning}");
        }
        Ok(crate::removed::explain_change(&self.archive, queue, change).map_err(error_message)?.unwrap_or(text))
    }

    #[tool(
        title = "Read a job's payload, errors and logs",
        description = "Returns one job's details: its payload, options, result, runs, errors and logs. Large values are truncated.",
        annotations(read_only_hint = true)
    )]
    async fn show_job(&self, Parameters(args): Parameters<JobArgs>) -> Response {
        let change = args.change.filter(|change| !change.is_empty());
        if args.removed || change.is_some() {
            return self.show_removed(&RemovedJob { queue: args.queue, id: args.id, change }).await;
        }
        let (mut texts, hidden) = (Vec::new(), self.backend.hidden_note(Some(&args.queue)));
        let with_note = |text: String| with_warnings(&text, hidden.as_slice());
        for named in queues_with_job(&self.backend, &args.queue, &args.id).await.map_err(error_message)? {
            texts.push(self.describe_job(&named.backend, &named.queue, &args.id).await.map_err(with_note)?);
        }
        Ok(with_note(texts.join("\n\n")))
    }
}

impl McpServer {
    async fn describe_job(&self, backend: &Guarded, queue: &str, id: &str) -> Response {
        let mut detail = match jobs::find(backend, queue, id).await {
            Err(onceover_actions::ActionError::Refused(message))
                if crate::removed::exists(&self.backend, &self.archive, queue, id).await =>
            {
                return Err(format!("{message} The job was removed. To see its record, set `removed`."));
            }
            found => found.map_err(error_message)?,
        };
        self.backend.add_runs(&mut detail).await.map_err(error_message)?;
        let note = crate::jobs::why_not_running(backend, &detail.job).await.map_err(error_message)?;
        let note = note.map(|note| format!("\n{note}")).unwrap_or_default();
        let changes = suggest::for_job(backend, &detail.job, self.allows_changes).await;
        let changes =
            changes.unwrap_or_else(|error| format!("\nCannot tell how a change would affect other work: {error}"));
        Ok(response::job_detail(detail, None)? + &note + &changes)
    }
}
