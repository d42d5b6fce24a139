//! Bulk job actions and their previews. Jobs that do not allow the action are skipped and reported with a reason; the
//! other changes are not rolled back.

use crate::api::request::{JobSelection, JobsQuery};
use crate::api::view::{Action, ActionResult, ApiError, ApiErrorCode, JobCounts, JobsPreview, RefusalCode, Skipped};
use crate::jobs::actions::job_gone;
use crate::jobs::allowed::{promote_refusal, remove_refusal, retry_refusal};
use crate::jobs::row::{self, MatchAll, ParsedQuery};
use crate::query::core_access::{Outcome, done, read_core, refused};
use crate::query::key_alerts::KeyInspector;
use crate::query::limits::{BULK_BATCH_SIZE, BULK_JOBS_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use crate::text::words::{count, plural};
use onceover_activity::Ending;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BulkAction {
    Retry,
    Remove,
    Promote,
}

/// The parsed form of a request's job selection.
pub enum Selection {
    Ids(Vec<String>),
    Matching(Box<ParsedQuery>),
}

impl BulkAction {
    pub fn from_action(action: Action) -> Result<BulkAction, ApiError> {
        match action {
            Action::Retry => Ok(BulkAction::Retry),
            Action::Remove => Ok(BulkAction::Remove),
            Action::Promote => Ok(BulkAction::Promote),
            Action::Release
            | Action::Window
            | Action::Replay
            | Action::Pause
            | Action::Resume
            | Action::Edit
            | Action::Fail
            | Action::Return
            | Action::Drain
            | Action::Clean
            | Action::Obliterate => Err(bad_request("action: must be retry, remove or promote")),
        }
    }

    fn refusal(self, core: &CoreView<'_>, job: &Job) -> Option<String> {
        match self {
            BulkAction::Retry => retry_refusal(core, job),
            BulkAction::Remove => remove_refusal(job),
            BulkAction::Promote => promote_refusal(core, job),
        }
    }

    fn command(self, id: JobId) -> Command {
        match self {
            BulkAction::Retry => Command::Job(JobCommand::RetryJob { id }),
            BulkAction::Remove => Command::Job(JobCommand::RemoveJob { id }),
            BulkAction::Promote => Command::Job(JobCommand::Promote { id }),
        }
    }

    /// Formats the result message, such as "Retried 3 jobs."
    pub fn message(self, jobs: u64) -> String {
        let jobs = plural(jobs, "job");
        match self {
            BulkAction::Retry => format!("Retried {jobs}."),
            BulkAction::Remove => format!("Removed {jobs}."),
            BulkAction::Promote => format!("Promoted {jobs}."),
        }
    }
}

pub fn parse_selection(jobs: JobSelection) -> Result<Selection, ApiError> {
    match jobs {
        JobSelection::Ids { ids } if ids.len() > BULK_JOBS_MAX => {
            Err(bad_request(&format!("jobs: at most {} per request", count(BULK_JOBS_MAX as u64))))
        }
        JobSelection::Ids { ids } => Ok(Selection::Ids(ids)),
        JobSelection::Matching { queue, state, filter, exactly } => {
            let query = JobsQuery { queue, state, filter, exactly, after: None, limit: 0 };
            Ok(Selection::Matching(Box::new(row::parse_query(&query)?)))
        }
    }
}

pub fn bad_request(message: &str) -> ApiError {
    ApiError { code: ApiErrorCode::BadRequest, message: message.to_owned() }
}

/// Returns the IDs of the selected jobs, and whether more than [`BULK_JOBS_MAX`] may match.
async fn resolve(broker: &BrokerHandle, selection: Selection) -> Result<(Vec<JobId>, bool), ApiError> {
    let query = match selection {
        Selection::Ids(ids) => return Ok((ids.iter().map(|id| JobId::parse(id)).collect(), false)),
        Selection::Matching(query) => query,
    };
    let mut search = MatchAll::new(*query, BULK_JOBS_MAX);
    while !search.is_done() {
        search = read_core(broker, move |core| search.step(core)).await?;
    }
    let MatchAll { jobs, more, .. } = search;
    let ids = read_core(broker, move |core| {
        let found = jobs.iter().filter_map(|key| core.engine.job_by_key(*key));
        found.map(|job| job.id.clone()).collect()
    });
    Ok((ids.await?, more))
}

/// Returns what the action would do, without changing anything.
pub async fn preview(broker: &BrokerHandle, action: Action, jobs: JobSelection) -> Result<JobsPreview, ApiError> {
    let (action, jobs) = (BulkAction::from_action(action)?, parse_selection(jobs)?);
    let (ids, more) = resolve(broker, jobs).await?;
    read_core(broker, move |core| build_preview(core, action, &ids, more)).await
}

fn build_preview(core: &CoreView<'_>, action: BulkAction, ids: &[JobId], more: bool) -> JobsPreview {
    let found: Vec<&Job> = ids.iter().filter_map(|id| core.engine.job_by_id(id)).collect();
    let inspector = KeyInspector::new(core);
    JobsPreview {
        revision: core.revision,
        now: core.now.0,
        total: found.len() as u64,
        possible: found.iter().filter(|job| action.refusal(core, job).is_none()).count() as u64,
        counts: counts(core, &found),
        keys: found.iter().filter(|job| core.engine.holds_key(job)).count() as u64,
        sample: found.iter().take(SAMPLE_ROWS).map(|job| row::row(core, &inspector, job)).collect(),
        note: more
            .then(|| format!("Too many jobs match. This action applies to the first {}.", count(BULK_JOBS_MAX as u64))),
    }
}

fn counts(core: &CoreView<'_>, found: &[&Job]) -> JobCounts {
    let mut counts = JobCounts { all: found.len() as u64, ..JobCounts::default() };
    for job in found {
        *match job.state_name(core.now) {
            JobState::Waiting => &mut counts.waiting,
            JobState::Prioritized => &mut counts.prioritized,
            JobState::Delayed => &mut counts.delayed,
            JobState::Active => &mut counts.active,
            JobState::WaitingChildren => &mut counts.waiting_children,
            JobState::Completed => &mut counts.completed,
            JobState::Failed => &mut counts.failed,
        } += 1;
    }
    counts
}

pub async fn apply(broker: &BrokerHandle, action: Action, jobs: JobSelection) -> Outcome {
    run(broker, BulkAction::from_action(action)?, parse_selection(jobs)?).await
}

async fn run(broker: &BrokerHandle, action: BulkAction, selection: Selection) -> Outcome {
    let (ids, has_more) = resolve(broker, selection).await?;
    let mut changed = 0_u64;
    let mut refused_ids = Vec::new();
    for batch in ids.chunks(BULK_BATCH_SIZE) {
        // Send the whole batch before awaiting the first reply, so that its commands share a commit.
        let pending: Vec<_> = batch.iter().map(|id| broker.begin(action.command(id.clone()))).collect();
        for (id, response) in batch.iter().zip(pending) {
            match response.await.reply {
                Ok(Reply::Rejected(_)) => refused_ids.push(id.clone()),
                Ok(_) => changed += 1,
                Err(error) => return Ok(partial_failure(action, changed, &error.to_string())),
            }
        }
    }
    let skipped_count = refused_ids.len() as u64;
    let skipped = read_core(broker, move |core| skipped_rows(core, action, &refused_ids)).await?;
    let message = match skipped_count {
        0 => action.message(changed),
        skipped_count => format!("{} {} skipped.", action.message(changed), count_with_verb(skipped_count)),
    };
    let result =
        if changed == 0 && skipped_count > 0 { refused(RefusalCode::NotPossible, message) } else { done(message) };
    let ending = Some(Ending::of_items(changed, skipped_count > 0 || has_more, false));
    Ok(ActionResult { left_alone: skipped, ending, ..result })
}

/// Formats `1 was` or `3 were`.
pub fn count_with_verb(number: u64) -> String {
    format!("{} {}", count(number), if number == 1 { "was" } else { "were" })
}

fn skipped_rows(core: &CoreView<'_>, action: BulkAction, ids: &[JobId]) -> Vec<Skipped> {
    let skip_reason = |id: &JobId| match core.engine.job_by_id(id) {
        None => job_gone(id).message,
        Some(job) => action.refusal(core, job).unwrap_or_else(|| "The job changed before the action ran.".to_owned()),
    };
    let first = ids.iter().take(SKIPPED_ROWS_MAX);
    first.map(|id| Skipped { id: id.to_string(), queue: String::new(), reason: skip_reason(id) }).collect()
}

fn partial_failure(action: BulkAction, changed: u64, error: &str) -> ActionResult {
    let message = format!("{} The action then stopped with an error: {error}", action.message(changed));
    ActionResult { ending: Some(Ending::of_items(changed, true, false)), ..refused(RefusalCode::NotPossible, message) }
}
