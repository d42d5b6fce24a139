//! Finds and saves the jobs that the engine deletes when the user fails a job or lowers a queue's dead letter limit.

use crate::core_backend::jobs::{describe, planned};
use crate::core_backend::{CoreRows, read};
use crate::query::core_access::{check_reply, read_core};
use onceover_actions::ui::RowSource;
use onceover_backend::saved::Saved;
use onceover_backend::{self as backend, Outcome};
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::DeferredLoss;
use onceover_engine::api::command::Command;
use onceover_engine::api::reply::Reply;
use onceover_engine::api::view::{JobOrder, JobsQuery, ScanAction};
use onceover_engine::model::job::Job;
use onceover_engine::model::job_state::JobState;
use onceover_views::api::view::ApiError;
use std::collections::{BTreeMap, HashSet};

/// How often the jobs are saved while other clients keep changing them. The command then runs anyway, with a warning.
const ATTEMPTS_MAX: usize = 5;

/// Returns a queue's dead letters, except for the newest `kept`.
pub fn excess_dead_letters(core: &CoreView<'_>, queue: &str, kept: usize) -> Vec<backend::Job> {
    let state = Some(JobState::Failed);
    let limit = core.engine.listed_len(Some(queue), state).saturating_sub(kept);
    let mut query = JobsQuery { queue: Some(queue.into()), state, after: None, limit };
    let mut jobs = Vec::new();
    loop {
        let page = core.engine.sorted_jobs_page(&query, JobOrder::Failed, true, &mut |_| ScanAction::Include);
        let found = page.jobs.iter().filter_map(|generation| core.engine.job_by_generation(*generation));
        jobs.extend(found.map(|job| describe(core, job)));
        query.limit -= page.jobs.len();
        query.after = page.next;
        if query.limit == 0 || query.after.is_none() {
            return jobs;
        }
    }
}

/// Why a failure deletes a job or a deferred add. Displays as a clause.
#[derive(Clone, Copy, strum::Display)]
pub enum Cause {
    #[strum(to_string = "it has `removeOnFail`")]
    RemoveOnFail,
    #[strum(to_string = "its queue has reached the dead letter limit")]
    DeadLetterLimit,
    #[strum(to_string = "the deferred add replaces it")]
    Replaced,
    #[strum(to_string = "it would be deduplicated or rejected")]
    NotAdded,
}

/// Returns the row that stands for a job's deferred add.
fn deferred_row(core: &CoreView<'_>, job: &Job) -> backend::Job {
    backend::Job { state: backend::JobState::Gone, version: job.work_version(core.now), ..describe(core, job) }
}

/// Returns the work that is deleted if this job fails, along with the ancestors that fail with it.
pub fn deleted_by_failure(core: &CoreView<'_>, job: &Job) -> Vec<(backend::Job, Cause)> {
    let mut deleted = Vec::new();
    let mut new_dead_letters: BTreeMap<&str, usize> = BTreeMap::new();
    for job in core.engine.failure_chain(job) {
        if job.spec.remove_on_fail {
            let mut row = describe(core, job);
            // A failure applies the deferred add.
            row.links.has_deferred_add = false;
            deleted.push((row, Cause::RemoveOnFail));
        } else {
            *new_dead_letters.entry(&*job.spec.queue).or_default() += 1;
        }
        for loss in core.engine.deferred_losses(core.now, job) {
            deleted.push(match loss {
                DeferredLoss::Add => (deferred_row(core, job), Cause::NotAdded),
                DeferredLoss::AddOf(owner) => (deferred_row(core, owner), Cause::Replaced),
                DeferredLoss::Job(replaced) => (describe(core, replaced), Cause::Replaced),
            });
        }
    }
    for (queue, added) in new_dead_letters {
        let limit = core.engine.dead_letter_limit(queue);
        let evicted = excess_dead_letters(core, queue, limit.saturating_sub(added));
        deleted.extend(evicted.into_iter().map(|row| (row, Cause::DeadLetterLimit)));
    }
    let mut versions = HashSet::new();
    deleted.retain(|(row, _)| versions.insert(row.version.clone()));
    deleted
}

/// Saves the jobs that `find` returns, and runs `command` if they are still the same. Returns its reply and the number of those jobs, or
/// the reason for a rejection.
pub async fn save_and_execute(
    rows: &CoreRows,
    command: Command,
    find: impl Fn(&CoreView<'_>) -> Vec<backend::Job> + Clone + Send + 'static,
) -> Result<Result<(Reply, usize), String>, ApiError> {
    let broker = &rows.broker;
    let mut attempt = 0;
    loop {
        attempt += 1;
        let mut jobs = read_core(broker, find.clone()).await?;
        let expected: HashSet<String> = jobs.iter().map(|job| job.version.clone()).collect();
        let saved = rows.backend().save_before_command(&mut jobs).await?;
        let (sender, counts) = std::sync::mpsc::channel();
        let find = find.clone();
        let condition = move |core: &CoreView<'_>| {
            let deleted = find(core);
            let unsaved = deleted.iter().filter(|job| !expected.contains(&job.version)).count();
            // The caller may have stopped waiting.
            let _ = sender.send((deleted.len(), unsaved));
            (unsaved == 0 && deleted.len() == expected.len()) || attempt >= ATTEMPTS_MAX
        };
        let reply = broker.execute_if(command.clone(), condition).await;
        let Some(reply) = reply.transpose() else {
            saved.discard();
            if attempt == ATTEMPTS_MAX {
                return Ok(Err("The broker could not check which jobs would be deleted.".to_owned()));
            }
            continue;
        };
        let (deleted, unsaved) = counts.try_recv().unwrap_or_default();
        let reply = check_reply(broker, reply)?;
        match &reply {
            Ok(Reply::Cleaned(changed)) if changed.is_empty() => saved.discard(),
            Ok(_) => {
                saved.record_unsaved(
                    unsaved,
                    "Other clients kept failing or changing jobs while the copies were saved.",
                );
                settle(broker, saved, jobs).await;
            }
            Err(_) => saved.discard(),
        }
        return Ok(reply.map(|reply| (reply, deleted)));
    }
}

/// Settles the copies of `jobs` after their command. A job that still exists may go in a later turn, so its copy is kept.
async fn settle(broker: &BrokerHandle, saved: Saved, jobs: Vec<backend::Job>) {
    let outcomes = read(broker, move |core| {
        let outcome = |job: &backend::Job| match planned(&job.version, false) {
            _ if job.state == backend::JobState::Gone => Outcome::Applied,
            Ok(job) if core.engine.job_by_generation(job.generation).is_none() => Outcome::Applied,
            _ => Outcome::Unknown(String::new()),
        };
        Vec::from_iter(jobs.iter().map(outcome))
    });
    if let Ok(outcomes) = outcomes.await {
        saved.settle(Ok(&outcomes[..]));
    }
}
