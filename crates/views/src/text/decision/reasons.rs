//! Says why an option had no effect, why a key or job ID was free again, and whether a duplicate was late.

use crate::text::words::{code, duration, plural};
use onceover_backend::trace::{Expiry, Feature, KeyEnd, PreviousJob};
use onceover_backend::{Add, Decision, JobState, System};
use onceover_engine::time::Millis;

/// Returns a predicate for the state that a job had at the time of an add.
pub(super) fn was(state: JobState) -> &'static str {
    match state {
        JobState::Active => "had already started",
        JobState::Completed => "had already completed",
        JobState::Failed => "had already failed",
        JobState::Delayed => "was delayed",
        JobState::Waiting | JobState::Prioritized => "was waiting",
        JobState::WaitingChildren => "was waiting for its children",
        JobState::Gone | JobState::OtherJob | JobState::InNoList => "had already been removed",
    }
}

/// Returns the sentences that follow the name of a decision.
pub(super) fn reasons(add: &Add) -> Vec<String> {
    if add.decision == Decision::Created {
        return why_free(add).into_iter().collect();
    }
    if add.existing_state.is_none() || !add.is_dropped() {
        return Vec::new();
    }
    let mut reasons = blocked_options(add);
    reasons.extend(is_rescheduled(add).then(|| "`reschedule` restarted the job's delay.".to_owned()));
    reasons.extend(idle_options(add));
    reasons
}

/// Returns whether a duplicate restarted the delay of its job.
pub(super) fn is_rescheduled(add: &Add) -> bool {
    add.trace.options.as_ref().is_some_and(|options| options.reschedule)
        && add.trace.library.is_some_and(|library| !library.lacks(Feature::Reschedule))
        && add.existing_state == Some(JobState::Delayed)
        && add.decision != Decision::ExistingJobId
}

/// Explains the options of a BullMQ duplicate that did not apply to the state of its job.
fn blocked_options(add: &Add) -> Vec<String> {
    let (Some(library), Some(options), Some(state)) = (add.trace.library, &add.trace.options, add.existing_state)
    else {
        return Vec::new();
    };
    if add.decision == Decision::ExistingJobId || options.dedup.is_inferred {
        return Vec::new();
    }
    let (dedup, is_delayed) = (options.dedup, state == JobState::Delayed);
    // A waiting job will still see the change, which is what `keepLastIfActive` is for, unless the change is in the payload.
    let needed_deferring = add.has_lost_change() || !state.is_unfinished();
    let candidates = [
        (dedup.replace && !is_delayed, Feature::Replace, "`replace`", "replaces only delayed jobs"),
        (
            options.reschedule && !dedup.replace && !is_delayed,
            Feature::Reschedule,
            "`reschedule`",
            "reschedules only delayed jobs",
        ),
        (
            dedup.keep_last && needed_deferring,
            Feature::KeepLast,
            "`keepLastIfActive`",
            "defers an add only while its job is active",
        ),
    ];
    let blocked = candidates.into_iter().filter(|(is_blocked, feature, ..)| *is_blocked && !library.lacks(*feature));
    let (names, rules): (Vec<_>, Vec<_>) = blocked.map(|(_, _, name, rule)| (name, rule)).unzip();
    if names.is_empty() {
        return Vec::new();
    }
    vec![format!("{} had no effect, because BullMQ {}.", names.join(" and "), rules.join(", and "))]
}

/// Explains the options that can have no effect in this combination or library, whatever the state of the job.
pub(super) fn idle_options(add: &Add) -> Vec<String> {
    let (Some(library), Some(options)) = (add.trace.library, &add.trace.options) else { return Vec::new() };
    let dedup = options.dedup;
    if options.has_debounce && add.key.is_none() {
        return vec!["`debounce` does not deduplicate jobs in bunqueue queues. Use `deduplication`.".to_owned()];
    }
    if dedup.is_inferred || add.key.is_none() || add.decision == Decision::ExistingJobId {
        return Vec::new();
    }
    let lacks = |feature| {
        library.lacks(feature).then_some(match library.system {
            System::Bull => "Bull has no such option",
            _ => "this version of BullMQ has no such option",
        })
    };
    let keeps_last = (dedup.keep_last && !library.lacks(Feature::KeepLast))
        .then_some("`keepLastIfActive` holds the key until its job finishes");
    let overridden = dedup.replace.then_some("`replace` takes precedence");
    // When BullMQ replaces a job, `extend` decides whether the TTL starts again.
    let extend = lacks(Feature::Replace)
        .or((dedup.ttl_ms.unwrap_or(0) == 0).then_some("the add had no `ttl`"))
        .or(keeps_last)
        .or(overridden.filter(|_| library.system == System::Onceover));
    // With these options, BullMQ removes the TTL that another add gave the key.
    let removed_ttl =
        add.is_dropped() && add.trace.key_before != add.trace.key_after && add.trace.key_after == Some(Expiry::Never);
    if removed_ttl {
        return vec!["`extend` with `keepLastIfActive` removed the key's TTL.".to_owned()];
    }
    let causes = [
        (dedup.ttl_ms.is_some(), "ttl", keeps_last),
        (dedup.extend, "extend", extend),
        (dedup.replace, "replace", lacks(Feature::Replace)),
        (dedup.keep_last, "keepLastIfActive", lacks(Feature::KeepLast)),
        (options.reschedule, "reschedule", lacks(Feature::Reschedule).or(overridden)),
    ];
    let idle: Vec<_> =
        causes.into_iter().filter_map(|(is_set, name, cause)| Some((code(name), cause.filter(|_| is_set)?))).collect();
    let sentence = |same: &[(String, &str)]| {
        let names: Vec<&str> = same.iter().map(|(name, _)| &**name).collect();
        format!("{} had no effect, because {}.", names.join(" and "), same[0].1)
    };
    idle.chunk_by(|one, other| one.1 == other.1).map(sentence).collect()
}

/// Says why an add created a job although an earlier job had its key or ID.
fn why_free(add: &Add) -> Option<String> {
    if add.trace.key_before.is_some() {
        return Some("The key's owner no longer existed, so this add took over the key.".to_owned());
    }
    let PreviousJob { id, state, since, has_same_id, key_end } = add.trace.previous.as_deref()?;
    let earlier = |at: i64| match add.at.saturating_sub(at) {
        ..=0 => " just before".to_owned(),
        ms => format!(" {} earlier", duration(Millis(ms))),
    };
    let (id, when) = (code(id), since.map(earlier).unwrap_or_default());
    let ended = if *state == JobState::Gone { "was removed" } else { state.as_str() };
    if *has_same_id {
        let removed = if *state == JobState::Gone { "" } else { " and was removed" };
        return Some(format!("The previous job with this ID {ended}{when}{removed}, so the ID was free."));
    }
    let key = match *key_end {
        Some(KeyEnd::Expired(at)) => format!("The key expired{}", earlier(at)),
        Some(KeyEnd::Released(at)) => format!("The key was released{}", earlier(at)),
        None if state.is_unfinished() => "The key had expired or been released".to_owned(),
        None => return Some(format!("The key was free: job {id} had it before, and {ended}{when}.")),
    };
    Some(match state {
        JobState::Active => format!("{key}, but job {id} was still running. Both jobs could run."),
        JobState::Waiting => format!("{key}, but job {id} had not finished. Both jobs could run."),
        _ => format!("{key}. Its previous owner, job {id}, {ended}{when}."),
    })
}

pub(super) fn identity(add: &Add) -> &'static str {
    if add.decision == Decision::ExistingJobId { "ID" } else { "key" }
}

/// Says that an add is a late duplicate, or that the server cannot tell.
pub fn late_note(add: &Add) -> Option<String> {
    let identity = identity(add);
    match (add.is_late(), add.existing_state) {
        (Some(true), _) => Some(format!("No job with this {identity} has started since this add.")),
        (None, Some(JobState::Active | JobState::Completed | JobState::Failed)) => Some(format!(
            "The recorded events do not show whether a job with this {identity} has started since this add."
        )),
        (None, _) if add.is_dropped() => {
            Some("The recorded events do not show whether the job had already started.".to_owned())
        }
        _ => None,
    }
}

/// Sums up the late duplicates among the recent adds of one key or job ID, newest first.
pub fn late_summary(adds: &[Add]) -> Option<String> {
    let late: Vec<&Add> = adds.iter().filter(|add| add.is_late() == Some(true)).collect();
    let Some(newest) = late.first() else {
        let unknown = adds.iter().filter(|add| add.is_late().is_none() && add.trace.library.is_some()).count() as u64;
        return (unknown > 0).then(|| {
            format!(
                "For {}, the recorded events do not show whether a job has started since.",
                plural(unknown, "recent duplicate")
            )
        });
    };
    let (count, job) = (plural(late.len() as u64, "recent add"), code(newest.job.as_deref().unwrap_or_default()));
    let job = if newest.job.is_some() { format!("job {job}") } else { "the job".to_owned() };
    // The diagnosis of a failed job's ID has its own advice.
    let is_failed_id = newest.decision == Decision::ExistingJobId && newest.existing_state == Some(JobState::Failed);
    let advice = super::advice(newest).filter(|_| !is_failed_id).map(|advice| format!(" {advice}")).unwrap_or_default();
    Some(format!(
        "{count} arrived after {job} had started, and no job with this {} has started since.{advice}",
        identity(newest)
    ))
}
