//! Converts an engine add back to the composer's options, so that sending the unchanged draft produces the same add.

use crate::api::new_add::{BackoffKind, BackoffOptions, NewAdd, RepeatOptions};
use onceover_engine::model::deduplication_rule::is_rule_key;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, Backoff, DedupRequest, RareOptions, Repeat, series_key};
use onceover_engine::model::schedule::Timing;
use onceover_engine::time::Millis;

/// The number of attempts when an add does not set `maxAttempts`.
const ATTEMPTS_DEFAULT: u32 = 3;

/// Returns the options of an add as a draft without a payload or origin.
pub fn options(add: &Add) -> NewAdd {
    let spec = &add.spec;
    let mut draft = NewAdd {
        queue: spec.queue.to_string(),
        name: spec.name.to_string(),
        job_id: add.custom_id.as_ref().map(JobId::to_string),
        priority: (spec.priority != 0).then_some(spec.priority),
        delay_ms: Some(spec.delay).filter(|delay| delay.0 != 0).map(millis),
        attempts: (spec.max_attempts != ATTEMPTS_DEFAULT).then_some(spec.max_attempts),
        backoff: (spec.backoff != Backoff::default()).then(|| backoff(spec.backoff)),
        lifo: spec.lifo,
        durable: spec.durable,
        remove_on_complete: spec.remove_on_complete,
        remove_on_fail: spec.remove_on_fail,
        ..NewAdd::default()
    };
    // A key that came from a rule or a series is omitted, because it is derived again.
    let series = spec.rare.as_ref().and_then(|rare| rare.repeat.as_ref()?.job_id.as_deref()).map(series_key);
    let is_derived =
        |key: &str| is_rule_key(key) || (series.as_deref() == Some(key) && spec.dedup == DedupRequest::default());
    if let Some(key) = add.dedup_key.as_deref().filter(|key| !is_derived(key)) {
        copy_dedup(&mut draft, key, &spec.dedup);
    }
    if let Some(source) = &spec.rare {
        copy_rare_options(&mut draft, source);
    }
    draft
}

fn copy_dedup(draft: &mut NewAdd, key: &str, source: &DedupRequest) {
    // A hash key is recomputed on sending, because the payload may be edited first.
    draft.dedup_id = (!source.from_hash).then(|| key.to_owned());
    draft.dedup_hash = source.from_hash;
    draft.ttl_ms = source.ttl.map(millis);
    draft.extend = source.extend;
    draft.replace = source.replace;
    draft.keep_last_if_active = source.keep_last;
}

fn copy_rare_options(draft: &mut NewAdd, source: &RareOptions) {
    let ids = |ids: &[JobId]| ids.iter().map(JobId::to_string).collect();
    draft.depends_on = ids(&source.depends_on);
    draft.parent_id = source.parent_id.as_ref().map(JobId::to_string);
    draft.children_ids = ids(&source.children_ids);
    draft.tags.clone_from(&source.tags);
    draft.timeout_ms = source.timeout.map(millis);
    draft.job_ttl_ms = source.ttl.map(millis);
    draft.stall_timeout_ms = source.stall_timeout.map(millis);
    draft.timestamp = source.timestamp.map(|at| at.0);
    draft.stack_trace_limit = source.stack_trace_limit;
    draft.keep_logs = source.keep_logs;
    draft.size_limit = source.size_limit;
    draft.debounce_id.clone_from(&source.debounce_id);
    draft.debounce_ttl = source.debounce_ttl;
    draft.fail_parent_on_failure = source.fail_parent_on_failure;
    draft.remove_dependency_on_failure = source.remove_dependency_on_failure;
    draft.continue_parent_on_failure = source.continue_parent_on_failure;
    draft.ignore_dependency_on_failure = source.ignore_dependency_on_failure;
    draft.group_id = source.group.as_ref().map(|group| group.id.to_string());
    draft.group_max_size = source.group.as_ref().and_then(|group| group.max_size);
    draft.repeat = source.repeat.as_ref().map(repeat);
}

fn backoff(source: Backoff) -> BackoffOptions {
    let kind = if source.fixed { BackoffKind::Fixed } else { BackoffKind::Exponential };
    BackoffOptions {
        kind: source.as_object.then_some(kind),
        delay_ms: millis(source.delay),
        max_delay_ms: source.max_delay.map(millis),
    }
}

fn repeat(source: &Repeat) -> RepeatOptions {
    let (every_ms, pattern) = match &source.timing {
        Timing::Every(every) => (Some(millis(*every)), None),
        Timing::Calendar(pattern) => (None, Some(pattern)),
    };
    RepeatOptions {
        every_ms,
        pattern: pattern.map(|pattern| pattern.text().to_string()),
        tz: pattern.and_then(|pattern| Some(pattern.zone()?.to_string())),
        immediately: source.immediately,
        start_date: source.start.map(|at| at.0),
        end_date: source.end.map(|at| at.0),
        limit: source.limit,
        count: source.count,
        offset_ms: Some(source.offset.0).filter(|offset| *offset != 0),
        job_id: source.job_id.as_deref().map(str::to_owned),
    }
}

/// Converts a duration option, which is never negative.
fn millis(time: Millis) -> u64 {
    time.0.unsigned_abs()
}

#[cfg(test)]
#[path = "draft_tests.rs"]
mod draft_tests;
