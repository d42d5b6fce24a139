//! Reads the completed and failed jobs per minute that workers record with the `metrics` option.
//!
//! A hash holds the total count, and the count and timestamp at the start of the newest minute. A list holds the
//! earlier minutes, newest first.

use crate::queues::queue_list;
use crate::transport::atomic;
use crate::transport::servers::Servers;
use crate::transport::value::{list, number};
use onceover_backend::{Error, MinuteCount};
use redis::{Pipeline, Value};

const MINUTE_MS: i64 = 60_000;
/// Minutes read per command, which takes about 0.2ms.
const BATCH_SIZE: i64 = 2_000;

/// Returns `None` if no worker has recorded metrics for the queue.
pub async fn counts_per_minute(servers: &Servers, queue: &str, since: i64) -> Result<Option<Vec<MinuteCount>>, Error> {
    let (conn, keyspace) = queue_list::resolve(servers, queue).await?;
    let mut found: Option<Vec<MinuteCount>> = None;
    for (name, failed) in [("metrics:completed", false), ("metrics:failed", true)] {
        for first in (0..).step_by(BATCH_SIZE as usize) {
            let mut commands = Pipeline::new();
            commands.cmd("MULTI");
            commands.cmd("HMGET").arg(keyspace.key(name)).arg(&["count", "prevCount", "prevTS"]);
            commands.cmd("LRANGE").arg(keyspace.key(&format!("{name}:data"))).arg(first).arg(first + BATCH_SIZE - 1);
            commands.cmd("EXEC");
            let responses = atomic::query(&conn, &commands).await?;
            let [summary, counts] = responses.last().map_or(&[][..], list) else { break };
            let [count, previous_count, newest] = numbers(summary)[..] else { break };
            let earlier = numbers(counts);
            let is_last = earlier.len() < BATCH_SIZE as usize || newest - (first + BATCH_SIZE) * MINUTE_MS < since;
            let minutes =
                (first == 0).then_some((0, count - previous_count)).into_iter().chain((first + 1..).zip(earlier));
            let minute = |(minutes_ago, jobs): (i64, i64)| MinuteCount {
                at: newest - minutes_ago * MINUTE_MS,
                failed,
                jobs: jobs.unsigned_abs(),
            };
            found.get_or_insert_default().extend(minutes.filter(|(_, jobs)| *jobs > 0).map(minute));
            if is_last {
                break;
            }
        }
    }
    Ok(found)
}

fn numbers(response: &Value) -> Vec<i64> {
    list(response).iter().filter_map(number).collect()
}
