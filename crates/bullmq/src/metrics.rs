//! What workers with the option `metrics` count: jobs that completed and failed, by the minute.
//!
//! A hash has the count of all time, and count and moment at which the newest minute began. A list has the minutes before that one,
//! newest first.

use crate::queues;
use crate::servers::Servers;
use crate::value::{list, number};
use onceover_backend::{Error, MinuteCount};
use redis::{Pipeline, Value};

const MINUTE_MS: i64 = 60_000;
/// Minutes that one command reads: a fifth of a millisecond.
const AT_ONCE: i64 = 2_000;

/// None when no worker of the queue has the option.
pub async fn minutes(servers: &Servers, queue: &str, since: i64) -> Result<Option<Vec<MinuteCount>>, Error> {
    let (link, names) = queues::named(servers, queue).await?;
    let mut found: Option<Vec<MinuteCount>> = None;
    for (name, failed) in [("metrics:completed", false), ("metrics:failed", true)] {
        for first in (0..).step_by(AT_ONCE as usize) {
            let mut commands = Pipeline::new();
            commands.cmd("MULTI");
            commands.cmd("HMGET").arg(names.at(name)).arg(&["count", "prevCount", "prevTS"]);
            commands.cmd("LRANGE").arg(names.at(&format!("{name}:data"))).arg(first).arg(first + AT_ONCE - 1);
            commands.cmd("EXEC");
            let answers = link.all(&commands).await?;
            let [head, counts] = answers.last().map_or(&[][..], list) else { break };
            let [count, before, newest] = numbers(head)[..] else { break };
            let earlier = numbers(counts);
            let is_last = earlier.len() < AT_ONCE as usize || newest - (first + AT_ONCE) * MINUTE_MS < since;
            let minutes = (first == 0).then_some((0, count - before)).into_iter().chain((first + 1..).zip(earlier));
            let minute = |(back, jobs): (i64, i64)| MinuteCount {
                at: newest - back * MINUTE_MS,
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

fn numbers(answer: &Value) -> Vec<i64> {
    list(answer).iter().filter_map(number).collect()
}
