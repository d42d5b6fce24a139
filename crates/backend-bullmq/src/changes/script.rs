//! Runs the Lua scripts that change a queue.

use crate::transport::connection::Connection;
use crate::transport::{garbage, rejection};
use onceover_backend::{AddRequest, Error, ErrorKind};
use redis::{Pipeline, Value};

/// Errors that Redis returns before a script has written anything. It wraps some in an `ERR` if a script caused them.
const REFUSALS: [&str; 20] = [
    "RECOVERED",
    "NOPERM",
    "NOAUTH",
    "READONLY",
    "OOM",
    "MOVED",
    "ASK",
    "TRYAGAIN",
    "CROSSSLOT",
    "CLUSTERDOWN",
    "LOADING",
    "MASTERDOWN",
    "BUSY",
    "MISCONF",
    "NOREPLICAS",
    "unknown command",
    "The user executing",
    "ACL failure",
    "Storage error:",
    "Protocol error:",
];

/// Joins files in `scripts/` into a script, preceded by the shared functions.
macro_rules! source {
    ($($name:literal),+) => {
        concat!(
            include_str!("../scripts/access.lua"),
            include_str!("../scripts/job_fields.lua"),
            include_str!("../scripts/layout.lua"),
            include_str!("../scripts/links.lua"),
            include_str!("../scripts/versions.lua"),
            include_str!("../scripts/unchanged.lua"),
            $(include_str!(concat!("../scripts/", $name)),)+
        )
    };
}
pub(crate) use source;

/// Runs a script at most once. Fails with [`ErrorKind::Unconfirmed`] if it may have changed anything.
pub async fn run(conn: &Connection, script: &str, keys: &[String], args: &[&str]) -> Result<Value, Error> {
    let mut command = Pipeline::new();
    command.cmd("EVAL").arg(&*garbage::collecting(conn, script)).arg(keys.len()).arg(keys).arg(args);
    check(conn, conn.write(&command).await?.pop().unwrap_or_default())
}

/// Works like [`run`]. An Onceover broker logs the script's add as a replay, if the request is one.
pub async fn run_add(
    conn: &Connection,
    script: &str,
    keys: &[String],
    args: &[&str],
    request: &AddRequest,
) -> Result<Value, Error> {
    let Some(original) = request.replay_of() else { return run(conn, script, keys, args).await };
    let mut commands = Pipeline::new();
    commands.cmd("ONCEOVER").arg("REPLAY").arg(original).arg(request.is_exclusive.then_some("ONCE"));
    commands.cmd("EVAL").arg(script).arg(keys.len()).arg(keys).arg(args);
    commands.cmd("ONCEOVER").arg("REPLAY").arg(0);
    check(conn, conn.write(&commands).await?.into_iter().nth(1).unwrap_or_default())
}

/// Converts a script's error response into an `Err`, whose kind says whether the script may have been applied in part.
pub fn check(conn: &Connection, response: Value) -> Result<Value, Error> {
    let Value::ServerError(error) = &response else { return Ok(response) };
    let text = format!(" {} {}", error.code(), error.details().unwrap_or_default()).replace(" -", " ");
    let refusal = REFUSALS.into_iter().find(|refusal| text.contains(&format!(" {refusal} ")));
    conn.check(response).map_err(|error| match refusal {
        Some("OOM") => out_of_memory(conn),
        Some("MISCONF") => Error::new(ErrorKind::Forbidden, rejection::cannot_save(conn, "all changes")),
        Some("NOREPLICAS") => Error::new(ErrorKind::Forbidden, rejection::too_few_replicas(conn, "all changes")),
        Some("Storage error:") => Error { kind: ErrorKind::Forbidden, ..error },
        Some("Protocol error:") if text.contains("invalid bulk length") => {
            let message =
                format!("{} rejected a value above its `proto-max-bulk-len`. Raise that limit.", conn.address);
            Error::new(ErrorKind::InvalidInput, message)
        }
        Some(_) => error,
        None => Error::new(ErrorKind::Unconfirmed, error.message),
    })
}

pub fn out_of_memory(conn: &Connection) -> Error {
    let advice = "Free some with `onceoverd clean`, which works on a full server, or raise maxmemory.";
    Error::new(ErrorKind::Forbidden, format!("{} is out of memory. {advice}", conn.address))
}
