//! Adds a job, leaving Redis in the same state as BullMQ's `add`.

use crate::changes::bull;
use crate::changes::script::{self, source};
use crate::jobs::links::CHILD_KEYS;
use crate::keys::libraries::{self, Version};
use crate::layout::bull_detect;
use crate::layout::flavor;
use crate::queues::queue_list;
use crate::transport::budget::{BUDGET_MIN, Headroom};
use crate::transport::connection::Connection;
use crate::transport::keyspace::{DEFAULT_PREFIX, Flavor, Keyspace};
use crate::transport::mistyped;
use crate::transport::servers::Servers;
use crate::transport::value::{list, text};
use onceover_backend::batch_checks::once_per_batch;
use onceover_backend::scripted::{loose_flag, loose_number, requested_id};
use onceover_backend::trace::Feature;
use onceover_backend::{
    AddEdits, AddRequest, AddResult, AddTarget, Decision, Error, ErrorKind, JobState, NewJob, QueueName, System,
    apply_option_edits,
};
use redis::{Pipeline, cmd};
use serde_json::{Value as Json, json};

/// BullMQ requires a name, so an add without one gets the name that Onceover and bunqueue would give it.
const DEFAULT_NAME: &str = "default";
/// Maximum attempts per add. An attempt fails if the key's owner changed since it was read.
const ATTEMPTS_MAX: usize = 10;
const PRIORITY_MAX: i32 = (1 << 21) - 1;
const SCRIPT: &str = source!("add.lua");

/// A job as BullMQ or Bull stores it.
pub struct StoredJob<'a> {
    pub name: &'a str,
    pub data: &'a str,
    /// JSON, with BullMQ's short option names.
    pub options: &'a str,
    /// The deduplication key, or empty if there is none.
    pub key: &'a str,
    /// See [`AddRequest::due_at`].
    pub due_at: Option<i64>,
    /// See [`AddRequest::saved_state`].
    pub saved_state: Option<JobState>,
}

impl StoredJob<'_> {
    /// Returns the delay in milliseconds of a job that is added at `timestamp`.
    pub fn delay(&self, options: &Json, timestamp: i64) -> f64 {
        let remaining = self.due_at.map(|due_at| due_at.saturating_sub(timestamp).max(0) as f64);
        remaining.or_else(|| loose_number(&options["delay"])).unwrap_or(0.0)
    }
}

impl<'a> From<&'a AddRequest> for StoredJob<'a> {
    fn from(AddRequest { job, options, due_at, saved_state, .. }: &'a AddRequest) -> StoredJob<'a> {
        StoredJob {
            name: &job.name,
            due_at: *due_at,
            saved_state: *saved_state,
            data: &job.data,
            options: options.as_deref().unwrap_or("{}"),
            key: job.key.as_deref().unwrap_or_default(),
        }
    }
}

/// Returns the queue with this name, or the one that BullMQ would create for it.
pub async fn target(servers: &Servers, queue: &str) -> Result<AddTarget, Error> {
    if let Some((_, keyspace)) = queue_list::find(servers, queue).await? {
        return Ok(AddTarget { queue: keyspace.queue(), exists: true });
    }
    let (prefix, name) = queue.rsplit_once(':').unwrap_or((DEFAULT_PREFIX, queue));
    if prefix.is_empty() || name.is_empty() {
        return Err(Error::invalid("queue", "The queue must be NAME or PREFIX:NAME."));
    }
    Ok(AddTarget { queue: QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() }, exists: false })
}

/// Applies the edits. Fails if the queue's library would reject the job or ignore an edited option.
pub async fn prepare(servers: &Servers, base: &AddRequest, edits: &AddEdits) -> Result<AddRequest, Error> {
    let (conn, keyspace, flavor) = locate(servers, base).await?;
    if let Some((field, problem)) = edits.job.as_ref().and_then(|job| invalid_option(flavor, job)) {
        return Err(Error::invalid(field, problem));
    }
    let request = edited(flavor, base, edits);
    let job = StoredJob::from(&request);
    if flavor == Flavor::Bull {
        bull::check_add(&conn, &keyspace, &job).await?;
    } else {
        let options: Json = job.options.parse().unwrap_or_default();
        if options["debounce"].is_object() && bull_detect::is_bull_options(job.options) {
            return Err(Error::invalid("queue", "Bull's `debounce` option cannot be sent to a BullMQ queue."));
        }
        let version = check_queue(&conn, &keyspace, &job, request.job.priority > Some(0)).await?;
        if let Some(edited) = &edits.job {
            check_features(version, edited)?;
        }
        // `updateData` ignores the limit, so a removed job may have exceeded it.
        if job.saved_state.is_none()
            && let Some(limit) =
                loose_number(&options["sizeLimit"]).filter(|limit| (1.0..job.data.len() as f64).contains(limit))
        {
            return Err(Error::invalid(
                "data",
                format!("The payload is larger than the job's sizeLimit of {limit} bytes."),
            ));
        }
    }
    let bytes = job.name.len() + job.data.len() + job.options.len() + job.key.len();
    // A small job passes with any reading, and a Redis that has become full refuses the script.
    let headroom = if bytes <= BUDGET_MIN {
        once_per_batch(conn.check_name("memory", &keyspace), conn.current_headroom()).await?
    } else {
        conn.current_headroom().await?
    };
    if headroom == Headroom::Free(0) && servers.info.eviction_policy.is_none() {
        return Err(script::out_of_memory(&conn));
    }
    headroom.check_write("the job", bytes as u64)?;
    Ok(request)
}

fn edited(flavor: Flavor, base: &AddRequest, edits: &AddEdits) -> AddRequest {
    let mut request = base.clone();
    if let Some(job) = &edits.job {
        let mut stored: Json = base.options.as_deref().and_then(|options| options.parse().ok()).unwrap_or_default();
        apply_option_edits(&mut stored, &options(flavor, &base.job), &options(flavor, job));
        request.options = Some(stored.to_string());
        request.job = NewJob { data: request.job.data, ..job.clone() };
        if job.name.is_empty() {
            request.job.name = if flavor == Flavor::Bull { bull::DEFAULT_NAME } else { DEFAULT_NAME }.to_owned();
        }
    }
    if let Some(data) = &edits.data {
        request.job.data.clone_from(data);
    }
    request
}

/// Finds the server and the library of a request's queue.
async fn locate(servers: &Servers, request: &AddRequest) -> Result<(Connection, Keyspace, Flavor), Error> {
    let keyspace = Keyspace::from(&request.queue);
    let conn = servers.for_queue(&keyspace).await?;
    let flavor = match &request.options {
        None => flavor::for_add(&conn, &keyspace).await?,
        Some(options) => {
            // If the queue does not exist, only the request shows the library.
            let is_bull = !request.is_bullmq
                && bull_detect::is_bull_options(options)
                && options.parse::<Json>().unwrap_or_default()["de"].is_null();
            let detected = flavor::detect_one(&conn, &keyspace).await?;
            detected.unwrap_or(if is_bull { Flavor::Bull } else { Flavor::BullMq })
        }
    };
    Ok((conn, keyspace, flavor))
}

/// Fails unless the queue's library is known to have the job's newer options. An older worker would never run a deferred add.
fn check_features(version: Version, job: &NewJob) -> Result<(), Error> {
    let options = [
        (job.keep_last, "dedup.keepLastIfActive", Feature::KeepLast),
        (job.reschedule, "dedup.reschedule", Feature::Reschedule),
    ];
    for (is_set, field, feature) in options {
        if is_set && version.newest_feature() < Some(feature) {
            let name = field.trim_start_matches("dedup.");
            let (major, minor) = feature.bullmq_version();
            let message = format!(
                "`{name}` needs BullMQ {major}.{minor} or later, and this queue was not last opened by such a version."
            );
            return Err(Error::invalid(field, message));
        }
    }
    Ok(())
}

/// Fails unless the result of an add to this BullMQ queue is known. Returns the version to act as.
async fn check_queue(
    conn: &Connection,
    keyspace: &Keyspace,
    job: &StoredJob<'_>,
    has_priority: bool,
) -> Result<Version, Error> {
    let version = read_version(conn, keyspace).await?;
    // A saved job has only options that its queue has had before.
    if job.saved_state.is_none()
        && let Some(reason) = version.add_refusal()
    {
        return Err(Error::new(ErrorKind::Forbidden, reason));
    }
    once_per_batch(conn.check_name("key types", keyspace), mistyped::check_writable(conn, keyspace)).await?;
    if has_priority {
        once_per_batch(conn.check_name("priority", keyspace), libraries::check_priority(conn, keyspace)).await?;
        if job.saved_state.is_none() {
            libraries::check_unrecorded_v3(conn, keyspace, version).await?;
        }
    }
    Ok(version)
}

async fn read_version(conn: &Connection, keyspace: &Keyspace) -> Result<Version, Error> {
    once_per_batch(conn.check_name("version", keyspace), Version::read(conn, keyspace)).await
}

/// Returns the options that the library stores for this add.
fn options(flavor: Flavor, job: &NewJob) -> Json {
    let backoff =
        job.backoff.map(|backoff| json!({ "type": backoff.kind.unwrap_or("fixed"), "delay": backoff.delay_ms }));
    let mut options = json!({
        "attempts": job.attempts.unwrap_or(u32::from(flavor == Flavor::Bull)), "jobId": job.id, "delay": job.delay_ms,
        "priority": job.priority, "backoff": backoff, "lifo": job.lifo.then_some(true),
        "removeOnComplete": job.remove_on_complete.then_some(true), "removeOnFail": job.remove_on_fail.then_some(true),
    });
    if let Some(key) = &job.key {
        options[if flavor == Flavor::Bull { "debounce" } else { "de" }] = json!({
            "id": key, "ttl": job.ttl_ms, "extend": job.extend.then_some(true), "replace": job.replace.then_some(true),
            "keepLastIfActive": job.keep_last.then_some(true), "reschedule": job.reschedule.then_some(true),
        });
    }
    // Bull stores these with every job. The timestamp is set when the add is sent.
    if flavor == Flavor::Bull {
        options["delay"] = job.delay_ms.unwrap_or(0).into();
        options["timestamp"] = 0.into();
    }
    without_nulls(options)
}

/// Removes the null fields of an object, at any depth.
pub fn without_nulls(value: Json) -> Json {
    let Json::Object(fields) = value else { return value };
    fields.into_iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| (name, without_nulls(value))).collect()
}

/// Returns an option that the library would reject or ignore, and the reason.
fn invalid_option(flavor: Flavor, job: &NewJob) -> Option<(&'static str, String)> {
    let (system, library) = match flavor {
        Flavor::Bull if job.extend || job.replace => {
            let field = if job.extend { "dedup.extend" } else { "dedup.replace" };
            return Some((field, "Bull's debounce option supports neither `extend` nor `replace`.".to_owned()));
        }
        Flavor::Bull if job.keep_last || job.reschedule => {
            let field = if job.keep_last { "dedup.keepLastIfActive" } else { "dedup.reschedule" };
            return Some((
                field,
                "Bull's debounce option supports neither `keepLastIfActive` nor `reschedule`.".to_owned(),
            ));
        }
        Flavor::BullMq if job.priority.is_some_and(|priority| !(0..=PRIORITY_MAX).contains(&priority)) => {
            return Some(("priority", format!("priority must be between 0 and {PRIORITY_MAX} on BullMQ.")));
        }
        Flavor::Bull => (System::Bull, "Bull"),
        Flavor::BullMq => (System::BullMq, "BullMQ"),
    };
    let id = job.id.as_deref()?;
    let reserved = system.is_reserved_job_id(id).then_some("is the name of one of its own Redis keys");
    let problem = system.job_id_rejection(id).or(reserved)?;
    Some(("jobId", format!("{library} does not allow a job ID that {problem}.")))
}

/// Runs `scripts/add.lua`.
pub async fn send(servers: &Servers, request: &AddRequest) -> Result<Option<AddResult>, Error> {
    let (conn, keyspace, flavor) = &locate(servers, request).await?;
    let job = &StoredJob::from(request);
    if *flavor == Flavor::Bull {
        return bull::add(conn, keyspace, job, request).await.map(Some);
    }
    let options: Json = serde_json::from_str(job.options).unwrap_or_default();
    let version = read_version(conn, keyspace).await?;
    let waits = waits_despite_priority(conn, keyspace, job, &options, version).await?;
    let may_delete = request.may_delete.as_ref().map(|versions| versions.join(" "));
    for _ in 0..ATTEMPTS_MAX {
        let owner = if job.key.is_empty() { String::new() } else { read_owner(conn, keyspace, job.key).await? };
        let timestamp = match loose_number(&options["timestamp"]).filter(|timestamp| *timestamp != 0.0) {
            Some(timestamp) => timestamp as i64,
            None => crate::now(conn).await?,
        };
        let args = script_args(keyspace, job, &options, &owner, timestamp, version, waits);
        let mut args: Vec<&str> = args.iter().map(AsRef::as_ref).collect();
        args.extend(["", "", if waits { "wait" } else { "0" }]);
        args.extend(may_delete.as_deref());
        let response = script::run_add(conn, SCRIPT, &script_keys(keyspace, job.key, &owner), &args, request).await?;
        match &list(&response).iter().map(text).collect::<Vec<_>>()[..] {
            [Some(decision), Some(job)] if decision != "again" => {
                let result = AddResult::new(Decision::parse(decision), job.clone());
                return Ok(Some(AddResult { added_at: Some(timestamp), ..result }));
            }
            [_, Some(cause)] if cause == "stale" => return Ok(None),
            _ => {}
        }
    }
    Err(Error::new(ErrorKind::Other, "The job was not added because the key's owner kept changing. Try again."))
}

/// Returns whether a ready BullMQ job joins the end of the waiting list although it has a priority. BullMQ 3 never reads the
/// `prioritized` set, and may not record its version.
async fn waits_despite_priority(
    conn: &Connection,
    keyspace: &Keyspace,
    job: &StoredJob<'_>,
    options: &Json,
    version: Version,
) -> Result<bool, Error> {
    if loose_number(&options["priority"]) < Some(1.0) {
        return Ok(false);
    }
    match job.saved_state {
        None | Some(JobState::Prioritized) => Ok(false),
        Some(JobState::Waiting) => Ok(true),
        Some(_) => Ok(!libraries::uses_prioritized_set(conn, keyspace, version, options).await?),
    }
}

/// Appends the add of a flow's job, whose key must be free. `links` are its ID and its flow arguments for `scripts/add.lua`.
pub async fn append_linked(
    commands: &mut Pipeline,
    conn: &Connection,
    keyspace: &Keyspace,
    job: &StoredJob<'_>,
    links: [&str; 4],
) -> Result<(), Error> {
    let options: Json = serde_json::from_str(job.options).unwrap_or_default();
    let version = check_queue(conn, keyspace, job, options["priority"].as_f64() > Some(0.0)).await?;
    let [id, parent, parent_json, has_children] = links;
    let mut args = script_args(keyspace, job, &options, "", crate::now(conn).await?, version, false);
    args[0] = id.into();
    let args: Vec<&str> = args.iter().map(AsRef::as_ref).chain([parent, parent_json, has_children]).collect();
    let keys = script_keys(keyspace, job.key, "");
    commands.cmd("EVAL").arg(SCRIPT).arg(keys.len()).arg(keys).arg(args);
    Ok(())
}

/// Returns the ID of a key's owner, or an empty string if the key is free.
async fn read_owner(conn: &Connection, keyspace: &Keyspace, key: &str) -> Result<String, Error> {
    Ok(text(&conn.query_one(cmd("GET").arg(keyspace.dedup_key(key))).await?).unwrap_or_default())
}

fn script_keys(keyspace: &Keyspace, key: &str, owner: &str) -> Vec<String> {
    let mut keys = vec![keyspace.key("id"), keyspace.dedup_key(key), keyspace.deferred_key(key)];
    let queue_keys = ["meta", "wait", "paused", "active", "delayed", "prioritized", "pc", "marker", "events"];
    keys.extend(queue_keys.map(|name| keyspace.key(name)));
    keys.extend([keyspace.key(owner), keyspace.logs_key(owner)]);
    keys.extend(CHILD_KEYS.map(|suffix| keyspace.key(&format!("{owner}:{suffix}"))));
    keys
}

fn script_args<'a>(
    keyspace: &Keyspace,
    job: &StoredJob<'a>,
    options: &'a Json,
    owner: &'a str,
    timestamp: i64,
    version: Version,
    waits_despite_priority: bool,
) -> [std::borrow::Cow<'a, str>; 18] {
    let dedup = &options["de"];
    let integer = |value: &Json| loose_number(value).unwrap_or(0.0).max(0.0).trunc().to_string().into();
    let flag = |value: bool| if value { "1" } else { "0" }.into();
    [
        requested_id(&options["jobId"]).unwrap_or_default().into(),
        job.name.into(),
        job.data.into(),
        job.options.into(),
        timestamp.to_string().into(),
        job.delay(options, timestamp).to_string().into(),
        integer(&options["priority"]),
        if loose_flag(&options["lifo"]) && !waits_despite_priority { "RPUSH" } else { "LPUSH" }.into(),
        job.key.into(),
        integer(&dedup["ttl"]),
        flag(loose_flag(&dedup["extend"])),
        flag(loose_flag(&dedup["replace"])),
        flag(loose_flag(&dedup["keepLastIfActive"])),
        flag(loose_flag(&dedup["reschedule"]) && version.has_reschedule()),
        owner.into(),
        flag(version.frees_orphaned_keys()),
        flag(version.is_before_v6()),
        keyspace.key("").into(),
    ]
}
