//! Sends the adds that bring saved jobs back, and records each on its copy.

use super::repetition::{KEEP_ORDER, unconfirmed_advice};
use super::shared_key::{self, Predecessor};
use super::{Copies, Progress, SkipReason, SkippedJob, storage};
use crate::ActionError;
use crate::adds::{self, AddReport};
use onceover_backend::budget::{Backoff, time_limit};
use onceover_backend::interrupt::cancelable;
use onceover_backend::saved::{CopyStore, deferred_id};
use onceover_backend::{
    AddEdits, AddRequest, Backend, Decision, Error, ErrorKind, Instant, Job, OWNER_UNKNOWN, QueueName, Result,
};
use onceover_views::text::words::code;
use std::collections::BTreeSet;
use std::time::Duration;

const OTHER_ADD_WAIT: Duration = Duration::from_secs(10);
const OVERTAKEN: &str = "Another command or window has replayed the job or brought it back since the preview.";
const WOULD_OVERTAKE: &str = "An earlier job with the same key has not come back, and this one must not run before it.";

/// One planned add.
pub(super) struct Step {
    pub number: i64,
    /// Numbers start again if the file is deleted.
    pub change: String,
    pub replays: i64,
    /// The versions of the work that the preview allows the add to delete.
    pub losses: Vec<String>,
    /// See [`AddRequest::may_replace`].
    pub may_replace: Option<Vec<String>>,
    /// The job's add in a broker's log.
    pub seq: Option<u64>,
    /// The add that had replayed that add at the time of the preview.
    pub logged_replay: Option<u64>,
    /// See [`Reservations::predecessor`](super::reservations::Reservations::predecessor).
    pub predecessor: Option<Predecessor>,
    /// See [`BringBack::recheck`](super::BringBack::recheck).
    pub is_outdated: bool,
}

/// Links a request to its original add, so that a recovery does not send that one too.
pub(super) fn linked(request: AddRequest, seq: Option<u64>) -> AddRequest {
    AddRequest { seq, status: seq.map(|_| Box::default()), ..request }
}

pub fn failover_since_preview() -> Error {
    Error::new(ErrorKind::Forbidden, "Redis may have had a failover since the preview. Try again to get a new preview.")
}

/// Makes the connection notice a failover before the first add. Its reads may still be going to the former primary.
pub(super) async fn reach_primaries(copies: &Copies, queues: &BTreeSet<QueueName>) -> Result<()> {
    for queue in queues {
        let backend = copies.backend(queue)?;
        backend.prepare_step(backend.reach_primary(&backend.queue_of_copy(queue))).await?;
    }
    Ok(())
}

/// Sends one add at a time, so that a crash leaves at most one job whose add may have arrived.
pub(super) async fn send_batch(
    copies: &Copies,
    steps: &[Step],
    progress: &mut Progress,
    on_added: &(dyn Fn(&Job, &AddReport) + Sync),
) -> Result<()> {
    for step in steps {
        let mut reason = SkipReason::Changed;
        match send(copies, step, &mut reason).await {
            Ok((job, report)) => {
                progress.record(&report);
                copies.archive.record_progress(1);
                on_added(&job, &report);
            }
            Err(ActionError::Refused(_)) if cancelable(is_back_meanwhile(copies, step)).await? => {
                progress.overtaken += 1;
                progress.unsent.extend(unsent(copies, step, SkipReason::AlreadyBack));
                copies.archive.record_progress(1);
            }
            Err(ActionError::Refused(message)) => {
                progress.skip(message);
                progress.unsent.extend(unsent(copies, step, reason));
            }
            Err(ActionError::Unknown(message)) => return Err(Error::new(ErrorKind::Unconfirmed, message)),
            Err(ActionError::Backend(error)) => return Err(error),
        }
    }
    Ok(())
}

fn unsent(copies: &Copies, step: &Step, reason: SkipReason) -> Option<SkippedJob> {
    let saved = copies.get(step.number).ok()?.filter(|saved| saved.change == step.change)?;
    Some(SkippedJob::new(&saved, reason))
}

/// Returns whether another command or window has brought the job back. Waits for that add, so that the next job cannot overtake it.
async fn is_back_meanwhile(copies: &Copies, step: &Step) -> Result<bool> {
    let deadline = Instant::now() + time_limit(OTHER_ADD_WAIT);
    let mut backoff = Backoff::default();
    loop {
        let saved =
            copies.get(step.number)?.filter(|saved| saved.change == step.change && saved.replays > step.replays);
        let Some(saved) = saved else { return Ok(false) };
        if saved.replayed_as.is_some() {
            return Ok(true);
        }
        if Instant::now() >= deadline || !backoff.wait().await {
            let message = format!(
                "Another command or window is bringing back job {}, and its add is not confirmed. If it has stopped, that job may \
                 be back. {} {KEEP_ORDER}",
                code(&saved.copy.job.id),
                unconfirmed_advice(&saved)
            );
            return Err(Error::new(ErrorKind::Forbidden, message));
        }
    }
}

/// Sets `reason` if the server rejects the add.
async fn send(copies: &Copies, step: &Step, reason: &mut SkipReason) -> Result<(Job, AddReport), ActionError> {
    let refused = |reason: &str| ActionError::Refused(reason.to_owned());
    let saved = copies.get(step.number)?.filter(|saved| saved.change == step.change);
    let saved = saved.ok_or_else(|| refused("A copy was erased after the preview."))?;
    if saved.replays != step.replays {
        return Err(refused(OVERTAKEN));
    }
    let backend = copies.backend(&saved.copy.job.queue)?;
    if let Some(predecessor) = step.predecessor.filter(|_| !step.is_outdated) {
        let previous = copies.get(predecessor.number)?.filter(|previous| previous.replayed_as.is_some());
        let previous = previous.ok_or_else(|| refused(WOULD_OVERTAKE))?;
        shared_key::release(backend, &previous, predecessor.is_planned).await?;
    }
    // A request for Redis has the due time itself, which a deferred add does not have yet.
    let needs_delay =
        saved.copy.is_deferred_add || (saved.copy.job.runs_at.is_some() && !backend.system().is_on_redis());
    let now = if needs_delay { backend.prepare_step(backend.now()).await? } else { 0 };
    let mut request = linked(backend.request_of_copy(&saved.copy, now)?, step.seq);
    request.may_replace.clone_from(&step.may_replace);
    // The preview does not check every add, and one that is invalid must not block the others.
    let mut skip_if_invalid = |error: ActionError| match error {
        ActionError::Backend(error) if error.kind == ErrorKind::InvalidInput => {
            *reason = SkipReason::Rejected;
            refused(&format!("Job {}: {}", code(&saved.copy.job.id), error.message))
        }
        other => other,
    };
    let plan = backend.prepare_step(backend.plan_request(&request, &AddEdits::default())).await;
    let plan = plan.map_err(|error| skip_if_invalid(error.into()))?;
    let unnamed = plan.prediction.unnamed_loss(&step.losses);
    if unnamed.as_deref() == Some(OWNER_UNKNOWN) {
        return Err(refused(OWNER_UNKNOWN));
    }
    if !plan.prediction.decision.creates_work() || unnamed.is_some() {
        return Err(refused("Another job took the key or ID after the preview."));
    }
    // Only the queues of a Redis connection have a prefix. On a new primary, the removed job may have returned and run.
    if saved.copy.job.queue.prefix.is_some() && copies.archive.has_new_node(backend.server_ids()) {
        return Err(failover_since_preview().into());
    }
    if step.is_outdated || !copies.archive.claim(step.number, step.replays).map_err(storage)? {
        return Err(refused(OVERTAKEN));
    }
    let sent = match adds::send(backend, plan).await {
        // The claim remains, so that the job is not added twice.
        Err(ActionError::Unknown(cause)) => {
            let job = code(&saved.copy.job.id);
            let advice = unconfirmed_advice(&saved);
            return Err(ActionError::Unknown(format!("{cause} The unconfirmed add was for job {job}. {advice}")));
        }
        Ok(report) if !(report.is_created || report.is_deferred || report.result.decision == Decision::Unknown) => {
            Err(refused(&report.message))
        }
        sent => sent.map_err(skip_if_invalid),
    };
    let created = sent.as_ref().ok().map(|report| match &saved.copy.job.key {
        // The response names the key's owner.
        Some(key) if report.is_deferred => deferred_id(key),
        _ => report.result.job.clone(),
    });
    let added_at = sent.as_ref().ok().filter(|report| report.is_created).and_then(|report| report.result.added_at);
    let is_recorded = copies.archive.finish_claim(&saved, created.as_deref(), added_at).is_ok();
    let mut report = sent?;
    if !is_recorded {
        let job = code(&saved.copy.job.id);
        let note = format!(
            "Job {job} is back, but that could not be recorded. Its copy will say that the add was not confirmed."
        );
        report.message += &format!(" {note}");
        report.result.notes.push(note);
    }
    Ok((saved.copy.job, report))
}
