//! Describes a key's owner, its remaining TTL and the effect of releasing it.

use crate::text::queue_health::owner_age;
use crate::text::words::{self, capitalize, code, duration, plural, remaining_time, visible};
use onceover_backend::{Assumption, Doubt, JobState, Key, KeyHealth, KeyKind, Owner, StuckReason, Verdict};
use onceover_engine::time::Millis;

/// Describes the job that holds a key, and says so if the key is stuck.
pub fn holder(key: &Key) -> String {
    match key.doubt() {
        Some(Doubt::UnrecordedAdds) => describe_holder(key, |cause| format!("May be stuck: {cause}")),
        Some(reason @ (Doubt::Renewals | Doubt::TimestampTtl)) => {
            format!("May be stuck. {} {}", stuck_cause(key), doubt(reason))
        }
        _ if key.is_stuck() => describe_holder(key, |cause| format!("Stuck: {cause}")),
        _ => stuck_cause(key),
    }
}

/// Returns the doubt that the UI shows. Its refreshes check only part of a large flow, so unchecked dependencies do not count.
pub fn listed_doubt(key: &Key) -> Option<Doubt> {
    key.doubt().filter(|doubt| *doubt != Doubt::UncheckedDependencies)
}

/// Explains why a key or job ID may be stuck.
pub fn doubt(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::LibraryVersion => "Only BullMQ 6.3.7 or later frees the key on the next add.",
        Doubt::UncheckedDependencies => "Some of the jobs that the owner waits for could not be checked.",
        Doubt::UnrecordedAdds => "The server's records do not show whether the ID has blocked an add.",
        Doubt::Renewals => {
            "Adds with `extend` appear to reset the TTL, so the key will not expire while they continue."
        }
        Doubt::TimestampTtl => "The TTL looks like a timestamp. Pass a duration in milliseconds as `ttl`.",
    }
}

/// Describes the job that holds a key, for a reader who already knows that the key is stuck.
pub fn stuck_cause(key: &Key) -> String {
    describe_holder(key, |cause| capitalize(&cause))
}

/// Says in a few words why a key has no usable owner, such as `Job 7 no longer exists`.
pub fn missing_owner(key: &Key) -> Option<String> {
    let Some(owner) = &key.owner else { return Some("No owner".to_owned()) };
    let status = match owner.state {
        JobState::Gone => "no longer exists",
        JobState::OtherJob => "does not reference this key",
        JobState::InNoList if key.kind == KeyKind::JobId => "has no state and will never run",
        JobState::InNoList => "has no state, so it will never run",
        // A stuck row has an alert that says this.
        JobState::WaitingChildren if is_unused_id(key) => match owner.blocked_by.as_ref()?.state {
            JobState::Gone => "is waiting for a missing job",
            _ => "is waiting for a failed job",
        },
        _ => return None,
    };
    Some(format!("Job {} {status}", visible(&owner.id)))
}

/// `stuck` turns the clause about a stuck key into a sentence.
fn describe_holder(key: &Key, stuck: fn(String) -> String) -> String {
    let Some(owner) = &key.owner else {
        return "No owner. A leftover deferred add will become a job when the next job with this key finishes."
            .to_owned();
    };
    let job = format!("job {}", visible(&owner.id));
    match key.lasting_block() {
        Some(StuckReason::Blocked(blocker)) => {
            let status = if blocker.state == JobState::Gone { "no longer exists" } else { "has failed permanently" };
            let place = if blocker.queue == key.queue {
                String::new()
            } else {
                format!(" in {}", visible(&blocker.queue.short()))
            };
            return stuck(format!("{job} is waiting for job {}{place}, which {status}.", visible(&blocker.id)));
        }
        Some(StuckReason::Renewed { for_ms }) => {
            return stuck(format!(
                "`extend` has kept resetting the TTL for {} since {job} finished.",
                duration(millis(for_ms))
            ));
        }
        _ if key.kind == KeyKind::JobId => return job_id_holder(key, owner, stuck),
        None if key.heals_on_next_add => {
            return format!("May be stuck: {job} no longer exists. {}", doubt(Doubt::LibraryVersion));
        }
        _ => {}
    }
    let finished = |status: &str| match key.verdict() {
        Verdict::Stray if matches!(owner.state, JobState::Completed | JobState::Failed) => {
            stuck(format!("{job} {} without releasing the key.", owner.state.as_str()))
        }
        Verdict::Stray => stuck(format!("{job} {status}.")),
        _ => format!("{} {status}. The key is held until its TTL expires.", capitalize(&job)),
    };
    match owner.state {
        JobState::Gone => finished("no longer exists"),
        JobState::Completed => finished("has completed"),
        JobState::Failed => finished("has failed permanently"),
        JobState::OtherJob => finished("does not reference this key"),
        JobState::InNoList => finished("has no state, so it will never run"),
        state => {
            let until = if key.ttl_ms.is_none() { " until it finishes" } else { "" };
            format!("Held by {job} ({}){until}.{}", state.as_str(), owner_notes(key, owner))
        }
    }
}

/// States what the verdict on a key without an owner job assumes, if anything.
pub fn assumption(key: &Key) -> Option<String> {
    let evidence = match key.assumption? {
        Assumption::RecordedVersion((major, minor, patch)) => {
            format!("This assumes that the producers use BullMQ {major}.{minor}.{patch}, which opened the queue last.")
        }
        Assumption::UnknownVersion => {
            "The queue does not record its BullMQ version, so Onceover assumes an old one.".to_owned()
        }
        Assumption::MixedLibraries => {
            "Several libraries or versions have used the queue, so Onceover assumes the oldest.".to_owned()
        }
        Assumption::BlockedAdds => {
            "The key has blocked adds, so Onceover assumes that it will block the next one.".to_owned()
        }
    };
    Some(format!(
        "{evidence} BullMQ 6.3.7 or later and the current Python client free a key whose job is gone on the next add. Older versions and Bull do not."
    ))
}

/// Like [`holder`], for an add that a job ID blocked at this time. It leaves out the number of blocked adds.
pub fn blocking_holder(id: &Key, at: i64) -> String {
    let uncounted = Key { duplicates: None, is_generated_id: false, ..id.clone() };
    match id.clone().with_blocked_add(at).is_stuck() {
        true => describe_holder(&uncounted, |cause| format!("Stuck: {cause}")),
        false => stuck_cause(&uncounted),
    }
}

fn job_id_holder(key: &Key, owner: &Owner, stuck: fn(String) -> String) -> String {
    let id = visible(&owner.id);
    let status = match owner.state {
        JobState::Completed => format!("Job {id} has completed. Its ID stays in use until the job is removed."),
        JobState::Failed => stuck(format!("job {id} has failed. Its ID stays in use until the job is removed.")),
        state if state.is_unfinished() => format!("Job {id} ({}) holds its ID.", state.as_str()),
        _ => stuck(format!("job {id} has no state and will never run. Its ID stays in use until the job is removed.")),
    };
    match key.duplicates.filter(|adds| adds.count > 0) {
        Some(adds) => format!(
            "{status} The ID has blocked {}{}.",
            if adds.is_minimum { "at least " } else { "" },
            plural(adds.count, "add")
        ),
        None if is_unused_id(key) => format!("{status} {}", unused_id_note(key)),
        None => status,
    }
}

pub fn unused_id_note(key: &Key) -> &'static str {
    if key.is_generated_id {
        "The ID was generated, so adds do not normally repeat it."
    } else if key.duplicates.is_some_and(|adds| adds.count > 0) {
        "The ID has not blocked an add since the job failed."
    } else {
        "The ID has not blocked an add yet."
    }
}

/// Returns whether a job ID is not stuck only because no add has repeated it.
pub fn is_unused_id(key: &Key) -> bool {
    key.lasting_block().is_some() && key.health() == KeyHealth::Healthy
}

pub(crate) const MAY_HAVE_OTHER_OWNER: &str = " If this job was retried after it had failed, another job may hold the key instead. The queue \
    is too large to search for that job, but the list of its keys shows the owner.";

/// Returns additional sentences about an unfinished owner, each with a leading space.
fn owner_notes(key: &Key, owner: &Owner) -> String {
    let expires_first = matches!((key.expires_at(), owner.runs_at), (Some(end), Some(runs)) if end < runs);
    let age = owner_age(key).map(|age| format!(" {age}")).unwrap_or_default();
    let notes = [
        (true, age.as_str()),
        (owner.abandoned, " No worker is processing the job."),
        (key.has_deferred_add, " A deferred add becomes a job when the owner finishes."),
        (expires_first, " The key expires before the job runs."),
        (key.may_have_other_owner, MAY_HAVE_OTHER_OWNER),
    ];
    notes.iter().filter(|(applies, _)| *applies).map(|(_, note)| *note).collect()
}

/// Says when the key expires. Returns `None` if it has no TTL.
pub fn expiry(key: &Key) -> Option<String> {
    key.ttl_ms.map(|ttl| match (key.is_ttl_minimum, remaining_time(millis(ttl))) {
        (true, _) if ttl == 0 => "Its first TTL has passed, and the server does not report extensions.".to_owned(),
        (true, time) => format!("The key expires in {time}, or later if its TTL was extended."),
        (false, time) => format!("The key expires in {time}."),
    })
}

/// Formats the key's remaining TTL. Returns an empty string if the key has no owner.
pub fn time_left(key: &Key) -> String {
    match (key.verdict(), key.ttl_ms) {
        (Verdict::LeftOver, _) => String::new(),
        (_, Some(0)) if key.is_ttl_minimum => "unknown".to_owned(),
        (_, Some(ttl)) if key.is_ttl_minimum => format!("at least {}", remaining_time(millis(ttl))),
        (_, Some(ttl)) => remaining_time(millis(ttl)),
        (Verdict::Stray | Verdict::Retained, None) if !key.heals_on_next_add => "never expires".to_owned(),
        (_, None) => "no TTL".to_owned(),
    }
}

/// Describes the effect of releasing the key, with or without discarding its deferred add.
pub fn release(key: &Key, discard_deferred: bool) -> String {
    release_by_label(key, discard_deferred, code, None)
}

/// Works like [`release`], with a label for the owner's ID and the name of its worker.
pub fn release_by_label(
    key: &Key,
    discard_deferred: bool,
    label: impl Fn(&str) -> String,
    worker: Option<&str>,
) -> String {
    let text = code(&key.key);
    let Some(owner) = &key.owner else {
        return format!("No job holds {text}. The leftover deferred add will be discarded.");
    };
    let consequence = release_effect(&label(&owner.id), &text, owner.state, worker, key.ttl_ms.map(millis));
    let consequence = if key.has_blocking_job_id() { consequence + &job_id_remains(&owner.id) } else { consequence };
    match (key.has_deferred_add, discard_deferred || key.release_discards_deferred_add) {
        (false, _) => consequence,
        (true, true) => format!("{consequence} The deferred add will be discarded."),
        (true, false) if owner.state.is_unfinished() => consequence + DEFERRED_ADD_REMAINS,
        (true, false) => {
            format!("{consequence} A deferred add remains, and becomes a job after the next job with this key.")
        }
    }
}

/// Follows the description of a release whose owner has a custom ID.
pub fn job_id_remains(id: &str) -> String {
    format!(" An add that also has the job ID {} is still dropped, because a release does not free that ID.", code(id))
}

/// Follows the description of a release whose owner has a deferred add.
const DEFERRED_ADD_REMAINS: &str = " A deferred add remains, and is sent when the current job finishes. A newer job with the key can run before it, or take its place.";

/// Follows the description of a release that cuts a TTL short.
pub const EARLY_RELEASE_RISK: &str = " Release the key only if it is safe to repeat the work before the TTL expires.";

/// Describes what a release means for the owner and for the next add.
fn release_effect(owner: &str, key: &str, state: JobState, worker: Option<&str>, time_left: Option<Millis>) -> String {
    let second = format!("The next add with key {key} creates a second job");
    let finished = |status: &str| {
        let wait = time_left.map_or_else(String::new, |time| format!(" instead of after {}", remaining_time(time)));
        let risk = if time_left.is_some() { EARLY_RELEASE_RISK } else { "" };
        format!("Job {owner} {status}. The next add with key {key} creates a new job immediately{wait}.{risk}")
    };
    match state {
        JobState::Active => {
            let on = worker.map_or_else(String::new, |worker| format!(" on worker {}", code(worker)));
            format!("Releasing the key does not stop job {owner}{on}. {second}, and both may run at the same time.")
        }
        JobState::Delayed => {
            format!("Job {owner} stays delayed. {second}, which may run before job {owner}.")
        }
        JobState::WaitingChildren => {
            format!("Job {owner} keeps waiting for its children. {second}, which may run before job {owner}.")
        }
        JobState::Waiting | JobState::Prioritized => {
            format!("Job {owner} stays in the queue. {second}, and both will run.")
        }
        JobState::Completed => finished("has completed"),
        JobState::Failed => finished("has failed permanently"),
        JobState::Gone => finished("no longer exists"),
        JobState::OtherJob => finished("does not reference this key and is not affected"),
        JobState::InNoList => finished("has no state and will never run"),
    }
}

/// Counts the keys and job IDs, and the stuck ones among them.
pub fn summary(keys: &[Key]) -> String {
    let count = |kind, stuck_only: bool| {
        keys.iter().filter(|key| key.kind == kind && (!stuck_only || key.is_stuck())).count() as u64
    };
    let all = plural(count(KeyKind::Key, false), "key");
    let all = match count(KeyKind::JobId, false) {
        0 => all,
        ids => format!("{all} and {}", plural(ids, "blocking job ID")),
    };
    let (stuck_keys, stuck_ids) = (count(KeyKind::Key, true), count(KeyKind::JobId, true));
    let doubtful = keys.iter().filter(|key| key.doubt().is_some()).count() as u64;
    let Some(subject) = stuck_rows(stuck_keys, stuck_ids) else {
        return match doubtful {
            0 => format!("{all}, none stuck."),
            _ => format!("{all}, of which {} may be stuck.", words::count(doubtful)),
        };
    };
    let ending = if stuck_keys + stuck_ids == 1 { "s" } else { "" };
    let can_expire = keys.iter().any(|key| key.ttl_ms.is_some() && key.is_stuck());
    let expiry = if can_expire { String::new() } else { format!("never expire{ending} and ") };
    let others = if doubtful > 0 { format!(" {} more may be stuck.", words::count(doubtful)) } else { String::new() };
    format!("{all}. {subject} {expiry}block{ending} new jobs.{others}")
}

/// Formats counts as `2 stuck keys and 1 stuck job ID`, or returns `None` if both are 0.
pub fn stuck_rows(keys: u64, job_ids: u64) -> Option<String> {
    let kinds = [(keys, "stuck key"), (job_ids, "stuck job ID")];
    let parts: Vec<String> =
        kinds.iter().filter(|(rows, _)| *rows > 0).map(|(rows, noun)| plural(*rows, noun)).collect();
    (!parts.is_empty()).then(|| parts.join(" and "))
}

pub fn millis(ms: u64) -> Millis {
    Millis(i64::try_from(ms).unwrap_or(i64::MAX))
}

#[cfg(test)]
#[path = "key_tests.rs"]
mod key_tests;
