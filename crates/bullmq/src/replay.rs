//! Sends the add of a job again. It leaves the same in Redis as BullMQ's own `add`.

use crate::change::eval;
use crate::fields::{self, Selection};
use crate::link::Link;
use crate::names::Names;
use crate::servers::Servers;
use crate::value::{list, text};
use onceover_backend::{Decision, Error, ErrorKind, Job, Replayed};
use redis::Pipeline;
use serde_json::Value as Json;

const ADD: &str = concat!(include_str!("scripts/layout.lua"), include_str!("scripts/add.lua"));
/// Attempts at one add. Another is needed when the key has passed to another job since its holder was read.
const TRIES_MAX: usize = 10;

/// What an add consists of.
struct New {
    name: String,
    data: String,
    /// The job's options as JSON, as BullMQ stored them.
    options: String,
    /// `options`, parsed.
    asked: Json,
    /// Its deduplication key; empty for none.
    key: String,
}

/// Adds a job again, with `data` (JSON) in place of its own if given.
pub async fn replay(servers: &Servers, job: &Job, data: Option<&str>) -> Result<Replayed, Error> {
    let names = Names::from(&job.queue);
    let link = servers.of(&names).await?;
    let mut new = read(&link, &names, job, data.is_none()).await?;
    if let Some(data) = data {
        if let Err(error) = serde_json::from_str::<Json>(data) {
            return Err(Error::new(ErrorKind::InvalidInput, format!("The payload is not valid JSON: {error}.")));
        }
        data.clone_into(&mut new.data);
    }
    let version = version(&link, &names).await?;
    if version.is_some_and(|version| version < (5, 0, 0)) {
        let text = "This queue was last used by a BullMQ version older than 5, whose workers would be slow to pick up a job added from here.";
        return Err(Error::new(ErrorKind::Forbidden, text));
    }
    let bytes = new.name.len() + new.data.len() + new.options.len() + new.key.len();
    link.current_room().await?.check_write("the job", bytes as u64)?;
    let key = new.key.as_str();
    for _ in 0..TRIES_MAX {
        let holder = if key.is_empty() { String::new() } else { holder(&link, &names, key).await? };
        let now = crate::now(&link).await?;
        let command = command(&names, &new, &holder, now, version);
        let answer = link.change(&command).await?.pop().unwrap_or_default();
        let answer = link.good(answer)?;
        if let [Some(decision), Some(job)] = &list(&answer).iter().map(text).collect::<Vec<_>>()[..]
            && decision != "again"
        {
            return Ok(Replayed { decision: Decision::parse(decision), job: job.clone() });
        }
    }
    Err(Error::new(ErrorKind::Other, "The job was not added because the key's owner kept changing. Try again."))
}

async fn read(link: &Link, names: &Names, job: &Job, with_data: bool) -> Result<New, Error> {
    let refuse = |text: &str| Err(Error::new(ErrorKind::Forbidden, text));
    let (hash, values) = (names.at(&job.id), ["name", "opts", "deid", "data"]);
    let values = &values[..values.len() - usize::from(!with_data)];
    // `rjk` names the job's schedule, `deid` its deduplication key.
    let selection = Selection { short: &["parentKey", "rjk"], values, ..Selection::default() };
    let mut record = fields::read(link, std::slice::from_ref(&hash), selection).await?.pop().unwrap_or_default();
    for (field, what) in [("name", "the job's name"), ("opts", "the job's options"), ("data", "the job's payload")] {
        record.load(link, &hash, field, what).await?;
    }
    let [name, options, key, data, parent, schedule] =
        ["name", "opts", "deid", "data", "parentKey", "rjk"].map(|field| record.text(field));
    let (Some(name), Some(options), Some(data)) = (name, options, if with_data { data } else { Some("") }) else {
        return Err(Error::new(ErrorKind::InvalidInput, format!("Job {} and its payload no longer exist.", job.id)));
    };
    if parent.is_some() {
        return refuse("The job belongs to a flow. Use BullMQ to add jobs to a flow.");
    }
    let asked: Json = serde_json::from_str(options).unwrap_or_default();
    if schedule.is_some() || !asked["repeat"].is_null() {
        return refuse("The job belongs to a schedule, which adds the next job automatically.");
    }
    let key = key.unwrap_or_default().to_owned();
    Ok(New { name: name.to_owned(), data: data.to_owned(), options: options.to_owned(), asked, key })
}

/// The job that holds a key; empty for none.
async fn holder(link: &Link, names: &Names, key: &str) -> Result<String, Error> {
    let mut question = Pipeline::new();
    question.cmd("GET").arg(names.owner(key));
    Ok(link.all(&question).await?.first().and_then(text).unwrap_or_default())
}

/// The version of BullMQ that opened the queue last.
async fn version(link: &Link, names: &Names) -> Result<Option<(u64, u64, u64)>, Error> {
    let mut question = Pipeline::new();
    question.cmd("HMGET").arg(names.at("meta")).arg("version");
    let answers = link.all(&question).await?;
    let version = answers.first().and_then(|answer| list(answer).first()).and_then(text);
    Ok(version.as_deref().and_then(numbers))
}

/// The numbers in a text such as `bullmq:5.81.6`.
fn numbers(version: &str) -> Option<(u64, u64, u64)> {
    let digits = |part: &str| part.split(|other: char| !other.is_ascii_digit()).next()?.parse().ok();
    let mut parts = version.rsplit(':').next()?.split('.').map(digits);
    Some((parts.next()??, parts.next()??, parts.next()??))
}

/// The call of `scripts/add.lua`, which lists its keys and arguments in this order.
fn command(names: &Names, new: &New, holder: &str, now: i64, version: Option<(u64, u64, u64)>) -> Pipeline {
    let key = new.key.as_str();
    let mut keys = vec![names.at("id"), names.owner(key), names.next(key)];
    let places = ["meta", "wait", "paused", "active", "delayed", "prioritized", "pc", "marker", "events"];
    keys.extend(places.map(|name| names.at(name)));
    keys.push(names.at(holder));
    let parts = ["logs", "dependencies", "processed", "failed", "unsuccessful"];
    keys.extend(parts.map(|part| names.at(&format!("{holder}:{part}"))));
    let (options, dedup) = (&new.asked, &new.asked["de"]);
    let whole = |value: &Json| value.as_f64().unwrap_or(0.0).max(0.0).trunc().to_string();
    let is = |value: bool| if value { "1" } else { "0" };
    let has = |name: &str| is(dedup[name] == true);
    let push = if options["lifo"] == true { "RPUSH" } else { "LPUSH" };
    // From 6.3.7 on, a key without a TTL is free once its owner is gone. Before 6.0.0, an event has an older form as
    // well, and `reschedule` is ignored. An unknown version counts as the oldest.
    let (heals, is_old) = (version >= Some((6, 3, 7)), version < Some((6, 0, 0)));
    let args = [
        options["jobId"].as_str().unwrap_or_default(),
        &new.name,
        &new.data,
        &new.options,
        &now.to_string(),
        &whole(&options["delay"]),
        &whole(&options["priority"]),
        push,
        key,
        &whole(&dedup["ttl"]),
        has("extend"),
        has("replace"),
        has("keepLastIfActive"),
        is(dedup["reschedule"] == true && !is_old),
        holder,
        is(heals),
        is(is_old),
        &names.at(""),
    ];
    eval(ADD, keys, &args)
}
