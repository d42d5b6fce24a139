//! Finds a later job of a schedule than the one that its stored time implies. Some BullMQ versions add the next job without updating
//! that time, or under the ID `repeat::TIME`.

use crate::keys::owners;
use crate::layout::fields::{self, Selection};
use crate::layout::recent_events::RecentEvents;
use crate::layout::waiting::WaitingJobs;
use crate::transport::connection::Connection;
use crate::transport::events::EventKind;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, scored, text};
use onceover_backend::{Error, JobState, Schedule, ScheduleState, StopCause};
use redis::cmd;

/// The delayed jobs that are searched in each command, and the number of commands.
const SCAN_COUNT: usize = 500;
const SCANS_MAX: usize = 20;
/// The latest jobs that are read for each schedule.
const CANDIDATES_MAX: usize = 50;
const UNNAMED: &str = "repeat::";

/// Searches one queue, whose delayed jobs are read at most once.
pub struct Successors<'a> {
    keyspace: &'a Keyspace,
    delayed: Option<Vec<String>>,
}

impl<'a> Successors<'a> {
    pub fn new(keyspace: &'a Keyspace) -> Successors<'a> {
        Successors { keyspace, delayed: None }
    }

    /// Returns the state that a later job gives the schedule, if one blocks or continues it.
    pub async fn find(
        &mut self,
        conn: &Connection,
        waiting: &mut WaitingJobs,
        schedule: &Schedule,
        events: &RecentEvents,
        now: i64,
    ) -> Result<Option<ScheduleState>, Error> {
        if self.delayed.is_none() {
            self.delayed = Some(read_delayed(conn, self.keyspace).await?);
        }
        let ids = candidates(schedule, self.delayed.as_deref().unwrap_or_default(), events, now);
        let mut blocker = None;
        for row in owners::read_job_ids(conn, waiting, self.keyspace, &ids).await? {
            let Some(job) = row.owner else { continue };
            let is_unnamed = job.id.starts_with(UNNAMED);
            if job.state == JobState::InNoList && !is_unnamed {
                blocker.get_or_insert(job.id);
            } else if job.state.is_unfinished() && (!is_unnamed || self.has_timing_of(conn, &job.id, schedule).await?) {
                return Ok(Some(ScheduleState::Detached(job.id)));
            }
        }
        Ok(blocker.map(|job| ScheduleState::Stopped(StopCause::Unlisted(job))))
    }

    /// Returns whether a job has the schedule's name, and its pattern or interval.
    async fn has_timing_of(&self, conn: &Connection, id: &str, schedule: &Schedule) -> Result<bool, Error> {
        let selection = Selection { values: &["name", "opts"], ..Selection::default() };
        let job = fields::read(conn, &[self.keyspace.key(id)], selection).await?.pop().unwrap_or_default();
        let options: serde_json::Value = job.text("opts").and_then(|json| json.parse().ok()).unwrap_or_default();
        let repeat = &options["repeat"];
        Ok(job.text("name") == schedule.name.as_deref()
            && repeat["pattern"].as_str() == schedule.pattern.as_deref()
            && repeat["every"].as_u64() == schedule.every_ms)
    }
}

/// Returns the IDs that a later job can have, latest first.
fn candidates(schedule: &Schedule, delayed: &[String], events: &RecentEvents, now: i64) -> Vec<String> {
    let prefix = format!("repeat:{}:", schedule.id);
    let next_at = schedule.next_at.unwrap_or_default();
    let mut seen = delayed.to_vec();
    for entry in &events.entries {
        if let EventKind::Added { job, .. } | EventKind::Duplicated { job } = &entry.kind {
            seen.push(job.clone());
        }
    }
    if let Some(every) = schedule.every_ms.and_then(|every| i64::try_from(every).ok()).filter(|every| *every > 0) {
        let elapsed = now.saturating_sub(next_at) / every;
        for runs in [1, elapsed, elapsed.saturating_add(1)] {
            seen.push(format!("{prefix}{}", next_at.saturating_add(runs.saturating_mul(every))));
        }
    }
    let mut later = Vec::new();
    for id in seen {
        let time =
            id.strip_prefix(&prefix).or_else(|| id.strip_prefix(UNNAMED)).and_then(|time| time.parse::<i64>().ok());
        if let Some(time) = time.filter(|time| *time > next_at) {
            later.push((time, id));
        }
    }
    later.sort_unstable();
    later.dedup();
    later.into_iter().rev().take(CANDIDATES_MAX).map(|(_, id)| id).collect()
}

/// Returns the IDs of the delayed jobs that schedules have added.
async fn read_delayed(conn: &Connection, keyspace: &Keyspace) -> Result<Vec<String>, Error> {
    let mut ids = Vec::new();
    let mut cursor = "0".to_owned();
    for _ in 0..SCANS_MAX {
        let mut command = cmd("ZSCAN");
        command.arg(keyspace.key("delayed")).arg(&cursor).arg("MATCH").arg("repeat:*").arg("COUNT").arg(SCAN_COUNT);
        let response = conn.try_query_one(&command).await?;
        let [next, entries] = list(&response) else { break };
        ids.extend(scored(entries).into_iter().map(|(_, id)| id));
        cursor = text(next).unwrap_or_default();
        if cursor == "0" {
            break;
        }
    }
    Ok(ids)
}
