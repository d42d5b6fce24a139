//! Reads how a queue's recent runs have ended, from its metrics and its dead letters.

use crate::{Client, parse};
use onceover_backend::runs::{EndedRun, FAILED_SAMPLES, RunHistory};
use onceover_backend::{Backend, Error, JobState, JobsQuery, Queue};
use serde_json::json;

pub(crate) async fn read(client: &Client, backend: &dyn Backend, queue: &Queue, now: i64) -> Result<RunHistory, Error> {
    let name = &queue.name.name;
    let request = json!({ "cmd": "Metrics", "queue": name, "type": "completed", "start": 0, "end": 0 });
    let response = client.connection.try_query(request).await?.unwrap_or_default();
    let reported = &response["data"]["meta"];
    let mut history = RunHistory {
        completed_at: parse::timestamp(&reported["prevTS"]).filter(|at| *at > 0),
        // Older servers have no metrics for a queue.
        unrecorded_until: reported.is_null().then_some(now),
        ..RunHistory::default()
    };
    let list = |state| {
        backend.jobs(JobsQuery {
            queue: Some(name.clone()),
            states: vec![state],
            skip_data: true,
            ..JobsQuery::default()
        })
    };
    // A restart resets the metrics.
    if history.completed_at.is_none() && queue.count(JobState::Completed) > 0 {
        let jobs = list(JobState::Completed).next().await?.map(|page| page.rows).unwrap_or_default();
        history.completed_at = jobs.iter().filter_map(|job| job.finished_at).max();
    }
    if queue.count(JobState::Failed) > 0 {
        let mut pages = list(JobState::Failed);
        let mut failed = Vec::new();
        let mut bytes = 0;
        while !history.is_truncated
            && let Some(page) = pages.next().await?
        {
            failed.extend(page.rows.iter().filter_map(|job| EndedRun::failures_of(job, now)));
            bytes += page.rows.iter().filter_map(|job| job.data.bytes()).sum::<u64>();
            history.is_truncated = failed.len() >= FAILED_SAMPLES || bytes > onceover_backend::LARGE_BYTES as u64;
        }
        history.merge(failed);
    }
    Ok(history)
}

/// Returns why the server cannot store new jobs, and the fix.
pub(crate) async fn rejection(client: &Client) -> Result<Option<String>, Error> {
    let response = client.connection.try_query(json!({ "cmd": "StorageStatus" })).await?.unwrap_or_default();
    Ok((response["data"]["diskFull"] == true).then(|| onceover_backend::UNWRITABLE_DATABASE.to_owned()))
}
