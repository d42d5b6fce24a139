//! The tools that make changes.

use crate::add::payload_excerpt;
use crate::jobs::{PROMPT_BYTES_MAX, excerpt};
use crate::mcp::McpServer;
use crate::mcp::guard::{Guard, with_warnings};
use crate::mcp::response::{self, Response, error_message};
use crate::mcp::saved::with_flag_note;
use crate::removed::SAVED_COPY;
use onceover_actions::jobs::{self, CompletedJobs};
use onceover_actions::keys::{self, DeferredAdd};
use onceover_actions::saved::text::forecast;
use onceover_actions::{ActionError, adds};
use onceover_activity::{Change, Verb};
use onceover_args::saved::SavedOptions;
use onceover_backend::saved::CopyStore;
use onceover_backend::{Content, Job, JobChange, Key, QueueName, Selection};
use onceover_connect::NamedQueue;
use onceover_views::text::key::holder;
use onceover_views::text::visible;
use rmcp::handler::server::wrapper::Parameters;
use rmcp::model::JsonObject;
use rmcp::{schemars, tool, tool_router};
use serde::Deserialize;
use serde_json::json;

#[derive(Deserialize, schemars::JsonSchema)]
pub struct ReleaseArgs {
    /// The queue that contains the key.
    queue: String,
    /// The deduplication key.
    key: String,
    /// The ID of the key's owner, from explain_key. If another job now holds the key, nothing is changed. Pass an empty string
    /// to drop a leftover deferred add whose key has no owner.
    owner: String,
    /// Also delete the key's deferred add, whose work then does not run. A bunqueue server always deletes it.
    #[serde(default)]
    drop_deferred: bool,
    #[serde(flatten)]
    guard: Guard,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct ChangeArgs {
    /// The queue that contains the job.
    queue: String,
    /// The job ID.
    id: String,
    #[serde(flatten)]
    guard: Guard,
}

#[derive(Deserialize, schemars::JsonSchema)]
pub struct ReplayArgs {
    /// The queue that contains the job.
    queue: String,
    /// The ID of the job whose add to replay. Pass either this or add.
    id: Option<String>,
    /// The number of an entry in an Onceover broker's add log, from list_adds. This also replays a discarded duplicate.
    add: Option<u64>,
    /// Instead of id or add: the ID of a removed job to bring back from its saved copy.
    removed: Option<String>,
    /// Instead of id or add: the ID of a change, to bring back all jobs that it removed, or with removed only that one.
    change: Option<String>,
    /// With removed or change: also add jobs that were already brought back, so their work may run twice. Needs a preview's plan.
    #[serde(default)]
    again: bool,
    /// A replacement payload, as JSON text or an object. Defaults to the original payload.
    data: Option<String>,
    #[serde(flatten)]
    guard: Guard,
}

#[tool_router(router = change_tools, vis = "pub(super)")]
impl McpServer {
    #[tool(
        title = "Unblock a deduplication key",
        description = "Releases a deduplication key so that the next add with it creates a job. The key's owner is not removed.",
        annotations(destructive_hint = true)
    )]
    async fn release_key(&self, Parameters(args): Parameters<ReleaseArgs>) -> Response {
        self.in_queue(&args.queue, |named| release(self, named, &args)).await
    }

    #[tool(
        title = "Run a failed job again",
        description = "Retries a failed job. To run a completed job again, pass state: completed.",
        annotations(destructive_hint = true)
    )]
    async fn retry_job(&self, Parameters(args): Parameters<ChangeArgs>) -> Response {
        self.change(&args, JobChange::Retry, "Retried. The job is waiting for a worker.").await
    }

    #[tool(
        title = "Run a delayed job now",
        description = "Promotes a delayed job so that it can run now.",
        annotations(destructive_hint = true)
    )]
    async fn promote_job(&self, Parameters(args): Parameters<ChangeArgs>) -> Response {
        self.change(&args, JobChange::Promote, "Promoted. The job is waiting for a worker.").await
    }

    #[tool(
        title = "Delete a job and release its key",
        description = "Removes a job and releases its deduplication key.",
        annotations(destructive_hint = true)
    )]
    async fn remove_job(&self, Parameters(args): Parameters<ChangeArgs>) -> Response {
        self.change(&args, JobChange::Remove, "Removed.").await
    }

    #[tool(
        title = "Send a job's add again",
        description = "Sends a job's add or an entry of the add log again, optionally with a different payload, or brings back removed jobs. Deduplication applies as it does to any other add.",
        annotations(destructive_hint = true)
    )]
    async fn replay_add(&self, Parameters(args): Parameters<ReplayArgs>) -> Response {
        if args.removed.is_none() && args.change.is_none() {
            if args.again {
                return Err("again needs removed or change.".to_owned());
            }
            let response = self.in_queue(&args.queue, |named| replay(self, named, &args)).await;
            return response.map(|text| self.with_receipt(text)).map_err(|text| self.with_receipt(text));
        }
        if args.id.is_some() || args.add.is_some() || args.data.is_some() {
            return Err("removed and change cannot be combined with id, add or data.".to_owned());
        }
        let options = SavedOptions {
            queue: Some(args.queue),
            id: args.removed,
            change: args.change,
            again: args.again,
            ..SavedOptions::default()
        };
        self.bring_back(options, &args.guard).await.map(with_flag_note).map_err(with_flag_note)
    }
}

impl McpServer {
    async fn change(&self, args: &ChangeArgs, change: JobChange, success: &str) -> Response {
        self.in_queue(&args.queue, |named| change_job(self, named, args, change, success)).await
    }
}

async fn release(server: &McpServer, named: NamedQueue, args: &ReleaseArgs) -> Response {
    let mut key = find_key(server, &named, args).await?;
    let deferred = if args.drop_deferred { DeferredAdd::Discard } else { DeferredAdd::Keep };
    let queue = key.queue.to_string();
    let owner = key.owner.as_ref().map(|owner| (owner.id.clone(), owner.state, owner.added_at));
    let mut summary = format!(
        "Key {} in {} would be released. {}",
        visible(&key.key),
        visible(&queue),
        keys::preview(&key, deferred)
    );
    keys::check_release(&named.backend, std::slice::from_ref(&key)).await.map_err(error_message)?;
    keys::check_discard(&named.backend, &key, deferred).map_err(error_message)?;
    let previewed = keys::plan_release(&named.backend, std::slice::from_ref(&key), deferred);
    summary.extend(forecast(&named.backend, &previewed).await.map(|copies| format!("\n{}", copies.text)));
    let dropped = deferred.is_discarded(&key).then(|| key.deferred_version.clone());
    let target = (queue, &args.key, owner, key.has_deferred_add, dropped);
    if let Some(response) = args.guard.intercept_release(&summary, &target, &mut key) {
        return response;
    }
    let mut warnings = Vec::new();
    if !key.is_safe_to_free() || key.has_blocking_job_id() || key.ttl_ms.is_some() {
        warnings.push(keys::preview(&key, deferred));
    }
    let plan = keys::plan_release(&named.backend, std::slice::from_ref(&key), deferred);
    let report = keys::release(&named.backend, plan).await;
    report.into_result("key").map_err(|error| server.with_receipt(error_message(error)))?;
    let mut response = server.with_receipt(with_warnings("Released.", &warnings));
    if key.owner.is_some() {
        response += &replay_offer(&named, &key.queue, &[&key.key], &args.owner).await;
    }
    Ok(response)
}

/// Reads a key, which must have the owner and state that the caller expects.
async fn find_key(server: &McpServer, named: &NamedQueue, args: &ReleaseArgs) -> Result<Key, String> {
    let state = args.guard.state()?;
    let owner = Some(args.owner.as_str()).filter(|owner| !owner.is_empty());
    let key = keys::find(&named.backend, &server.address, &named.queue, &args.key, owner)
        .await
        .and_then(|key| keys::require_state(key, state))
        .map_err(error_message)?;
    if owner.is_none() && key.owner.is_some() {
        return Err(format!("Nothing was changed, because owner is empty. {}", holder(&key)));
    }
    if key.owner.is_none() && !args.drop_deferred {
        return Err(format!(
            "There is no key to release. {} Set drop_deferred to remove the deferred add.",
            holder(&key)
        ));
    }
    Ok(key)
}

/// Names the call that replays the newest add that `owner` had made a duplicate, if there is one.
async fn replay_offer(named: &NamedQueue, queue: &QueueName, freed: &[&str], owner: &str) -> String {
    let Some(add) = adds::newest_discarded(&named.backend, queue, freed, owner).await else { return String::new() };
    let call = json!({ "queue": queue.to_string(), "add": add.id.parse::<u64>().ok() });
    format!("\nAdd #{} was the last to be discarded as a duplicate. To replay it:\n  replay_add {call}", add.id)
}

async fn replay(server: &McpServer, named: NamedQueue, args: &ReplayArgs) -> Response {
    let data = args.data.as_deref();
    let (adds::Replay { plan, summary, mut warnings }, subject, version) = match (&args.id, args.add) {
        (Some(id), None) => {
            if crate::removed::has_copy(&server.archive, &args.queue, id)
                && let Err(ActionError::Refused(missing)) = jobs::find(&named.backend, &named.queue, id).await
            {
                return Err(format!(
                    "{missing} {SAVED_COPY} To check it, call show_job with removed. To bring it back, pass the ID as removed."
                ));
            }
            let job = find(&named, id, &args.guard).await?;
            let replay = adds::plan_replay(&named.backend, &job, data).await.map_err(error_message)?;
            (replay, format!("This job would be replayed: {}", response::job(&job)), version("replayed", &job))
        }
        (None, Some(seq)) => {
            let replay =
                adds::plan_logged_replay(&named.backend, &named.queue, seq, data).await.map_err(error_message)?;
            let subject = format!("Add #{seq} would be replayed: {}", visible(&replay.plan.request.job.name));
            (replay, subject, format!("{seq} {}", named.queue))
        }
        _ => return Err("Pass either id, for a job's add, or add, for an entry of the add log.".to_owned()),
    };
    let summary = format!("{subject}\nPayload: {}\n{summary}", payload_excerpt(&plan));
    // The warning for a deferred add does not say which one it is.
    let target = (version, &args.data, plan.prediction.loss_versions());
    // Rounding affects no other work, so it needs no plan.
    let rounding = warnings.rounding.take();
    let summary = with_warnings(&summary, rounding.as_slice());
    if let Some(response) = args.guard.intercept(&summary, &target, &warnings.all()) {
        return response;
    }
    // The message itself names what the add has deleted.
    let report = adds::send(&named.backend, plan).await.map_err(error_message)?;
    let message = with_warnings(&report.message, &[rounding.as_slice(), warnings.twin.as_slice()].concat());
    if report.result.is_partial { Err(message) } else { Ok(message) }
}

async fn change_job(
    server: &McpServer,
    named: NamedQueue,
    args: &ChangeArgs,
    change: JobChange,
    success: &str,
) -> Response {
    let (job, verb) = (find(&named, &args.id, &args.guard).await?, jobs::past_tense(change));
    let (summary, target) = (summary(verb, &job, &job.data), version(verb, &job));
    let completed = if args.guard.state()?.is_some() { CompletedJobs::Retry } else { CompletedJobs::Skip };
    let plan = jobs::plan(&named.backend, vec![job.clone()], change, Selection::Named, completed)
        .await
        .map_err(error_message)?;
    let warnings = jobs::notes(&plan);
    let summary =
        forecast(&named.backend, &*plan).await.map(|copies| format!("{summary}\n{}", copies.text)).unwrap_or(summary);
    // A plan without targets changes nothing, and reports why.
    if let Some(response) = args.guard.intercept(&summary, &target, &warnings).filter(|_| !plan.targets.is_empty()) {
        return response;
    }
    let report = jobs::apply(&named.backend, plan, |_| true, |_, _| {}).await;
    report.into_result("job").map_err(|error| server.with_receipt(error_message(error)))?;
    let mut response = server.with_receipt(with_warnings(success, &warnings));
    if change == JobChange::Remove {
        if server.archive.retention().is_none() && crate::removed::has_copy(&server.archive, &args.queue, &job.id) {
            response +=
                "\nSaved copies are turned off, so none was made. The copy with this ID is from an earlier removal.";
        }
        let freed: Vec<&str> = job.key.as_deref().into_iter().chain([&*job.id]).collect();
        response += &replay_offer(&named, &job.queue, &freed, &job.id).await;
    }
    Ok(response)
}

/// Reads a job, which must be in the state that the caller expects.
async fn find(named: &NamedQueue, id: &str, guard: &Guard) -> Result<Job, String> {
    let expected = guard.state()?;
    let job = jobs::find(&named.backend, &named.queue, id).await.map_err(error_message)?.job;
    match expected.filter(|state| *state != job.state) {
        Some(state) => {
            Err(format!("Nothing was changed. The state of job {} is {}, not {state}.", visible(id), job.state))
        }
        None => Ok(job),
    }
}

fn summary(verb: &str, job: &Job, data: &Content) -> String {
    format!("This job would be {verb}: {}\nPayload: {}", response::job(job), excerpt(data, PROMPT_BYTES_MAX))
}

/// Identifies a change to a job as it is now.
fn version(verb: &str, job: &Job) -> String {
    format!("{:?}", (verb, &job.queue, &job.id, job.state, &job.version, job.data_digest()))
}

/// Returns whether a call with these normalized arguments changes nothing.
pub fn is_preview(arguments: &JsonObject) -> bool {
    arguments.get("preview").is_some_and(|preview| *preview == true)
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
        "replay_add" => match arguments.get("add").and_then(|seq| seq.as_u64()) {
            Some(seq) => Change::replay_logged(text("queue"), seq),
            None => match text("removed").or(text("change")) {
                Some(id) => Change::bring_back(text("queue")).with_target(id),
                None => Change::replay(text("queue"), text("id").unwrap_or_default()),
            },
        },
        _ => Change::named(Verb::new("tool", "Call", "Called"), "tool", tool).in_queue(text("queue")).confidential(),
    }
}
