//! Converts between the composer's form and a backend's request. An option that would be ignored is an error.

use crate::adds::compact_payload;
use onceover_backend::{AddEdits, AddRequest, NewJob, QueueSystem, RetryDelay, System};
use onceover_views::api::new_add::{BackoffKind, BackoffOptions, NewAdd};
use onceover_views::compose::check::{Invalid, parse_command};
use onceover_views::compose::send;
use serde_json::json;

/// The fields of [`NewAdd`] that the other servers accept besides the queue, the name and the payload.
const ADD_OPTIONS: [&str; 14] = [
    "jobId",
    "dedupId",
    "ttlMs",
    "extend",
    "replace",
    "keepLastIfActive",
    "reschedule",
    "delayMs",
    "priority",
    "attempts",
    "backoff",
    "lifo",
    "removeOnComplete",
    "removeOnFail",
];
const NEEDS_KEY: &str = "has no effect without a deduplication key.";

/// Returns the fields of [`NewAdd`] that a system accepts besides the queue, the name and the payload.
pub fn add_options(system: System) -> Vec<String> {
    let lacking: &[&str] = match system {
        System::BullMq => &[],
        System::Onceover => {
            let all = json!(NewAdd::default()).as_object().cloned().unwrap_or_default();
            return all.into_iter().map(|(name, _)| name).filter(|name| name != "reschedule").collect();
        }
        // The preview refuses `keepLastIfActive` if the server's version lacks it.
        System::Bunqueue => &["reschedule"],
        System::Bull => &["extend", "replace", "keepLastIfActive", "reschedule"],
    };
    ADD_OPTIONS.into_iter().filter(|option| !lacking.contains(option)).map(str::to_owned).collect()
}

/// Returns the request to start from and the edits that turn it into the draft. `base` is the original request of a replay, or else empty.
pub fn to_request(system: System, mut base: AddRequest, add: &NewAdd) -> Result<(AddRequest, AddEdits), Invalid> {
    // The form has every option of an Onceover broker.
    if system == System::Onceover {
        base.options = Some(send::fields(add)?);
        base.job.id = add.job_id.clone().filter(|id| !id.is_empty());
        return Ok((base, AddEdits { data: add.data_text.clone(), job: None }));
    }
    let is_replay = base.options.is_some();
    let options = NewAdd { origin: None, source: None, queue: String::new(), data_text: None, ..add.clone() };
    let job = if is_replay && options == of_job(&base.job) { None } else { Some(convert(add)?) };
    let data = match add.data_text.as_deref().map(str::trim) {
        None if is_replay => None,
        // This is what BullMQ and Bull store for a job without a payload.
        None | Some("") => Some("{}".to_owned()),
        Some(text) => Some(compact_payload(text).map_err(|error| Invalid::new("data", error.message))?),
    };
    Ok((base, AddEdits { data, job }))
}

/// Returns the form for a request, without its queue and payload.
pub fn of_request(system: System, request: &AddRequest) -> Result<NewAdd, String> {
    if system != System::Onceover {
        return Ok(of_job(&request.job));
    }
    let parsed = parse_command(request.options.as_deref().unwrap_or_default(), None);
    parsed.add.ok_or(parsed.error.unwrap_or_default())
}

fn of_job(job: &NewJob) -> NewAdd {
    let kind = |kind| if kind == "fixed" { BackoffKind::Fixed } else { BackoffKind::Exponential };
    NewAdd {
        name: job.name.clone(),
        priority: job.priority,
        attempts: job.attempts,
        backoff: job.backoff.map(|backoff| BackoffOptions {
            kind: backoff.kind.map(kind),
            delay_ms: backoff.delay_ms,
            max_delay_ms: None,
        }),
        lifo: job.lifo,
        remove_on_complete: job.remove_on_complete,
        remove_on_fail: job.remove_on_fail,
        job_id: job.id.clone(),
        delay_ms: job.delay_ms,
        dedup_id: job.key.clone(),
        ttl_ms: job.ttl_ms,
        extend: job.extend,
        replace: job.replace,
        keep_last_if_active: job.keep_last,
        reschedule: job.reschedule,
        ..NewAdd::default()
    }
}

fn convert(add: &NewAdd) -> Result<NewJob, Invalid> {
    let is_local = QueueSystem::split_local_id(&add.queue).0 != QueueSystem::Bunqueue;
    check_options(add, is_local)?;
    let kind = |kind| if kind == BackoffKind::Fixed { "fixed" } else { "exponential" };
    Ok(NewJob {
        name: add.name.clone(),
        data: String::new(),
        id: add.job_id.clone().filter(|id| !id.is_empty()),
        delay_ms: add.delay_ms,
        priority: add.priority,
        attempts: add.attempts,
        backoff: add.backoff.map(|backoff| RetryDelay { kind: backoff.kind.map(kind), delay_ms: backoff.delay_ms }),
        lifo: add.lifo,
        remove_on_complete: add.remove_on_complete,
        remove_on_fail: add.remove_on_fail,
        key: add.dedup_id.clone().filter(|key| !key.is_empty()),
        ttl_ms: add.ttl_ms,
        extend: add.extend,
        replace: add.replace,
        keep_last: add.keep_last_if_active,
        reschedule: add.reschedule,
    })
}

fn check_options(add: &NewAdd, is_local: bool) -> Result<(), Invalid> {
    if let Some(field) = unsupported_option(add) {
        return Err(invalid(
            &field,
            if is_local {
                "cannot be sent to a BullMQ or Bull queue from here. Remove the option."
            } else {
                "cannot be sent over a remote connection. Remove the option."
            },
        ));
    }
    let lacks_key = add.dedup_id.as_ref().is_none_or(String::is_empty);
    let rules = [
        (add.queue.trim().is_empty(), "queue", "is required."),
        (lacks_key && add.ttl_ms.is_some(), "dedup.ttl", NEEDS_KEY),
        (lacks_key && add.extend, "dedup.extend", NEEDS_KEY),
        (lacks_key && add.replace, "dedup.replace", NEEDS_KEY),
        (lacks_key && add.keep_last_if_active, "dedup.keepLastIfActive", NEEDS_KEY),
        (lacks_key && add.reschedule, "dedup.reschedule", NEEDS_KEY),
        (add.ttl_ms == Some(0), "dedup.ttl", "must be longer than 0. Omit it to hold the key until the job finishes."),
        (add.extend && add.ttl_ms.is_none(), "dedup.extend", "has no effect without a TTL."),
    ];
    rules.into_iter().find(|(applies, ..)| *applies).map_or(Ok(()), |(_, field, problem)| Err(invalid(field, problem)))
}

/// Compares all fields with their defaults, so that an option that the composer gains later is not dropped silently.
fn unsupported_option(add: &NewAdd) -> Option<String> {
    if add.backoff.is_some_and(|backoff| backoff.max_delay_ms.is_some()) {
        return Some("backoff.maxDelay".to_owned());
    }
    let options = NewAdd {
        origin: None,
        source: None,
        queue: String::new(),
        name: String::new(),
        data_text: None,
        ..add.clone()
    };
    let (options, defaults) = (json!(options), json!(NewAdd::default()));
    let mut set = options.as_object()?.iter().filter(|(name, value)| defaults[name] != **value && *value != "");
    let (name, _) = set.find(|(name, _)| !ADD_OPTIONS.contains(&name.as_str()))?;
    let protocol_name = match name.as_str() {
        "dedupHash" => "dedup.hash",

        "jobTtlMs" => "ttl",
        name => name.trim_end_matches("Ms"),
    };
    Some(protocol_name.to_owned())
}

fn invalid(field: &str, problem: &str) -> Invalid {
    Invalid::new(field, format!("`{field}` {problem}"))
}
