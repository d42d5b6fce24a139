//! Describes the local broker's keys and job IDs as a backend would, so that [`Key::stuck`] applies to them too.

use onceover_backend::{Blocker, Duplicates, Key, Owner, QueueName};
use onceover_broker::CoreView;
use onceover_engine::api::reply::BlockerRecord;
use onceover_engine::api::view::{BlockerCache, JobsQuery, QueueView, ScanAction};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::KeyEntry;
use onceover_engine::model::limits::PAGE_SCAN_MAX;
use onceover_views::text::words::{backend_state, code, count};

/// Describes a held key. Use one `cache` for all keys of a request.
pub fn key(core: &CoreView<'_>, entry: &KeyEntry, cache: &mut BlockerCache) -> Key {
    let record = core.engine.key_record(entry, core.now, cache);
    let job = core.engine.job_by_generation(entry.owner);
    let owner = Owner {
        added_at: Some(record.registered_at.0),
        holds_job_id: job.is_some_and(|job| job.is_live() && job.has_custom_id),
        runs_at: job.and_then(|job| runs_at(core, job)),
        started_at: job.and_then(|job| Some(job.started_at?.0)),
        finished_at: record.finished_at.map(|at| at.0),
        stalls: job.map_or(0, |job| job.stall_count.into()),
        blocked_by: record.blocked_by.as_deref().map(blocker).map(Box::new),
        ..Owner::new(record.job_id.to_string(), backend_state(record.state))
    };
    Key {
        ttl_ms: record.expires_at.map(|end| u64::try_from(end.since(core.now).0).unwrap_or(0)),
        has_deferred_add: record.has_deferred_add,
        renewed_at: record.renewed_at.map(|at| at.0),
        duplicates: Some(Duplicates::of_counters(record.hits, record.extended)),
        ..Key::new(queue(&record.queue), &*record.key, Some(owner), core.now.0)
    }
}

/// Returns whether each of these keys, given as queue and key, is held and stuck.
pub fn are_stuck(core: &CoreView<'_>, keys: &[(String, String)]) -> Vec<bool> {
    let mut cache = BlockerCache::default();
    let entries = keys.iter().map(|(queue, name)| core.engine.key(queue, name, core.now));
    entries.map(|entry| entry.is_some_and(|entry| key(core, entry, &mut cache).stuck().is_some())).collect()
}

/// Describes the ID of an unfinished job.
pub fn job_id(core: &CoreView<'_>, job: &Job, cache: &mut BlockerCache) -> Key {
    let owner = Owner {
        added_at: Some(job.created_at.0),
        runs_at: runs_at(core, job),
        started_at: job.started_at.map(|at| at.0),
        stalls: job.stall_count.into(),
        blocked_by: core.engine.blocker(job, cache).as_ref().map(blocker).map(Box::new),
        ..Owner::new(job.id.to_string(), backend_state(Some(job.state_name(core.now))))
    };
    Key { is_generated_id: !job.has_custom_id, ..Key::job_id(queue(&job.spec.queue), owner, core.now.0) }
}

/// Returns the jobs whose custom ID is stuck. Only a job that waits for other jobs can have one.
pub fn stuck_ids(core: &CoreView<'_>, queue: &QueueView) -> Vec<(Generation, Key)> {
    let mut ids = Vec::new();
    if queue.counts.waiting_children == 0 {
        return ids;
    }
    let mut blockers = BlockerCache::default();
    let query = JobsQuery {
        queue: Some(queue.name.clone()),
        state: Some(JobState::WaitingChildren),
        after: None,
        limit: PAGE_SCAN_MAX,
    };
    core.engine.jobs_page(&query, core.now, &mut |job| {
        if job.has_custom_id && core.engine.blocker(job, &mut blockers).is_some() {
            ids.push((job.generation, job_id(core, job, &mut blockers)));
        }
        ScanAction::Skip
    });
    ids.retain(|(_, id)| id.is_stuck());
    ids
}

/// Returns a note if [`stuck_ids`] does not read all of the queue's candidates.
pub fn unchecked_ids_note(core: &CoreView<'_>, queue: &QueueView) -> Option<String> {
    (queue.counts.waiting_children > PAGE_SCAN_MAX as u64 && core.engine.custom_ids_len() > 0).then(|| {
        format!(
            "In {}, only the first {} jobs that wait for children were checked for a stuck ID.",
            code(&queue.name),
            count(PAGE_SCAN_MAX as u64)
        )
    })
}

fn runs_at(core: &CoreView<'_>, job: &Job) -> Option<i64> {
    (job.state_name(core.now) == JobState::Delayed).then_some(job.run_at.0)
}

pub fn blocker(record: &BlockerRecord) -> Blocker {
    let id = record.job_id.to_string();
    Blocker { queue: queue(&record.queue), id, state: backend_state(record.state), depth: record.depth }
}

pub fn queue(name: &str) -> QueueName {
    QueueName { prefix: None, name: name.to_owned() }
}
