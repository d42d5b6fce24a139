//! Predicts how a finished job's children and dependencies affect its retry.

use crate::bunqueue::postgres;
use crate::connection::Command;
use crate::packed::{field, pack};
use crate::{Client, ServerKind};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::{Consequence, Error, ErrorKind, Job, JobLinks, JobState};
use onceover_wire::msgpack::{Raw, Value as Packed};
use serde_json::json;

const RESULTS_BYTES_MAX: usize = 4 * ROUND_TRIP_BYTES;

/// Adds the dependencies that have failed, are unfinished or no longer exist to the job's links.
pub async fn check(client: &Client, job: &Job, links: &mut JobLinks) -> Result<(), Error> {
    let mut failed = Vec::new();
    let mut removed = Vec::new();
    let mut unfinished = None;
    let mut has_other_cause = false;
    for id in &job.links.depends_on {
        let state = client.state(id).await?;
        has_other_cause |= state.is_some_and(|state| state != JobState::Completed);
        match state {
            None => removed.push(id),
            Some(JobState::Failed) => {
                let child = client.detail(id).await?.filter(|child| !child.may_fail);
                failed.extend(child.map(|child| (child.job.queue.name, child.job.id)));
            }
            Some(state) if state.is_unfinished() => unfinished = Some(id),
            Some(_) => {}
        }
    }
    if client.kind() == ServerKind::Onceover {
        links.failed_children = failed;
    } else if let Some(dependency) = failed.first().map(|(_, id)| id).or(unfinished) {
        links.consequences.push(Consequence::DoesNotWait { dependency: dependency.clone() });
    }
    if removed.is_empty() {
        return Ok(());
    }
    if let Some(child) = removed.iter().find(|child| was_failed_by(job, child)) {
        links.failed_children.push((job.queue.name.clone(), (*child).clone()));
    } else if job.started_at.is_some() {
        links.consequences.extend(check_removed(client, job, &removed).await?);
    } else if job.state == JobState::Failed && !has_other_cause && may_have_lost_child(client, job) {
        links.consequences.push(Consequence::MayRunWithoutChild);
    }
    Ok(())
}

/// Checks the dependencies that were removed after they had let the job start. An Onceover broker keeps their results.
async fn check_removed(client: &Client, job: &Job, removed: &[&String]) -> Result<Option<Consequence>, Error> {
    if client.kind() == ServerKind::Onceover {
        return Ok(None);
    }
    if !postgres::is_in_use(client).await? {
        // A job that only has `dependsOn` never gets results.
        let record = client.read_record(&job.id).await?.unwrap_or_default();
        let has_children = record["childrenIds"].as_array().is_some_and(|children| !children.is_empty());
        return Ok(has_children.then_some(Consequence::LacksResult));
    }
    let remembered = remembered_dependencies(client, job).await?;
    let is_remembered = |id: &&String| {
        let suffix = format!(":{id}");
        remembered.iter().any(|name| name.ends_with(&suffix))
    };
    Ok((!removed.iter().all(is_remembered)).then_some(Consequence::MayWaitForever))
}

/// Returns the dependencies whose completion PostgreSQL remembers, as `QUEUE:ID`. It remembers a job that `removeOnComplete` has deleted,
/// but not one that was cleaned. Returns none if their results are too large to read.
async fn remembered_dependencies(client: &Client, job: &Job) -> Result<Vec<String>, Error> {
    let name = "GetChildrenValues";
    let bytes = pack(&json!({ "cmd": name, "id": job.id }));
    let request = Command::Packed { name, bytes: &bytes, as_json: false };
    let (response, body) = match client.connection().query_with_body(request, RESULTS_BYTES_MAX).await {
        Err(error) if error.kind == ErrorKind::TooLarge => return Ok(Vec::new()),
        result => result?,
    };
    response?;
    // A job without a result has the value `undefined`, which the decoded response omits.
    let values = Raw::parse_response(&body).ok().and_then(|response| field(field(response, "data")?, "values"));
    let Some(Packed::Map(values)) = values.map(Raw::value) else { return Ok(Vec::new()) };
    Ok(values.iter().map(|(name, _)| String::from_utf8_lossy(&name).into_owned()).collect())
}

/// A parent's error names only the first child that failed, and may be unknown. An Onceover broker keeps the results of removed children.
fn may_have_lost_child(client: &Client, parent: &Job) -> bool {
    let Some(error) = &parent.error else { return true };
    client.kind() == ServerKind::Bunqueue && error.known_text().starts_with("Child job ")
}

/// A removed child may have completed or failed. Only the error that bunqueue's protocol gives the parent tells which.
fn was_failed_by(parent: &Job, child: &str) -> bool {
    parent.error.as_ref().is_some_and(|error| error.known_text().starts_with(&format!("Child job {child} failed")))
}
