//! Describes a key's owner, its remaining TTL and the effect of releasing it.

use crate::text::words::{code, left, plural, visible};
use onceover_backend::{JobState, Key, Owner, Verdict};
use onceover_engine::model::job_state::JobState as EngineState;
use onceover_engine::time::Millis;

/// What holds a key, and whether that will end.
pub fn holder(key: &Key) -> String {
    let Some(owner) = &key.owner else {
        return "No owner. A leftover deferred add will become a job when the next job with this key finishes."
            .to_owned();
    };
    let job = format!("job {}", visible(&owner.id));
    let ended = |what: &str| match key.verdict() {
        Verdict::Stuck if matches!(owner.state, JobState::Completed | JobState::Failed) => {
            format!("Stuck: {job} {} without releasing the key.", owner.state.as_str())
        }
        Verdict::Stuck => format!("Stuck: {job} {what}."),
        _ => format!("{}{} {what}. The key is held until its TTL expires.", job[..1].to_uppercase(), &job[1..]),
    };
    match owner.state {
        JobState::Gone => ended("no longer exists"),
        JobState::Completed => ended("has completed"),
        JobState::Failed => ended("has failed permanently"),
        JobState::OtherJob => ended("does not reference this key"),
        JobState::InNoList => ended("has no state, so it will never run"),
        state => {
            let until = if key.ttl_ms.is_none() { " until it finishes" } else { "" };
            format!("Held by {job} ({}){until}.{}", state.as_str(), remarks(key, owner))
        }
    }
}

/// What is worth a word about a job that rightly holds its key.
fn remarks(key: &Key, owner: &Owner) -> String {
    let runs_later = matches!((key.expires_at(), owner.runs_at), (Some(end), Some(runs)) if end < runs);
    let remarks = [
        (owner.abandoned, " No worker is processing the job."),
        (key.has_deferred_add, " A deferred add becomes a job when the owner finishes."),
        (runs_later, " The key expires before the job runs."),
    ];
    remarks.iter().filter(|(holds, _)| *holds).map(|(_, remark)| *remark).collect()
}

/// How long a key still lasts.
pub fn time_left(key: &Key) -> String {
    match (key.verdict(), key.ttl_ms) {
        (Verdict::LeftOver, _) => String::new(),
        (_, Some(ttl)) => left(millis(ttl)),
        (Verdict::Stuck, None) => "never expires".to_owned(),
        (_, None) => "no TTL".to_owned(),
    }
}

/// What a release would do. `with_next`: what is kept for the end of the owner goes as well.
pub(crate) fn release(key: &Key, with_next: bool) -> String {
    let text = code(&key.key);
    let Some(owner) = &key.owner else {
        return format!("No job holds {text}. The leftover deferred add will be discarded.");
    };
    let id = code(&owner.id);
    let time = key.ttl_ms.map(millis);
    let told = |state| release_effect(&id, &text, state, None, time);
    let consequence = match owner.state {
        JobState::Waiting => told(Some(EngineState::Waiting)),
        JobState::Prioritized => told(Some(EngineState::Prioritized)),
        JobState::Delayed => told(Some(EngineState::Delayed)),
        JobState::Active => told(Some(EngineState::Active)),
        JobState::WaitingChildren => told(Some(EngineState::WaitingChildren)),
        JobState::Completed => told(Some(EngineState::Completed)),
        JobState::Failed => told(Some(EngineState::Failed)),
        JobState::Gone => told(None),
        JobState::OtherJob => {
            format!(
                "Job {id} does not reference this key and is not affected. The next add with key {text} creates a new job immediately."
            )
        }
        JobState::InNoList => format!(
            "Job {id} has no state and will never run. The next add with key {text} creates a new job immediately."
        ),
    };
    match (key.has_deferred_add, with_next) {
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
    let ended = |what: &str| {
        let window = time_left.map_or_else(String::new, |time| format!(" instead of after {}", left(time)));
        format!("Job {owner} {what}. The next add with key {key} creates a new job immediately{window}.")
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
        Some(EngineState::Completed) => ended("has completed"),
        Some(EngineState::Failed) => ended("has failed permanently"),
        None => ended("no longer exists"),
    }
}

/// What all keys come to.
pub fn summary(keys: &[Key]) -> String {
    let stuck = keys.iter().filter(|key| key.verdict() == Verdict::Stuck).count() as u64;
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
