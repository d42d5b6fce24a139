//! Decides whether another job with the same key or custom ID keeps a job from coming back.

use super::{BringBack, QueueFacts, SkipReason};
use crate::saved::reservations::{Conflict, is_separate_work, is_throttled};
use crate::saved::text;
use onceover_activity::saved::SavedJob;
use onceover_backend::{AddJob, Guarded, JobState, KeyKind, Loss, Prediction};
use onceover_views::text::decision::predicted_sentences;
use onceover_views::text::words::code;

const SAME_KEY: &str =
    "An earlier job of this change has the same key. The copy is kept. Bring it back on its own once the key is free";
const SAME_ID: &str =
    "An earlier job of this change has the same ID. The copy is kept. Bring it back on its own once that ID is free";
const OTHER_IS_BACK: &str = "Another job of this change has the same key or ID, and has already been brought back. The copy is kept. If \
    this job is separate work, bring it back on its own";
const REPLACE_INSTEAD: &str = "To replace that work instead, bring the job back on its own";
const OLDER_PAYLOAD: &str = "The copy is kept. To run its older payload anyway, bring it back on its own";
pub(super) const IS_OLDER: &str = "This job has the older payload, and can run after the newer one or in its place.";

impl BringBack {
    /// Returns whether to send an add. A duplicate is not sent, because it could extend a TTL.
    pub(super) async fn accept(
        &mut self,
        backend: &Guarded,
        saved: &SavedJob,
        plan: &AddJob,
        facts: &mut QueueFacts,
        has_predecessor: bool,
    ) -> bool {
        let is_deferred = self.superseded.get(&saved.number).copied();
        let later = if is_deferred == Some(true) { "deferred add" } else { "job" };
        let is_obsolete = is_deferred.is_some_and(|is_deferred| is_deferred || yields_to_later_job(saved, plan));
        if !self.is_single && (is_obsolete || (!has_predecessor && facts.reservations.has_later_job(saved))) {
            let text = format!("A later {later} of this change has the same key. {}", on_its_own(saved, OLDER_PAYLOAD));
            self.skip(saved, SkipReason::Superseded, later, text);
            return false;
        }
        if !self.is_single
            && let Some(id) = other_failed_job(backend, saved, &plan.prediction).await
        {
            let text = format!(
                "Its add would delete the failed job {}, whose payload may be newer. The copy is kept. {}",
                code(id),
                on_its_own(saved, REPLACE_INSTEAD)
            );
            self.skip(saved, SkipReason::Blocked, "failed job", text);
            return false;
        }
        if !has_predecessor && self.skip_if_blocked(backend, saved, plan, facts).await {
            return false;
        }
        let conflict = if self.yields_to_returned_job(saved, plan) {
            Some(OTHER_IS_BACK)
        } else {
            match facts.reservations.reserve(saved, plan, has_predecessor) {
                Ok(()) => None,
                Err(Conflict::Key) => Some(SAME_KEY),
                Err(Conflict::Id) => Some(SAME_ID),
            }
        };
        if let Some(conflict) = conflict {
            self.skip(saved, SkipReason::Superseded, conflict, on_its_own(saved, conflict));
            return false;
        }
        if self.is_single && is_deferred.is_some() {
            let warning = format!("The same change removed a later {later} with this key. {IS_OLDER}");
            self.warnings.add(later, saved, warning);
        }
        facts.accepts_adds = true;
        true
    }

    /// Skips a job whose key or ID is held on the server, and returns whether it did.
    async fn skip_if_blocked(
        &mut self,
        backend: &Guarded,
        saved: &SavedJob,
        plan: &AddJob,
        facts: &mut QueueFacts,
    ) -> bool {
        let prediction = &plan.prediction;
        let blocked = &mut facts.reservations.blocked;
        let (kind, text) = if !prediction.decision.creates_work() {
            let (kind, advice) = advice_for_held_key(prediction);
            (kind, format!("{} The copy is kept. {advice}", predicted_sentences(prediction)))
        } else if !self.is_single && deletes_other_work(backend, saved, plan).await {
            ("deletes", format!("{} {}", would_delete(prediction), on_its_own(saved, REPLACE_INSTEAD)))
        } else if let Some(kind) = prediction.add.key.as_ref().and_then(|key| blocked.get(key)) {
            // The key has expired during the preview. This job must not overtake the earlier one, whose text it shares.
            (*kind, String::new())
        } else {
            return false;
        };
        if let Some(key) = &prediction.add.key
            && is_separate_work(saved, plan)
            && prediction.held.as_ref().is_some_and(|held| held.kind != KeyKind::JobId)
        {
            blocked.insert(key.clone(), kind);
        }
        self.skip(saved, SkipReason::Blocked, kind, text);
        true
    }

    /// Returns whether an earlier undo has brought back the one job that this change restores for the add's key or custom ID.
    fn yields_to_returned_job(&self, saved: &SavedJob, plan: &AddJob) -> bool {
        let dedup = plan.prediction.add.dedup;
        // With these options, the last add is meant to follow the other jobs.
        let may_follow = is_throttled(plan) || dedup.replace || dedup.keep_last || saved.copy.is_deferred_add;
        if self.is_single || may_follow || saved.replays > 0 {
            return false;
        }
        let is_back = |is_failed| self.returned.has_job_of_change(saved, plan.request.job.id.as_deref(), is_failed);
        // An undo prefers an unfinished job to a failed one.
        is_back(false) || (saved.copy.job.state == JobState::Failed && is_back(true))
    }
}

/// Returns the ID of the key's owner if the add deletes that job.
pub(super) fn replaced_job(prediction: &Prediction) -> Option<&str> {
    let owner = prediction.held.as_ref()?.owner.as_ref()?;
    prediction.deletes_work_of(Some(&owner.id)).then_some(&owner.id)
}

/// Returns whether the add would delete unfinished work that the copy's own change has not added, or that was edited since.
async fn deletes_other_work(backend: &Guarded, saved: &SavedJob, plan: &AddJob) -> bool {
    if saved.copy.displaced_by.is_none() || !plan.prediction.deletes_unfinished_work() {
        return plan.prediction.deletes_unfinished_work();
    }
    let deleted = match replaced_job(&plan.prediction) {
        Some(id) => backend.job_digest(&plan.request.queue, id).await,
        None => backend.deferred_digest(plan).await,
    };
    deleted != saved.copy.displaced_by
}

/// Works like [`deletes_other_work`], for a failed job whose ID the add would reuse. Returns that ID.
async fn other_failed_job<'a>(backend: &Guarded, saved: &SavedJob, prediction: &'a Prediction) -> Option<&'a str> {
    for loss in &prediction.losses {
        if let Loss::FinishedJob(id, JobState::Failed, queue) = loss
            && (saved.copy.displaced_by.is_none() || backend.job_digest(queue, id).await != saved.copy.displaced_by)
        {
            return Some(id);
        }
    }
    None
}

fn on_its_own(saved: &SavedJob, advice: &str) -> String {
    format!("{advice}: on the Removed tab, or with `{}`.", text::selection(saved))
}

/// Returns whether a later job with the same key makes this one obsolete.
fn yields_to_later_job(saved: &SavedJob, plan: &AddJob) -> bool {
    let dedup = plan.prediction.add.dedup;
    if saved.copy.job.state == JobState::Failed {
        return !is_throttled(plan);
    }
    // A deferred add has no time, so the other job may be the earlier one.
    (dedup.keep_last && !saved.copy.is_deferred_add) || (dedup.replace && !is_separate_work(saved, plan))
}

/// Returns the kind of the advice, and its sentences.
fn advice_for_held_key(prediction: &Prediction) -> (&'static str, String) {
    let held = prediction.held.as_ref();
    if let Some(held) = held.filter(|held| held.ttl_ms.is_some()) {
        return (
            "TTL",
            format!("Bring it back once the key {} has expired, or release the key first.", code(&held.key)),
        );
    }
    let mut advice = "Bring it back once the key or ID is free.".to_owned();
    if held.and_then(|held| held.owner.as_ref()).is_none_or(|owner| owner.state != JobState::Active) {
        advice += " You can remove the other job first, but its payload may be newer.";
    }
    ("held", advice)
}

fn would_delete(prediction: &Prediction) -> String {
    let key = code(prediction.add.key.as_deref().unwrap_or_default());
    let (loss, release) = match replaced_job(prediction) {
        Some(id) => (format!("delete job {}", code(id)), ", or release the key first"),
        // A release can delete a deferred add.
        None => ("overwrite the key's deferred add".to_owned(), ""),
    };
    format!(
        "Its add would {loss}, whose payload may be newer. The copy is kept. To run both, try again once the key {key} is free{release}."
    )
}
