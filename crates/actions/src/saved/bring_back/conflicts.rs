//! Decides whether another job with the same key or custom ID keeps a job from coming back.

use super::{BringBack, QueueFacts, SkipReason};
use crate::saved::reservations::{Conflict, is_separate_work, is_throttled};
use crate::saved::text;
use onceover_activity::saved::SavedJob;
use onceover_backend::{AddJob, JobState, Prediction};
use onceover_views::text::decision::predicted_sentences;
use onceover_views::text::words::code;

const SAME_KEY: &str =
    "An earlier job of this change has the same key. The copy is kept. Bring it back on its own once the key is free";
const SAME_ID: &str =
    "An earlier job of this change has the same ID. The copy is kept. Bring it back on its own once that ID is free";
const OTHER_IS_BACK: &str = "Another job of this change has the same key or ID, and has already been brought back. The copy is kept. If \
    this job is separate work, bring it back on its own";
const OLDER_PAYLOAD: &str = "The copy is kept. If its older payload may run last, bring it back on its own";
pub(super) const IS_OLDER: &str = "This job has the older payload, and can run after the newer one or in its place.";

impl BringBack {
    /// Returns whether to send an add. A duplicate is not sent, because it could extend a TTL.
    pub(super) fn accept(
        &mut self,
        saved: &SavedJob,
        plan: &AddJob,
        facts: &mut QueueFacts,
        has_predecessor: bool,
    ) -> bool {
        let on_its_own = |advice: &str| format!("{advice}: on the Removed tab, or with `{}`.", text::selection(saved));
        let is_deferred = self.superseded.get(&saved.number).copied();
        let later = if is_deferred == Some(true) { "deferred add" } else { "job" };
        let is_obsolete = is_deferred.is_some_and(|is_deferred| is_deferred || yields_to_later_job(saved, plan));
        if !self.is_single && (is_obsolete || (!has_predecessor && facts.reservations.has_later_job(saved))) {
            let text = format!("A later {later} of this change has the same key. {}", on_its_own(OLDER_PAYLOAD));
            self.skip(saved, SkipReason::Superseded, later, text);
            return false;
        }
        if !plan.prediction.decision.creates_work() && !has_predecessor {
            let (kind, advice) = advice_for_held_key(&plan.prediction);
            let text = format!("{} The copy is kept. {advice}", predicted_sentences(&plan.prediction));
            self.skip(saved, SkipReason::Blocked, kind, text);
            return false;
        }
        // Only the undo of an add is meant to delete work.
        if !self.is_single && !saved.copy.is_displaced && !has_predecessor && plan.prediction.deletes_unfinished_work()
        {
            let advice = on_its_own("The copy is kept. To replace that work anyway, bring the job back on its own");
            self.skip(saved, SkipReason::Blocked, "deletes", format!("{} {advice}", would_delete(&plan.prediction)));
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
            self.skip(saved, SkipReason::Superseded, conflict, on_its_own(conflict));
            return false;
        }
        if self.is_single && is_deferred.is_some() {
            let warning = format!("The same change removed a later {later} with this key. {IS_OLDER}");
            self.warnings.add(later, saved, warning);
        }
        facts.accepts_adds = true;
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
    let owner = prediction.held.as_ref().and_then(|held| held.owner.as_ref());
    match owner.filter(|owner| prediction.deletes_work_of(Some(&owner.id))) {
        Some(owner) => format!("Its add would delete job {}, whose payload may be newer.", code(&owner.id)),
        None => "Its add would overwrite the key's deferred add, whose payload may be newer.".to_owned(),
    }
}
