//! The schedule list and its actions.

use crate::core_backend::CoreRows;
use crate::jobs::removed::PREFIX as REMOVED_PREFIX;
use crate::query::core_access::read_core;
use onceover_actions::ui::delete_schedule;
use onceover_backend::JobState;
use onceover_broker::BrokerHandle;
use onceover_broker::add_log::{AddEntry, AddLog};
use onceover_engine::model::schedule::{RunOutcome, Schedule, Timing};
use onceover_views::api::request::{ScheduleAct, ScheduleRef, SchedulesQuery, SchedulesSort};
use onceover_views::api::result::{Outcome, bad_request};
use onceover_views::api::view::{ApiError, ScheduleRow, SchedulesView};
use onceover_views::payload::Needle;
use onceover_views::rows::values::{qualified_id, split_qualified_id};
use onceover_views::text::schedule::describe;
use std::collections::HashMap;
use std::sync::Arc;

/// Maximum rows per page.
const ROWS_MAX: usize = 200;
/// How long after the start of a run its worker can take to add the next one.
const RUN_START_SLACK_MS: i64 = 5_000;

/// Sorts by a number, then a string, then the schedule's name. Also serves as the page cursor.
type SortKey = (i64, String, String);

fn sort_key(schedule: &Schedule, sort: SchedulesSort) -> SortKey {
    let name = schedule.rule.name.to_string();
    match sort {
        SchedulesSort::Name => (0, String::new(), name),
        SchedulesSort::Queue => (0, schedule.rule.spec.queue.to_string(), name),
        SchedulesSort::Next => (schedule.next_run.0, String::new(), name),
        SchedulesSort::Executions => (-(schedule.executions as i64), String::new(), name),
    }
}

/// Returns a page of matching schedules. Fails if the filter is too long or the cursor is invalid.
pub async fn view(broker: &BrokerHandle, query: SchedulesQuery) -> Result<SchedulesView, ApiError> {
    let after: Option<SortKey> = query
        .after
        .as_deref()
        .map(serde_json::from_str)
        .transpose()
        .map_err(|_| bad_request("after: invalid cursor for this list"))?;
    let SchedulesQuery { filter, sort, reverse, after: _, limit } = query;
    let (needle, limit) = (Needle::new(&filter)?, (limit as usize).min(ROWS_MAX));
    let found = read_core(broker, move |core| {
        let is_match = |text: &str| needle.is_in(text.as_bytes());
        let order = |a: &SortKey, b: &SortKey| if reverse { b.cmp(a) } else { a.cmp(b) };
        let (mut all, mut total) = (0, 0);
        let mut entries: Vec<(SortKey, &Schedule)> = Vec::new();
        for schedule in core.engine.schedules() {
            all += 1;
            if ![&schedule.rule.name, &schedule.rule.spec.name, &schedule.rule.spec.queue]
                .iter()
                .any(|text| is_match(text))
            {
                continue;
            }
            total += 1;
            let key = sort_key(schedule, sort);
            if after.as_ref().is_none_or(|after| order(after, &key).is_lt()) {
                entries.push((key, schedule));
            }
        }
        entries.sort_unstable_by(|(a, _), (b, _)| order(a, b));
        let more = entries.len() > limit;
        entries.truncate(limit);
        let next = entries.last().filter(|_| more).map(|(key, _)| key.clone());
        let rows: Vec<Schedule> = entries.into_iter().map(|(_, schedule)| schedule.clone()).collect();
        let local_zone = core.engine.config().zones.default_zone.name().clone();
        (
            SchedulesView {
                revision: core.revision,
                now: core.now.0,
                all,
                total,
                hidden: all - total,
                zone_rules: core.engine.config().zones.rules.to_string(),
                ..SchedulesView::default()
            },
            next,
            local_zone,
            rows,
        )
    });
    let (view, next, local_zone, rows) = found.await?;
    // Format the rows off the core thread.
    let rows = rows.iter().map(|schedule| row(schedule, &local_zone)).collect();
    let next = next.and_then(|key| serde_json::to_string(&key).ok());
    Ok(SchedulesView { rows, next, ..view })
}

fn row(schedule: &Schedule, local_zone: &Arc<str>) -> ScheduleRow {
    let rule = &*schedule.rule;
    let (pattern, zone) = match &rule.timing {
        Timing::Every(_) => (None, None),
        Timing::Calendar(pattern) => (Some(pattern.text().to_string()), Some(pattern.zone().unwrap_or(local_zone))),
    };
    let last = schedule.last.as_ref();
    ScheduleRow {
        note: None,
        executions_unknown: false,
        job_id_stem: None,
        name: rule.name.to_string(),
        queue: rule.spec.queue.to_string(),
        job_name: rule.spec.name.to_string(),
        pattern,
        words: describe(&rule.timing),
        zone: zone.map(Arc::to_string).unwrap_or_default(),
        own_zone: zone.is_some() && rule.timezone.is_none(),
        next_run: schedule.next_run.0,
        executions: schedule.executions,
        limit: rule.limit,
        finished: schedule.is_exhausted(),
        last_at: last.map(|last| last.at.0),
        last: last.map_or("", |last| outcome_label(last.outcome)).to_owned(),
        last_job: last.and_then(|last| Some(last.job.as_ref()?.to_string())),
    }
}

fn outcome_label(outcome: RunOutcome) -> &'static str {
    match outcome {
        RunOutcome::Added => "added",
        RunOutcome::Deduplicated => "deduplicated",
        RunOutcome::Rejected => "rejected",
        RunOutcome::NoWorker => "no worker",
        RunOutcome::Missed => "missed while stopped",
    }
}

/// Gives each BullMQ or Bull schedule the newest run that the add log has recorded.
pub fn add_last_runs(log: &AddLog, rows: &mut [ScheduleRow]) {
    let mut open: HashMap<(String, String), &mut ScheduleRow> = HashMap::new();
    for row in rows {
        // Only a manual run has a job at this point.
        let Some((queue, id)) = row.last_job.as_deref().and_then(split_qualified_id) else {
            open.insert((row.queue.clone(), row.job_id_stem.take().unwrap_or_else(|| row.name.clone())), row);
            continue;
        };
        if let Some(entry) = log.scripted_creator(&queue, id)
            && row.last != "deduplicated"
        {
            show_run(row, entry);
        }
    }
    for entry in log.iter() {
        if open.is_empty() {
            return;
        }
        let Some((queue, schedule, _)) = entry.tick_of() else { continue };
        let Some(run) = entry.record.as_ref().and_then(|record| record.runs.first()) else { continue };
        let Some(row) = open.remove(&(queue.to_owned(), schedule.to_owned())) else { continue };
        if row.last_at.is_none_or(|at| at <= run.started_at + RUN_START_SLACK_MS) {
            show_run(row, entry);
        }
    }
}

/// Makes the job of an add the row's last run, if that job has started.
fn show_run(row: &mut ScheduleRow, entry: &AddEntry) {
    let Some(record) = &entry.record else { return };
    let Some(run) = record.runs.first() else { return };
    row.last_at = Some(run.started_at);
    row.last_job = match record.removed_at {
        Some(_) => Some(format!("{REMOVED_PREFIX}{}", entry.seq)),
        None => entry.created_id().map(|id| qualified_id(&row.queue, &id)),
    };
    if row.last != "stopped" {
        row.last = match record.state {
            JobState::Gone if record.current_run().is_some() => "running",
            JobState::Gone => "started",
            state => state.as_str(),
        }
        .to_owned();
    }
}

/// A request without a queue names a bunqueue schedule, whose name is unique in the broker.
pub async fn delete(rows: &CoreRows, plan: Option<&str>, ScheduleAct { name, queue, .. }: ScheduleAct) -> Outcome {
    let wanted = name.clone();
    let owner = read_core(&rows.broker, move |core| Some(core.engine.schedule(&wanted)?.rule.spec.queue.to_string()));
    match queue.or(owner.await?) {
        Some(queue) => delete_schedule::apply(rows, plan, ScheduleRef { queue, name }).await,
        None => Ok(delete_schedule::schedule_gone(&name)),
    }
}

#[cfg(test)]
#[path = "schedules_tests.rs"]
mod schedules_tests;
