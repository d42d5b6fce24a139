//! Lists the queues and schedules of a remote connection.

use crate::cache::Cache;
use crate::connection::Connection;
use onceover_backend::{
    Backend, Capabilities, Capability, Instant, JobState, Omission, OmissionLog, Queue, Schedule, ScheduleState,
    scripted,
};
use onceover_engine::model::schedule::Timing;
use onceover_engine::time::Millis;
use onceover_views::api::request::{SchedulesQuery, SchedulesSort};
use onceover_views::api::view::{
    Action, ActionStatus, ApiError, ApiErrorCode, QueueLimits, QueueRow, QueueWorker, QueuesView, RateLimit,
    ScheduleRow, SchedulesView,
};
use onceover_views::payload::Needle;
use onceover_views::rows::names::Ids;
use onceover_views::text::content::incomplete_note;
use onceover_views::text::queue::schedule_note;
use onceover_views::text::queue_health::status_row;
use onceover_views::text::schedule::{describe, describe_pattern};
use std::cmp::Reverse;

/// Schedules that are read per request.
const SCHEDULES_MAX: usize = 10_000;

/// Returns all cached queues, sorted by name.
pub fn view(connection: &Connection) -> QueuesView {
    let cache = connection.cache();
    let keys = cache.keys_per_queue();
    let capabilities = connection.backend.capabilities();
    let row = |queue: &Queue| QueueRow {
        can: action_statuses(&capabilities, queue),
        ..row(&cache, queue, keys.get(&queue.name).copied().unwrap_or_default())
    };
    let mut rows: Vec<QueueRow> = cache.queues.values().map(row).collect();
    rows.sort_by(|a, b| a.name.cmp(&b.name));
    QueuesView { revision: cache.revision, now: cache.now(), rows }
}

fn row(cache: &Cache, queue: &Queue, keys: u64) -> QueueRow {
    let with_schedules = Queue { troubled_schedules: cache.alerts.troubled_schedules(&queue.name), ..queue.clone() };
    let rate = queue.limits.rate.map(|rate| RateLimit { max: rate.max, duration_ms: rate.duration_ms });
    let mut workers = Vec::new();
    for worker in &queue.worker_connections {
        let connected_at = worker.age_ms().map(|age| cache.now() - age);
        workers.push(QueueWorker { address: worker.address.clone(), name: worker.name.clone(), connected_at });
    }
    QueueRow {
        name: cache.names.ids.queue(&queue.name).into_owned(),
        library: cache.libraries.get(&queue.name).map(|system| system.name().to_owned()),
        waiting: queue.waiting(),
        active: queue.count(JobState::Active),
        delayed: queue.count(JobState::Delayed),
        waiting_children: queue.count(JobState::WaitingChildren),
        failed: queue.count(JobState::Failed),
        completed: queue.count(JobState::Completed),
        keys,
        workers: queue.workers.and_then(|workers| u32::try_from(workers).ok()),
        worker_connections: (!workers.is_empty()).then_some(workers),
        paused: queue.is_paused == Some(true),
        limits: QueueLimits { concurrency: queue.limits.concurrency, rate, ..QueueLimits::default() },
        unknown: unknown_fields(cache, queue),
        ..status_row(&with_schedules, cache.now())
    }
}

fn action_statuses(capabilities: &Capabilities, queue: &Queue) -> Vec<ActionStatus> {
    let is_empty = JobState::LISTED.iter().all(|state| queue.counts.get(state) == Some(&0));
    let is_drained = [JobState::Waiting, JobState::Prioritized, JobState::Delayed]
        .iter()
        .all(|state| queue.counts.get(state) == Some(&0));
    let local_actions = [
        (Action::Drain, Capability::Administer, is_drained, "The queue has no waiting or delayed jobs."),
        (Action::Obliterate, Capability::Administer, false, ""),
    ];
    let actions = [
        (Action::Pause, Capability::Pause, queue.is_paused == Some(true), "The queue is already paused."),
        (
            Action::Resume,
            Capability::Pause,
            queue.is_paused == Some(false) && queue.stranded == 0,
            "The queue is not paused.",
        ),
        (Action::Clean, Capability::Clean, is_empty, "The queue has no jobs."),
    ];
    let status = |(action, capability, is_pointless, why): (Action, Capability, bool, &str)| {
        let reason = capabilities.reason(capability).or(is_pointless.then_some(why)).map(str::to_owned);
        ActionStatus { action, allowed: reason.is_none(), reason }
    };
    let local_actions = local_actions.into_iter().filter(|_| capabilities.supports(Capability::Administer));
    actions.into_iter().chain(local_actions).map(status).collect()
}

fn unknown_fields(cache: &Cache, queue: &Queue) -> Vec<String> {
    let lacks = |state| !queue.counts.contains_key(&state);
    let fields = [
        ("waiting", lacks(JobState::Waiting) || lacks(JobState::Prioritized)),
        ("active", lacks(JobState::Active)),
        ("delayed", lacks(JobState::Delayed)),
        ("waitingChildren", lacks(JobState::WaitingChildren)),
        ("failed", lacks(JobState::Failed)),
        ("completed", lacks(JobState::Completed)),
        ("paused", queue.is_paused.is_none()),
        ("keys", !cache.has_all_keys()),
    ];
    fields.into_iter().filter(|(_, is_unknown)| *is_unknown).map(|(name, _)| name.to_owned()).collect()
}

/// Returns a page of the matching schedules.
pub async fn schedules(connection: &Connection, query: SchedulesQuery) -> Result<SchedulesView, ApiError> {
    let bad = |_| ApiError::new(ApiErrorCode::BadRequest, "after: invalid cursor for this list");
    let from = query.after.as_deref().map_or(Ok(0), str::parse::<usize>).map_err(bad)?;
    let word = Needle::new(&query.filter)?;
    let (schedules, omissions) = read_schedules(connection).await?;
    let mut cache = connection.cache();
    // A server need not list a queue that has a schedule but no jobs yet.
    schedules.iter().for_each(|schedule| cache.names.register(&schedule.queue));
    let all = schedules.len() as u64;
    let mut rows: Vec<ScheduleRow> =
        schedules.iter().map(|schedule| schedule_row(connection.origin.ids(), schedule)).collect();
    rows.iter_mut().for_each(|row| cache.manual_runs.show_in(row));
    rows.retain(|row| [&row.name, &row.job_name, &row.queue].iter().any(|text| word.is_in(text.as_bytes())));
    match query.sort {
        SchedulesSort::Name => rows.sort_by(|a, b| a.name.cmp(&b.name)),
        SchedulesSort::Queue => rows.sort_by(|a, b| (&a.queue, &a.name).cmp(&(&b.queue, &b.name))),
        SchedulesSort::Next => rows.sort_by_key(|row| row.next_run),
        SchedulesSort::Executions => rows.sort_by_key(|row| Reverse(row.executions)),
    }
    if query.reverse {
        rows.reverse();
    }
    let total = rows.len() as u64;
    let end = from + query.limit as usize;
    Ok(SchedulesView {
        revision: cache.revision,
        now: cache.now(),
        all,
        total,
        hidden: all - total,
        zone_rules: String::new(),
        note: incomplete_note(&omissions, "schedule"),
        next: (end < rows.len()).then(|| end.to_string()),
        rows: rows.into_iter().skip(from).take(query.limit as usize).collect(),
    })
}

/// Reads all schedules, unless no queue has changed since the last time.
pub async fn read_schedules(connection: &Connection) -> Result<(Vec<Schedule>, Vec<Omission>), ApiError> {
    {
        let activity = &connection.cache().activity;
        if let Some((_, schedules, omissions)) =
            activity.schedules.as_ref().filter(|(at, ..)| activity.is_unchanged(None, *at))
        {
            return Ok((schedules.clone(), omissions.clone()));
        }
    }
    let read_at = Instant::now();
    let mut schedules: Vec<Schedule> = Vec::new();
    let mut pages = connection.backend.schedules(None);
    let log = OmissionLog::default();
    let mut limit = log.limit(Some(SCHEDULES_MAX), Omission::RowLimit(SCHEDULES_MAX as u64));
    while !limit.is_exceeded()
        && let Some(mut batch) = pages.next().await?
    {
        limit.apply(&mut batch.rows);
        schedules.extend(batch.rows);
    }
    let omissions = [log.omissions(), pages.omissions()].concat();
    connection.cache().activity.schedules = Some((read_at, schedules.clone(), omissions.clone()));
    Ok((schedules, omissions))
}

fn schedule_row(ids: Ids, schedule: &Schedule) -> ScheduleRow {
    let every = schedule.every_ms.and_then(|every| i64::try_from(every).ok());
    ScheduleRow {
        name: schedule.id.clone(),
        queue: ids.queue(&schedule.queue).into_owned(),
        job_name: schedule.name.clone().unwrap_or_default(),
        pattern: schedule.pattern.clone(),
        words: match &schedule.pattern {
            Some(pattern) => describe_pattern(pattern).unwrap_or_default(),
            None => every.map_or_else(String::new, |every| describe(&Timing::Every(Millis(every)))),
        },
        zone: schedule.time_zone.clone().unwrap_or_default(),
        next_run: schedule.next_at.unwrap_or(i64::MAX),
        finished: schedule.next_at.is_none() || schedule.state == ScheduleState::Finished,
        last: if matches!(schedule.state, ScheduleState::Stopped(_)) { "stopped".to_owned() } else { String::new() },
        executions: schedule.runs.unwrap_or(0),
        executions_unknown: schedule.runs.is_none(),
        limit: schedule.runs_max,
        last_at: schedule.last_run_at,
        job_id_stem: schedule.next_job.as_deref().and_then(scripted::schedule),
        note: schedule_note("The schedule", &schedule.state),
        ..ScheduleRow::default()
    }
}
