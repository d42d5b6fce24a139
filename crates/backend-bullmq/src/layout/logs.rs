//! Reads the newest lines of a job's log.

use crate::transport::cache::MUTABLE_MAX_AGE;
use crate::transport::connection::Connection;
use crate::transport::ranges::{run_script, safe_count};
use crate::transport::value::{list, number, text};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::{Content, Error, ErrorKind, LARGE_BYTES};
use redis::{Value, cmd};

const READ_LOG: &str = include_str!("../scripts/read_log.lua");
const LINES_MAX: u64 = 100;

/// Returns the newest lines, oldest first, and the total number of lines. Unless `load` is set, large lines are reported by their
/// size, and reading stops after about 1 MB: a first line of unknown size then shows that more can be loaded.
pub async fn read(conn: &Connection, key: &str, job_version: &str, load: bool) -> Result<(Vec<Content>, u64), Error> {
    let total = number(&conn.query_one(cmd("LLEN").arg(key)).await?).map_or(0, i64::unsigned_abs);
    let version = format!("{job_version}/{total}");
    if let Some(lines) = conn.cache().get(key, "", &version, MUTABLE_MAX_AGE).filter(|_| !load) {
        return Ok((lines, total));
    }
    let (oldest, mut end) = (total.saturating_sub(LINES_MAX), total);
    let (mut lines, mut bytes) = (Vec::new(), 0);
    while end > oldest && (load || bytes < ROUND_TRIP_BYTES as u64) {
        let page = match page(conn, key, oldest, end - 1).await {
            Err(error) if error.kind == ErrorKind::TooLarge && !load => break,
            // The log was trimmed or removed meanwhile.
            Ok(page) if page.is_empty() => return Ok((lines.into_iter().rev().collect(), total)),
            page => page?,
        };
        for line in page {
            end -= 1;
            bytes += line.bytes().unwrap_or(0);
            lines.push(match line {
                Content::NotLoaded { bytes: Some(bytes), .. } if load => load_line(conn, key, end, bytes).await?,
                Content::Loaded(line) if line.len() > LARGE_BYTES && !load => {
                    Content::not_loaded(Some(line.len() as u64))
                }
                line => line,
            });
        }
    }
    if end > oldest {
        lines.push(Content::not_loaded(None));
    }
    lines.reverse();
    if !load && bytes > LARGE_BYTES as u64 {
        conn.cache().insert(key, "", &version, lines.clone());
    }
    Ok((lines, total))
}

/// Reads as many lines as fit into one round trip, from the index `newest` backwards.
async fn page(conn: &Connection, key: &str, oldest: u64, newest: u64) -> Result<Vec<Content>, Error> {
    let headroom = conn.headroom().await?;
    let args = [newest, oldest, headroom.budget() as u64, headroom.value_max() as u64].map(|number| number.to_string());
    if let Some(lines) = run_script(conn, READ_LOG, &[key.to_owned()], &args).await? {
        return Ok(list(&lines).iter().map(line).collect());
    }
    let count = safe_count(conn, key, (newest - oldest + 1) as usize, "the job's log").await? as u64;
    Ok(range(conn, key, newest + 1 - count, newest).await?.into_iter().rev().collect())
}

async fn load_line(conn: &Connection, key: &str, index: u64, bytes: u64) -> Result<Content, Error> {
    conn.current_headroom().await?.check_read("a log line", bytes)?;
    Ok(range(conn, key, index, index).await?.pop().unwrap_or_else(|| Content::not_loaded(Some(bytes))))
}

async fn range(conn: &Connection, key: &str, first: u64, last: u64) -> Result<Vec<Content>, Error> {
    Ok(list(&conn.query_one(cmd("LRANGE").arg(key).arg(first).arg(last)).await?).iter().map(line).collect())
}

fn line(value: &Value) -> Content {
    match value {
        Value::Int(bytes) => Content::not_loaded(Some(bytes.unsigned_abs())),
        Value::BulkString(bytes) => String::from_utf8_lossy(bytes).into_owned().into(),
        other => text(other).unwrap_or_default().into(),
    }
}
