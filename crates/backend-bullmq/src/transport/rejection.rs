//! Finds out, without writing, whether Redis rejects adds.

use crate::transport::connection::Connection;
use crate::transport::replica::Role;
use crate::transport::servers::Servers;
use crate::transport::value::text;
use onceover_backend::Error;
use redis::{Value, cmd};

/// Returns the cause and its fix.
pub async fn read(servers: &Servers) -> Result<Option<String>, Error> {
    if servers.role() != Role::Primary {
        return Ok(None);
    }
    for conn in servers.all().await? {
        if let Some(cause) = of_writes(&conn, "new jobs").await? {
            return Ok(Some(cause));
        }
    }
    Ok(servers.memory_warning())
}

/// Returns why one server rejects every write, and the fix. `rejected` names the writes in that text.
pub async fn of_writes(conn: &Connection, rejected: &str) -> Result<Option<String>, Error> {
    conn.headroom().await?;
    if conn.is_denied("INFO") {
        return Ok(None);
    }
    let info = text(&conn.try_query_one(cmd("INFO").arg("replication")).await?).unwrap_or_default();
    if info.lines().any(|line| line.trim() == "min_slaves_good_slaves:0") {
        return Ok(Some(too_few_replicas(conn, rejected)));
    }
    if matches!(conn.try_query_one(&cmd("PING")).await?, Value::ServerError(error) if error.code() == "MISCONF") {
        return Ok(Some(cannot_save(conn, rejected)));
    }
    Ok(None)
}

pub fn too_few_replicas(conn: &Connection, rejected: &str) -> String {
    let fix = "Reconnect a replica, or lower `min-replicas-to-write`.";
    format!("Redis at {} has too few replicas, and rejects {rejected}. {fix}", conn.address)
}

pub fn cannot_save(conn: &Connection, rejected: &str) -> String {
    format!("Redis at {} cannot save its data, and rejects {rejected}. Check its disk space and its log.", conn.address)
}
