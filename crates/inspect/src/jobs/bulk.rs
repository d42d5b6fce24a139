//! Actions on many jobs: a preview, and the action itself. Jobs that do not allow it are left alone and listed with
//! the reason; nothing is undone because of them.

use crate::api::request::{JobsChosen, JobsQuery};
use crate::api::view::{Action, ActionResult, ApiError, ApiErrorCode, JobCounts, JobsPreview, RefusalCode, Skipped};
use crate::jobs::actions::gone;
use crate::jobs::allowed::{promote_refusal, remove_refusal, retry_refusal};
use crate::jobs::row::{self, Matching, Question};
use crate::query::attention::KeyInspector;
use crate::query::core_access::{Outcome, done, read_core, refused};
use crate::query::limits::{BULK_AT_ONCE, BULK_JOBS_MAX, SAMPLE_ROWS, SKIPPED_ROWS_MAX};
use crate::text::words::{count, plural};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;

/// The actions that many jobs can be asked for at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BulkAction {
    Retry,
    Remove,
    Promote,
}

/// The jobs that a request is about, parsed.
pub enum Chosen {
    Ids(Vec<String>),
    Matching(Box<Question>),
}

impl BulkAction {
    /// # Errors
    /// Not an action on many jobs.
    pub fn of(action: Action) -> Result<BulkAction, ApiError> {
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
            | Action::Obliterate => Err(bad("action: must be retry, remove or promote")),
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

    /// What was done, to how many jobs.
    pub fn sentence(self, jobs: u64) -> String {
        let jobs = plural(jobs, "job");
        match self {
            BulkAction::Retry => format!("Retried {jobs}."),
            BulkAction::Remove => format!("Removed {jobs}."),
            BulkAction::Promote => format!("Promoted {jobs}."),
        }
    }
}

/// Parses which jobs a request is about.
///
/// # Errors
/// Too many ids, or a filter with a mistake.
pub fn chosen(jobs: JobsChosen) -> Result<Chosen, ApiError> {
    match jobs {
        JobsChosen::Ids { ids } if ids.len() > BULK_JOBS_MAX => {
            Err(bad(&format!("jobs: at most {} per request", count(BULK_JOBS_MAX as u64))))
        }
        JobsChosen::Ids { ids } => Ok(Chosen::Ids(ids)),
        JobsChosen::Matching { queue, state, filter, exactly } => {
            let query = JobsQuery { queue, state, filter, exactly, after: None, limit: 0 };
            Ok(Chosen::Matching(Box::new(row::question(&query)?)))
        }
    }
}

/// The request makes no sense.
pub fn bad(message: &str) -> ApiError {
    ApiError { code: ApiErrorCode::BadRequest, message: message.to_owned() }
}

/// The ids of the chosen jobs, and whether more than [`BULK_JOBS_MAX`] match.
async fn resolve(broker: &BrokerHandle, chosen: Chosen) -> Result<(Vec<JobId>, bool), ApiError> {
    let question = match chosen {
        Chosen::Ids(ids) => return Ok((ids.iter().map(|id| JobId::parse(id)).collect(), false)),
        Chosen::Matching(question) => question,
    };
    let mut matching = Matching::new(*question, BULK_JOBS_MAX);
    while !matching.is_done() {
        matching = read_core(broker, move |core| matching.step(core)).await?;
    }
    let Matching { jobs, more, .. } = matching;
    let ids = read_core(broker, move |core| {
        let known = jobs.iter().filter_map(|key| core.engine.job_by_key(*key));
        known.map(|job| job.id.clone()).collect()
    });
    Ok((ids.await?, more))
}

/// What the action would do.
///
/// # Errors
/// The broker does not run.
pub async fn preview(broker: &BrokerHandle, action: Action, jobs: JobsChosen) -> Result<JobsPreview, ApiError> {
    let (action, jobs) = (BulkAction::of(action)?, chosen(jobs)?);
    let (ids, more) = resolve(broker, jobs).await?;
    read_core(broker, move |core| seen(core, action, &ids, more)).await
}

fn seen(core: &CoreView<'_>, action: BulkAction, ids: &[JobId], more: bool) -> JobsPreview {
    let known: Vec<&Job> = ids.iter().filter_map(|id| core.engine.job_by_id(id)).collect();
    let inspector = KeyInspector::new(core);
    JobsPreview {
        revision: core.revision,
        now: core.now.0,
        total: known.len() as u64,
        possible: known.iter().filter(|job| action.refusal(core, job).is_none()).count() as u64,
        counts: counts(core, &known),
        keys: known.iter().filter(|job| core.engine.holds_key(job)).count() as u64,
        sample: known.iter().take(SAMPLE_ROWS).map(|job| row::row(core, &inspector, job)).collect(),
        note: more
            .then(|| format!("Too many jobs match. This action applies to the first {}.", count(BULK_JOBS_MAX as u64))),
    }
}

fn counts(core: &CoreView<'_>, known: &[&Job]) -> JobCounts {
    let mut counts = JobCounts { all: known.len() as u64, ..JobCounts::default() };
    for job in known {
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

/// Carries out the action.
pub async fn act(broker: &BrokerHandle, action: Action, jobs: JobsChosen) -> Outcome {
    run(broker, BulkAction::of(action)?, chosen(jobs)?).await
}

async fn run(broker: &BrokerHandle, action: BulkAction, chosen: Chosen) -> Outcome {
    let (ids, _) = resolve(broker, chosen).await?;
    let mut changed = 0_u64;
    let mut refused_ids = Vec::new();
    for part in ids.chunks(BULK_AT_ONCE) {
        // All commands of a part are sent before the first answer is awaited, so that they share a commit.
        let acts: Vec<_> = part.iter().map(|id| broker.begin(action.command(id.clone()))).collect();
        for (id, act) in part.iter().zip(acts) {
            match act.await.reply {
                Ok(Reply::Rejected(_)) => refused_ids.push(id.clone()),
                Ok(_) => changed += 1,
                Err(error) => return Ok(partly(action, changed, &error.to_string())),
            }
        }
    }
    let left = refused_ids.len() as u64;
    let left_alone = read_core(broker, move |core| left_alone(core, action, &refused_ids)).await?;
    let message = match left {
        0 => action.sentence(changed),
        left => format!("{} {} skipped.", action.sentence(changed), were(left)),
    };
    let result = if changed == 0 && left > 0 { refused(RefusalCode::NotPossible, message) } else { done(message) };
    Ok(ActionResult { left_alone, ..result })
}

/// `3 were`.
pub fn were(number: u64) -> String {
    format!("{} {}", count(number), if number == 1 { "was" } else { "were" })
}

fn left_alone(core: &CoreView<'_>, action: BulkAction, ids: &[JobId]) -> Vec<Skipped> {
    let why = |id: &JobId| match core.engine.job_by_id(id) {
        None => gone(id).message,
        Some(job) => action.refusal(core, job).unwrap_or_else(|| "The job changed before the action ran.".to_owned()),
    };
    let first = ids.iter().take(SKIPPED_ROWS_MAX);
    first.map(|id| Skipped { id: id.to_string(), queue: String::new(), reason: why(id) }).collect()
}

fn partly(action: BulkAction, changed: u64, error: &str) -> ActionResult {
    let message = format!("{} The action then stopped with an error: {error}", action.sentence(changed));
    refused(RefusalCode::NotPossible, message)
}
