//! Decodes `PUSH` (one job) and `PUSHB` (a batch).
//!
//! Validation follows bunqueue's order, so that both report the same error if a request has several. A batch is fully validated before the
//! engine sees any of it, and its errors are prefixed with `jobs[i]: …`.

use super::fields::{Fields, SlotSet, utf8};
use super::unknown::{self, Nested};
use super::{DecodeContext, Result, engine, names, repeat};
use crate::call_site;
use crate::canonical::{Canonical, sha256};
use crate::envelope;
use crate::long_integer;
use crate::markers::{PARENT_ID, PARENT_QUEUE};
use crate::msgpack::{Raw, Value};
use crate::request::{DecodeError, RejectedAdd, Request};
use crate::schema::numbers as n;
use onceover_engine::api::command::Command;
use onceover_engine::model::add_notes::{AddNotes, LongInteger};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, Backoff, DedupRequest, Group, JobSpec, Payload, RareOptions, series_key};
use std::borrow::Cow;
use std::sync::Arc;

const NIL: &[u8] = &[0xc0];

/// The first sentence is Conveyor's. bunqueue's clients drop `hash` and `key`, so the user may well have passed one.
pub const MISSING_KEY: &str = "Deduplication requires either hash: true or a custom key. With a bunqueue client, pass \
    deduplication: { id }, or set a rule on the queue to deduplicate by payload";

/// 2^64. A float up to this value may be a rounded 64-bit ID. A larger one is hashed as an ordinary RFC 8785 number.
const ROUNDED_ID_MAX: f64 = 18_446_744_073_709_551_616.0;

/// Fields that are not part of [`RareOptions`].
const PLAIN: SlotSet = SlotSet::of(&[
    "cmd",
    "reqId",
    "queue",
    "name",
    "data",
    "jobId",
    "customId",
    "uniqueKey",
    "dedup",
    "priority",
    "delay",
    "maxAttempts",
    "backoff",
    "lifo",
    "removeOnComplete",
    "removeOnFail",
    "durable",
    "callSite",
]);

pub fn push(fields: &Fields<'_>, ctx: &mut DecodeContext) -> Result<Request> {
    let add = names::queue_text(fields).and_then(|queue| {
        let mut add = add(fields, queue, "jobId", &unknown::PUSH, ctx)?;
        add.set_may_delete(fields.texts_if_present("mayDelete")?);
        Ok(add)
    });
    // The broker acts on `replayOnce` before the command reaches the engine.
    match (add, fields.flag("replayOnce").and_then(|_| fields.integer(&n::REPLAY_OF))) {
        (Ok(add), Ok(original)) => engine(Command::Push { add, replay_of: original.map(i64::unsigned_abs) }),
        (Err(error), _) | (_, Err(error)) => Err(with_add(error, fields, fields, "jobId")),
    }
}

pub fn push_bulk(fields: &Fields<'_>, ctx: &mut DecodeContext) -> Result<Request> {
    batch(fields, ctx).map_err(|error| with_add(error, fields, fields, "customId"))
}

fn batch(fields: &Fields<'_>, ctx: &mut DecodeContext) -> Result<Request> {
    let queue = names::queue_text(fields)?;
    let jobs = fields.required_list("jobs")?;
    if jobs.len() > ctx.batch_max {
        ctx.deferred = true;
        return engine(Command::PushBulk { adds: Vec::new() });
    }
    unknown::of_batch(fields, ctx);
    let mut adds = Vec::with_capacity(jobs.len());
    let mut reader = jobs.reader();
    for at in 0..jobs.len() {
        let prefixed = |error: DecodeError| DecodeError { text: format!("jobs[{at}]: {error}"), ..error };
        let Some(job) = Fields::read(&mut reader)? else {
            return Err(prefixed(DecodeError::invalid("job must be an object")));
        };
        let id_field = if job.raw("jobId").is_some() && job.raw("customId").is_none() { "jobId" } else { "customId" };
        match add(&job, queue, id_field, &unknown::BATCH_JOB, ctx) {
            Ok(add) => adds.push(add),
            Err(error) => return Err(with_add(prefixed(error), fields, &job, id_field)),
        }
    }
    engine(Command::PushBulk { adds })
}

/// Attaches the readable fields of an invalid add to its error, so that the add is logged. Keeps an add that is already attached.
pub fn with_add(error: DecodeError, request: &Fields<'_>, job: &Fields<'_>, id_field: &str) -> DecodeError {
    if error.add.is_some() {
        return error;
    }
    let readable = |fields: &Fields<'_>, name: &str| fields.ident(name).ok().flatten().map(|text| text.into_owned());
    let nested_key = || {
        let options = dedup_options(job).ok()??;
        readable(&options, "key").or_else(|| readable(&options, "id"))
    };
    let add = RejectedAdd {
        queue: readable(request, "queue"),
        name: readable(job, "name"),
        key: readable(job, "uniqueKey").or_else(nested_key),
        custom_id: readable(job, id_field),
        call_site: call_site_json(job).ok().flatten().and_then(|json| call_site::parse(json.as_bytes())),
    };
    DecodeError { add: Some(Box::new(add)), ..error }
}

pub fn add(
    fields: &Fields<'_>,
    queue: &str,
    id_field: &str,
    known: &unknown::KnownOptions,
    ctx: &mut DecodeContext,
) -> Result<Add> {
    if let Some(raw) = fields.raw("data") {
        names::check_payload(raw)?;
    }
    let group = group(fields)?;
    let priority = priority(fields, group.is_some())?;
    let delay = fields.millis(&n::DELAY)?.unwrap_or_default();
    let timeout = fields.millis(&n::TIMEOUT)?;
    let max_attempts = max_attempts(fields)?.unwrap_or(3);
    let mut nested = Nested::default();
    let backoff = backoff(fields, &mut nested)?;
    let ttl = fields.millis(&n::JOB_TTL)?;
    let depends_on = fields.job_ids("dependsOn")?;
    let mut long = Vec::new();
    let (name, data) = name_and_data(fields, "name", &mut long, ctx)?;
    let custom_id = fields.ident(id_field)?.map(|text| JobId::parse(&text));
    let max_size = group_max_size(fields)?;
    let group = group.map(|group| Group { max_size, ..group });
    let (mut rare_options, mut series) = (None, None);
    if fields.has_slot_outside(PLAIN) {
        let options = RareOptions { timeout, ttl, depends_on, group, ..rare(fields)? };
        if let Some(repeat) = &options.repeat {
            series = repeat.job_id.as_deref().map(series_key);
            repeat::check_no_id_or_links(&options, custom_id.is_some())?;
        }
        rare_options = (options != RareOptions::default()).then(|| Box::new(options));
    }
    let (dedup_key, dedup) = dedup(fields, data.as_deref(), &long, series.as_deref(), &mut nested)?;
    let spec = JobSpec {
        queue: shared_text(queue, ctx.spec.as_ref().map(|before| &before.queue)),
        name: shared_text(name, ctx.spec.as_ref().map(|before| &before.name)),
        dedup,
        priority,
        delay,
        max_attempts,
        backoff,
        lifo: fields.has_option("lifo")?,
        remove_on_complete: fields.has_option("removeOnComplete")?,
        remove_on_fail: fields.has_option("removeOnFail")?,
        durable: fields.has_option("durable")?,
        rare: rare_options,
    };
    let spec = match &ctx.spec {
        Some(before) if **before == spec => Arc::clone(before),
        _ if spec.rare.is_some() => Arc::new(spec),
        _ => Arc::clone(ctx.spec.insert(Arc::new(spec))),
    };
    let mut notes = match &data {
        Some(data) if !long.is_empty() => Some(Arc::new(long_integer::notes(data, long))),
        _ => None,
    };
    if let Some(json) = call_site_json(fields)? {
        record_call_site(&json, &mut notes)?;
    }
    if !known.has_no_unknown(fields, nested) {
        known.record(fields, &mut notes, ctx);
    }
    Ok(Add { spec, custom_id, dedup_key, data, notes })
}

/// Reads the JSON in `callSite`. The hook splits it into short strings, which bunqueue's client encodes faster.
#[inline]
fn call_site_json<'a>(fields: &Fields<'a>) -> Result<Option<Cow<'a, str>>> {
    match fields.non_nil("callSite") {
        None => Ok(None),
        Some(Value::Array(_)) => Ok(Some(fields.texts("callSite")?.concat().into())),
        Some(_) => Ok(fields.text("callSite")?.map(Cow::Borrowed)),
    }
}

/// Fails if the request only reports an add that has thrown in its client.
#[cold]
fn record_call_site(json: &str, notes: &mut Option<Arc<AddNotes>>) -> Result<()> {
    let Some(site) = call_site::parse(json.as_bytes()) else { return Ok(()) };
    if let Some(error) = &site.error {
        return Err(DecodeError::invalid(error));
    }
    Arc::make_mut(notes.get_or_insert_default()).call_site = Some(site);
    Ok(())
}

/// Returns the previous add's text if it is the same, as it usually is.
fn shared_text(text: &str, before: Option<&Arc<str>>) -> Arc<str> {
    before.filter(|before| ***before == *text).map_or_else(|| Arc::from(text), Arc::clone)
}

/// Reads the rarely used options, except those with a fixed position in the validation order.
fn rare(fields: &Fields<'_>) -> Result<RareOptions> {
    let owned = |texts: Vec<&str>| texts.into_iter().map(str::to_owned).collect();
    Ok(RareOptions {
        parent_id: fields.ident("parentId")?.map(|text| JobId::parse(&text)),
        parent_queue: parent_queue(fields)?,
        children_ids: fields.job_ids("childrenIds")?,
        tags: owned(fields.texts("tags")?),
        stall_timeout: fields.millis(&n::STALL_TIMEOUT)?,
        timestamp: fields.timestamp(&n::CREATED_AT)?,
        stack_trace_limit: fields.number(&n::STACK_TRACE_LIMIT)?.map(|limit| limit as u32),
        keep_logs: fields.number(&n::KEEP_LOGS)?,
        size_limit: fields.number(&n::SIZE_LIMIT)?,
        debounce_id: fields.ident("debounceId")?.map(|text| text.into_owned()),
        debounce_ttl: fields.number(&n::DEBOUNCE_TTL)?,
        fail_parent_on_failure: fields.has_option("failParentOnFailure")?,
        remove_dependency_on_failure: fields.has_option("removeDependencyOnFailure")?,
        continue_parent_on_failure: fields.has_option("continueParentOnFailure")?,
        ignore_dependency_on_failure: fields.has_option("ignoreDependencyOnFailure")?,
        repeat: repeat::repeat(fields)?,
        ..RareOptions::default()
    })
}

/// Reads the job name from `field`, and the payload. Extracts the name from the payload if an older client put it there. Appends the
/// payload's long integers to `long`.
pub fn name_and_data<'a>(
    fields: &Fields<'a>,
    field: &str,
    long: &mut Vec<LongInteger>,
    ctx: &mut DecodeContext,
) -> Result<(&'a str, Option<Payload>)> {
    let data = fields.raw("data");
    let payload = |raw: Raw<'_>| names::add_payload(raw, long);
    if let Some(name) = fields.raw(field) {
        return Ok((names::job_name(name.value())?, data.map(payload)));
    }
    if let Some(Value::Map(map)) = data.map(Raw::value)
        && let Some((name, data)) = envelope::extract_name(map)
    {
        ctx.protocol2 = true;
        let data = Raw::parse(&data).map_or_else(|_| Arc::from(&data[..]), payload);
        return Ok((names::job_name(Value::Str(name))?, Some(data)));
    }
    Ok(("default", data.map(payload)))
}

/// Reads `maxAttempts`. A fraction is rounded up, because a job with 2.5 attempts has one left after two.
#[inline]
pub fn max_attempts(fields: &Fields<'_>) -> Result<Option<u32>> {
    Ok(fields.number(&n::MAX_ATTEMPTS)?.map(|attempts| attempts.ceil() as u32))
}

/// Reads the delay before a retry: a number, or `{type, delay, maxDelay}`. As in bunqueue, an unknown type is exponential.
pub fn backoff(fields: &Fields<'_>, nested: &mut Nested) -> Result<Backoff> {
    let default = Backoff::default();
    let Some(Value::Map(map)) = fields.non_nil("backoff") else {
        return Ok(fields.millis(&n::BACKOFF)?.map_or(default, |delay| Backoff { delay, ..default }));
    };
    let config = Fields::new(map, "backoff.")?;
    let kind = config.text("type")?;
    nested.check(&config, &unknown::BACKOFF);
    nested.has_unknown |= !matches!(kind, None | Some("fixed" | "exponential"));
    Ok(Backoff {
        delay: config.millis(&n::BACKOFF_DELAY)?.unwrap_or(default.delay),
        fixed: kind == Some("fixed"),
        as_object: true,
        max_delay: config.millis(&n::BACKOFF_MAX_DELAY)?,
    })
}

/// Reads the deduplication key and options. The key is the first of `uniqueKey`, `dedup.key`, the payload hash and `fallback`. The
/// client-side names `deduplication` and `id` are accepted as aliases for `dedup` and `key`.
pub fn dedup(
    fields: &Fields<'_>,
    data: Option<&[u8]>,
    long: &[LongInteger],
    fallback: Option<&str>,
    nested: &mut Nested,
) -> Result<(Option<Arc<str>>, DedupRequest)> {
    let unique_key = fields.ident("uniqueKey")?;
    let Some(options) = dedup_options(fields)? else {
        return Ok((unique_key.as_deref().or(fallback).map(Arc::from), DedupRequest::default()));
    };
    nested.check(&options, &unknown::DEDUP);
    let key = options.ident("key")?.or(options.ident("id")?);
    let hash = options.has_option("hash")?;
    let ttl = options.millis(&n::DEDUP_TTL)?;
    let extend = options.has_option("extend")?;
    let replace = options.has_option("replace")?;
    let keep_last = options.has_option("keepLastIfActive")?;
    let (key, from_hash) = match unique_key.or(key).as_deref() {
        Some(key) => (Arc::from(key), false),
        // A missing payload is hashed as JSON null.
        None if hash => (payload_hash(data.unwrap_or(NIL), long)?, true),
        None => match fallback {
            Some(key) => (Arc::from(key), false),
            None => {
                return Err(DecodeError::in_field("dedup.key", MISSING_KEY));
            }
        },
    };
    Ok((Some(key), DedupRequest { from_hash, ttl, extend, replace, keep_last }))
}

#[inline]
fn dedup_options<'a>(fields: &Fields<'a>) -> Result<Option<Fields<'a>>> {
    match fields.map("dedup", "dedup.")? {
        None => fields.map("deduplication", "deduplication."),
        rare_options => Ok(rare_options),
    }
}

/// Hashes a stored payload, using the original digits of its long integers.
fn payload_hash(data: &[u8], long: &[LongInteger]) -> Result<Arc<str>> {
    let canonical = Canonical::of(&long_integer::restore(data, long), usize::MAX)
        .map_err(|_| DecodeError::in_field("data", "Job data must be JSON serializable"))?;
    match canonical.smallest_imprecise {
        Some(number) if number <= ROUNDED_ID_MAX => Err(DecodeError::in_field(
            "data",
            format!(
                "Job data cannot be hashed: the floating-point number {number:.0} may have lost digits; send it as a string"
            ),
        )),
        Some(_) | None => Ok(Arc::from(sha256(&canonical.json))),
    }
}

fn group(fields: &Fields<'_>) -> Result<Option<Group>> {
    let Some(raw) = fields.raw("groupId") else { return Ok(None) };
    Ok(Some(Group { id: super::group::group_id(fields, raw.value())?, max_size: None }))
}

#[inline]
fn group_max_size(fields: &Fields<'_>) -> Result<Option<u64>> {
    let size = fields.integer(&n::GROUP_MAX_SIZE).map(|size| size.map(i64::unsigned_abs));
    size.map_err(|_| DecodeError::in_field("groupMaxSize", "group.maxSize must be a positive safe integer"))
}

/// Reads the priority. In a group, the range is different and lower numbers run first.
fn priority(fields: &Fields<'_>, grouped: bool) -> Result<i32> {
    let value = match fields.integer(if grouped { &n::GROUP_PRIORITY } else { &n::PRIORITY }) {
        Err(_) if grouped => {
            return Err(DecodeError::in_field("priority", "group.priority must be an integer between 0 and 2097151"));
        }
        value => value?,
    };
    Ok(value.unwrap_or(0) as i32)
}

/// Returns the parent's queue from the payload markers. A child joins a parent only if the markers and `parentId` name the same one.
fn parent_queue(fields: &Fields<'_>) -> Result<Option<Arc<str>>> {
    let Some(parent) = fields.ident("parentId")? else { return Ok(None) };
    let Some(Value::Map(data)) = fields.non_nil("data") else { return Ok(None) };
    if data.get(PARENT_ID).map(Raw::value) != Some(Value::Str(parent.as_bytes())) {
        return Ok(None);
    }
    match data.get(PARENT_QUEUE).map(Raw::value) {
        Some(Value::Str(queue)) if !queue.is_empty() => utf8(queue).map(|queue| Some(Arc::from(queue))),
        _ => Ok(None),
    }
}
