//! Adds saved jobs again, each with an ordinary add plan. Payloads stay in the file until they are sent.

mod conflicts;
mod remarks;

pub use remarks::{SkipReason, SkippedJob};

use super::cautions::{self, OptionChecks};
use super::lineage::is_newer_job_back;
use super::original_adds::OriginalAdds;
use super::presence::{self, CountedJobs, Presence, unfinished_owner};
use super::progress::ALREADY_BACK;
use super::repetition::Repetition;
use super::reservations::{Reservations, has_time_window, is_throttled};
use super::send::{Step, linked, reach_primaries, send_batch};
use super::{Copies, Progress, explain_missing, storage, text};
use crate::adds::{self, AddReport, Warnings};
use conflicts::{IS_OLDER, replaced_job};
use onceover_activity::saved::{Returned, SavedJob, Selection};
use onceover_backend::batch_checks::in_batch;
use onceover_backend::budget::BATCH_SIZE;
use onceover_backend::saved::Tie;
use onceover_backend::{
    AddEdits, AddJob, AddRequest, Backend, BoxFuture, Error, ErrorKind, Guarded, Job, QueueName, Result,
};
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::text::decision::predicted_sentences;
use onceover_views::text::status::redundant_flow_note;
use onceover_views::text::words::{code, plural};
use remarks::Remarks;
use std::collections::{BTreeSet, HashMap, HashSet};

const SAMPLE_BYTES_MAX: usize = 1_000;
const RESTORED: &str = "Payloads, options, order and due times are kept. Generated IDs, past attempts, errors, progress and logs are \
    not restored. Each job is a new add, so it goes behind the waiting jobs, unless it has `lifo` or a priority.";
const KEY_WAS_FREE: &str =
    "The job's key or ID may have been free since the removal, so a later add may already have done the work.";
const OTHER_REPLAY: &str =
    "has replayed the job's add, with a name or payload that differs from the copy. It may already have done the work.";
const NEW_NODE: &str = "Redis may have had a failover since the removal.";
const MAY_BE_ROLLED_BACK: &str =
    "If the server has lost recent writes, the job may have returned to its queue, and its work may run twice.";
const CONCURRENT: &str = "Another command or window has just brought the job back, or is doing so now.";
const NEWER_IS_BACK: &str = "A newer job with the same key or ID has already been brought back.";
const SHARES_KEY: &str = "Another job of this change has the same key. Onceover releases the key from that job before this add, so \
    that both come back.";

/// The plan to bring back the selected copies.
#[derive(Default)]
pub struct BringBack {
    steps: Vec<Step>,
    /// The first jobs, with the start of their payloads.
    pub sample: Vec<Job>,
    pub queues: BTreeSet<QueueName>,
    /// When the last of the jobs was removed, on the server's clock.
    pub removed_at: Option<i64>,
    /// Whether the copies may come from another server.
    pub is_unverified: bool,
    /// The first reason why a job may not have been removed, and may have run instead.
    pub doubt: Option<&'static str>,
    /// The skipped copies whose add another command may still be sending.
    in_flight: Vec<i64>,
    /// A warning if the removal deleted other jobs without a copy.
    pub unsaved: Option<String>,
    repeats: bool,
    /// Whether the user has selected one job, and not a whole change.
    is_single: bool,
    /// The prediction for the first job.
    prediction: Option<String>,
    /// Why no copy is selected.
    missing: Option<String>,
    /// See [`text::older_copies`].
    older_copies: Option<String>,
    /// The copies that share their key with a later job of their change, and for each whether that is its deferred add.
    superseded: HashMap<i64, bool>,
    returned: Returned,
    counted: CountedJobs,
    pub skipped: Vec<SkippedJob>,
    skip_remarks: Remarks,
    warnings: Remarks,
}

/// What planning has learned about one queue.
#[derive(Default)]
struct QueueFacts {
    now: i64,
    originals: OriginalAdds,
    reservations: Reservations,
    options: OptionChecks,
    /// Whether the server has passed the checks of one add.
    accepts_adds: bool,
}

impl QueueFacts {
    async fn read(backend: &Guarded, queue: &QueueName) -> Result<QueueFacts> {
        let now = backend.now().await?;
        Ok(QueueFacts { now, originals: OriginalAdds::read(backend, queue).await?, ..QueueFacts::default() })
    }
}

/// Returns whether an error concerns only one add.
fn is_rejection(error: &Error) -> bool {
    matches!(error.kind, ErrorKind::InvalidInput | ErrorKind::TooLarge)
}

impl BringBack {
    /// Changes nothing. `repeats` includes the jobs that have been brought back before. Of a whole change, it still leaves out those
    /// that the server has.
    pub fn plan(copies: &Copies, repeats: bool) -> BoxFuture<'_, Result<BringBack>> {
        Box::pin(async move {
            let is_single = copies.selection.id.is_some() || copies.selection.number.is_some();
            let mut change = copies.selection.clone();
            if is_single && let Some(saved) = copies.newest()?.filter(|saved| saved.copy.job.key.is_some()) {
                change = Selection { queues: change.queues, change: Some(saved.change), ..Selection::default() };
            }
            let superseded = copies.archive.superseded(&change).map_err(storage)?;
            let missing = explain_missing(&copies.archive, &copies.selection)?;
            let older_copies = text::older_copies(&copies.archive, &copies.selection)?;
            let mut plan = BringBack { missing, older_copies, superseded, repeats, is_single, ..BringBack::default() };
            plan.returned = copies.archive.returned(&copies.selection).map_err(storage)?;
            if !is_single
                && plan.missing.is_none()
                && let Some(change) = &copies.selection.change
            {
                plan.unsaved = text::unsaved_note(&copies.archive, change)?;
            }
            let mut queues: HashMap<QueueName, QueueFacts> = HashMap::new();
            for numbers in copies.archive.replay_order(&copies.selection).map_err(storage)?.chunks(BATCH_SIZE) {
                in_batch(plan.plan_batch(copies, numbers, &mut queues)).await?;
            }
            Ok(plan)
        })
    }

    async fn plan_batch(
        &mut self,
        copies: &Copies,
        numbers: &[i64],
        queues: &mut HashMap<QueueName, QueueFacts>,
    ) -> Result<()> {
        let found = presence::read(copies, numbers, &self.returned, &mut self.counted).await?;
        for (index, number) in numbers.iter().enumerate() {
            let Some(saved) = copies.get(*number)? else { continue };
            if found.is_outdated(&saved) {
                let reason = if saved.replayed_as.is_some() { SkipReason::AlreadyBack } else { SkipReason::MayBeBack };
                self.skip(&saved, reason, "concurrent", CONCURRENT);
                continue;
            }
            let queue = &saved.copy.job.queue;
            let backend = copies.backend(queue)?;
            let mut facts = match queues.remove(queue) {
                Some(facts) => facts,
                None => QueueFacts::read(backend, queue).await?,
            };
            // Most jobs need no request, so this one also lets other tasks run.
            if index == BATCH_SIZE - 1 {
                facts.now = backend.now().await?;
            }
            match self.plan_job(copies, &saved, &mut facts, found.presence.get(number)).await {
                Err(error) if is_rejection(&error) => {
                    self.skip(&saved, SkipReason::Rejected, "rejected", error.message)
                }
                planned => planned?,
            }
            queues.insert(queue.clone(), facts);
        }
        Ok(())
    }

    async fn plan_job(
        &mut self,
        copies: &Copies,
        saved: &SavedJob,
        facts: &mut QueueFacts,
        presence: Option<&Presence>,
    ) -> Result<()> {
        let job = &saved.copy.job;
        let backend = copies.backend(&job.queue)?;
        if let Some(tie) = saved.copy.tie {
            self.skip_tied(backend, saved, tie, facts).await;
            return Ok(());
        }
        let original = facts.originals.find(job);
        let mut step = Step {
            number: saved.number,
            change: saved.change.clone(),
            replays: saved.replays,
            losses: Vec::new(),
            may_replace: (!self.is_single).then(Vec::new),
            seq: original.map(|add| add.seq),
            logged_replay: None,
            predecessor: None,
            is_outdated: false,
        };
        let request = linked(backend.request_of_copy(&saved.copy, facts.now)?, step.seq);
        let logged_replay = match original {
            Some(add) => add.replay(backend, &request).await?,
            None => None,
        };
        step.logged_replay = logged_replay.map(|replay| replay.seq);
        let exact_replay = logged_replay.filter(|replay| replay.has_same_work).map(|replay| replay.seq);
        let repetition = Repetition::find(saved, &request, presence, exact_replay);
        if let Some(repetition) = &repetition
            && !(self.repeats && repetition.can_be_repeated(self.is_single))
        {
            facts.reservations.record_back(saved);
            self.skip(
                saved,
                repetition.skip_reason(),
                repetition.name(),
                repetition.with_advice(saved, self.is_single),
            );
            return Ok(());
        }
        let can_be_duplicate = job.key.is_some() || request.job.id.is_some();
        if (can_be_duplicate || !facts.accepts_adds)
            && !self.check_add(copies, saved, &request, facts, &mut step).await?
        {
            return Ok(());
        }
        if can_be_duplicate {
            self.warnings.add(KEY_WAS_FREE, saved, KEY_WAS_FREE);
        }
        for warning in facts.options.warnings(backend, saved, &request, facts.now).await? {
            self.warnings.add(warning, saved, warning);
        }
        if let Some(repetition) = repetition {
            self.warnings.add(repetition.name(), saved, repetition.warning(saved, self.is_single));
        } else if let Some(seq) = step.logged_replay {
            self.warnings.add(OTHER_REPLAY, saved, format!("Add #{seq} {OTHER_REPLAY}"));
        }
        self.record_doubts(backend, saved, presence);
        if self.sample.len() < SAMPLE_ROWS {
            self.sample.push(Job { removed_at: None, ..job.clone().truncated(SAMPLE_BYTES_MAX) });
        }
        self.queues.insert(job.queue.clone());
        self.removed_at = self.removed_at.max(job.removed_at);
        self.steps.push(step);
        Ok(())
    }

    /// Predicts a job's add, and completes its step. Returns `false` if the job is skipped.
    async fn check_add(
        &mut self,
        copies: &Copies,
        saved: &SavedJob,
        request: &AddRequest,
        facts: &mut QueueFacts,
        step: &mut Step,
    ) -> Result<bool> {
        let backend = copies.backend(&saved.copy.job.queue)?;
        let plan = backend.plan_request(request, &AddEdits::default()).await?;
        step.predecessor = facts.reservations.predecessor(copies, saved, &plan).await?;
        let has_predecessor = step.predecessor.is_some();
        if !self.accept(backend, saved, &plan, facts, has_predecessor).await {
            return Ok(false);
        }
        if has_predecessor {
            self.warnings.add(SHARES_KEY, saved, SHARES_KEY);
        }
        // Otherwise, the prediction is for a key that will have been released.
        if !has_predecessor || !plan.prediction.deletes_unfinished_work() {
            step.losses = plan.prediction.loss_versions();
            if let Some(ids) = &mut step.may_replace {
                ids.extend(replaced_job(&plan.prediction).map(str::to_owned));
            }
            if plan.prediction.decision.creates_work() {
                self.record_prediction(copies, saved, &plan, has_predecessor).await?;
            }
        }
        Ok(true)
    }

    async fn skip_tied(&mut self, backend: &Guarded, saved: &SavedJob, tie: Tie, facts: &QueueFacts) {
        let mut reason = text::tie_refusal(tie);
        // Only the first job's reason is shown.
        if tie == Tie::Flow
            && !self.skip_remarks.has(tie.into())
            && let Some(add) = facts.originals.find(&saved.copy.job)
            && let Ok(flow) = backend.plan_flow_replay(add.seq).await
        {
            let advice = format!("To send its whole flow again, use Replay flow on add #{} in the UI.", add.seq);
            reason = format!("{reason} {}", redundant_flow_note(&flow).unwrap_or(advice));
        }
        self.skip(saved, SkipReason::Unsupported, tie.into(), reason);
    }

    /// Jobs with the same `kind` share the text of the first.
    fn skip(&mut self, saved: &SavedJob, reason: SkipReason, kind: &'static str, text: impl Into<String>) {
        if reason == SkipReason::MayBeBack && saved.may_be_back() {
            self.in_flight.push(saved.number);
        }
        self.skipped.push(SkippedJob::new(saved, reason));
        self.skip_remarks.add(kind, saved, text);
    }

    fn record_doubts(&mut self, backend: &Guarded, saved: &SavedJob, presence: Option<&Presence>) {
        for doubt in cautions::of_state(backend, saved) {
            self.warnings.add(doubt, saved, doubt);
        }
        if let Some(Presence::Unknown(cause)) = presence {
            self.warnings.add("unread", saved, format!("Cannot check whether the server already has the job. {cause}"));
        }
        if !saved.is_confirmed {
            self.doubt.get_or_insert(text::UNCONFIRMED);
        }
        if !saved.is_verified {
            self.is_unverified = true;
            self.doubt.get_or_insert(text::UNVERIFIED);
            self.warnings.add(text::UNVERIFIED, saved, format!("{} {MAY_BE_ROLLED_BACK}", text::UNVERIFIED));
        } else if saved.has_new_node {
            self.doubt.get_or_insert(NEW_NODE);
            self.warnings.add(NEW_NODE, saved, format!("{NEW_NODE} {MAY_BE_ROLLED_BACK}"));
        }
    }

    async fn record_prediction(
        &mut self,
        copies: &Copies,
        saved: &SavedJob,
        plan: &AddJob,
        has_predecessor: bool,
    ) -> Result<()> {
        let backend = copies.backend(&saved.copy.job.queue)?;
        self.prediction.get_or_insert_with(|| predicted_sentences(&plan.prediction));
        let mut earlier_job =
            if plan.prediction.held.is_none() { unfinished_owner(backend, saved).await? } else { None };
        let unchecked_id = plan.unchecked_id.as_ref().map(ToString::to_string);
        if let Some(warning) = &unchecked_id {
            self.warnings.add("unchecked ID", saved, warning);
        }
        // A single job is warned about a later job of its own change in any case.
        let is_warned = self.is_single && self.superseded.contains_key(&saved.number);
        if !is_warned
            && !is_throttled(plan)
            && is_newer_job_back(copies, saved, plan.request.job.id.as_deref(), &self.returned)?
        {
            self.warnings.add(NEWER_IS_BACK, saved, format!("{NEWER_IS_BACK} {IS_OLDER}"));
        }
        if plan.prediction.is_deferred_add_unchecked {
            self.warnings.add(adds::UNCHECKED_DEFERRED_ADD, saved, adds::UNCHECKED_DEFERRED_ADD);
        }
        // The search for a twin reads the queue, so only the first job gets one.
        if (self.steps.is_empty() && !has_predecessor) || !plan.prediction.losses.is_empty() {
            let mut found = Warnings::read(backend, plan, true).await?;
            // For a deferred add, "would run twice" is wrong, because the other job has an earlier payload.
            if saved.copy.is_deferred_add && plan.prediction.held.is_none() && found.twin_id.is_some() {
                found.twin = None;
                earlier_job = earlier_job.or(found.twin_id.take());
            }
            if let Some(id) = found.twin_id.as_deref().filter(|_| has_time_window(plan)) {
                found.twin = Some(format!(
                    "Job {} has the same key. Both jobs will run, and this one can be the last.",
                    code(id)
                ));
            }
            let mut warnings = found.all();
            // Every job is checked for these, even one that needs no plan.
            let checked = [adds::EXPIRES_WHILE_DELAYED, adds::NUMERIC_ID, adds::UNCHECKED_DEFERRED_ADD];
            warnings.retain(|warning| !checked.contains(&warning.as_str()));
            warnings.retain(|warning| Some(warning) != unchecked_id.as_ref());
            if !warnings.is_empty() {
                // Replacing a job and overwriting a deferred add need different sentences.
                let kind = if plan.prediction.losses.is_empty() { "twin" } else { plan.prediction.decision.as_str() };
                self.warnings.add(kind, saved, warnings.join(" "));
            }
        }
        if let Some(id) = earlier_job {
            self.warnings.add("former owner", saved, text::no_longer_deferred(&id));
        }
        Ok(())
    }

    /// Returns the number of adds.
    pub fn total(&self) -> u64 {
        self.steps.len() as u64
    }

    pub fn summary(&self) -> String {
        match (&self.prediction, self.total()) {
            (_, 0) => self.missing.as_deref().unwrap_or("No job can be brought back.").to_owned(),
            (Some(prediction), 1) => format!("{prediction} {RESTORED}"),
            (_, jobs) => format!("{} will be added again. {RESTORED}", plural(jobs, "job")),
        }
    }

    /// Says why a plan is empty, for the activity log, which must not quote the reasons of skipped jobs.
    pub fn refusal(&self) -> String {
        if !self.skipped.is_empty() && self.left_out() == 0 {
            return ALREADY_BACK.to_owned();
        }
        self.summary()
    }

    /// Counts the skipped jobs, except those that are known to be back already.
    pub fn left_out(&self) -> u64 {
        let is_back = |job: &SkippedJob| matches!(job.reason, SkipReason::AlreadyBack | SkipReason::RemovedAgain);
        self.skipped.iter().filter(|job| !is_back(job)).count() as u64
    }

    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.unsaved.clone());
        warnings.extend(self.skip_remarks.sentences("Skipped "));
        warnings.extend(self.warnings.sentences(""));
        warnings.extend(self.older_copies.clone());
        warnings
    }

    /// Identifies the adds and what they delete.
    pub fn version(&self) -> Vec<(i64, &str, i64, &[String])> {
        self.steps.iter().map(|step| (step.number, &*step.change, step.replays, &step.losses[..])).collect()
    }

    /// Plans again after a confirmation, because sending does not notice that a job's logged add has been replayed.
    pub async fn recheck(&mut self, copies: &Copies) -> Result<()> {
        if self.steps.iter().all(|step| step.seq.is_none()) {
            return Ok(());
        }
        let steps = BringBack::plan(copies, self.repeats).await?.steps;
        let current: HashSet<_> = steps.iter().map(|step| (step.number, step.logged_replay)).collect();
        for step in &mut self.steps {
            step.is_outdated = !current.contains(&(step.number, step.logged_replay));
        }
        Ok(())
    }

    /// Sends the adds in order, and stops at the first error. Planning again then continues with the remaining jobs.
    pub fn apply<'a>(
        self,
        copies: &'a Copies,
        on_added: &'a (dyn Fn(&Job, &AddReport) + Sync),
    ) -> BoxFuture<'a, Progress> {
        Box::pin(async move {
            let mut progress = Progress::new(self.total(), self.left_out());
            progress.error = reach_primaries(copies, &self.queues).await.err();
            for steps in self.steps.chunks(BATCH_SIZE) {
                if progress.error.is_some() {
                    break;
                }
                progress.error = in_batch(send_batch(copies, steps, &mut progress, on_added)).await.err();
            }
            let is_back =
                |number: &&i64| matches!(copies.get(**number), Ok(Some(saved)) if saved.replayed_as.is_some());
            progress.left_out -= self.in_flight.iter().filter(is_back).count() as u64;
            progress
        })
    }
}
