//! Describes a key's owner, its remaining TTL and the effect of releasing it.

use crate::text::words::{code, plural, remaining_time, visible};
use onceover_backend::{JobState, Key, Owner, Verdict};
use onceover_engine::model::job_state::JobState as EngineState;
use onceover_engine::time::Millis;

/// Describes the job that holds a key, and says so if the key is stuck.
pub fn holder(key: &Key) -> String {
    let Some(owner) = &key.owner else {
        return "No owner. A leftover deferred add will become a job when the next job with this key finishes."
            .to_owned();
    };
    let job = format!("job {}", visible(&owner.id));
    let finished = |status: &str| match key.verdict() {
        Verdict::Stray if matches!(owner.state, JobState::Completed | JobState::Failed) => {
            format!("Stuck: {job} {} without releasing the key.", owner.state.as_str())
        }
        Verdict::Stray => format!("Stuck: {job} {status}."),
        _ => format!("{}{} {status}. The key is held until its TTL expires.", job[..1].to_uppercase(), &job[1..]),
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

/// Returns additional sentences about an unfinished owner, each with a leading space.
fn owner_notes(key: &Key, owner: &Owner) -> String {
    let expires_first = matches!((key.expires_at(), owner.runs_at), (Some(end), Some(runs)) if end < runs);
    let notes = [
        (owner.abandoned, " No worker is processing the job."),
        (key.has_deferred_add, " A deferred add becomes a job when the owner finishes."),
        (expires_first, " The key expires before the job runs."),
    ];
    notes.iter().filter(|(applies, _)| *applies).map(|(_, note)| *note).collect()
}

/// Formats the key's remaining TTL. Returns an empty string if the key has no owner.
pub fn time_left(key: &Key) -> String {
    match (key.verdict(), key.ttl_ms) {
        (Verdict::LeftOver, _) => String::new(),
        (_, Some(ttl)) => remaining_time(millis(ttl)),
        (Verdict::Stray, None) => "never expires".to_owned(),
        (_, None) => "no TTL".to_owned(),
    }
}

/// Describes the effect of releasing the key, with or without discarding its deferred add.
pub(crate) fn release(key: &Key, discard_deferred: bool) -> String {
    let text = code(&key.key);
    let Some(owner) = &key.owner else {
        return format!("No job holds {text}. The leftover deferred add will be discarded.");
    };
    let id = code(&owner.id);
    let time = key.ttl_ms.map(millis);
    let effect = |state| release_effect(&id, &text, state, None, time);
    let consequence = match owner.state {
        JobState::Waiting => effect(Some(EngineState::Waiting)),
        JobState::Prioritized => effect(Some(EngineState::Prioritized)),
        JobState::Delayed => effect(Some(EngineState::Delayed)),
        JobState::Active => effect(Some(EngineState::Active)),
        JobState::WaitingChildren => effect(Some(EngineState::WaitingChildren)),
        JobState::Completed => effect(Some(EngineState::Completed)),
        JobState::Failed => effect(Some(EngineState::Failed)),
        JobState::Gone => effect(None),
        JobState::OtherJob => {
            format!(
                "Job {id} does not reference this key and is not affected. The next add with key {text} creates a new job immediately."
            )
        }
        JobState::InNoList => format!(
            "Job {id} has no state and will never run. The next add with key {text} creates a new job immediately."
        ),
    };
    match (key.has_deferred_add, discard_deferred) {
        (false, _) => consequence,
        (true, true) => format!("{consequence} The deferred add will be discarded."),
        (true, false) => {
            format!("{consequence} When job {id} finishes, a deferred add also becomes a job and takes the key back.")
        }
    }
}

/// Describes what a release means for the owner and for the next add. `state` is `None` if the owner no longer exists.
pub(crate) fn release_effect(
    owner: &str,
    key: &str,
    state: Option<EngineState>,
    worker: Option<&str>,
    time_left: Option<Millis>,
) -> String {
    let second = format!("The next add with key {key} creates a second job");
    let finished = |status: &str| {
        let wait = time_left.map_or_else(String::new, |time| format!(" instead of after {}", remaining_time(time)));
        format!("Job {owner} {status}. The next add with key {key} creates a new job immediately{wait}.")
    };
    match state {
        Some(EngineState::Active) => {
            let on = worker.map_or_else(String::new, |worker| format!(" on {}", code(worker)));
            format!("Job {owner} remains active{on}. {second}, and both may run at the same time.")
        }
        Some(EngineState::Delayed) => {
            format!("Job {owner} remains delayed. {second}, which may run before job {owner}.")
        }
        Some(EngineState::WaitingChildren) => {
            format!("Job {owner} keeps waiting for its children. {second}, which may run before job {owner}.")
        }
        Some(state @ (EngineState::Waiting | EngineState::Prioritized)) => {
            format!("Job {owner} remains {}. {second}, and both will run.", state.as_str())
        }
        Some(EngineState::Completed) => finished("has completed"),
        Some(EngineState::Failed) => finished("has failed permanently"),
        None => finished("no longer exists"),
    }
}

/// Counts the keys, and the stuck ones among them.
pub fn summary(keys: &[Key]) -> String {
    let stuck = keys.iter().filter(|key| key.is_stuck()).count() as u64;
    let all = plural(keys.len() as u64, "key");
    match stuck {
        0 => format!("{all}, none stuck."),
        1 => format!("{all}. 1 stuck key never expires and blocks new jobs."),
        _ => format!("{all}. {stuck} stuck keys never expire and block new jobs."),
    }
}

pub(crate) fn millis(ms: u64) -> Millis {
    Millis(i64::try_from(ms).unwrap_or(i64::MAX))
}

#[cfg(test)]
#[path = "key_tests.rs"]
mod key_tests;
