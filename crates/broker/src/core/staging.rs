//! Writes a large payload one chunk per turn, before the engine sees its command. Writing 10 MiB in one commit would block all clients.

use crate::core::message::CoreRequest;
use onceover_engine::api::command::Command;
use onceover_engine::model::job_spec::Add;
use onceover_store::{Storage, StoreError};

/// Writes the next chunk of the payloads that `request` adds. Returns true when nothing is left to write.
///
/// # Errors
/// The database cannot be written.
pub fn stage(storage: &mut impl Storage, request: &CoreRequest) -> Result<bool, StoreError> {
    match request {
        CoreRequest::Chunk(chunk) => stage_all(storage, chunk.adds.iter()),
        CoreRequest::Engine(command) => stage_command(storage, command),
        CoreRequest::Hello
        | CoreRequest::Ping
        | CoreRequest::AuthOk
        | CoreRequest::Subscribe(_)
        | CoreRequest::Unsubscribe
        | CoreRequest::Monitor(_)
        | CoreRequest::Reject(_) => Ok(true),
    }
}

/// Works like `stage`, for a command. Job results and data updates are not staged, but written whole.
///
/// # Errors
/// The database cannot be written.
pub fn stage_command(storage: &mut impl Storage, command: &Command) -> Result<bool, StoreError> {
    stage_all(storage, command.adds())
}

fn stage_all<'a>(storage: &mut impl Storage, adds: impl IntoIterator<Item = &'a Add>) -> Result<bool, StoreError> {
    for payload in adds.into_iter().filter_map(|add| add.data.as_ref()) {
        if !storage.stage(payload)? {
            return Ok(false);
        }
    }
    Ok(true)
}
