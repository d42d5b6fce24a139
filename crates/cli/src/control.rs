//! `onceoverd pause`, `resume` and `clean`: changes a whole queue.

use crate::change::exit_code;
use crate::{FAILURE, is_confirmed, note, print_result};
use onceover_args::queue::{CleanOptions, QueueOptions};
use onceover_backend::{Backend, Capability, Error, ErrorKind, Queue};
use onceover_inspect::actions::queues as actions;
use serde_json::json;

pub async fn set_paused(backend: &dyn Backend, args: &QueueOptions, is_paused: bool) -> Result<u8, Error> {
    backend.capabilities().require(Capability::Pause)?;
    let queue = find(backend, args).await?;
    let is_change = queue.is_paused != Some(is_paused) || (!is_paused && queue.stranded > 0);
    if is_change {
        note(&actions::pause_preview(&queue, is_paused));
        if !args.yes && !is_confirmed(if is_paused { "Pause the queue?" } else { "Resume the queue?" }) {
            return Ok(FAILURE);
        }
        if let Err(error) = actions::set_paused(backend, &queue, is_paused).await {
            return exit_code(error);
        }
    }
    let name = &queue.name;
    print_result(
        args.json,
        &json!({ "prefix": name.prefix, "queue": name.name, "paused": is_paused, "changed": is_change }),
    );
    note(match (is_change, is_paused) {
        (true, true) => "Paused.",
        (true, false) => "Resumed.",
        (false, true) => "The queue is already paused.",
        (false, false) => "The queue is not paused.",
    });
    Ok(0)
}

pub async fn clean(backend: &dyn Backend, args: &QueueOptions, options: &CleanOptions) -> Result<u8, Error> {
    let CleanOptions { state, older_than_ms, limit } = *options;
    let cleanup = actions::cleanup(backend, state, older_than_ms, limit).await?;
    let queue = find(backend, args).await?;
    let count = actions::count(backend, &queue, cleanup, older_than_ms > 0 && !args.yes).await?;
    let cleaned = if count == Some(0) {
        onceover_backend::Cleaned::default()
    } else {
        note(&actions::clean_preview(state, older_than_ms, count));
        if !args.yes && !is_confirmed("Remove the jobs?") {
            return Ok(FAILURE);
        }
        backend.clean(&queue.name, cleanup).await
    };
    let row = json!({
        "prefix": queue.name.prefix, "queue": queue.name.name, "state": state.as_str(), "removed": cleaned.removed, "kept": cleaned.kept,
        "mayHaveRemovedMore": cleaned.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed),
    });
    print_result(args.json, &row);
    note(&actions::clean_summary(state, &cleaned));
    Ok(if cleaned.error.is_some() { FAILURE } else { 0 })
}

/// Reads the queue, and prints the first line of the preview.
async fn find(backend: &dyn Backend, args: &QueueOptions) -> Result<Queue, Error> {
    let (queue, warning) = actions::find(backend, &args.queue).await?;
    note(&format!("Queue {} on {}", queue.name, backend.title()));
    warning.inspect(|warning| onceover_terminal::warn(warning));
    Ok(queue)
}
