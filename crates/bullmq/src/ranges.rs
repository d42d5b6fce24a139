//! Safe ways to read streams and lists. Redis cannot report the size of their entries, and small entries say nothing about the
//! next ones. In order of preference: a read-only script that leaves out large values, a plain range command if the whole key
//! fits into the budget, and one entry per round trip.

use crate::error;
use crate::link::Link;
use crate::value::number;
use onceover_backend::{Error, ErrorKind};
use redis::{Pipeline, Value};

/// Commands that run a script. `EVAL_RO` needs Redis 7, and is allowed on keys that a user may only read.
pub const EVAL_COMMANDS: [&str; 2] = ["EVAL_RO", "EVAL"];

/// Runs a script that only reads. Returns `None` if this user or server cannot run it.
pub async fn run_script(link: &Link, script: &str, keys: &[String], args: &[String]) -> Result<Option<Value>, Error> {
    for eval in EVAL_COMMANDS {
        if link.is_denied(eval) {
            continue;
        }
        let mut command = Pipeline::new();
        command.cmd(eval).arg(script).arg(keys.len()).arg(keys).arg(args);
        let response = link.try_all(&command).await?.pop().unwrap_or_default();
        if error::is_unavailable(&response) {
            link.deny(eval);
            continue;
        }
        return match link.good(response) {
            Ok(response) => Ok(Some(response)),
            Err(failure) if matches!(failure.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated) => Err(failure),
            // The plain commands either work or give a clearer error.
            Err(_) => Ok(None),
        };
    }
    Ok(None)
}

/// Returns how many entries of a key one plain command may read: `wanted` if the whole key fits into the budget, otherwise 1.
/// Fails if Redis has no room even for one entry of unknown size; `what` names the key in that error.
pub async fn safe_count(link: &Link, key: &str, wanted: usize, what: &str) -> Result<usize, Error> {
    let room = link.room().await?;
    match total_bytes(link, key).await? {
        Some(bytes) if bytes <= room.budget() as u64 => Ok(wanted),
        Some(bytes) if room.check_read(what, bytes).is_ok() => Ok(1),
        _ => room.check_unsized_read(what, "+eval_ro (+eval before Redis 7)").map(|()| 1),
    }
}

async fn total_bytes(link: &Link, key: &str) -> Result<Option<u64>, Error> {
    if link.is_denied("MEMORY") {
        return Ok(None);
    }
    let mut command = Pipeline::new();
    command.cmd("MEMORY").arg("USAGE").arg(key).arg("SAMPLES").arg(0);
    let response = link.try_all(&command).await?.pop().unwrap_or_default();
    if error::is_unavailable(&response) {
        link.deny("MEMORY");
    }
    Ok(if response == Value::Nil { Some(0) } else { number(&response).map(i64::unsigned_abs) })
}
