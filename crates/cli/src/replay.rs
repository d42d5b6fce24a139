//! `onceoverd replay`: sends the add of a job again.

use crate::asked::ReplayWanted;
use crate::jobs::{PROMPT_BYTES_MAX, excerpt};
use crate::{CHANGED, FAILURE, is_confirmed, note, tell};
use onceover_backend::{Backend, Content, Decision, Error};
use onceover_inspect::backend::adds::replayed;
use onceover_inspect::backend::shown;
use serde_json::json;

/// Adds what a job was made of.
pub async fn replay(place: &dyn Backend, wanted: &ReplayWanted) -> Result<u8, Error> {
    let Some(found) = place.job(&wanted.queue, &wanted.id).await? else {
        note(&format!(
            "Job {} was not found in {}, so its add cannot be replayed.",
            shown(&wanted.id),
            shown(&wanted.queue)
        ));
        return Ok(CHANGED);
    };
    let (job, data) = (found.job, wanted.data.as_deref().map(Content::from));
    note(&format!("Add for job {} in {} on {}", shown(&job.id), shown(&job.queue.to_string()), place.title()));
    note(&format!("{} {}", shown(&job.name), excerpt(data.as_ref().unwrap_or(&job.data), PROMPT_BYTES_MAX)));
    if !wanted.yes && !is_confirmed("Replay?") {
        return Ok(FAILURE);
    }
    let done = place.replay(&job, wanted.data.as_deref()).await?;
    tell(
        wanted.json,
        &json!({
            "prefix": job.queue.prefix, "queue": job.queue.name, "id": job.id, "decision": done.decision.as_str(), "job": done.job,
        }),
    );
    note(&replayed(&done));
    let is_added = matches!(
        done.decision,
        Decision::Created | Decision::Replaced | Decision::Deferred | Decision::DeferredUpdated
    );
    Ok(if is_added { 0 } else { CHANGED })
}
