//! Handles the UI's requests to pause, resume and clean a remote queue.

use crate::actions::queues as actions;
use crate::admin::clean;
use crate::admin::queue_actions::pause_message;
use crate::api::request::CleanRequest;
use crate::api::view::{ActionResult, ApiError, CleanPreview, CleanableState, RefusalCode};
use crate::query::core_access::{Outcome, done, refused};
use crate::remote::changes::failed_change;
use crate::remote::connection::{Connection, locked};
use crate::remote::keys::state;
use crate::text::words::{code, plural};
use onceover_activity::Ending;
use onceover_backend::{Backend, Capability, Cleanup, ErrorKind, JobState, Queue, QueueName};

pub async fn set_paused(connection: &Connection, name: &str, is_paused: bool) -> Outcome {
    connection.backend.check_write(Capability::Pause)?;
    let Some(queue) = find(connection, name).await? else { return Ok(queue_gone(name)) };
    let result = actions::set_paused(&connection.backend, &queue, is_paused).await;
    refresh(connection, &queue.name).await;
    result.map_or_else(failed_change, |()| Ok(done(pause_message(name, is_paused))))
}

pub async fn clean(connection: &Connection, request: CleanRequest) -> Outcome {
    let state = backend_state(&request)?;
    connection.backend.check_write(cleanup(state, 0).capability())?;
    let Some(queue) = find(connection, &request.queue).await? else { return Ok(queue_gone(&request.queue)) };
    let until = request.cutoff(connection.backend.now().await?);
    let cleaned = connection.backend.clean(&queue.name, cleanup(state, until)).await;
    refresh(connection, &queue.name).await;
    let result = match (&cleaned.error, cleaned.kept) {
        (Some(_), _) => refused(RefusalCode::NotPossible, actions::clean_summary(state, &cleaned)),
        (None, 0) => done(clean::summary(&request.queue, cleaned.removed)),
        (None, kept) => done(format!(
            "Cleaned {}: {} removed. Kept {} that a flow, a schedule or a group still needs.",
            code(&request.queue),
            plural(cleaned.removed, "job"),
            plural(kept, "job")
        )),
    };
    let is_unconfirmed = cleaned.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed);
    Ok(ActionResult {
        ending: Some(Ending::of_items(cleaned.removed, cleaned.error.is_some(), is_unconfirmed)),
        ..result
    })
}

pub async fn clean_preview(connection: &Connection, request: CleanRequest) -> Result<CleanPreview, ApiError> {
    let (backend, selected) = (&connection.backend, backend_state(&request)?);
    let capabilities = backend.capabilities();
    capabilities.require(cleanup(selected, 0).capability())?;
    let name = connection.cache().names.qualified(&request.queue);
    let (queue, now) = (backend.queue(&name).await?, backend.now().await?);
    let matching = actions::count_matching(backend, &queue, cleanup(selected, request.cutoff(now))).await?;
    let states = Cleanup::STATES.map(|listed| {
        let reason = capabilities.reason(cleanup(listed, 0).capability()).map(str::to_owned);
        CleanableState {
            state: state(listed),
            allowed: reason.is_none(),
            reason,
            jobs: queue.counts.get(&listed).copied(),
        }
    });
    Ok(CleanPreview {
        revision: connection.cache().revision,
        ..clean::describe(&request, now, states.to_vec(), matching)
    })
}

/// Rereads a queue after a change, so that the next view shows its effect. If that fails, the next poll reports the error.
pub async fn refresh(connection: &Connection, queue: &QueueName) {
    locked(&connection.searches).clear();
    if let Ok(queue) = connection.backend.queue(&queue.to_string()).await {
        connection.cache().insert_queues(vec![queue]);
    }
    connection.cache().revision += 1;
}

fn cleanup(state: JobState, until: i64) -> Cleanup {
    Cleanup { state, until, limit: u64::MAX }
}

fn backend_state(request: &CleanRequest) -> Result<JobState, ApiError> {
    clean::clean_state(request.state)?;
    let found = Cleanup::STATES.into_iter().find(|listed| state(*listed) == request.state);
    Ok(found.expect("the broker and the backends clean the same states"))
}

/// Reads a queue by its display name. Some servers forget a queue that has no jobs, so one that is still displayed counts.
async fn find(connection: &Connection, name: &str) -> Result<Option<Queue>, ApiError> {
    let displayed = connection.cache().names.find(name).map(ToString::to_string);
    let read = async {
        match &displayed {
            None if !connection.backend.has_queue(name).await? => Ok(None),
            _ => connection.backend.queue(displayed.as_deref().unwrap_or(name)).await.map(Some),
        }
    };
    match read.await {
        Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
        found => Ok(found?),
    }
}

fn queue_gone(name: &str) -> ActionResult {
    refused(RefusalCode::Gone, format!("Queue {} was not found.", code(name)))
}
