//! Schedules as the app shows them, and what it can do with one.

use crate::api::request::{ScheduleAct, ScheduleVerb, SchedulesQuery, SchedulesSort};
use crate::api::view::{ApiError, ApiErrorCode, RefusalCode, ScheduleRow, SchedulesView};
use crate::payload::Needle;
use crate::query::core_access::{Outcome, act_for, done, read_core, refused};
use crate::text::words::{code, span};
use onceover_broker::BrokerHandle;
use onceover_engine::api::command::{Command, ScheduleCommand};
use onceover_engine::api::reply::{Reply, ScheduleReply};
use onceover_engine::model::schedule::{RunOutcome, Schedule, Timing};
use std::sync::Arc;

/// Most rows in one answer.
const ROWS_MAX: usize = 200;

/// Where a schedule stands in an order: by number, then text, then name.
type SortKey = (i64, String, String);

fn place(schedule: &Schedule, sort: SchedulesSort) -> SortKey {
    let name = schedule.rule.name.to_string();
    match sort {
        SchedulesSort::Name => (0, String::new(), name),
        SchedulesSort::Queue => (0, schedule.rule.spec.queue.to_string(), name),
        SchedulesSort::Next => (schedule.next_run.0, String::new(), name),
        SchedulesSort::Executions => (-(schedule.executions as i64), String::new(), name),
    }
}

/// A page of the schedules that match.
///
/// # Errors
/// The filter is too long, the cursor is none of ours, or the broker does not run.
pub async fn view(broker: &BrokerHandle, query: SchedulesQuery) -> Result<SchedulesView, ApiError> {
    let after: Option<SortKey> =
        query.after.as_deref().map(serde_json::from_str).transpose().map_err(|_| bad_cursor())?;
    let SchedulesQuery { filter, sort, reverse, after: _, limit } = query;
    let (word, limit) = (Needle::new(&filter)?, (limit as usize).min(ROWS_MAX));
    let found = read_core(broker, move |core| {
        let is_wanted = |text: &str| word.is_in(text.as_bytes());
        let order = |a: &SortKey, b: &SortKey| if reverse { b.cmp(a) } else { a.cmp(b) };
        let (mut all, mut total) = (0, 0);
        let mut places: Vec<(SortKey, &Schedule)> = Vec::new();
        for schedule in core.engine.schedules() {
            all += 1;
            if !is_wanted(&schedule.rule.name) && !is_wanted(&schedule.rule.spec.queue) {
                continue;
            }
            total += 1;
            let place = place(schedule, sort);
            if after.as_ref().is_none_or(|after| order(after, &place).is_lt()) {
                places.push((place, schedule));
            }
        }
        places.sort_unstable_by(|(a, _), (b, _)| order(a, b));
        let more = places.len() > limit;
        places.truncate(limit);
        let next = places.last().filter(|_| more).map(|(place, _)| place.clone());
        let rows: Vec<Schedule> = places.into_iter().map(|(_, schedule)| schedule.clone()).collect();
        let own = core.engine.config().zones.own.name().clone();
        (
            SchedulesView {
                revision: core.revision,
                now: core.now.0,
                all,
                total,
                hidden: all - total,
                zone_rules: core.engine.config().zones.rules.to_string(),
                rows: Vec::new(),
                next: None,
            },
            next,
            own,
            rows,
        )
    });
    let (view, next, own, rows) = found.await?;
    // Sentences are made here, off the core thread.
    let rows = rows.iter().map(|schedule| row(schedule, &own)).collect();
    let next = next.and_then(|place| serde_json::to_string(&place).ok());
    Ok(SchedulesView { rows, next, ..view })
}

fn bad_cursor() -> ApiError {
    ApiError { code: ApiErrorCode::BadRequest, message: "after: invalid cursor for this list".to_owned() }
}

fn row(schedule: &Schedule, own: &Arc<str>) -> ScheduleRow {
    let rule = &*schedule.rule;
    let (pattern, words, zone) = match &rule.timing {
        Timing::Every(every) => (None, format!("Every {}", span(*every)), None),
        Timing::Calendar(pattern) => {
            let zone = pattern.zone().unwrap_or(own);
            (Some(pattern.text().to_string()), pattern.words(), Some(zone))
        }
    };
    let last = schedule.last.as_ref();
    ScheduleRow {
        name: rule.name.to_string(),
        queue: rule.spec.queue.to_string(),
        job_name: rule.spec.name.to_string(),
        pattern,
        words,
        zone: zone.map(Arc::to_string).unwrap_or_default(),
        own_zone: zone.is_some() && rule.timezone.is_none(),
        next_run: schedule.next_run.0,
        executions: schedule.executions,
        limit: rule.limit,
        finished: schedule.is_exhausted(),
        last_at: last.map(|last| last.at.0),
        last: last.map_or("", |last| outcome(last.outcome)).to_owned(),
        last_job: last.and_then(|last| Some(last.job.as_ref()?.to_string())),
    }
}

/// What came of a run, in a word or two.
fn outcome(outcome: RunOutcome) -> &'static str {
    match outcome {
        RunOutcome::Added => "added",
        RunOutcome::Collapsed => "deduplicated",
        RunOutcome::Refused => "rejected",
        RunOutcome::NoWorker => "no worker",
        RunOutcome::Missed => "missed while stopped",
    }
}

/// Runs or deletes a schedule.
///
/// # Errors
/// The broker does not run.
pub async fn act(broker: &BrokerHandle, asked: ScheduleAct) -> Outcome {
    let name: Arc<str> = Arc::from(asked.name);
    let shown = code(&name);
    let request = match asked.act {
        ScheduleVerb::Run => ScheduleCommand::RunNow { name },
        ScheduleVerb::Delete => ScheduleCommand::Delete { name },
    };
    let result = match act_for(broker, Command::Schedule(request)).await? {
        Ok(Reply::Schedule(ScheduleReply::One(schedule))) => {
            done(match schedule.last.as_ref().map(|last| last.outcome) {
                Some(RunOutcome::Collapsed) => {
                    format!("Ran {shown}, but the add was deduplicated because the schedule already has a job.")
                }
                Some(RunOutcome::Refused) => {
                    format!("Ran {shown}, but the add was rejected. See the add log for the reason.")
                }
                _ => format!("Ran {shown} and added a job to {}.", code(&schedule.rule.spec.queue)),
            })
        }
        Ok(_) => done(format!("Deleted schedule {shown}. Its existing jobs were kept.")),
        Err(_) => refused(RefusalCode::Gone, format!("Schedule {shown} no longer exists.")),
    };
    Ok(result)
}

#[cfg(test)]
#[path = "schedules_tests.rs"]
mod schedules_tests;
