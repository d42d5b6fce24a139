//! Interprets the adds of BullMQ and Bull, which the local broker records and a Redis backend reads.

use crate::{Add, Backend, Content, Decision, Dedup, JobState, Key, KeyKind, Owner, Result, Verdict, format_bytes};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// An ordinary `PING` for any Redis server. On a broker's own port, this spelling gets [`PROBE_REPLY`] instead, without a login.
pub const PROBE: &[u8] = b"*1\r\n$4\r\npInG\r\n";
pub const PROBE_REPLY: &[u8] = b"+PONG onceover\r\n";

/// Returns the key or job ID that made an add a duplicate, with no details.
fn unread_key(add: &Add) -> Option<Key> {
    let (queue, job) = (add.queue.clone(), add.job.clone()?);
    match add.decision {
        Decision::ExistingJobId => {
            (!job.starts_with("repeat:")).then(|| Key::job_id(queue, Owner::new(job, JobState::Gone), 0))
        }
        Decision::ExistingKey | Decision::Extended | Decision::Deferred | Decision::DeferredUpdated => {
            Some(Key::new(queue, add.key.clone()?, None, 0))
        }
        Decision::Created | Decision::Replaced | Decision::Unknown | Decision::Other(_) => None,
    }
}

/// Sets [`Add::held_key`] for the duplicates whose key or job ID is still held by the same job. Returns the rows that it read.
pub async fn attach_keys(backend: &dyn Backend, mut adds: Vec<&mut Add>) -> Result<Vec<Key>> {
    let name = |key: &Key| (key.queue.clone(), key.kind, key.key.clone());
    let unread: BTreeMap<_, Key> = adds.iter().filter_map(|add| unread_key(add)).map(|key| (name(&key), key)).collect();
    let unread: Vec<Key> = unread.into_values().collect();
    let found: Vec<Key> = backend.refresh_keys(&unread).await?.into_iter().flatten().collect();
    let held = found.iter().filter(|key| key.kind == KeyKind::Key || key.verdict() == Verdict::Retained);
    let held: BTreeMap<_, &Key> = held.map(|key| (name(key), key)).collect();
    adds.sort_by_key(|add| std::cmp::Reverse(add.id.parse::<u64>().ok()));
    // A job that a later add created is not the one that an earlier add returned, even if it has the same ID.
    let mut newer_jobs = BTreeSet::new();
    for add in adds {
        let job = (add.queue.clone(), add.job.clone());
        let key = unread_key(add).filter(|_| !newer_jobs.contains(&job)).and_then(|key| held.get(&name(&key)).copied());
        newer_jobs.extend(add.is_created().then_some(job));
        add.held_key = key
            .filter(|key| key.owner.as_ref().map(|owner| &owner.id) == add.job.as_ref())
            .map(|key| key.clone().with_blocked_add(add.at));
    }
    Ok(found)
}

/// Returns whether an ID has the form that BullMQ generates for the jobs of a flow.
pub fn is_uuid(id: &str) -> bool {
    id.split('-').map(str::len).eq([8, 4, 4, 4, 12])
}

/// Reads a numeric option. The libraries validate few options, and their scripts convert a string such as `"60000"`.
pub fn loose_number(option: &Value) -> Option<f64> {
    option.as_f64().or_else(|| option.as_str()?.trim().parse().ok()).filter(|number: &f64| number.is_finite())
}

/// Reads a flag as BullMQ's scripts do. In Lua, even 0 is true.
pub fn loose_flag(option: &Value) -> bool {
    !matches!(option, Value::Null | Value::Bool(false))
}

/// Returns the deduplication options among a job's options.
pub fn parse_dedup(options: &Value) -> Option<Dedup> {
    // `debounce` is Bull's name for them.
    let dedup = options.get("de").or_else(|| options.get("debounce"))?;
    let flag = |name: &str| loose_flag(&dedup[name]);
    let ttl_ms = loose_number(&dedup["ttl"]).filter(|ttl| *ttl > 0.0).map(|ttl| ttl as u64);
    Some(Dedup {
        ttl_ms,
        extend: flag("extend"),
        replace: flag("replace"),
        keep_last: flag("keepLastIfActive"),
        reschedule: false,
        is_inferred: false,
    })
}

/// Returns the schedule that a job ID belongs to.
pub fn schedule(job: &str) -> Option<String> {
    let (schedule, _) = job.strip_prefix("repeat:")?.rsplit_once(':')?;
    Some(schedule.to_owned())
}

/// Returns a job's name, or its size if it is too long to load.
pub fn label(name: Content) -> String {
    match name {
        Content::Loaded(name) => name,
        Content::NotLoaded { bytes, .. } => format!("(name of {}, not loaded)", format_bytes(bytes.unwrap_or(0))),
    }
}

/// Returns the label of a client, with the name that it gave its connection.
pub fn client_label(client: String, connection_name: Option<&str>) -> String {
    match connection_name {
        Some(name) => format!("{name} ({client})"),
        None => client,
    }
}

/// Derives the remaining fields of a recorded add. `error` is what the script returned instead of a job ID.
pub fn complete(mut add: Add, name: Option<Content>, has_children: bool, error: Option<&str>) -> Add {
    if add.trace.client_error().is_some() {
        let explanation = error.map(str::to_owned);
        return Add { explanation, requested_id: add.unused_id.clone(), name: name.map(label), options: None, ..add };
    }
    let schedule = add.job.as_deref().and_then(schedule);
    let options = add.options.as_ref().and_then(|options| options.text()?.parse().ok()).filter(Value::is_object);
    let has_request = options.is_some() && name.as_ref().is_some_and(Content::is_loaded);
    // An older broker does not report this.
    add.trace.is_in_flow |= has_children;
    Add {
        explanation: match add.decision {
            Decision::Unknown => Some("Unknown: the script's writes match none of the known decisions.".to_owned()),
            _ => error.map(rejection),
        },
        requested_id: options.and_then(|options| requested_id(&options["jobId"])),
        is_payload_discarded: add.existing_data.is_some(),
        name: name.map(label),
        has_request,
        schedule,
        ..add
    }
}

/// Some versions accept a number.
pub fn requested_id(option: &Value) -> Option<String> {
    match option {
        Value::String(id) => Some(id.clone()),
        Value::Number(id) => Some(id.to_string()),
        _ => None,
    }
}

fn rejection(error: &str) -> String {
    match error {
        "-5" => "the parent job does not exist.".to_owned(),
        "-7" => "a job with this ID already has another parent.".to_owned(),
        "-10" | "-11" => "a job already has the ID of the schedule's next run.".to_owned(),
        _ if error.starts_with("Storage error") => error.to_owned(),
        _ => format!("the script returned the error `{error}`."),
    }
}
