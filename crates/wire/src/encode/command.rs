//! Encodes unframed commands that recreate a job or a schedule on another broker. Payloads are copied byte for byte.

use super::job::{backoff_config, millis, repeat};
use super::write_id;
use crate::msgpack::write::{self, MapWriter};
use bytes::BytesMut;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_spec::{JobSpec, RareOptions};
use onceover_engine::model::key::KeyEntry;
use onceover_engine::model::schedule::{Schedule, Timing};
use onceover_engine::time::{Millis, Timestamp};

/// Builds a `PUSHB` from entries encoded by [`batch_entry`].
#[must_use]
pub fn push_batch<'a>(queue: &str, entries: impl ExactSizeIterator<Item = &'a [u8]>) -> BytesMut {
    object(|map| {
        map.str("cmd", "PUSHB");
        map.str("queue", queue);
        map.list("jobs", entries, write::raw);
    })
}

/// Encodes a waiting job with its ID, queue position and remaining attempts. `key` is the key that the job holds. It is sent with its
/// remaining TTL, and neither extends nor replaces a key on the other broker.
#[must_use]
pub fn batch_entry(job: &Job, data: Option<&[u8]>, key: Option<&KeyEntry>, now: Timestamp) -> BytesMut {
    object(|map| {
        write_id(map.key("customId"), &job.id);
        map.str("name", &job.spec.name);
        write_optional(map, "data", data, write::raw);
        // Without `durable`, bunqueue responds before it writes.
        map.bool("durable", true);
        map.int("priority", i64::from(job.priority));
        map.bool("lifo", job.lifo);
        // On PostgreSQL, a job with no delay goes to the end of the queue.
        let delay = job.run_at.since(job.created_at).clamp(Millis(1), Millis::YEAR);
        map.time("timestamp", job.run_at.0 - delay.0);
        millis(map.key("delay"), delay);
        job_options(map, &job.spec, job.attempts);
        if let Some(rare) = &job.spec.rare {
            rare_options(map, rare);
        }
        if let Some(key) = key {
            map.str("uniqueKey", &key.key);
            write_optional(&mut map.map("dedup"), "ttl", key.expires_at().map(|end| end.since(now)), millis);
        }
    })
}

/// Builds a `Cron` command for a schedule's remaining runs.
#[must_use]
pub fn cron(schedule: &Schedule) -> BytesMut {
    let (rule, spec) = (&schedule.rule, &schedule.rule.spec);
    object(|map| {
        map.str("cmd", "Cron");
        map.str("name", &rule.name);
        map.str("queue", &spec.queue);
        map.str("jobName", &spec.name);
        write_optional(map, "data", schedule.data.as_deref(), write::raw);
        match &rule.timing {
            Timing::Every(every) => millis(map.key("repeatEvery"), *every),
            Timing::Calendar(pattern) => map.str("schedule", pattern.text()),
        }
        write_optional(map, "timezone", rule.timezone.as_deref(), write::str);
        write_optional(
            map,
            "maxLimit",
            rule.limit.map(|limit| limit.saturating_sub(schedule.executions) as i64),
            write::int,
        );
        map.int("priority", i64::from(spec.priority));
        map.bool("skipMissedOnRestart", rule.skip_missed_on_restart);
        map.bool("skipIfNoWorker", rule.skip_if_no_worker);
        let prevents_overlap = spec.rare.as_ref().is_some_and(|rare| rare.drop_if_lost);
        map.bool("preventOverlap", prevents_overlap);
        write_optional(map, "uniqueKey", rule.dedup_key.as_deref().filter(|_| !prevents_overlap), write::str);
        write_optional(map, "dedup", rule.dedup_key.as_ref().map(|_| &spec.dedup), |out, dedup| {
            let mut map = MapWriter::begin(out);
            write_optional(&mut map, "ttl", dedup.ttl, millis);
            map.bool("extend", dedup.extend);
            map.bool("replace", dedup.replace);
        });
        let mut options = map.map("jobOptions");
        millis(options.key("delay"), spec.delay);
        job_options(&mut options, spec, 0);
    })
}

/// Writes the options that adds and schedules share.
fn job_options(map: &mut MapWriter<'_>, spec: &JobSpec, attempts_used: u32) {
    map.int("maxAttempts", i64::from(spec.max_attempts.saturating_sub(attempts_used).max(1)));
    match spec.backoff.as_object {
        true => backoff_config(map.key("backoff"), spec.backoff),
        false => millis(map.key("backoff"), spec.backoff.delay),
    }
    map.bool("removeOnComplete", spec.remove_on_complete);
    map.bool("removeOnFail", spec.remove_on_fail);
    if let Some(rare) = &spec.rare {
        write_optional(map, "timeout", rare.timeout, millis);
        write_optional(map, "stallTimeout", rare.stall_timeout, millis);
    }
}

fn rare_options(map: &mut MapWriter<'_>, rare: &RareOptions) {
    map.strs("tags", &rare.tags);
    write_optional(map, "ttl", rare.ttl, millis);
    write_optional(map, "groupId", rare.group.as_ref().map(|group| &*group.id), write::str);
    write_optional(map, "repeat", rare.repeat.as_ref(), repeat);
    write_optional(map, "stackTraceLimit", rare.stack_trace_limit.map(i64::from), write::int);
    write_optional(map, "keepLogs", rare.keep_logs, write::number);
    write_optional(map, "sizeLimit", rare.size_limit, write::number);
    write_optional(map, "debounceId", rare.debounce_id.as_deref(), write::str);
    write_optional(map, "debounceTtl", rare.debounce_ttl, write::number);
}

fn object(fields: impl FnOnce(&mut MapWriter<'_>)) -> BytesMut {
    let mut out = BytesMut::new();
    fields(&mut MapWriter::begin(&mut out));
    out
}

/// Omits a missing value, because bunqueue treats nil as a value.
fn write_optional<T>(map: &mut MapWriter<'_>, key: &str, value: Option<T>, write: impl FnOnce(&mut BytesMut, T)) {
    if let Some(value) = value {
        write(map.key(key), value);
    }
}
