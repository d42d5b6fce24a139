//! What a change to a job does to other work, and which of the selected jobs a plan therefore includes.

use crate::{JobAction, JobChange, JobLinks, Refusal};
use std::collections::{HashMap, HashSet};
use std::mem::discriminant;

/// An effect of a change that goes beyond the job itself. Displays as a sentence.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display)]
pub enum Consequence {
    /// A removal also deletes the add that is deferred until the job finishes.
    #[strum(to_string = "Removing the job also deletes a deferred add, which has a newer payload and has not run.")]
    DeletesDeferredAdd,
    /// A removal leaves another job waiting for this one.
    #[strum(to_string = "Removing the job leaves the job that depends on it waiting forever.")]
    LeavesParentWaiting,
    /// A removal leaves the jobs that this one waits for. Only a plan finds this, because it depends on the other targets.
    #[strum(
        to_string = "The job's unfinished children and dependencies are not removed with it, and stay in their queues."
    )]
    LeavesDependencies,
    /// The search for the jobs that wait for this one was incomplete.
    #[strum(
        to_string = "Cannot check all dependencies, because the server's waiting parents are too many or change too fast. Any job with a removed job in its `dependsOn` will wait forever."
    )]
    UncheckedDependents,
    /// A cleanup deletes a completed child's result, which bunqueue stores with the child.
    #[strum(
        to_string = "The job's parent, job `{parent}`, has failed or been retried, and its next run can lack this job's result. To avoid that, clean after the parent has completed."
    )]
    DeletesResult { parent: String },
    /// A cleanup makes bunqueue on PostgreSQL forget that a dependency has completed.
    #[strum(
        to_string = "Failed job `{dependent}` depends on the job, and after a later retry would wait forever, or run without its result. To avoid that, retry it before you clean."
    )]
    BlocksRetry { dependent: String },
    /// The search for such failed jobs was incomplete. `reason` is a complete sentence.
    #[strum(
        to_string = "Cannot check whether a failed or retried job depends on the job. {reason} Its next run could lack this job's result, or never start."
    )]
    UncheckedFailedJobs { reason: String },
    /// A removal ends the series that this job would continue.
    #[strum(to_string = "The job is the next run of a repeating job, so removing it stops all later runs.")]
    EndsSeries,
    /// A retry queues the job beside another one with the same key.
    #[strum(to_string = "Job `{other_job}` has the same key, `{key}`, so the work would run twice.")]
    RunsTwice { key: String, other_job: String },
    /// The search for such a job was incomplete. `reason` is a complete sentence.
    #[strum(
        to_string = "Cannot check whether another unfinished job has the key `{key}`, so the work may run twice. {reason}"
    )]
    MayRunTwice { key: String, reason: String },
    /// The search for a deferred add with the job's custom ID was incomplete. `reason` is a complete sentence.
    #[strum(
        to_string = "Cannot check whether a deferred add has the same job ID. {reason} If your program uses `keepLastIfActive` with that ID, one of the two payloads can be lost."
    )]
    UncheckedId { reason: String },
    /// A retry lets a waiting ancestor run beside another job with the ancestor's key.
    #[strum(
        to_string = "The retry lets its parent, job `{parent}`, run. Job `{other_job}` has the same key, `{key}`, so the work would run twice."
    )]
    ParentRunsTwice { parent: String, key: String, other_job: String },
    /// A retry takes the key from a finished job whose TTL has not expired.
    #[strum(
        to_string = "Job `{other_job}` has finished and still holds the key `{key}`. The retry takes the key and ends that TTL, so the work may run again."
    )]
    EndsTtl { key: String, other_job: String },
    /// A retry runs the job although one of its children or dependencies has failed.
    #[strum(
        to_string = "A child of the job has failed, so the job would run without that child's result. Retry the child first, if it still exists."
    )]
    RunsWithoutChild,
    /// The server does not say whether a removed child had completed.
    #[strum(
        to_string = "The job failed before it started, and a child no longer exists, so the job may run without that child's result."
    )]
    MayRunWithoutChild,
    /// A bunqueue server queues a retried job at once.
    #[strum(
        to_string = "The job's child or dependency `{dependency}` has not completed, and a bunqueue server can run a retried job without waiting for it. Retry this job after that one has completed."
    )]
    DoesNotWait { dependency: String },
    /// A bunqueue server deletes a child's result with the child.
    #[strum(to_string = "A child of the job no longer exists, so the job would run without that child's result.")]
    LacksResult,
    /// bunqueue on PostgreSQL checks a retried job's dependencies again.
    #[strum(
        to_string = "A child or dependency of the job no longer exists, so the job may wait for it forever, or run without its result. If it keeps waiting, remove it and add a new job with its payload."
    )]
    MayWaitForever,
    /// A retry of a completed child takes its result away from an unfinished parent.
    #[strum(to_string = "The job's parent has not finished, and loses this job's result until it completes again.")]
    WithdrawsResult,
    /// A retry makes the job a dependency of a parent that has stopped waiting for its children.
    #[strum(
        to_string = "The job's parent no longer waits for it, or can start without it. After the retry, the parent fails if it finishes before this job does."
    )]
    MayFailParent,
    /// A retry does not save a parent that `failParentOnFailure` has marked to fail.
    #[strum(
        to_string = "The job's parent is already marked to fail, and the retry does not undo that. Once the parent has failed, retry it too, unless `removeOnFail` has deleted it."
    )]
    ParentStillFails,
    /// The search for a sibling that can start the parent early was incomplete.
    #[strum(
        to_string = "Cannot check all of the job's siblings. If one with `continueParentOnFailure` starts the parent early, the parent fails if it finishes before this job does."
    )]
    UncheckedSiblings,
    /// A promoted job keeps a key whose adds rely on `replace`.
    #[strum(
        to_string = "The job keeps its key, and only a delayed job can be replaced. Adds with `replace` are discarded until the key is free."
    )]
    EndsReplacing,
    /// A promoted job has children that it has not waited for.
    #[strum(to_string = "The job has unfinished children, and fails if it finishes before they do.")]
    RunsBeforeChildren,
    /// A retry or replay repeats a failed job whose handler kept running after a stall.
    #[strum(
        to_string = "The job stalled before it failed, so its handler may have succeeded. Running it again may repeat that work."
    )]
    MayHaveSucceeded,
    /// A retry puts a bunqueue job back under its `ttl`, which does not apply to a finished job.
    #[strum(
        to_string = "The job's `ttl` counts from its add, and a retry does not restart it. Unless a worker starts the job in time, the server deletes it without a copy. To start a new `ttl`, replay the job instead."
    )]
    MayExpire,
    /// A requeue cannot stop a worker that is still alive.
    #[strum(
        to_string = "Cannot tell whether the job's worker has gone. If it is still running, the job runs twice, and that worker's result is rejected."
    )]
    MayStillRun,
}

impl Consequence {
    pub fn is_same_kind(&self, other: &Consequence) -> bool {
        discriminant(self) == discriminant(other)
    }

    /// Returns whether this is [`Consequence::RunsTwice`].
    pub fn is_second_run(&self) -> bool {
        matches!(self, Consequence::RunsTwice { .. })
    }

    /// Returns whether the change harms other jobs, so that a selection by state or filter skips it.
    fn affects_other_work(&self) -> bool {
        // Unchecked dependents concern every job on a server, so skipping those jobs would block all cleanups.
        !matches!(
            self,
            Consequence::BlocksRetry { .. }
                | Consequence::DeletesResult { .. }
                | Consequence::EndsReplacing
                | Consequence::LacksResult
                | Consequence::LeavesDependencies
                | Consequence::MayHaveSucceeded
                | Consequence::MayExpire
                | Consequence::ParentStillFails
                | Consequence::UncheckedDependents
                | Consequence::UncheckedFailedJobs { .. }
                | Consequence::UncheckedId { .. }
        )
    }

    /// Explains why a job that gained this consequence after the preview was skipped.
    pub fn skip_reason(&self) -> String {
        format!("The effect on other work changed after the preview. {self}")
    }
}

impl JobAction {
    /// Returns the consequences of the action on a job with these links.
    pub fn consequences(self, links: &JobLinks) -> Vec<Consequence> {
        let is_retry = self == JobAction::Change(JobChange::Retry);
        let applies = |consequence: &&Consequence| match consequence {
            Consequence::MayStillRun => self == JobAction::Change(JobChange::Requeue),
            Consequence::DeletesDeferredAdd
            | Consequence::LeavesParentWaiting
            | Consequence::LeavesDependencies
            | Consequence::UncheckedDependents
            | Consequence::DeletesResult { .. }
            | Consequence::BlocksRetry { .. }
            | Consequence::UncheckedFailedJobs { .. }
            | Consequence::EndsSeries => self.is_removal(),
            Consequence::RunsTwice { .. }
            | Consequence::MayRunTwice { .. }
            | Consequence::EndsTtl { .. }
            | Consequence::RunsWithoutChild
            | Consequence::MayRunWithoutChild
            | Consequence::DoesNotWait { .. }
            | Consequence::LacksResult
            | Consequence::MayWaitForever
            | Consequence::ParentRunsTwice { .. }
            | Consequence::MayFailParent
            | Consequence::ParentStillFails
            | Consequence::UncheckedSiblings
            | Consequence::UncheckedId { .. }
            | Consequence::MayHaveSucceeded
            | Consequence::MayExpire
            | Consequence::WithdrawsResult => is_retry,
            Consequence::EndsReplacing | Consequence::RunsBeforeChildren => {
                self == JobAction::Change(JobChange::Promote)
            }
        };
        let without_child = (is_retry && !links.failed_children.is_empty()).then_some(Consequence::RunsWithoutChild);
        links.consequences.iter().filter(applies).cloned().chain(without_child).collect()
    }
}

/// How the user chose the jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Selection {
    /// Individually. The plan includes jobs whose change has consequences.
    Named,
    /// By a state or a filter. The plan skips jobs whose change has consequences.
    Matching,
}

impl Selection {
    /// Returns why a job with these consequences is skipped.
    pub(crate) fn refusal(self, consequences: &[Consequence]) -> Option<Refusal> {
        match self {
            Selection::Named => None,
            Selection::Matching => {
                consequences.iter().find(|found| found.affects_other_work()).cloned().map(Refusal::NotNamed)
            }
        }
    }
}

/// A selected job. `T` is whatever the caller needs in order to change it.
pub struct Candidate<T> {
    pub job: T,
    pub queue: String,
    pub id: String,
    pub key: Option<String>,
    pub links: JobLinks,
    pub refusal: Option<Refusal>,
}

/// A job that a plan changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target<T> {
    pub job: T,
    /// The consequences that the preview names. A job that has gained another one since then is skipped.
    pub consequences: Vec<Consequence>,
    /// All targets of a lower level are changed first. A parent is retried after its children, and removed before them.
    pub level: u32,
}

/// The selected jobs, divided into those that will be changed, in order, and those that will be skipped.
#[derive(Debug)]
pub struct Targets<T> {
    pub targets: Vec<Target<T>>,
    pub skipped: Vec<(T, Refusal)>,
}

impl<T> Targets<T> {
    /// Decides which of the candidates the action changes, and in which order.
    pub fn select(action: JobAction, selection: Selection, candidates: Vec<Candidate<T>>) -> Targets<T> {
        let is_retry = action == JobAction::Change(JobChange::Retry);
        let mut selected = Targets { targets: Vec::new(), skipped: Vec::new() };
        let (mut planned, mut planned_keys) = (HashSet::new(), HashMap::new());
        let (mut remaining, mut level) = (candidates, 0);
        while !remaining.is_empty() {
            let name = |job: &Candidate<T>| (job.queue.clone(), job.id.clone());
            let undecided: HashSet<_> = remaining.iter().filter(|_| is_retry).map(name).collect();
            let is_ready =
                |job: &Candidate<T>| !job.links.failed_children.iter().any(|child| undecided.contains(child));
            // Jobs that depend on each other are decided together.
            let is_cycle = !remaining.iter().any(is_ready);
            let ready;
            (ready, remaining) = remaining.into_iter().partition::<Vec<_>, _>(|job| is_cycle || is_ready(job));
            for Candidate { job, queue, id, key, mut links, refusal } in ready {
                links.failed_children.retain(|child| !planned.contains(child));
                let mut consequences = action.consequences(&links);
                let key = key.filter(|_| is_retry).map(|key| (queue.clone(), key));
                let has_twin = consequences.iter().any(Consequence::is_second_run);
                if let Some(((_, key), other)) = key.as_ref().and_then(|key| planned_keys.get_key_value(key))
                    && !has_twin
                {
                    consequences
                        .push(Consequence::RunsTwice { key: String::clone(key), other_job: String::clone(other) });
                }
                if let Some(refusal) = refusal.or_else(|| selection.refusal(&consequences)) {
                    selected.skipped.push((job, refusal));
                    continue;
                }
                if is_retry {
                    planned_keys.extend(key.map(|key| (key, id.clone())));
                    planned.insert((queue, id));
                }
                selected.targets.push(Target { job, consequences, level });
            }
            level += 1;
        }
        selected
    }
}

#[cfg(test)]
#[path = "consequence_tests.rs"]
mod consequence_tests;
