//! Safe ways to read streams and lists. Redis cannot report the size of their entries, and small entries say nothing about the
//! next ones. In order of preference: a read-only script that leaves out large values, a plain range command if the whole key
//! fits into the budget, and one entry per round trip.

use crate::transport::connection::Connection;
use crate::transport::value::number;
use crate::transport::{error, garbage};
use onceover_backend::{Error, ErrorKind};
use redis::{Pipeline, ToRedisArgs, Value, cmd};

/// Commands that run a script. `EVAL_RO` needs Redis 7, and is allowed on keys that a user may only read.
pub const EVAL_COMMANDS: [&str; 2] = ["EVAL_RO", "EVAL"];

/// Runs a script that only reads. Returns `None` if this user or server cannot run it.
pub async fn run_script(
    conn: &Connection,
    script: &str,
    keys: &[String],
    args: &[String],
) -> Result<Option<Value>, Error> {
    Ok(run_scripts(conn, script, &[(keys.to_vec(), args.to_vec())]).await?.pop().flatten())
}

/// Like [`run_script`], for several calls in one round trip. Each call has its keys and its arguments.
pub async fn run_scripts<K: ToRedisArgs + Sync, A: ToRedisArgs + Sync>(
    conn: &Connection,
    script: &str,
    calls: &[(Vec<K>, Vec<A>)],
) -> Result<Vec<Option<Value>>, Error> {
    let script = garbage::collecting(conn, script);
    for eval in EVAL_COMMANDS {
        if calls.is_empty() || conn.is_denied(eval) {
            continue;
        }
        let mut commands = Pipeline::new();
        for (keys, args) in calls {
            commands.cmd(eval).arg(&*script).arg(keys.len()).arg(keys).arg(args);
        }
        let responses = conn.try_query(&commands).await?;
        if responses.iter().all(error::is_unavailable) {
            conn.deny(eval);
            continue;
        }
        let result = |response| match conn.check(response) {
            Ok(response) => Ok(Some(response)),
            Err(error) if matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated) => Err(error),
            // The plain commands either work or give a clearer error.
            Err(_) => Ok(None),
        };
        return responses.into_iter().map(result).collect();
    }
    Ok(vec![None; calls.len()])
}

/// Returns how many entries of a key one plain command may read: `limit` if the whole key fits into the budget,
/// otherwise 1. Fails if Redis has no room even for one entry of unknown size; `what` names the key in that error.
pub async fn safe_count(conn: &Connection, key: &str, limit: usize, what: &str) -> Result<usize, Error> {
    let headroom = conn.headroom().await?;
    match total_bytes(conn, key).await? {
        Some(bytes) if bytes <= headroom.budget() as u64 => Ok(limit),
        Some(bytes) if headroom.check_read(what, bytes).is_ok() => Ok(1),
        _ => headroom.check_unsized_read(what, "+eval_ro (+eval before Redis 7)").map(|()| 1),
    }
}

async fn total_bytes(conn: &Connection, key: &str) -> Result<Option<u64>, Error> {
    if conn.is_denied("MEMORY") {
        return Ok(None);
    }
    let response = conn.try_query_one(cmd("MEMORY").arg("USAGE").arg(key).arg("SAMPLES").arg(0)).await?;
    if error::is_unavailable(&response) {
        conn.deny("MEMORY");
    }
    Ok(if response == Value::Nil { Some(0) } else { number(&response).map(i64::unsigned_abs) })
}
