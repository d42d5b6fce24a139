//! Lists schedules (BullMQ's job schedulers and repeatable jobs).

use crate::bull;
use crate::connection::Connection;
use crate::discovery::Discovery;
use crate::fields::{self, Selection};
use crate::flavor::{self, Flavor};
use crate::jobs::label;
use crate::keyspace::Keyspace;
use crate::owners::BATCH_SIZE;
use crate::value::{list, text};
use onceover_backend::{Error, Page, Pages, Schedule, async_trait};
use redis::Pipeline;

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
            }
            return Ok(rows);
        }
        let hashes: Vec<String> = found.iter().map(|(id, _)| keyspace.key(&format!("repeat:{id}"))).collect();
        let selection =
            Selection { short: &["pattern", "tz", "every"], values: &["name"], sizes: &[], allow_stale: true };
        for ((id, next), mut record) in found.iter().zip(fields::read(conn, &hashes, selection).await?) {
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
        from += BATCH_SIZE;
    }
}
