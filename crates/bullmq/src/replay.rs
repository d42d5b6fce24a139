//! Replays the add of a job, leaving Redis in the same state as BullMQ's `add`.

use crate::change::eval;
use crate::connection::Connection;
use crate::fields::{self, Selection};
use crate::flavor::{self, Flavor};
use crate::keyspace::Keyspace;
use crate::servers::Servers;
use crate::value::{list, text};
use onceover_backend::{Decision, Error, ErrorKind, Job, Replayed};
use redis::Pipeline;
use serde_json::Value as Json;

const ADD: &str = concat!(include_str!("scripts/layout.lua"), include_str!("scripts/add.lua"));
/// Maximum attempts per add. An attempt fails if the key's owner changed since it was read.
const ATTEMPTS_MAX: usize = 10;

struct NewJob {
    name: String,
    data: String,
    /// The job's options as JSON, as BullMQ stored them.
    options: String,
    parsed_options: Json,
    /// The deduplication key, or empty if there is none.
    key: String,
}

/// Adds a job again. If `data` (JSON) is given, it replaces the payload.
pub async fn replay(servers: &Servers, job: &Job, data: Option<&str>) -> Result<Replayed, Error> {
    let keyspace = Keyspace::from(&job.queue);
    let conn = servers.for_queue(&keyspace).await?;
    if flavor::current(&conn, &keyspace).await? == Flavor::Bull {
        return Err(Error::new(ErrorKind::Forbidden, "Onceover cannot replay the jobs of a Bull queue."));
    }
    let mut new_job = read(&conn, &keyspace, job, data.is_none()).await?;
    if let Some(data) = data {
        if let Err(error) = serde_json::from_str::<Json>(data) {
            return Err(Error::new(ErrorKind::InvalidInput, format!("The payload is not valid JSON: {error}.")));
        }
        data.clone_into(&mut new_job.data);
    }
    let version = read_version(&conn, &keyspace).await?;
    if version.is_some_and(|version| version < (5, 0, 0)) {
        let text = "This queue was last used by a BullMQ version older than 5, whose workers would be slow to pick up a job added from here.";
        return Err(Error::new(ErrorKind::Forbidden, text));
    }
    let bytes = new_job.name.len() + new_job.data.len() + new_job.options.len() + new_job.key.len();
    conn.current_headroom().await?.check_write("the job", bytes as u64)?;
    let key = new_job.key.as_str();
    for _ in 0..ATTEMPTS_MAX {
        let owner = if key.is_empty() { String::new() } else { read_owner(&conn, &keyspace, key).await? };
        let now = crate::now(&conn).await?;
        let command = command(&keyspace, &new_job, &owner, now, version);
        let response = conn.write(&command).await?.pop().unwrap_or_default();
        let response = conn.check(response)?;
        if let [Some(decision), Some(job)] = &list(&response).iter().map(text).collect::<Vec<_>>()[..]
            && decision != "again"
        {
            return Ok(Replayed { decision: Decision::parse(decision), job: job.clone() });
        }
    }
    Err(Error::new(ErrorKind::Other, "The job was not added because the key's owner kept changing. Try again."))
}

async fn read(conn: &Connection, keyspace: &Keyspace, job: &Job, with_data: bool) -> Result<NewJob, Error> {
    let refuse = |text: &str| Err(Error::new(ErrorKind::Forbidden, text));
    let (hash, values) = (keyspace.key(&job.id), ["name", "opts", "deid", "data"]);
    let values = &values[..values.len() - usize::from(!with_data)];
    // `rjk` names the job's schedule, `deid` its deduplication key.
    let selection = Selection { short: &["parentKey", "rjk"], values, ..Selection::default() };
    let mut record = fields::read(conn, std::slice::from_ref(&hash), selection).await?.pop().unwrap_or_default();
    for (field, what) in [("name", "the job's name"), ("opts", "the job's options"), ("data", "the job's payload")] {
        record.load(conn, &hash, field, what).await?;
    }
    let [name, options, key, data, parent, schedule] =
        ["name", "opts", "deid", "data", "parentKey", "rjk"].map(|field| record.text(field));
    let (Some(name), Some(options), Some(data)) = (name, options, if with_data { data } else { Some("") }) else {
        return Err(Error::new(ErrorKind::InvalidInput, format!("Job {} and its payload no longer exist.", job.id)));
    };
    if parent.is_some() {
        return refuse("The job belongs to a flow. Use BullMQ to add jobs to a flow.");
    }
    let parsed_options: Json = serde_json::from_str(options).unwrap_or_default();
    if schedule.is_some() || !parsed_options["repeat"].is_null() {
        return refuse("The job belongs to a schedule, which adds the next job automatically.");
    }
    let key = key.unwrap_or_default().to_owned();
    Ok(NewJob { name: name.to_owned(), data: data.to_owned(), options: options.to_owned(), parsed_options, key })
}

/// Returns the ID of a key's owner, or an empty string if the key is free.
async fn read_owner(conn: &Connection, keyspace: &Keyspace, key: &str) -> Result<String, Error> {
    let mut command = Pipeline::new();
    command.cmd("GET").arg(keyspace.dedup_key(key));
    Ok(conn.query(&command).await?.first().and_then(text).unwrap_or_default())
}

/// Returns the version of BullMQ that last opened the queue.
async fn read_version(conn: &Connection, keyspace: &Keyspace) -> Result<Option<(u64, u64, u64)>, Error> {
    let mut command = Pipeline::new();
    command.cmd("HMGET").arg(keyspace.key("meta")).arg("version");
    let responses = conn.query(&command).await?;
    let version = responses.first().and_then(|response| list(response).first()).and_then(text);
    Ok(version.as_deref().and_then(parse_version))
}

/// Parses a version such as `bullmq:5.81.6`.
fn parse_version(version: &str) -> Option<(u64, u64, u64)> {
    let digits = |part: &str| part.split(|other: char| !other.is_ascii_digit()).next()?.parse().ok();
    let mut parts = version.rsplit(':').next()?.split('.').map(digits);
    Some((parts.next()??, parts.next()??, parts.next()??))
}

/// Builds the call to `scripts/add.lua`, which documents the keys and arguments.
fn command(keyspace: &Keyspace, new_job: &NewJob, owner: &str, now: i64, version: Option<(u64, u64, u64)>) -> Pipeline {
    let key = new_job.key.as_str();
    let mut keys = vec![keyspace.key("id"), keyspace.dedup_key(key), keyspace.deferred_key(key)];
    let queue_keys = ["meta", "wait", "paused", "active", "delayed", "prioritized", "pc", "marker", "events"];
    keys.extend(queue_keys.map(|name| keyspace.key(name)));
    keys.push(keyspace.key(owner));
    let suffixes = ["logs", "dependencies", "processed", "failed", "unsuccessful"];
    keys.extend(suffixes.map(|suffix| keyspace.key(&format!("{owner}:{suffix}"))));
    let (options, dedup) = (&new_job.parsed_options, &new_job.parsed_options["de"]);
    let integer = |value: &Json| value.as_f64().unwrap_or(0.0).max(0.0).trunc().to_string();
    let flag = |value: bool| if value { "1" } else { "0" };
    let dedup_flag = |name: &str| flag(dedup[name] == true);
    let push = if options["lifo"] == true { "RPUSH" } else { "LPUSH" };
    // Since 6.3.7, a key without a TTL counts as free once its owner is gone. Versions before 6.0.0 also write
    // `debounced` events and ignore `reschedule`. An unknown version counts as the oldest.
    let (frees_orphans, is_before_v6) = (version >= Some((6, 3, 7)), version < Some((6, 0, 0)));
    let args = [
        options["jobId"].as_str().unwrap_or_default(),
        &new_job.name,
        &new_job.data,
        &new_job.options,
        &now.to_string(),
        &integer(&options["delay"]),
        &integer(&options["priority"]),
        push,
        key,
        &integer(&dedup["ttl"]),
        dedup_flag("extend"),
        dedup_flag("replace"),
        dedup_flag("keepLastIfActive"),
        flag(dedup["reschedule"] == true && !is_before_v6),
        owner,
        flag(frees_orphans),
        flag(is_before_v6),
        &keyspace.key(""),
    ];
    eval(ADD, keys, &args)
}
