//! Finds out whether bunqueue holds a job's ID as a [number](super::numbers), as a string, or as both.
//!
//! On SQLite, both forms share their database rows. A read by the string thus also finds a job that is held under the number, but with
//! strings for its ID and key. A change does not find that job, and deletes the rows of both forms.

use super::{failed_ids, numbers};
use crate::packed::PackedRecord;
use crate::{Client, Push, ServerKind, parse};
use onceover_backend::{AddRequest, Error};
use serde_json::{Value, json};

pub const SHARED_ID: &str = "Two jobs have this ID, one as a number and one as a string. Changing one could delete the other. Let them \
    finish. If both have failed, only purging their dead letters with bunqueue removes them.";

/// Returns the job of `found` with the types in which the server holds its ID and key.
pub async fn with_held_types(client: &Client, found: PackedRecord) -> Result<PackedRecord, Error> {
    // A failed job's record has those types already.
    if found.record["state"] == "failed" {
        return Ok(found);
    }
    let other = numeric_job(client, &found.record).await?;
    Ok(other
        .filter(|other| is_same_job(&other.record, &found.record) || is_newer(&other.record, &found.record))
        .unwrap_or(found))
}

/// Works like [`with_held_types`] for a job that is about to be changed. Returns `None` if [another job shares its ID](SHARED_ID).
/// For a failed job, callers must also check [`failed_ids::is_shared`].
pub async fn unshared_record(client: &Client, record: Value) -> Result<Option<Value>, Error> {
    let Some(other) = read_by_number(client, &record).await? else { return Ok(Some(record)) };
    if !other.record["id"].is_number() {
        // If a job was unfinished at a restart, and another with its ID had failed, only its row is left.
        let is_stranded = record["state"] == "failed" && !is_same_add(&other.record, &record);
        return Ok((!is_stranded).then_some(record));
    }
    if is_same_job(&other.record, &record) {
        return Ok(Some(other.record));
    }
    Ok((other.record["state"] == "completed").then_some(record))
}

/// Returns the form of `id` that a command must have to reach the job with that ID, or `None` if [two jobs share it](SHARED_ID).
/// If no job has the ID, it keeps its form.
pub async fn find(client: &Client, id: Value) -> Result<Option<Value>, Error> {
    let text = numbers::to_text(&id).filter(|text| client.name_forms(text).len() > 1);
    let Some(text) = text else { return Ok(Some(id)) };
    let Some(record) = client.record(&text).await? else { return Ok(Some(id)) };
    if let Some(job) = parse::job(&record)
        && failed_ids::search(client, &job).await? == Some(true)
    {
        return Ok(None);
    }
    Ok(unshared_record(client, record).await?.map(|mut record| record["id"].take()))
}

/// Gives an add's job ID the type in which the server holds it, so that the add does not create a second job with that ID.
pub async fn match_held_type(client: &Client, request: &mut AddRequest) -> Result<(), Error> {
    let Some(id) = request.job.id.as_deref().filter(|id| numbers::from_text(id).is_some()) else { return Ok(()) };
    let mut fields = Push::from(&*request).fields;
    // Most IDs are free, which one request shows.
    let mut other_forms = numbers::forms(id);
    other_forms.retain(|form| form.is_number() != fields["jobId"].is_number());
    let request_of_other = json!({ "cmd": "GetJob", "id": other_forms.pop() });
    if client.connection().read_record(&request_of_other, false).await?.is_none() {
        return Ok(());
    }
    let held = find(client, fields["jobId"].take()).await?;
    fields["jobId"] = held.ok_or_else(|| Error::invalid("jobId", SHARED_ID))?;
    request.options = Some(fields.to_string());
    Ok(())
}

/// Returns `record`, unless its job has completed and a newer one has its ID as a number. That happens if a program sends numbers,
/// because a restart turns them into strings.
pub async fn latest_record(client: &Client, record: Value) -> Result<Value, Error> {
    if record["state"] != "completed" {
        return Ok(record);
    }
    let newer = numeric_job(client, &record).await?.map(|found| found.record);
    Ok(newer.filter(|newer| is_newer(newer, &record)).unwrap_or(record))
}

/// Reads the job that is held under the number which `record` has as a string.
async fn numeric_job(client: &Client, record: &Value) -> Result<Option<PackedRecord>, Error> {
    Ok(read_by_number(client, record).await?.filter(|found| found.record["id"].is_number()))
}

/// Works like [`numeric_job`]. If no such job is held, the server returns the database row of either form.
async fn read_by_number(client: &Client, record: &Value) -> Result<Option<PackedRecord>, Error> {
    let number = record["id"].as_str().and_then(numbers::from_text);
    let Some(number) = number.filter(|_| client.kind() == ServerKind::Bunqueue) else { return Ok(None) };
    client.connection().read_record(&json!({ "cmd": "GetJob", "id": number }), false).await
}

fn is_newer(numeric: &Value, other: &Value) -> bool {
    other["state"] == "completed" && numeric["state"] != "completed"
}

fn is_same_job(a: &Value, b: &Value) -> bool {
    is_same_add(a, b) && a["data"] == b["data"]
}

fn is_same_add(a: &Value, b: &Value) -> bool {
    a["queue"] == b["queue"] && a["createdAt"] == b["createdAt"]
}
