//! Words what an add with a key or job ID would do now, and why.

use crate::text::diagnosis::{Context, job, retry_target};
use crate::text::key::{MAY_HAVE_OTHER_OWNER, assumption, doubt, expiry, is_unused_id, millis, unused_id_note};
use crate::text::queue_health::{self, owner_age, owner_obstacle, stalls_sentence};
use crate::text::versions;
use crate::text::words::{ago, capitalize, code, duration, plural};
use onceover_backend::trace::Feature;
use onceover_backend::{
    AddKey, Blocker, Dedup, Doubt, JobState, Key, KeyKind, KeyOwner, MAX_WAIT_MS, Owner, Queue, QueueName, QueueStatus,
    Retention, StuckReason, System, decide_duplicate,
};
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Millis;

pub const NOT_BLOCKED: &str = "Not blocked";
pub const HAS_ID: &str = ", and has its ID for as long as it exists";
pub const ID_IN_USE: &str = " The ID is in use until the job finishes.";

pub fn title(key: &Key) -> &'static str {
    let Some(owner) = &key.owner else { return NOT_BLOCKED };
    match key.doubt() {
        Some(Doubt::LibraryVersion) => return "Blocked unless the producer uses BullMQ 6.3.7 or later",
        Some(Doubt::UnrecordedAdds) => return "Job ID may be stuck",
        Some(Doubt::Renewals) => return "Key may be stuck, kept alive by duplicates",
        Some(Doubt::TimestampTtl) => return "Key may be stuck: its TTL looks like a timestamp",
        Some(Doubt::UncheckedDependencies) | None => {}
    }
    match (key.stuck(), key.kind) {
        (Some(StuckReason::Stray), _) => "Stuck key",
        (Some(StuckReason::Renewed { .. }), _) => "Stuck key, kept alive by duplicates",
        (Some(StuckReason::Blocked(_)), _) => "Stuck behind another job",
        (Some(StuckReason::Retained), _) if owner.state == JobState::Failed => "Stuck job ID, held by a failed job",
        (Some(StuckReason::Retained), _) => "Stuck job ID, held by a job that cannot run",
        (None, KeyKind::JobId) if owner.state == JobState::Failed => "Blocked by a failed job",
        (None, _) if is_unused_id(key) => "Blocked by a job that cannot run",
        (None, _) if owner.state.is_unfinished() => "Blocked by an unfinished job",
        (None, KeyKind::JobId) => "Blocked by a completed job",
        (None, KeyKind::Key) if key.has_blocking_job_id() => "Blocked by a key and a job ID",
        (None, KeyKind::Key) => "Blocked until the TTL expires",
    }
}

pub fn explain_unused(text: &str, context: Context<'_>) -> String {
    let (queue, text) = (code(&context.queue.short()), code(text));
    format!("New jobs with key or job ID {text} are not blocked in {queue}. No job holds that key or ID.")
}

/// Returns the first sentence about a key that blocks adds.
pub fn blocked_lead(key: &Key, queue: &QueueName) -> String {
    let noun = if key.kind == KeyKind::Key { "key" } else { "job ID" };
    format!("New jobs with {noun} {} are blocked in {}.", code(&key.key), code(&queue.short()))
}

pub fn explain(key: &Key, context: Context<'_>) -> String {
    let noun = if key.kind == KeyKind::Key { "key" } else { "job ID" };
    let (jobs, queue) = (format!("New jobs with {noun} {}", code(&key.key)), code(&context.queue.short()));
    let Some(owner) = &key.owner else {
        return format!(
            "{jobs} are not blocked in {queue}. The key has no owner, but a deferred add is still stored with it. The deferred add will become a job after the next job with this key finishes."
        );
    };
    if key.heals_on_next_add {
        let (status, assumption) = (status(key, owner), assumption(key).unwrap_or_default());
        return format!(
            "{jobs} are accepted in {queue} only from a library that frees the key. {status}, but still holds it. {assumption}"
        );
    }
    let cause = match key.kind {
        KeyKind::Key => key_cause(key, owner),
        KeyKind::JobId => job_id_cause(key, owner, context),
    };
    let sentences = [
        Some(format!("{} {cause}", blocked_lead(key, context.queue))),
        owner.blocked_by.as_ref().map(|blocker| blocked(key, blocker)),
        owner_age(key).or_else(|| due(key, owner)),
        worker(key, owner, context.system).map(str::to_owned),
        (owner.stalls > 0 && owner.state != JobState::Completed).then(|| stalls_sentence(owner.stalls, owner.state)),
        context.owner_queue.and_then(|queue| queue_state(key, queue)),
        key.has_deferred_add.then(|| "A deferred add is stored with the key.".to_owned()),
        duplicates(key),
        caveat(key, context.system).map(str::to_owned),
        assumption(key),
        key.has_blocking_job_id()
            .then(|| format!("The job also holds the job ID {}, which blocks adds by itself.", code(&owner.id))),
        other_strategies(key, owner, context.system),
        context
            .cannot_remove
            .filter(|_| key.kind == KeyKind::JobId || key.has_blocking_job_id())
            .map(|reason| format!("The job cannot be removed now. {reason}")),
        retry_refusal(key, context),
    ];
    sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Explains why no retry is offered. Only for a failed job would the reader expect one.
fn retry_refusal(key: &Key, context: Context<'_>) -> Option<String> {
    let reason = context.cannot_retry?;
    let target = retry_target(key).filter(|target| target.state == JobState::Failed)?;
    let mut text = format!("{} cannot be retried now. {reason}", capitalize(&job(target.id)));
    if target.is_child && !context.system.is_on_redis() {
        text += " A new job unblocks the parent only if it has the child's ID. A replay keeps that ID only if it is a custom one.";
    }
    Some(text)
}

/// Says whether a worker still has an active owner.
fn worker(key: &Key, owner: &Owner, system: System) -> Option<&'static str> {
    let is_long = owner.state == JobState::Active
        && owner.started_at.is_some_and(|at| key.read_at.saturating_sub(at) >= MAX_WAIT_MS);
    match system {
        _ if owner.abandoned => Some("No worker is processing the job."),
        _ if !is_long => None,
        System::BullMq | System::Bull => {
            Some("Its worker is still renewing the lock. If the handler hangs, restart the worker.")
        }
        System::Onceover | System::Bunqueue => {
            Some("The broker has not detected a stall. If the handler hangs, restart the worker.")
        }
    }
}

/// Says what keeps a ready owner from starting or, after a long wait, when the queue last made progress.
fn queue_state(key: &Key, queue: &Queue) -> Option<String> {
    let mut status = owner_obstacle(key, queue)?;
    let is_overtaken =
        queue.timing.overtaken.as_ref().zip(key.owner.as_ref()).is_some_and(|(job, owner)| job.job == owner.id);
    if status == QueueStatus::Ok && is_overtaken && owner_age(key).is_some() {
        status = QueueStatus::Overtaken;
    }
    queue_health::explain(queue, status, key.read_at).or_else(|| {
        let moved_at = owner_age(key).and(queue.timing.moved_at)?;
        Some(format!(
            "A worker last started or finished a job in the queue {}.",
            ago(Millis(key.read_at.saturating_sub(moved_at)))
        ))
    })
}

/// Says what the evidence leaves open.
fn caveat(key: &Key, system: System) -> Option<&'static str> {
    let hides_renewals = system == System::BullMq && key.is_owner_gone() && key.ttl_ms.is_some() && !key.is_stuck();
    match key.doubt() {
        Some(reason) => Some(doubt(reason)),
        None if hides_renewals && key.duplicates?.count > 0 => {
            Some("If they use `extend`, each of them resets the TTL.")
        }
        None => is_unused_id(key).then(|| unused_id_note(key)),
    }
}

/// Returns a clause such as "Job `7` failed 3h ago".
fn status(key: &Key, owner: &Owner) -> String {
    format!("{} {}", capitalize(&job(&owner.id)), predicate(key, owner))
}

/// Returns the part of a status that follows the job's ID, such as "failed 3h ago".
fn predicate(key: &Key, owner: &Owner) -> String {
    let finished = |verb: &str| match owner.finished_at {
        Some(at) => format!("{verb} {}", ago(Millis(key.read_at.saturating_sub(at)))),
        None => format!("has {verb}"),
    };
    match owner.state {
        JobState::Completed => finished("completed"),
        JobState::Failed => finished("failed"),
        JobState::WaitingChildren => "is waiting for its children".to_owned(),
        JobState::OtherJob => "does not reference this key".to_owned(),
        state => condition(state),
    }
}

fn condition(state: JobState) -> String {
    match state {
        JobState::Gone => "no longer exists".to_owned(),
        JobState::InNoList => "is in none of its queue's lists and will never run".to_owned(),
        JobState::Failed => "has failed permanently".to_owned(),
        state => format!("is {}", state.as_str()),
    }
}

fn key_cause(key: &Key, owner: &Owner) -> String {
    let status = status(key, owner);
    let owner_status = format!("The key's owner, {}, {}", job(&owner.id), predicate(key, owner));
    match (key.stuck(), expiry(key)) {
        _ if key.may_have_other_owner => format!("{status} and appears to hold the key.{MAY_HAVE_OTHER_OWNER}"),
        (Some(StuckReason::Renewed { for_ms }), _) => format!(
            "{owner_status}, but adds with `extend` have kept resetting the key's TTL for {}. The key will not expire while they continue.",
            duration(millis(for_ms))
        ),
        (Some(StuckReason::Stray), _) if key.assumption.is_some() => format!("{owner_status}. The key has no TTL."),
        (Some(StuckReason::Stray), _) => {
            format!("{owner_status}. The key has no TTL, so it will never be released automatically.")
        }
        (_, Some(expiry)) if owner.state.is_unfinished() => format!("{status} and holds the key. {expiry}"),
        (_, Some(expiry)) => format!("{status}, but still holds the key. {expiry}"),
        (_, None) => format!("{status} and holds the key until it finishes."),
    }
}

fn job_id_cause(key: &Key, owner: &Owner, context: Context<'_>) -> String {
    let (status, system) = (status(key, owner), context.system.name());
    let ignores = format!("{system} ignores every add with this ID until the job is removed.");
    if let Some(&retention) = owner.retention.as_deref() {
        return format!("{status} and is still stored. {ignores} {}", retention_sentence(owner, retention, system));
    }
    match (owner.state, context.system) {
        (JobState::Completed, _) => {
            format!("{status} and is still stored. {ignores} This is intended if each ID should run only once.")
        }
        (JobState::Failed, _) => format!("{status} and is still stored. {ignores}"),
        (state, _) if !state.is_unfinished() => format!("{status}. {ignores}"),
        (_, System::BullMq | System::Bull) if owner.blocked_by.is_some() => {
            format!("{status}{HAS_ID}.")
        }
        (_, System::BullMq | System::Bull) => format!("{status}. The ID is in use for as long as the job exists."),
        _ if key.queue != *context.queue => format!(
            "{status} in queue {}. Job IDs are shared by all queues, and this one is in use until the job finishes.",
            code(&key.queue.short())
        ),
        _ => format!("{status}.{ID_IN_USE}"),
    }
}

fn retention_sentence(owner: &Owner, retention: Retention, system: &str) -> String {
    let (option, verb) = match owner.state {
        JobState::Failed => ("removeOnFail", "fails"),
        _ => ("removeOnComplete", "completes"),
    };
    let age = retention.age_ms.map(|ms| format!("sets an age of {}", duration(millis(ms))));
    let count = retention.count.map(|jobs| format!("keeps the newest {}", plural(jobs, "job")));
    let limit = Vec::from_iter(age.into_iter().chain(count)).join(" and ");
    format!("Its `{option}` {limit}, but {system} applies that only when another job in the queue {verb}.")
}

/// Says when a delayed owner will run. The time is rounded, because it is only the earliest end of the block.
fn due(key: &Key, owner: &Owner) -> Option<String> {
    const MINUTE: u64 = 60_000;
    const DAY: u64 = 1_440 * MINUTE;
    const YEAR: u64 = 365 * DAY;
    let runs_at = owner.runs_at.filter(|_| owner.state == JobState::Delayed)?;
    let left = u64::try_from(runs_at.saturating_sub(key.read_at)).unwrap_or(0);
    let unit = [DAY, 60 * MINUTE, MINUTE].into_iter().find(|unit| left >= unit / 10 * 9).unwrap_or(1_000);
    Some(match (left + YEAR / 2) / YEAR {
        0 if left < 1_000 => "The job is due now.".to_owned(),
        0..2 => format!("The job is due in about {}.", duration(millis((left + unit / 2) / unit * unit))),
        years @ 2..20 => format!("The job is due in about {years} years."),
        years => format!("The job is due in about {years} years. Check whether a timestamp was passed as `delay`."),
    })
}

fn blocked(key: &Key, blocker: &Blocker) -> String {
    let relation = if blocker.depth > 1 { "a descendant" } else { "a child" };
    let queue = match blocker.queue == key.queue {
        true => String::new(),
        false => format!(" in {}", code(&blocker.queue.short())),
    };
    format!("It cannot run, because {relation}, {}{queue}, {}.", job(&blocker.id), condition(blocker.state))
}

pub fn duplicates(key: &Key) -> Option<String> {
    let duplicates = key.duplicates.filter(|duplicates| duplicates.count > 0)?;
    let at_least = if duplicates.is_minimum { "at least " } else { "" };
    let last = duplicates.last_at.map(|at| format!("; the latest was {}", ago(Millis(key.read_at.saturating_sub(at)))));
    Some(format!("Onceover found {at_least}{}{}.", plural(duplicates.count, "blocked add"), last.unwrap_or_default()))
}

/// Names the options with which an add would get another result.
fn other_strategies(key: &Key, owner: &Owner, system: System) -> Option<String> {
    // A job ID is checked before any of these options.
    if key.kind == KeyKind::JobId || key.has_blocking_job_id() {
        return None;
    }
    let plain = Dedup::default();
    let mut strategies = vec![
        ("replace", Feature::Replace, Dedup { replace: true, ..plain }),
        ("extend", Feature::Replace, Dedup { extend: true, ttl_ms: Some(1), ..plain }),
    ];
    // Only newer bunqueue clients send this option.
    if system == System::BullMq {
        strategies.push(("keepLastIfActive", Feature::KeepLast, Dedup { keep_last: true, ..plain }));
    }
    let mut sentences = Vec::new();
    for (option, feature, dedup) in strategies {
        let add = AddKey { dedup, ..AddKey::default() };
        let decide = |is_awaited| {
            decide_duplicate(
                system,
                &add,
                KeyOwner {
                    state: owner.state,
                    is_awaited,
                    has_deferred_add: false,
                    accepts_extend: key.accepts_extend,
                },
            )
        };
        let result = match decide(false) {
            DecisionCode::Replaced => "replaces the job instead",
            DecisionCode::Moved => "creates a second job instead",
            DecisionCode::Created => "creates a job instead",
            DecisionCode::NextHeld => "is deferred until the job finishes instead",
            DecisionCode::RejectedExtend if owner.state.is_unfinished() => "is rejected",
            _ => continue,
        };
        let condition = if decide(true) == decide(false) { "" } else { ", unless other jobs depend on it" };
        let loss = match option {
            "replace" if key.release_discards_deferred_add => " It deletes the deferred add.",
            "extend" if key.release_discards_deferred_add => " If its TTL expires first, the deferred add is deleted.",
            _ => "",
        };
        sentences
            .push(format!("An add with `{option}` {result}{condition}.{loss}{}", versions::needs(system, feature)));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}
