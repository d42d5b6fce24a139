//! Lists schedules (BullMQ's job schedulers and repeatable jobs).

use crate::bull;
use crate::connection::Connection;
use crate::discovery::Discovery;
use crate::fields::{self, Selection};
use crate::flavor::{self, Flavor};
use crate::jobs::label;
use crate::keyspace::Keyspace;
use crate::owners::BATCH_SIZE;
use crate::value::{list, number, text};
use onceover_backend::{Error, Omission, Page, Pages, Schedule, async_trait};
use redis::{Pipeline, Value};
use std::time::Duration;

/// Time between the two reads that confirm that a schedule has stopped.
const CONFIRMATION_PAUSE: Duration = Duration::from_millis(100);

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
    let (mut rows, mut from) = (Vec::new(), 0);
    loop {
        let mut command = Pipeline::new();
        command.cmd("ZRANGE").arg(keyspace.key("repeat")).arg(from).arg(from + BATCH_SIZE - 1).arg("WITHSCORES");
        let responses = conn.query(&command).await?;
        let found: Vec<Option<String>> = responses.first().map_or(&[][..], list).iter().map(text).collect();
        let found: Vec<(String, String)> =
            found.chunks(2).filter_map(|pair| Some((pair[0].clone()?, pair.get(1)?.clone()?))).collect();
        if found.is_empty() {
            if flavor::of(conn, keyspace).await? == Flavor::Bull {
                rows.iter_mut().for_each(bull::parse_schedule);
            } else {
                rows.iter_mut().filter(|row| row.pattern.is_none() && row.every_ms.is_none()).for_each(parse_legacy_id);
            }
            return Ok(rows);
        }
        let hashes: Vec<String> = found.iter().map(|(id, _)| keyspace.key(&format!("repeat:{id}"))).collect();
        let selection =
            Selection { short: &["pattern", "tz", "every", "ic"], values: &["name"], sizes: &[], allow_stale: true };
        let mut with_known_job = Vec::new();
        for ((id, next), mut record) in found.iter().zip(fields::read(conn, &hashes, selection).await?) {
            let has_settings = record.get("pattern").or(record.get("every")).is_some();
            // Only job schedulers count their iterations. For other IDs with several colons, BullMQ hashes the job's ID.
            if has_settings && (record.get("ic").is_some() || id.matches(':').count() < 2) {
                with_known_job.push(rows.len());
            }
            rows.push(Schedule {
                queue: keyspace.queue(),
                id: id.clone(),
                name: record.take("name").map(label),
                pattern: record.text("pattern").map(str::to_owned),
                time_zone: record.text("tz").map(str::to_owned),
                every_ms: record.text("every").and_then(|every| every.parse().ok()),
                next_at: next.parse::<f64>().ok().map(|next| next as i64),
                is_stopped: false,
            });
        }
        mark_stopped(conn, keyspace, &mut rows, with_known_job).await?;
        from += BATCH_SIZE;
    }
}

/// Marks the schedules whose next job does not exist. Each job adds the one after it, so these never run again.
async fn mark_stopped(
    conn: &Connection,
    keyspace: &Keyspace,
    rows: &mut [Schedule],
    mut suspects: Vec<usize>,
) -> Result<(), Error> {
    // Repeatable jobs advance their schedule just before they add the job, so one observation is not enough.
    for pause in [Duration::ZERO, CONFIRMATION_PAUSE] {
        if suspects.is_empty() {
            break;
        }
        tokio::time::sleep(pause).await;
        let mut commands = Pipeline::new();
        for Schedule { id, next_at, .. } in suspects.iter().map(|index| &rows[*index]) {
            commands.cmd("EXISTS").arg(keyspace.key(&format!("repeat:{id}:{}", next_at.unwrap_or_default())));
            commands.cmd("ZSCORE").arg(keyspace.key("repeat")).arg(id);
        }
        let responses = conn.query(&commands).await?;
        let is_missing = |(index, responses): &(usize, &[Value])| {
            let next_at = text(&responses[1]).and_then(|next| next.parse::<f64>().ok()).map(|next| next as i64);
            number(&responses[0]) == Some(0) && next_at.is_some() && next_at == rows[*index].next_at
        };
        suspects = suspects.into_iter().zip(responses.chunks(2)).filter(is_missing).map(|(index, _)| index).collect();
    }
    suspects.into_iter().for_each(|index| rows[index].is_stopped = true);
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
