//! Replays an add with the name, payload and options that its job stores, or that the add log recorded.

use crate::add::{self, StoredJob};
use crate::bull;
use crate::connection::Connection;
use crate::fields::{self, Selection};
use crate::flavor::{self, Detection, Flavor};
use crate::keyspace::Keyspace;
use crate::servers::Servers;
use onceover_backend::{Add, AddResult, Content, Error, ErrorKind, Job, Refusal, ReplayEdits};
use serde_json::{Value as Json, json};

/// Reads the fields of a job's hash that a replay sends.
pub async fn stored_fields(servers: &Servers, job: &Job, with_data: bool) -> Result<Json, Error> {
    let keyspace = Keyspace::from(&job.queue);
    let conn = servers.for_queue(&keyspace).await?;
    // `deid` is the job's deduplication key.
    let (hash, values) = (keyspace.key(&job.id), ["name", "opts", "deid", "data"]);
    let values = &values[..values.len() - usize::from(!with_data)];
    let selection = Selection { values, ..Selection::default() };
    let mut record = fields::read(&conn, std::slice::from_ref(&hash), selection).await?.pop().unwrap_or_default();
    for (field, what) in [("name", "the job's name"), ("opts", "the job's options"), ("data", "the job's payload")] {
        record.load(&conn, &hash, field, what).await?;
    }
    Ok(values.iter().map(|field| (*field, record.text(field))).collect())
}

/// Adds a job again from its [`stored_fields`].
pub async fn send_fields(servers: &Servers, job: &Job, fields: &Json, edits: &ReplayEdits) -> Result<AddResult, Error> {
    let keyspace = Keyspace::from(&job.queue);
    let conn = servers.for_queue(&keyspace).await?;
    let [name, options, key, stored_data] = ["name", "opts", "deid", "data"].map(|field| fields[field].as_str());
    let (Some(name), Some(options), Some(data)) = (name, options, edits.data.as_deref().or(stored_data)) else {
        let message = format!("Job {} no longer exists, or its payload is not UTF-8 text.", job.id);
        return Err(Error::new(ErrorKind::InvalidInput, message));
    };
    send(&conn, &keyspace, StoredJob { name, data, options, key: key.unwrap_or_default() }, edits).await
}

/// Sends a recorded add again.
pub async fn replay_add(servers: &Servers, add: &Add, edits: &ReplayEdits) -> Result<AddResult, Error> {
    let (data, options) =
        (edits.data.as_deref().or_else(|| add.data.as_ref()?.text()), add.options.as_ref().and_then(Content::text));
    let (Some(name), Some(data), Some(options)) = (add.name.as_deref(), data, options) else {
        return Err(Error::new(ErrorKind::InvalidInput, "The add was too large to be recorded."));
    };
    // BullMQ's scripts drop the options that a client sends as nil.
    let parsed: Json = serde_json::from_str(options).unwrap_or_default();
    let stored =
        Some(add::without_nulls(parsed.clone())).filter(|stored| *stored != parsed).map(|stored| stored.to_string());
    let options = stored.as_deref().unwrap_or(options);
    let (keyspace, key) = (Keyspace::from(&add.queue), add.key.as_deref().unwrap_or_default());
    send(&servers.for_queue(&keyspace).await?, &keyspace, StoredJob { name, data, options, key }, edits).await
}

async fn send(
    conn: &Connection,
    keyspace: &Keyspace,
    job: StoredJob<'_>,
    edits: &ReplayEdits,
) -> Result<AddResult, Error> {
    // These options remain after a job has been detached from its parent or schedule, and the script does not apply them.
    let mut parsed: Json = serde_json::from_str(job.options).unwrap_or_default();
    for (option, refusal) in [("parent", Refusal::InFlow), ("repeat", Refusal::Scheduled), ("group", Refusal::InGroup)]
    {
        if !parsed[option].is_null() {
            return Err(refusal.into());
        }
    }
    // If the queue is gone, only the options show which library sent the add.
    let sender =
        if parsed["de"].is_null() && bull::is_bull_options(job.options) { Flavor::Bull } else { Flavor::BullMq };
    let detected = flavor::detect(conn, &[keyspace.base()]).await?.pop().and_then(Detection::flavor);
    let flavor = detected.unwrap_or(sender);
    let changed = edit_options(&mut parsed, flavor, edits).then(|| parsed.to_string());
    let name = match (edits.name.as_deref(), flavor) {
        (Some(""), Flavor::BullMq) => add::DEFAULT_NAME,
        (Some(""), Flavor::Bull) => bull::DEFAULT_NAME,
        (name, _) => name.unwrap_or(job.name),
    };
    let key = edits.options.as_ref().map_or(job.key, |edited| edited.key.as_deref().unwrap_or_default());
    let job = StoredJob { name, data: job.data, options: changed.as_deref().unwrap_or(job.options), key };
    match flavor {
        Flavor::BullMq => add::send(conn, keyspace, &job).await,
        Flavor::Bull => bull::replay(conn, keyspace, &job).await,
    }
}

/// Returns whether anything was changed. Unchanged options are sent with their exact text.
fn edit_options(options: &mut Json, flavor: Flavor, edits: &ReplayEdits) -> bool {
    let Some(fields) = options.as_object_mut() else { return false };
    if let Some(edited) = &edits.options {
        // Bull stores a delay with every job.
        let (dedup_name, delay) = match flavor {
            Flavor::BullMq => ("de", edited.delay_ms),
            Flavor::Bull => ("debounce", edited.delay_ms.or(Some(0))),
        };
        for (name, value) in
            [("jobId", json!(edited.id)), ("delay", json!(delay)), (dedup_name, add::dedup_options(edited))]
        {
            if value.is_null() {
                fields.remove(name);
            } else {
                fields.insert(name.to_owned(), value);
            }
        }
    }
    let is_replacing = edits.replace && options["de"].is_object();
    if is_replacing {
        options["de"]["replace"] = true.into();
    }
    is_replacing || edits.options.is_some()
}
