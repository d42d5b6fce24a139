//! Finds the refusals of Redis before a change is sent. The change's own script checks the commands that depend on the job.

use crate::changes::control;
use crate::keys::libraries;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::ranges::run_script;
use crate::transport::servers::Servers;
use crate::transport::value::text;
use crate::transport::{error, mistyped, rejection};
use onceover_backend::batch_checks::once_per_batch;
use onceover_backend::{Error, ErrorKind, Intent, JobChange, JobState, QueueName};
use redis::cmd;

const CHECK_ACCESS: &str = concat!(include_str!("../scripts/access.lua"), include_str!("../scripts/check_access.lua"));

pub async fn check(servers: &Servers, queue: &QueueName, intent: Intent<'_>) -> Result<(), Error> {
    let needs_intact_queue = match intent {
        Intent::Jobs(change, _) => change != JobChange::Remove,
        Intent::SetPaused(_) => true,
        Intent::Release(_) | Intent::Add { .. } => false,
    };
    // An Onceover broker has no users or replicas.
    let is_onceover = servers.info.has_add_log || servers.info.is_local;
    if is_onceover && !needs_intact_queue {
        return Ok(());
    }
    let (conn, keyspace, flavor) = control::connect(servers, queue).await?;
    if flavor == Flavor::BullMq && needs_intact_queue {
        mistyped::check_writable(&conn, &keyspace).await?;
        if matches!(intent, Intent::SetPaused(true)) {
            libraries::check_pause(&conn, &keyspace).await?;
        }
    }
    if is_onceover {
        return Ok(());
    }
    let access = conn.check_name(&commands(flavor, intent), &keyspace);
    once_per_batch(access, check_access(&conn, &keyspace, flavor, intent)).await?;
    match once_per_batch(conn.check_name("writes", &keyspace), rejection::of_writes(&conn, "all changes")).await? {
        Some(cause) => Err(Error::new(ErrorKind::Forbidden, cause)),
        None => Ok(()),
    }
}

async fn check_access(conn: &Connection, keyspace: &Keyspace, flavor: Flavor, intent: Intent<'_>) -> Result<(), Error> {
    let is_release = matches!(intent, Intent::Release(_));
    let existing = keyspace.key(if flavor == Flavor::Bull { "id" } else { "meta" });
    let written = if let Intent::Release(key) = intent { keyspace.dedup_key(key) } else { existing.clone() };
    let args = [commands(flavor, intent), u8::from(is_release).to_string()];
    if let Some(response) = run_script(conn, CHECK_ACCESS, &[existing, written.clone()], &args).await? {
        return match text(&response).unwrap_or_default().strip_prefix("NOPERM ") {
            Some(detail) => Err(Error::new(ErrorKind::Forbidden, error::explain_noperm(detail))),
            None => Ok(()),
        };
    }
    let mut response = conn.try_query_one(cmd("EVAL").arg("return 0").arg(1).arg(&written)).await?;
    if is_release && error::is_unavailable(&response) {
        // Nothing writes this key, so watching it cannot abort a later transaction.
        response = conn.try_query_one(cmd("WATCH").arg(keyspace.key("meta:absent"))).await?;
    }
    if error::is_unavailable(&response) {
        conn.check(response)?;
    }
    Ok(())
}

/// Returns the writes that every change of this kind needs.
fn commands(flavor: Flavor, intent: Intent<'_>) -> String {
    let shared = match intent {
        Intent::Release(_) => return "DEL".to_owned(),
        Intent::Jobs(JobChange::Retry, _) => "ZREM HDEL",
        Intent::Jobs(JobChange::Promote, _) => "ZREM HSET",
        Intent::Jobs(JobChange::Requeue, _) => "DEL SREM LREM RPUSH",
        Intent::Jobs(JobChange::Remove, JobState::Waiting | JobState::Active) => "DEL LREM",
        Intent::Jobs(JobChange::Remove, JobState::Gone) => "DEL",
        Intent::Jobs(JobChange::Remove, _) => "DEL ZREM",
        Intent::Add { .. } => "HSET INCR",
        Intent::SetPaused(true) => "DEL HSET",
        Intent::SetPaused(false) => "HDEL",
    };
    match (flavor, intent) {
        (Flavor::Bull, _) => shared.to_owned(),
        (Flavor::BullMq, Intent::Jobs(JobChange::Remove, _) | Intent::SetPaused(true)) => format!("{shared} XADD"),
        (Flavor::BullMq, _) => format!("{shared} XADD ZADD"),
    }
}
