//! Plans and applies the removals that concern a whole queue of the local broker: clean, drain and obliterate.

use crate::admin::queue_actions::refuse_if_missing;
use crate::jobs::plan::{self, Applied, LocalPlan, LocalPlans};
use crate::query::core_access::read_core;
use onceover_activity::Ending;
use onceover_backend::{Consequence, JobAction, Refusal};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::PlannedChange;
use onceover_engine::api::view::{JobsQuery, ScanAction};
use onceover_engine::model::job::{Job, StoredState};
use onceover_engine::model::job_state::JobState;
use onceover_explain::api::result::{Outcome, done, refused};
use onceover_explain::api::view::{Action, ActionResult, ApiError, JobCounts, JobsPreview, RefusalCode};
use onceover_explain::changes::queues::{drain_summary, leftover_note, obliterated_message};
use onceover_explain::query::plan_store::Subject;
use onceover_explain::rows::job::add_to_counts;
use onceover_explain::text::plan::{Reasons, joined};
use onceover_explain::text::words::{code, plural, state_view};
use std::sync::Arc;

/// A plan that is being collected, with the figures for its preview.
pub struct Scan {
    pub plan: LocalPlan,
    /// The latest time at which a selected job finished, or was added if it is unfinished.
    until: i64,
    counts: JobCounts,
    keys: u64,
    consequences: Reasons<Consequence>,
    refusals: Reasons<Refusal>,
}

impl Scan {
    /// Reads the queue's jobs in these states, where `None` stands for all. The broker serves clients between the steps.
    pub async fn run(
        broker: &BrokerHandle,
        change: PlannedChange,
        queue: &Arc<str>,
        states: &[Option<JobState>],
        until: i64,
    ) -> Result<Scan, ApiError> {
        let (plan, counts) = (LocalPlan::new(change), JobCounts::default());
        let mut scan =
            Scan { plan, until, counts, keys: 0, consequences: Reasons::default(), refusals: Reasons::default() };
        for state in states {
            let mut query = JobsQuery { queue: Some(Arc::clone(queue)), state: *state, after: None, limit: 1 };
            loop {
                let step = move |core: &CoreView<'_>| {
                    query.after = core.engine.jobs_page(&query, core.now, &mut |job| scan.check(core, job)).next;
                    (scan, query)
                };
                (scan, query) = read_core(broker, step).await?;
                if query.after.is_none() {
                    break;
                }
            }
        }
        scan.plan.notes = scan.consequences.notes().chain(scan.refusals.notes()).collect();
        Ok(scan)
    }

    fn check(&mut self, core: &CoreView<'_>, job: &Job) -> ScanAction {
        let finished_at = job.completed_at.or(job.failure().map(|failure| failure.entered_at));
        if finished_at.filter(|_| !job.is_live()).unwrap_or(job.created_at).0 > self.until {
            return ScanAction::Skip;
        }
        let is_obliteration = matches!(self.plan.change, PlannedChange::Obliterate { .. });
        let mut consequences = JobAction::Clean.consequences(&plan::links(core, job));
        // An obliteration also deletes the parents in the same queue.
        let is_needed = core.engine.waiting_for(job).any(|parent| !is_obliteration || parent.queue != job.queue);
        consequences.retain(|consequence| is_needed || *consequence != Consequence::LeavesParentWaiting);
        let refusal = match is_obliteration {
            true => consequences.iter().find(|found| **found == Consequence::LeavesParentWaiting),
            false => consequences.first(),
        };
        if refusal.is_some() || (is_needed && job.state == StoredState::Completed && !is_obliteration) {
            self.plan.kept += 1;
            refusal.inspect(|found| self.refusals.add(&Refusal::NotNamed((*found).clone()), || job.id.to_string()));
            return ScanAction::Skip;
        }
        consequences.iter().for_each(|found| self.consequences.add(found, || job.id.to_string()));
        add_to_counts(&mut self.counts, state_view(Some(job.state_name(core.now))), 1);
        self.keys += u64::from(core.engine.holds_key(job));
        self.plan.jobs.push(plan::planned(core, job, is_obliteration));
        ScanAction::Skip
    }
}

async fn scan(broker: &BrokerHandle, action: Action, queue: &Arc<str>) -> Result<Scan, ApiError> {
    let name = Arc::clone(queue);
    let (change, states) = match action {
        Action::Drain => (
            PlannedChange::Drain { queue: name },
            [JobState::Delayed, JobState::Prioritized, JobState::Waiting].map(Some).to_vec(),
        ),
        _ => (PlannedChange::Obliterate { queue: name }, vec![None]),
    };
    Scan::run(broker, change, queue, &states, i64::MAX).await
}

/// Previews a drain or an obliteration.
pub async fn preview(
    broker: &BrokerHandle,
    plans: &LocalPlans,
    action: Action,
    queue: String,
) -> Result<JobsPreview, ApiError> {
    let Scan { plan, counts, keys, .. } = scan(broker, action, &Arc::from(&*queue)).await?;
    Ok(JobsPreview {
        prediction: None,
        revision: broker.revision(),
        now: broker.now().0,
        total: counts.all + plan.kept,
        possible: counts.all,
        counts,
        keys,
        sample: Vec::new(),
        note: joined(plan.notes.clone()),
        plan: plans.insert(Subject::Queue(action, queue), plan.jobs.len(), plan),
    })
}

/// Drains a queue, or deletes it with its jobs, results and keys.
pub async fn apply(
    broker: &BrokerHandle,
    plans: &LocalPlans,
    plan: Option<&str>,
    action: Action,
    queue: String,
) -> Outcome {
    let name: Arc<str> = Arc::from(&*queue);
    if let Some(refusal) = refuse_if_missing(broker, &name).await? {
        return Ok(refusal);
    }
    let plan = match plans.take(plan, &Subject::Queue(action, queue))? {
        Some(plan) => plan,
        None => scan(broker, action, &name).await?.plan,
    };
    let (applied, queue) = (plan.apply(broker).await?, code(&name));
    let removed = plural(applied.changed, "job");
    if action == Action::Drain {
        let summary = drain_summary(&name, applied.changed, applied.stale + plan.kept);
        return Ok(result(summary, plan.kept, &applied));
    }
    let obliterated = obliterated_message(&name);
    match read_core(broker, move |core| core.engine.listed_len(Some(&name), None) as u64).await? {
        0 if applied.error.is_none() => Ok(done(obliterated)),
        _ if applied.error.is_some() => Ok(result(format!("Removed {removed} from {queue}."), 0, &applied)),
        left => {
            let message = format!(
                "Removed {removed} from {queue}. The queue was kept, because it still has {} that the preview did not include \
                 or that changed since then.",
                plural(left, "job")
            );
            let ending = Ending {
                summary: Some(format!("Removed {removed} from {queue}")),
                ..Ending::of_items(applied.changed, true, false)
            };
            Ok(ActionResult { ending: Some(ending), ..refused(RefusalCode::Changed, message) })
        }
    }
}

/// Completes the summary of a removal with the jobs that were not removed.
pub fn result(summary: String, kept: u64, applied: &Applied) -> ActionResult {
    let message = summary + &leftover_note(kept, applied.stale);
    let ending = Some(Ending::of_items(applied.changed, applied.stale > 0 || applied.error.is_some(), false));
    match &applied.error {
        Some(error) if applied.changed == 0 => {
            ActionResult { ending, ..refused(RefusalCode::NotPossible, error.clone()) }
        }
        Some(error) => ActionResult { ending, ..refused(RefusalCode::NotPossible, format!("{message} {error}")) },
        None if applied.changed == 0 && applied.stale > 0 => {
            ActionResult { ending, ..refused(RefusalCode::Changed, message) }
        }
        None => ActionResult { ending, ..done(message) },
    }
}
