//! Lists the changes on the server that resolve a blocked key or job ID.

use crate::api::view::{Fix, FixAction};
use crate::text::diagnosis::{Context, job};
use crate::text::queue_health::owner_obstacle;
use crate::text::words::{capitalize, code};
use crate::text::{key as key_text, shell};
use onceover_backend::{JobState, Key, KeyKind, Owner, QueueName, QueueStatus};

/// A job whose retry is a fix.
#[derive(Clone, Copy, Debug)]
pub struct RetryTarget<'a> {
    pub queue: &'a QueueName,
    pub id: &'a str,
    pub(super) state: JobState,
    pub(super) is_child: bool,
}

/// Returns the fixes, starting with the one that lets the next add create a job.
pub fn list(key: &Key, context: Context<'_>) -> Vec<Fix> {
    let Some(owner) = &key.owner else { return Vec::new() };
    let mut fixes = Vec::new();
    match key.kind {
        KeyKind::Key => {
            if key.has_blocking_job_id() && context.cannot_remove.is_none() {
                fixes.push(remove(key, owner, context));
            }
            fixes.push(release(key, owner, context));
        }
        KeyKind::JobId => {
            if context.cannot_remove.is_none() {
                fixes.push(remove(key, owner, context));
            }
        }
    }
    if context.cannot_retry.is_none()
        && let Some(target) = retry_target(key)
    {
        fixes.push(if target.is_child { retry_child(key, owner, target, context) } else { retry(target, context) });
    }
    fixes
}

/// Returns the finished job that holds a job ID, or the failed child for which an owner waits.
pub fn retry_target(key: &Key) -> Option<RetryTarget<'_>> {
    let owner = key.owner.as_ref()?;
    if key.kind == KeyKind::JobId && matches!(owner.state, JobState::Failed | JobState::Completed) {
        return Some(RetryTarget { queue: &key.queue, id: &owner.id, state: owner.state, is_child: false });
    }
    let child = owner.blocked_by.as_deref().filter(|blocker| blocker.state == JobState::Failed)?;
    Some(RetryTarget { queue: &child.queue, id: &child.id, state: child.state, is_child: true })
}

fn release(key: &Key, owner: &Owner, context: Context<'_>) -> Fix {
    let effect = if owner.state.is_unfinished() {
        format!("{}{}", safer_fix(key, context), key_text::release(key, context.discards_deferred))
    } else {
        let deferred = match (key.has_deferred_add, context.discards_deferred) {
            (false, _) => "",
            (true, true) => " The deferred add is discarded.",
            (true, false) => " The deferred add also becomes a job when that job finishes.",
        };
        let risk = if key.is_stuck() || key.heals_on_next_add { "" } else { key_text::EARLY_RELEASE_RISK };
        let id = if key.has_blocking_job_id() { key_text::job_id_remains(&owner.id) } else { String::new() };
        format!("Once the key is released, the next add will create a job.{id}{risk}{deferred}")
    };
    let queue = key.queue.to_string();
    let flags = [("queue", queue.as_str()), ("owner", owner.id.as_str()), ("state", owner.state.as_str())];
    let command = context.server.and_then(|server| shell::command("release", server, &flags, &key.key));
    Fix {
        action: FixAction::Release,
        queue,
        job: owner.id.clone(),
        state: owner.state.to_string(),
        effect,
        unblocks: !key.has_blocking_job_id(),
        safe: key.is_safe_to_free() && !key.has_blocking_job_id(),
        command,
    }
}

fn remove(key: &Key, owner: &Owner, context: Context<'_>) -> Fix {
    let noun = if key.kind == KeyKind::Key { "key and job ID" } else { "ID" };
    let mut effect = format!("{}{}", safer_fix(key, context), removal_effect(owner, noun));
    let second_block = context.second_block.filter(|_| key.kind == KeyKind::JobId);
    if let Some(held) = second_block
        && let Some(other) = &held.owner
    {
        effect += &format!(
            " An add that also has the key {} is still dropped, because {} holds that key.",
            code(&held.key),
            job(&other.id)
        );
    }
    let unblocks = second_block.is_none();
    let fix = job_fix(FixAction::Remove, &key.queue, (&owner.id, owner.state), effect, context);
    Fix { unblocks, safe: unblocks && key.is_safe_to_free(), ..fix }
}

/// Advises letting the owner run instead, with a trailing space.
fn safer_fix(key: &Key, context: Context<'_>) -> &'static str {
    match context.owner_queue.and_then(|queue| owner_obstacle(key, queue)) {
        Some(QueueStatus::Paused | QueueStatus::PartlyResumed) => "It is safer to resume the queue. ",
        Some(QueueStatus::NoWorkers) => "It is safer to start a worker. ",
        Some(QueueStatus::NotMoving | QueueStatus::LongRunning) => "It is safer to restart the workers. ",
        Some(QueueStatus::Overtaken) => "It is safer to let the job run. ",
        _ if key.owner.as_ref().is_some_and(|owner| owner.stalls > 1 && owner.state.is_unfinished()) => {
            "It is safer to fix the cause of the stalls. "
        }
        None if key.doubt().is_none() && is_due_later(key) => "No action is needed if the delay is intended. ",
        _ => "",
    }
}

fn is_due_later(key: &Key) -> bool {
    key.owner.as_ref().is_some_and(|owner| owner.runs_at > Some(key.read_at))
}

/// Describes the removal of a job that blocks adds with the same `noun`.
pub fn removal_effect(owner: &Owner, noun: &str) -> String {
    let deleted = match owner.state.is_unfinished() {
        true => "The job is deleted and will not run.",
        false => "The job and its logs are deleted.",
    };
    format!("{deleted} The next add with this {noun} creates a job.")
}

fn retry(owner: RetryTarget<'_>, context: Context<'_>) -> Fix {
    let effect = "The job runs again with its original payload. Its ID stays in use while the job exists.";
    job_fix(FixAction::Retry, owner.queue, (owner.id, owner.state), effect.to_owned(), context)
}

fn retry_child(key: &Key, owner: &Owner, child: RetryTarget<'_>, context: Context<'_>) -> Fix {
    let effect = format!(
        "{} runs again. If it completes, {} no longer waits for it. Adds stay blocked meanwhile.",
        capitalize(&job(child.id)),
        job(&owner.id)
    );
    // On Redis, the parent keeps its ID after it has finished.
    let keeps_id = context.system.is_on_redis() && (key.kind == KeyKind::JobId || key.has_blocking_job_id());
    Fix { safe: !keeps_id, ..job_fix(FixAction::RetryChild, child.queue, (child.id, child.state), effect, context) }
}

fn job_fix(
    action: FixAction,
    queue: &QueueName,
    (job, state): (&str, JobState),
    effect: String,
    context: Context<'_>,
) -> Fix {
    let queue = queue.to_string();
    let name = if action == FixAction::Remove { "remove" } else { "retry" };
    let flags = [("queue", queue.as_str()), ("state", state.as_str())];
    let command = context.server.and_then(|server| shell::command(name, server, &flags, job));
    Fix { action, queue, job: job.to_owned(), state: state.to_string(), effect, unblocks: false, safe: false, command }
}
