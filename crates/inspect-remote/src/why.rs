//! Handles the UI's questions about a key or job ID on a remote connection.

use crate::connection::Connection;
use onceover_actions::keys::{removal_refusal, second_block};
use onceover_backend::{Backend, ErrorKind, JobState, Key, KeyKind, Verdict};
use onceover_explain::api::view::{ApiError, Diagnosis};
use onceover_explain::rows::values::qualified_id;
use onceover_explain::text::diagnosis::{Context, add_doubts, diagnose, needs_fix, shorten};

/// Returns the cause and the fixes for the details of a row, if it blocks adds until somebody acts.
pub async fn diagnosis(connection: &Connection, key: &Key) -> Result<Option<Diagnosis>, ApiError> {
    if !needs_fix(key) {
        return Ok(None);
    }
    let (system, doubts) = match connection.backend.policy(&key.queue.to_string()).await {
        // The key has outlived its queue.
        Err(error) if error.kind == ErrorKind::InvalidInput => (connection.backend.system(), Vec::new()),
        policy => policy.map(|policy| (policy.system, policy.doubts))?,
    };
    let cannot_remove = removal_refusal(&connection.backend, key).await?;
    let second_block = second_block(&connection.backend, key).await?;
    // Lists do not read the job options that the advice depends on.
    let mut key = key.clone();
    if key.kind == KeyKind::JobId
        && let Some(fresh) = connection.backend.job_id(&key.queue.to_string(), &key.key).await?
        && let Some((owner, fresh)) = key.owner.as_mut().zip(fresh.owner)
    {
        (owner.retention, owner.has_ignored_fail_option) = (fresh.retention, fresh.has_ignored_fail_option);
    }
    let key = &key;
    let context = Context {
        queue: &key.queue,
        system,
        server: None,
        discards_deferred: key.verdict() != Verdict::Held,
        cannot_remove: cannot_remove.as_deref(),
        second_block: second_block.as_ref(),
        owner_queue: None,
    };
    let mut diagnosis = diagnose(key, context);
    add_doubts(&mut diagnosis, &doubts);
    let names = flow_names(connection, key).await?;
    shorten(&mut diagnosis, key, names.as_ref().map(|names| names.each_ref().map(String::as_str)));
    let mut cache = connection.cache();
    let child = key.owner.as_ref().and_then(|owner| owner.blocked_by.as_deref());
    child.iter().map(|child| &child.queue).chain([&key.queue]).for_each(|queue| cache.names.register(queue));
    for fix in &mut diagnosis.fixes {
        fix.job = qualified_id(&cache.names.id(&fix.queue), &fix.job);
    }
    Ok(Some(diagnosis))
}

/// Returns the names of a key's owner and of the failed job that blocks it.
async fn flow_names(connection: &Connection, key: &Key) -> Result<Option<[String; 2]>, ApiError> {
    let Some(owner) = &key.owner else { return Ok(None) };
    let Some(child) = owner.blocked_by.as_deref().filter(|child| child.state == JobState::Failed) else {
        return Ok(None);
    };
    let owner = connection.backend.job(&key.queue.to_string(), &owner.id).await?;
    let child = connection.backend.job(&child.queue.to_string(), &child.id).await?;
    Ok(owner.zip(child).map(|(owner, child)| [owner.job.name, child.job.name]))
}
