//! Plans for the jobs of the local broker. The engine compares each job with the plan in the same step that changes it.

use crate::jobs::twins::{self, Twins};
use crate::query::core_access::execute;
use onceover_backend::{Consequence, JobLinks};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand, PlannedChange, PlannedJob};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::{Job, StoredState};
use onceover_explain::api::view::ApiError;
use onceover_explain::query::limits::BULK_BATCH_SIZE;
use onceover_explain::query::plan_store::PlanStore;

pub type LocalPlans = PlanStore<LocalPlan>;

/// A change and its jobs, as a preview showed them.
pub struct LocalPlan {
    pub change: PlannedChange,
    pub jobs: Vec<PlannedJob>,
    /// The IDs of `jobs`, for reporting the skipped ones. Empty in a plan for a whole queue.
    pub ids: Vec<JobId>,
    /// The jobs to be retried for which the preview named no twin. Those that have gained one are skipped.
    pub without_twin: Vec<JobId>,
    /// The selected jobs that the plan leaves out, each with the reason. Empty in a plan for a whole queue.
    pub skipped: Vec<(JobId, String)>,
    /// The number of jobs that a plan for a whole queue leaves out.
    pub kept: u64,
    /// Whether more jobs matched than one plan takes.
    pub has_more: bool,
    /// The preview's sentences about consequences and skipped jobs.
    pub notes: Vec<String>,
}

/// What became of a plan's jobs.
#[derive(Default)]
pub struct Applied {
    pub changed: u64,
    /// The number of jobs that had changed since the preview.
    pub stale: u64,
    /// Their IDs, if the plan has IDs.
    pub stale_ids: Vec<JobId>,
    /// Those of them that had gained a twin.
    pub twins: Twins,
    /// The error that stopped the change.
    pub error: Option<String>,
}

impl LocalPlan {
    pub fn new(change: PlannedChange) -> LocalPlan {
        let (jobs, ids, skipped, notes) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        LocalPlan { change, jobs, ids, without_twin: Vec::new(), skipped, kept: 0, has_more: false, notes }
    }

    /// Applies the plan in batches, so that clients are served in between.
    pub async fn apply(&self, broker: &BrokerHandle) -> Result<Applied, ApiError> {
        let mut applied =
            Applied { twins: twins::find(broker, self.without_twin.clone()).await?, ..Applied::default() };
        // An empty batch still obliterates a queue that has no jobs.
        let batches = self.jobs.chunks(BULK_BATCH_SIZE).chain(self.jobs.is_empty().then_some(&[][..]));
        for (index, jobs) in batches.enumerate() {
            let ids = self.ids.iter().skip(index * BULK_BATCH_SIZE).take(jobs.len());
            let (mut sent, mut sent_ids) = (jobs.to_vec(), ids.clone());
            sent.retain(|_| sent_ids.next().is_none_or(|id| !applied.twins.contains_key(id)));
            let command = JobCommand::ApplyPlan { change: self.change.clone(), jobs: sent };
            let changed = match execute(broker, Command::Job(command)).await {
                Ok(Ok(Reply::Cleaned(ids))) => ids,
                Ok(Ok(_)) => Vec::new(),
                Ok(Err(text)) => return Ok(Applied { error: Some(text), ..applied }),
                Err(error) if applied.changed > 0 => return Ok(Applied { error: Some(error.message), ..applied }),
                Err(error) => return Err(error),
            };
            applied.stale_ids.extend(ids.filter(|id| !changed.contains(id)).cloned());
            applied.changed += changed.len() as u64;
            applied.stale += (jobs.len() - changed.len()) as u64;
        }
        Ok(applied)
    }
}

/// Records a job as it is now.
pub fn planned(core: &CoreView<'_>, job: &Job, may_affect_flow: bool) -> PlannedJob {
    PlannedJob { generation: job.generation, version: job.version(core.now), may_affect_flow }
}

/// Returns what a removal or a retry of the job would do to other work.
pub fn links(core: &CoreView<'_>, job: &Job) -> JobLinks {
    let is_awaited = job.state != StoredState::Completed && core.engine.waiting_for(job).next().is_some();
    let consequences = [
        job.has_deferred_add().then_some(Consequence::DeletesDeferredAdd),
        is_awaited.then_some(Consequence::LeavesParentWaiting),
        (job.is_live() && job.repeats()).then_some(Consequence::EndsSeries),
    ];
    let failed = core.engine.failed_dependencies(job).map(|child| (child.spec.queue.to_string(), child.id.to_string()));
    JobLinks {
        consequences: consequences.into_iter().flatten().collect(),
        failed_children: failed.collect(),
        ..JobLinks::default()
    }
}
