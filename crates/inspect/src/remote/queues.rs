//! The queues and schedules of a place, as the own broker's are listed.

use crate::api::request::{SchedulesQuery, SchedulesSort};
use crate::api::view::{
    ApiError, ApiErrorCode, QueueConfig, QueueLimits, QueueRow, QueuesView, ScheduleRow, SchedulesView,
};
use crate::payload::Needle;
use crate::remote::cache::Cache;
use crate::remote::connection::Connection;
use crate::text::words::span;
use onceover_backend::{Backend, JobState, Queue, Schedule};
use onceover_engine::time::Millis;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Schedules that are read for a page. Nobody has more by hand.
const SCHEDULES_MAX: usize = 10_000;

/// All queues, by name.
pub fn view(at: &Connection) -> QueuesView {
    let known = at.cache();
    let mut keys: BTreeMap<_, u64> = BTreeMap::new();
    for (queue, _) in known.keys.keys() {
        *keys.entry(queue).or_default() += 1;
    }
    let row = |queue: &Queue| row(&known, queue, keys.get(&queue.name).copied().unwrap_or_default());
    let mut rows: Vec<QueueRow> = known.queues.values().map(row).collect();
    rows.sort_by(|one, other| one.name.cmp(&other.name));
    QueuesView { revision: known.revision, now: known.now(), rows }
}

fn row(known: &Cache, queue: &Queue, keys: u64) -> QueueRow {
    let of = |state| queue.counts.get(&state).copied().unwrap_or_default();
    let waiting = of(JobState::Waiting) + of(JobState::Prioritized);
    let is_idle = waiting > 0 && queue.workers == Some(0) && of(JobState::Active) == 0;
    let note = if queue.is_paused { Some("paused") } else { is_idle.then_some("no workers") };
    QueueRow {
        name: known.names.of(&queue.name).to_owned(),
        waiting,
        active: of(JobState::Active),
        delayed: of(JobState::Delayed),
        waiting_children: of(JobState::WaitingChildren),
        failed: of(JobState::Failed),
        completed: of(JobState::Completed),
        keys,
        added: Vec::new(),
        collapsed: Vec::new(),
        ended: Vec::new(),
        oldest_waiting_at: None,
        workers: queue.workers.and_then(|workers| u32::try_from(workers).ok()),
        paused: queue.is_paused,
        limits: QueueLimits::default(),
        note: note.map(str::to_owned),
        config: QueueConfig::default(),
        can: Vec::new(),
        rule: None,
    }
}

/// A page of the schedules that match.
///
/// # Errors
/// The query has a mistake, or the place does not answer.
pub async fn schedules(at: &Connection, query: SchedulesQuery) -> Result<SchedulesView, ApiError> {
    let bad =
        |_| ApiError { code: ApiErrorCode::BadRequest, message: "after: invalid cursor for this list".to_owned() };
    let from = query.after.as_deref().map_or(Ok(0), str::parse::<usize>).map_err(bad)?;
    let word = Needle::new(&query.filter)?;
    let mut found: Vec<Schedule> = Vec::new();
    let mut parts = at.backend.schedules(None);
    while let Some(part) = parts.next().await? {
        found.extend(part.rows);
        if found.len() >= SCHEDULES_MAX {
            break;
        }
    }
    let known = at.cache();
    let all = found.len() as u64;
    let mut rows: Vec<ScheduleRow> = found.iter().map(|schedule| schedule_row(&known, schedule)).collect();
    rows.retain(|row| word.is_in(row.name.as_bytes()) || word.is_in(row.queue.as_bytes()));
    match query.sort {
        SchedulesSort::Name => rows.sort_by(|one, other| one.name.cmp(&other.name)),
        SchedulesSort::Queue => rows.sort_by(|one, other| (&one.queue, &one.name).cmp(&(&other.queue, &other.name))),
        SchedulesSort::Next => rows.sort_by_key(|row| row.next_run),
        SchedulesSort::Executions => rows.sort_by_key(|row| Reverse(row.executions)),
    }
    if query.reverse {
        rows.reverse();
    }
    let total = rows.len() as u64;
    let end = from + query.limit as usize;
    Ok(SchedulesView {
        revision: known.revision,
        now: known.now(),
        all,
        total,
        hidden: all - total,
        zone_rules: String::new(),
        next: (end < rows.len()).then(|| end.to_string()),
        rows: rows.into_iter().skip(from).take(query.limit as usize).collect(),
    })
}

fn schedule_row(known: &Cache, schedule: &Schedule) -> ScheduleRow {
    let every = schedule.every_ms.and_then(|every| i64::try_from(every).ok());
    ScheduleRow {
        name: schedule.id.clone(),
        queue: known.names.of(&schedule.queue).to_owned(),
        job_name: schedule.name.clone().unwrap_or_default(),
        pattern: schedule.pattern.clone(),
        words: every.map_or_else(String::new, |every| format!("Every {}", span(Millis(every)))),
        zone: schedule.time_zone.clone().unwrap_or_default(),
        own_zone: false,
        next_run: schedule.next_at.unwrap_or(i64::MAX),
        executions: 0,
        limit: None,
        finished: schedule.next_at.is_none(),
        last_at: None,
        last: String::new(),
        last_job: None,
    }
}
