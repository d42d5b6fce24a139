//! Reads jobs and deferred adds exactly as they are stored, and turns such copies into adds.

use crate::changes::replay::original;
use crate::changes::versions::{self, content_version};
use crate::jobs::job_list::row;
use crate::jobs::links::CHILD_KEYS;
use crate::layout::fields::{self, Record, Selection};
use crate::layout::state::delayed_until;
use crate::layout::{flavor, slices, ties};
use crate::schedules::schedule_state::hashed_names;
use crate::transport::budget::Headroom;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::ranges::run_script;
use crate::transport::servers::Servers;
use crate::transport::value::{list, number, text};
use onceover_backend::budget::{ROUND_TRIP_BYTES, batches};
use onceover_backend::saved::{COPY_BYTES_MAX, CopyRead, JobCopy, Tie, check_size, named_job};
use onceover_backend::scripted::{loose_flag, loose_number};
use onceover_backend::{AddRequest, Content, Error, ErrorKind, Job, JobState, QueueName, Refusal, repair_json};
use redis::{Pipeline, Value, cmd};
use serde_json::Value as Json;

const REQUEST_FIELDS: [&str; 3] = ["name", "opts", "data"];
const SHORT_FIELDS: [&str; 8] =
    ["deid", "attemptsMade", "priority", "parentKey", "rjk", "gid", "stc", "stalledCounter"];
const LONG_FIELDS: [&str; 4] = ["name", "opts", "data", "failedReason"];
/// Fewer jobs are read without a script, which a read-only user may not run.
const SCRIPT_JOBS_MIN: usize = 40;
/// The smallest slice in which the largest copy can be read.
const SMALL_SLICE_BYTES: usize = 64 * 1024;

/// Whether a job has children, and its score if it is delayed or prioritized.
type Links = (bool, Option<String>);

pub async fn payload_sizes(servers: &Servers, jobs: &[Job]) -> Result<Vec<Result<u64, Error>>, Error> {
    let mut sizes = Vec::with_capacity(jobs.len());
    for jobs in jobs.chunk_by(|a, b| a.queue == b.queue) {
        let keyspace = Keyspace::from(&jobs[0].queue);
        let conn = servers.for_queue(&keyspace).await?;
        let headroom = conn.headroom().await?;
        sizes.extend(measure(&conn, &keyspace, jobs).await?.into_iter().map(|bytes| match bytes {
            Some(bytes) if bytes <= slices::value_max(headroom.budget()) => Ok(bytes),
            Some(bytes) => headroom.check_read("a payload", bytes).map(|()| bytes),
            None => headroom.check_unsized_read("jobs", "+hstrlen").map(|()| 0),
        }));
    }
    Ok(sizes)
}

async fn measure(conn: &Connection, keyspace: &Keyspace, jobs: &[Job]) -> Result<Vec<Option<u64>>, Error> {
    let known: Vec<Option<u64>> = jobs.iter().map(|job| job.data.bytes().filter(|bytes| *bytes > 0)).collect();
    if !known.contains(&None) || conn.is_denied("HSTRLEN") {
        return Ok(known);
    }
    let mut commands = Pipeline::new();
    for job in jobs {
        commands.cmd("HSTRLEN").arg(keyspace.key(&job.id)).arg("data");
    }
    Ok(conn.try_query(&commands).await?.iter().map(|size| number(size).map(i64::unsigned_abs)).collect())
}

/// Implements [`Writer::removal_limit`](onceover_backend::Writer::removal_limit).
pub async fn removal_limit(servers: &Servers, jobs: &[Job]) -> Result<usize, Error> {
    let Some(first_queue) = jobs.chunk_by(|a, b| a.queue == b.queue).next() else { return Ok(0) };
    let keyspace = Keyspace::from(&jobs[0].queue);
    let conn = servers.for_queue(&keyspace).await?;
    let headroom = conn.headroom().await?;
    if headroom == Headroom::Unknown || headroom.check_read("a payload", COPY_BYTES_MAX).is_ok() {
        return Ok(jobs.len());
    }
    let sizes = measure(&conn, &keyspace, first_queue).await?;
    Ok(batches(&sizes, usize::MAX, ROUND_TRIP_BYTES, |bytes| bytes.unwrap_or(0) as usize)[0].len())
}

/// Reads the first jobs that are in one queue.
pub async fn read(servers: &Servers, jobs: &[Job]) -> Result<Vec<CopyRead>, Error> {
    let Some(jobs) = jobs.chunk_by(|a, b| a.queue == b.queue).next() else { return Ok(Vec::new()) };
    let keyspace = Keyspace::from(&jobs[0].queue);
    let conn = servers.for_queue(&keyspace).await?;
    let hashes: Vec<String> = jobs.iter().map(|job| keyspace.key(&job.id)).collect();
    let (records, links) = match read_small(&conn, &keyspace, jobs).await {
        Some(found) => found,
        None => (read_records(&conn, &hashes).await?, read_links(&conn, &keyspace, jobs).await?),
    };
    let is_bullmq = matches!(flavor::of(&conn, &keyspace).await, Ok(Flavor::BullMq));
    let mut copies = Vec::new();
    let mut bytes = 0;
    for (((job, hash), mut record), (has_children, score)) in jobs.iter().zip(&hashes).zip(records).zip(links) {
        if bytes > COPY_BYTES_MAX {
            break;
        }
        if record.is_empty() {
            copies.push(Ok(None));
        } else if let Err(error) = load_large(&conn, hash, &mut record).await {
            copies.push(Err(error));
        } else {
            let has_field = ties::FIELDS.map(|field| record.get(field).is_some());
            let tie = ties::links(&job.id, job.state, has_field, has_children).tie();
            let copy = JobCopy { is_bullmq, tie, ..parse(&keyspace, job, score.as_deref(), record) };
            bytes += copy.bytes();
            copies.push(Ok(Some(copy)));
        }
    }
    Ok(copies)
}

/// Bypasses the cache, which cannot recognize a job that has reused both an ID and a creation time.
async fn read_records(conn: &Connection, hashes: &[String]) -> Result<Vec<Record>, Error> {
    for hash in hashes {
        for field in LONG_FIELDS {
            conn.cache().remove(hash, field);
        }
    }
    // BullMQ stores invalid UTF-8 for a short string that ends in half of an emoji.
    let lossy = &["name", "opts", "failedReason"];
    fields::read(conn, hashes, Selection { short: &SHORT_FIELDS, values: &LONG_FIELDS, lossy, ..Selection::default() })
        .await
}

fn version_of(record: &Record) -> String {
    content_version(versions::FIELDS.map(|field| record.text(field)))
}

/// Returns `None` if the jobs must be read with plain commands, which also report any error.
async fn read_small(conn: &Connection, keyspace: &Keyspace, jobs: &[Job]) -> Option<(Vec<Record>, Vec<Links>)> {
    if jobs.len() < SCRIPT_JOBS_MIN {
        return None;
    }
    let names = [&fields::VERSION[..], &SHORT_FIELDS, &LONG_FIELDS].concat();
    let mut args = vec![conn.headroom().await.ok()?.budget().to_string(), names.len().to_string()];
    args.extend(names.iter().map(|name| (*name).to_owned()));
    args.extend(jobs.iter().map(|job| job.id.clone()));
    let response =
        run_script(conn, include_str!("../scripts/read_copies.lua"), &[keyspace.key("")], &args).await.ok()??;
    let rows: Vec<(bool, Option<String>, Vec<Option<String>>)> = serde_json::from_str(&text(&response)?).ok()?;
    let mut records: Vec<Record> = Vec::new();
    let mut links = Vec::new();
    for (has_children, score, values) in rows {
        records.push(names.iter().zip(values).filter_map(|(name, value)| Some((*name, value?))).collect());
        links.push((has_children, score));
    }
    (records.len() == jobs.len()).then_some((records, links))
}

async fn read_links(conn: &Connection, keyspace: &Keyspace, jobs: &[Job]) -> Result<Vec<Links>, Error> {
    let has_score = |job: &Job| matches!(job.state, JobState::Delayed | JobState::Prioritized);
    let mut commands = Pipeline::new();
    for job in jobs {
        commands.cmd("EXISTS").arg(&CHILD_KEYS.map(|suffix| keyspace.key(&format!("{}:{suffix}", job.id))));
        if has_score(job) {
            commands.cmd("ZSCORE").arg(keyspace.key(job.state.as_str())).arg(&job.id);
        }
    }
    let responses = conn.query(&commands).await?;
    let mut responses = responses.iter();
    let links = jobs.iter().map(|job| {
        let has_children = responses.next().and_then(number) > Some(0);
        let score = if has_score(job) { responses.next().and_then(text) } else { None };
        (has_children, score)
    });
    Ok(links.collect())
}

/// Loads the values that were too large to be read with the others. A copy can do without its error.
async fn load_large(conn: &Connection, hash: &str, record: &mut Record) -> Result<(), Error> {
    for field in LONG_FIELDS {
        let Some(&Content::NotLoaded { bytes, .. }) = record.get(field) else { continue };
        let loaded = match check_size(bytes.unwrap_or(0)) {
            Ok(_) => load_field(conn, hash, field, record).await,
            Err(error) => Err(error),
        };
        if REQUEST_FIELDS.contains(&field) {
            loaded?;
        }
    }
    if record.text("data").is_none() {
        return Err(Error::new(ErrorKind::Other, "A payload is missing, or is not UTF-8 text."));
    }
    Ok(())
}

async fn load_field(conn: &Connection, hash: &str, field: &'static str, record: &mut Record) -> Result<(), Error> {
    let error = match record.load(conn, hash, field, "a payload").await {
        // Redis closes the connection if a response exceeds `client-output-buffer-limit`.
        Err(error) if matches!(error.kind, ErrorKind::TooLarge | ErrorKind::Unreachable) => error,
        loaded => return loaded,
    };
    let mut slice_bytes = conn.headroom().await?.budget();
    if error.kind == ErrorKind::Unreachable {
        slice_bytes = slice_bytes.min(SMALL_SLICE_BYTES);
    }
    let value = slices::read(conn, hash, field, slice_bytes).await?.ok_or(error)?;
    record.set(field, String::from_utf8(value).ok().map(Content::Loaded));
    Ok(())
}

fn parse(keyspace: &Keyspace, listed: &Job, score: Option<&str>, mut record: Record) -> JobCopy {
    let options = repair_json(record.text("opts").unwrap_or("{}"));
    let parsed: Json = options.parse().unwrap_or_default();
    let name = record.text("name").unwrap_or_default().to_owned();
    let delayed_score = score.filter(|_| listed.state == JobState::Delayed);
    let runs_at = delayed_score.and_then(delayed_until);
    // See `matches_copy` in `scripts/unchanged.lua`.
    let version = format!("{} {}", version_of(&record), delayed_score.unwrap_or_default());
    let mut job = Job { name, ..row(keyspace, &listed.id, listed.state, runs_at, &mut record) };
    let stalls = record.text("stc").or_else(|| record.text("stalledCounter"));
    job.links.stalls = stalls.and_then(|stalls| stalls.parse().ok()).unwrap_or(0);
    let (queued_at, rank) = match score.and_then(|score| score.parse::<f64>().ok()) {
        // The score also reflects a promotion, or a new delay or priority.
        Some(score) => (runs_at.unwrap_or(0), Some(score as i64)),
        // Generated IDs increase.
        None => (job.added_at.unwrap_or(0), parsed["jobId"].is_null().then_some(0)),
    };
    JobCopy {
        options,
        // Both libraries ignore `lifo` for a job with a priority.
        is_lifo: loose_flag(&parsed["lifo"]) && job.priority.unwrap_or(0) == 0,
        queued_at,
        rank,
        version,
        job,
        ..JobCopy::default()
    }
}

pub async fn read_deferred_add(servers: &Servers, owner: &Job) -> CopyRead {
    let keyspace = Keyspace::from(&owner.queue);
    let conn = servers.for_queue(&keyspace).await?;
    let mut key = owner.key.clone();
    if key.is_none() {
        key =
            list(&conn.query_one(cmd("HMGET").arg(keyspace.key(&owner.id)).arg("deid")).await?).first().and_then(text);
    }
    let Some(key) = key else { return Ok(None) };
    let hash = keyspace.deferred_key(&key);
    let mut record = read_records(&conn, std::slice::from_ref(&hash)).await?.pop().unwrap_or_default();
    if record.is_empty() {
        return Ok(None);
    }
    load_large(&conn, &hash, &mut record).await?;
    let [name, options, data] = REQUEST_FIELDS.map(|field| record.text(field));
    let add = original(&owner.queue, name.unwrap_or_default(), Some(&key), options.unwrap_or("{}"), data);
    let tie = add.refusal.map(|refusal| match refusal {
        Refusal::InGroup => Tie::Group,
        Refusal::Scheduled => Tie::Schedule,
        _ => Tie::Flow,
    });
    let copy = JobCopy::of_deferred_add(add.request, &key, &owner.id);
    // Bull has no deferred adds.
    Ok(Some(JobCopy { tie, version: version_of(&record), is_bullmq: true, ..copy }))
}

/// Finds the delayed jobs that `steps.schedule` in `scripts/purge.lua` deletes.
pub async fn next_runs(servers: &Servers, queue: &QueueName, id: &str) -> Result<Vec<Job>, Error> {
    let keyspace = Keyspace::from(queue);
    let conn = servers.for_queue(&keyspace).await?;
    let mut jobs = Vec::new();
    let Some(next_at) = text(&conn.query_one(cmd("ZSCORE").arg(keyspace.key("repeat")).arg(id)).await?) else {
        return Ok(jobs);
    };
    for name in std::collections::BTreeSet::from_iter(hashed_names(id).into_iter().chain([id.to_owned()])) {
        let job = format!("repeat:{name}:{next_at}");
        if conn.query_one(cmd("ZSCORE").arg(keyspace.key("delayed")).arg(&job)).await? != Value::Nil {
            jobs.push(named_job(queue, &job, JobState::Delayed));
        }
    }
    Ok(jobs)
}

pub fn request(copy: &JobCopy) -> AddRequest {
    let job = &copy.job;
    let mut options = copy.options.clone();
    if copy.tie.is_some()
        && let Ok(Json::Object(mut fields)) = options.parse::<Json>()
    {
        fields.retain(|name, _| !["parent", "repeat", "repeatJobKey", "prevMillis", "group"].contains(&name.as_str()));
        if copy.tie == Some(Tie::Schedule) {
            fields.remove("jobId");
        }
        options = Json::Object(fields).to_string();
    }
    // `changePriority` updates a job's hash, but not its options.
    if let Some(priority) = job.priority
        && let Ok(Json::Object(mut fields)) = options.parse::<Json>()
        && fields.get("priority").and_then(loose_number).unwrap_or(0.0) as i64 != priority
    {
        fields.insert("priority".to_owned(), priority.into());
        options = Json::Object(fields).to_string();
    }
    let add = original(&job.queue, &job.name, job.key.as_deref(), &options, job.data.text());
    AddRequest {
        due_at: Some(job.runs_at.unwrap_or(0)),
        saved_state: Some(job.state),
        is_bullmq: copy.is_bullmq,
        ..add.request
    }
}
