//! Runs the Lua scripts that change a Bull queue.

use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use onceover_backend::Error;
use redis::Value;

/// Runs a script after the shared functions, at most once.
pub async fn run(conn: &Connection, keyspace: &Keyspace, script: &str, args: &[&str]) -> Result<Value, Error> {
    crate::changes::script::run(conn, &source(script), &[keyspace.key("")], args).await
}

pub fn source(script: &str) -> String {
    [
        include_str!("../../scripts/access.lua"),
        include_str!("../../scripts/job_fields.lua"),
        include_str!("../../scripts/versions.lua"),
        include_str!("../../scripts/unchanged.lua"),
        include_str!("scripts/shared.lua"),
        script,
    ]
    .concat()
}
