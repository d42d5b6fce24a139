//! Pauses and resumes a queue as Bull's own methods do.

use super::script;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::number;
use onceover_backend::{Error, ErrorKind};

pub async fn set_paused(conn: &Connection, keyspace: &Keyspace, is_paused: bool) -> Result<(), Error> {
    let (event, verb) = if is_paused { ("paused", "pause") } else { ("resumed", "resume") };
    if number(&script::run(conn, keyspace, include_str!("scripts/pause.lua"), &[event]).await?) == Some(1) {
        return Ok(());
    }
    let message = format!(
        "Cannot {verb} {}: both its `wait` and `paused` lists have jobs, and Bull would lose the jobs of one list. \
         Let a worker finish the jobs in `wait` first.",
        keyspace.queue()
    );
    Err(Error::new(ErrorKind::Forbidden, message))
}
