//! Reads jobs and deferred adds exactly as they are stored.

use crate::core_backend::jobs::{describe_with_version, tie};
use crate::core_backend::{failure, read};
use onceover_backend::saved::{COPY_BYTES_MAX, CopyRead, JobCopy};
use onceover_backend::{Job, Result};
use onceover_backend_bunqueue::{Push, copy_options, packed_copy};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job as EngineJob;
use onceover_views::compose::send::command;

fn ids(jobs: &[Job]) -> Vec<JobId> {
    jobs.iter().map(|job| JobId::parse(&job.id)).collect()
}

/// Reads in steps, because a large payload is on the disk, and clients wait while it is loaded.
pub async fn payload_sizes(broker: &BrokerHandle, jobs: &[Job]) -> Result<Vec<Result<u64>>> {
    let mut sizes = Vec::with_capacity(jobs.len());
    while sizes.len() < jobs.len() {
        let ids = ids(&jobs[sizes.len()..]);
        let step = move |core: &CoreView<'_>| {
            let mut bytes = 0;
            for id in &ids {
                let size = payload_size(core, id);
                bytes += size.as_ref().unwrap_or(&0);
                sizes.push(size);
                if bytes > COPY_BYTES_MAX {
                    break;
                }
            }
            sizes
        };
        sizes = read(broker, step).await?;
    }
    Ok(sizes)
}

fn payload_size(core: &CoreView<'_>, id: &JobId) -> Result<u64> {
    let Some(job) = core.engine.job_by_id(id) else { return Ok(0) };
    let data = core.payload_of(job).map_err(|error| failure(format!("Cannot read a payload: {error}.")))?;
    Ok(data.map_or(0, |data| data.len() as u64))
}

pub async fn work_versions(broker: &BrokerHandle, jobs: &[Job]) -> Result<Vec<String>> {
    let ids = ids(jobs);
    read(broker, move |core| {
        ids.iter().filter_map(|id| Some(core.engine.job_by_id(id)?.work_version(core.now))).collect()
    })
    .await
}

pub async fn read_jobs(broker: &BrokerHandle, jobs: &[Job]) -> Result<Vec<CopyRead>> {
    let ids = ids(jobs);
    read(broker, move |core| {
        let mut copies = Vec::with_capacity(ids.len());
        let mut previous = None;
        let mut options = String::new();
        let mut bytes = 0;
        for id in &ids {
            let Some(job) = core.engine.job_by_id(id) else {
                copies.push(Ok(None));
                continue;
            };
            if !previous.is_some_and(|previous| have_same_options(previous, job)) {
                options = options_of(job);
            }
            previous = Some(job);
            let copy = copy_of(core, job, options.clone());
            bytes += copy.iter().flatten().map(JobCopy::bytes).sum::<u64>();
            copies.push(copy);
            if bytes > COPY_BYTES_MAX {
                break;
            }
        }
        copies
    })
    .await
}

fn have_same_options(a: &EngineJob, b: &EngineJob) -> bool {
    !a.has_custom_id && !b.has_custom_id && a.dedup_key == b.dedup_key && a.priority == b.priority && a.spec == b.spec
}

fn options_of(job: &EngineJob) -> String {
    let mut fields = CoreView::rebuilt_fields(job, command);
    if job.priority != job.spec.priority {
        fields["priority"] = job.priority.into();
    }
    copy_options(fields)
}

fn copy_of(core: &CoreView<'_>, job: &EngineJob, options: String) -> CopyRead {
    let data = core.payload_of(job).map_err(|error| failure(format!("Cannot read a payload: {error}.")))?;
    // A copy does not store the version, which is slow to compute.
    let mut copy = packed_copy(describe_with_version(core, job, String::new()), options, data)?;
    copy.job.runs_at = Some(job.run_at.0);
    copy.tie = tie(job);
    copy.is_in_group = job.group().is_some();
    copy.queued_at = if copy.is_in_group { 0 } else { job.run_at.0 };
    copy.rank = job.generation.0.try_into().ok();
    Ok(Some(copy))
}

pub async fn read_deferred_add(broker: &BrokerHandle, owner: &Job) -> CopyRead {
    let id = JobId::parse(&owner.id);
    read(broker, move |core| {
        let owner = core.engine.job_by_id(&id)?;
        let add = owner.rare()?.deferred_add.as_deref()?;
        let push = Push { fields: onceover_wire::json::to_json_value(&command(add)), data: add.data.clone() };
        let key = owner.dedup_key.as_deref().unwrap_or_default();
        Some(JobCopy::of_deferred_add(push.into_original().request, key, &id.to_string()))
    })
    .await
}
