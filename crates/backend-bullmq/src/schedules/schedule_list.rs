//! Lists schedules (BullMQ's job schedulers and repeatable jobs).

use crate::jobs::job_list::label;
use crate::layout::fields::{self, Selection};
use crate::layout::flavor;
use crate::layout::waiting::WaitingJobs;
use crate::queues::discovery::Discovery;
use crate::schedules::bull_schedules;
use crate::schedules::schedule_state::{self, Chain};
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::value::{list, text};
use onceover_backend::{Error, Omission, Page, Pages, Schedule, ScheduleState, async_trait};
use redis::cmd;

/// Pages through schedules queue by queue, ordered by next run within a queue.
pub struct Schedules(pub Discovery);

#[async_trait]
impl Pages<Schedule> for Schedules {
    async fn next(&mut self) -> Result<Option<Page<Schedule>>, Error> {
        let Some((conn, found)) = self.0.next().await? else { return Ok(None) };
        let mut rows = Vec::new();
        for keyspace in &found {
            rows.extend(read(&conn, keyspace).await.inspect_err(|_| self.0.restart(&found))?);
        }
        Ok(Some(Page { rows, scanned: self.0.scanned, total: self.0.total }))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.0.omissions()
    }
}

async fn read(conn: &Connection, keyspace: &Keyspace) -> Result<Vec<Schedule>, Error> {
    let (mut rows, mut waiting) = (Vec::new(), WaitingJobs::default());
    for from in (0..).step_by(BATCH_SIZE) {
        let (key, last) = (keyspace.key("repeat"), from + BATCH_SIZE - 1);
        let response = conn.query_one(cmd("ZRANGE").arg(key).arg(from).arg(last).arg("WITHSCORES")).await?;
        let found: Vec<Option<String>> = list(&response).iter().map(text).collect();
        let found: Vec<(String, String)> =
            found.chunks(2).filter_map(|pair| Some((pair[0].clone()?, pair.get(1)?.clone()?))).collect();
        if found.is_empty() {
            break;
        }
        rows.extend(read_batch(conn, keyspace, &mut waiting, &found).await?);
    }
    Ok(rows)
}

pub async fn read_one(conn: &Connection, keyspace: &Keyspace, id: &str) -> Result<Option<Schedule>, Error> {
    let score = conn.query_one(cmd("ZSCORE").arg(keyspace.key("repeat")).arg(id)).await?;
    let Some(next) = text(&score) else { return Ok(None) };
    Ok(read_batch(conn, keyspace, &mut WaitingJobs::default(), &[(id.to_owned(), next)]).await?.pop())
}

/// `found` has the ID and the score of each schedule.
async fn read_batch(
    conn: &Connection,
    keyspace: &Keyspace,
    waiting: &mut WaitingJobs,
    found: &[(String, String)],
) -> Result<Vec<Schedule>, Error> {
    let is_bull = flavor::of(conn, keyspace).await? == Flavor::Bull;
    let hashes: Vec<String> = found.iter().map(|(id, _)| keyspace.key(&format!("repeat:{id}"))).collect();
    let short = &["pattern", "tz", "every", "ic", "limit", "endDate"];
    let selection = Selection { short, values: &["name"], sizes: &["opts"], allow_stale: true, ..Selection::default() };
    let mut chains = Vec::new();
    for ((id, next), mut record) in found.iter().zip(fields::read(conn, &hashes, selection).await?) {
        let mut schedule = Schedule {
            queue: keyspace.queue(),
            id: id.clone(),
            name: record.take("name").map(label),
            pattern: record.text("pattern").map(str::to_owned),
            time_zone: record.text("tz").map(str::to_owned),
            every_ms: record.text("every").and_then(|every| every.parse().ok()),
            next_at: next.parse::<f64>().ok().map(|next| next as i64),
            // So far, this counts the jobs that were created.
            runs: record.text("ic").and_then(|count| count.parse().ok()).filter(|_| !schedule_state::is_digest(id)),
            runs_max: record.text("limit").and_then(|limit| limit.parse().ok()),
            ..Schedule::default()
        };
        if is_bull {
            bull_schedules::parse_schedule(&mut schedule);
        } else if schedule.pattern.is_none() && schedule.every_ms.is_none() {
            parse_legacy_id(&mut schedule);
        }
        chains.push(Chain::new(schedule, &record, is_bull));
    }
    schedule_state::judge(conn, keyspace, waiting, &mut chains).await?;
    let mut rows: Vec<Schedule> = chains.into_iter().map(|chain| chain.schedule).collect();
    read_runs(conn, keyspace, &mut rows).await?;
    Ok(rows)
}

/// Reads the runs from each schedule's next job. A worker creates that job when it starts a run, and numbers it. Adding the schedule again
/// creates a job with the number 1.
async fn read_runs(conn: &Connection, keyspace: &Keyspace, schedules: &mut [Schedule]) -> Result<(), Error> {
    let mut hashes = Vec::new();
    let mut queued = Vec::new();
    for schedule in schedules {
        match &schedule.next_job {
            Some(job) => {
                hashes.push(keyspace.key(job));
                queued.push(schedule);
            }
            None if schedule.state == ScheduleState::Finished => {}
            None => schedule.runs = None,
        }
    }
    let selection = Selection { values: &["opts"], allow_stale: true, ..Selection::default() };
    for (schedule, job) in queued.into_iter().zip(fields::read(conn, &hashes, selection).await?) {
        let options: serde_json::Value = job.text("opts").and_then(|json| json.parse().ok()).unwrap_or_default();
        let number = options["repeat"]["count"].as_u64();
        let has_started = job.text("processedOn").is_some();
        schedule.runs = schedule.runs.or(number).map(|created| created.saturating_sub(u64::from(!has_started)));
        schedule.runs_max = schedule.runs_max.or(options["repeat"]["limit"].as_u64());
        let created_at = job.text("timestamp").filter(|_| number > Some(1));
        schedule.last_run_at = job.text("processedOn").or(created_at).and_then(|at| at.parse().ok());
    }
    Ok(())
}

/// Fills in a repeatable job of BullMQ 4 or early 5 from its ID, which is `NAME:JOB_ID:END_DATE:TIME_ZONE:PATTERN_OR_INTERVAL`.
fn parse_legacy_id(schedule: &mut Schedule) {
    let [repeat, zone, _, _, name] = schedule.id.rsplitn(5, ':').collect::<Vec<_>>()[..] else { return };
    schedule.every_ms = repeat.parse().ok();
    schedule.pattern = schedule.every_ms.is_none().then(|| repeat.to_owned());
    schedule.time_zone = (!zone.is_empty()).then(|| zone.to_owned());
    schedule.name = Some(name.to_owned());
}
