//! The decision tables of Onceover, BullMQ, bunqueue and Conveyor (docs/comparison.md, "Rules").
//!
//! The broker decides with `dedup.rs`, and a test checks that Onceover's table here says the same. `tests/rule_sets` checks
//! the tables of BullMQ and bunqueue against the real systems.

use crate::model::ids::{Generation, QueueId};
use crate::model::job::{Job, StoredState};
use crate::model::job_spec::DedupRequest;
use crate::model::job_state::JobState;
use crate::model::key::{DedupPolicy, DedupWindow, FreedBy, TtlWindow};
use crate::model::rule_set::OnDuplicate::{Create, Deduplicate, Extend, RejectAndExtend, Replace};
use crate::model::rule_set::{ByOwnerState, RuleSet, Rules};
use crate::rules::dedup::{self, DedupDecision, OwnerState};
use crate::rules::keys::OwnerEnd;
use crate::state::{Engine, EngineConfig};
use crate::time::Timestamp;

const ONCEOVER: Rules = Rules {
    has_hash: true,
    has_keep_last: true,
    has_reschedule: false,
    extend: Some(ByOwnerState { delayed: Extend, waiting: Extend, active: RejectAndExtend, finished: RejectAndExtend }),
    replace: Some(ByOwnerState { delayed: Replace, waiting: Replace, active: Create, finished: Create }),
    replace_keeps_ttl: false,
    window: DedupWindow::Ttl,
    ignores_zero_ttl: false,
    keeps_key_on_retry: true,
    promotes_on_pull: false,
    job_ids_per_queue: false,
    retains_job_ids: false,
    rejects_duplicate_job_id: false,
};

const BULLMQ: Rules = Rules {
    has_hash: false,
    has_keep_last: true,
    has_reschedule: true,
    extend: Some(ByOwnerState { delayed: Extend, waiting: Extend, active: Extend, finished: Extend }),
    replace: Some(ByOwnerState { delayed: Replace, waiting: Deduplicate, active: Deduplicate, finished: Deduplicate }),
    replace_keeps_ttl: true,
    window: DedupWindow::Ttl,
    ignores_zero_ttl: true,
    keeps_key_on_retry: true,
    promotes_on_pull: true,
    job_ids_per_queue: true,
    retains_job_ids: true,
    rejects_duplicate_job_id: false,
};

const BUNQUEUE: Rules = Rules {
    has_hash: false,
    has_keep_last: false,
    has_reschedule: false,
    extend: Some(ByOwnerState { delayed: Extend, waiting: Extend, active: RejectAndExtend, finished: Create }),
    replace: Some(ByOwnerState { delayed: Replace, waiting: Replace, active: Create, finished: Create }),
    replace_keeps_ttl: false,
    window: DedupWindow::UntilDone,
    ignores_zero_ttl: false,
    keeps_key_on_retry: false,
    promotes_on_pull: false,
    job_ids_per_queue: false,
    retains_job_ids: false,
    rejects_duplicate_job_id: false,
};

const CONVEYOR: Rules = Rules {
    has_hash: true,
    has_keep_last: false,
    has_reschedule: false,
    extend: None,
    replace: None,
    replace_keeps_ttl: false,
    window: DedupWindow::UntilDone,
    ignores_zero_ttl: false,
    keeps_key_on_retry: true,
    promotes_on_pull: false,
    job_ids_per_queue: true,
    retains_job_ids: true,
    rejects_duplicate_job_id: true,
};

impl RuleSet {
    /// Returns the system's decision table.
    pub fn rules(self) -> &'static Rules {
        match self {
            RuleSet::Onceover => &ONCEOVER,
            RuleSet::BullMq => &BULLMQ,
            RuleSet::Bunqueue => &BUNQUEUE,
            RuleSet::Conveyor => &CONVEYOR,
        }
    }

    /// Decides an add whose key is held by a job in `state`, which is `None` if the job was removed. `is_awaited` means that an unfinished
    /// job depends on that owner.
    pub fn decide(
        self,
        state: Option<JobState>,
        policy: DedupPolicy,
        is_awaited: bool,
        now: Timestamp,
    ) -> DedupDecision {
        let owner = match state {
            Some(JobState::Active) => OwnerState::Active,
            Some(JobState::Completed | JobState::Failed) | None => OwnerState::Finished,
            Some(_) => OwnerState::Pending,
        };
        let own = dedup::decide(Some(owner), policy, is_awaited, now);
        // BullMQ does not check for dependents.
        if own == DedupDecision::RejectDependents && self != RuleSet::BullMq {
            return own;
        }
        self.rules().decide(state, policy, now).unwrap_or(own)
    }

    /// Returns the configuration of an engine that follows this rule set.
    ///
    /// The engine has one namespace of job IDs and never rejects a duplicate ID, so the caller must apply
    /// [`Rules::job_ids_per_queue`], [`Rules::rejects_duplicate_job_id`] and [`Rules::ignores_zero_ttl`] to its adds.
    pub fn engine_config(self) -> EngineConfig {
        EngineConfig { rule_set: self, dedup_window: self.rules().window, ..EngineConfig::default() }
    }
}

impl Rules {
    /// Decides an add whose key is held by a job in `state`, which is `None` if the job was removed. Returns `None` where all
    /// systems agree with `dedup::decide`.
    pub(crate) fn decide(&self, state: Option<JobState>, policy: DedupPolicy, now: Timestamp) -> Option<DedupDecision> {
        let (row, until) = match policy {
            DedupPolicy::Extend { ttl } => (self.extend?, now.plus(ttl)),
            DedupPolicy::Replace => (self.replace?, now),
            DedupPolicy::KeepLast { replace: true } if state != Some(JobState::Active) => (self.replace?, now),
            DedupPolicy::Default | DedupPolicy::KeepLast { .. } => return None,
        };
        let cell = match state {
            Some(JobState::Delayed) => row.delayed,
            Some(JobState::Waiting | JobState::Prioritized | JobState::WaitingChildren) => row.waiting,
            Some(JobState::Active) => row.active,
            Some(JobState::Completed | JobState::Failed) | None => row.finished,
        };
        Some(match cell {
            Deduplicate => DedupDecision::ReturnOwner,
            Extend => DedupDecision::ExtendOwner { until },
            RejectAndExtend => DedupDecision::RejectAndExtend { until },
            Replace => DedupDecision::ReplaceOwner,
            Create if state == Some(JobState::Active) => DedupDecision::TransferFromActive,
            Create => DedupDecision::TransferFromFinished,
        })
    }
}

impl Engine {
    /// Returns the rules of the imitated system, or `None` if the engine follows its own.
    #[inline(always)]
    pub(crate) fn imitated_rules(&self) -> Option<&'static Rules> {
        match self.config.rule_set {
            RuleSet::Onceover => None,
            other => Some(other.rules()),
        }
    }

    /// Returns a job's state as the imitated system would report it.
    pub fn reported_state(&self, job: &Job, now: Timestamp) -> JobState {
        match self.imitated_rules() {
            Some(rules) if rules.promotes_on_pull && self.awaits_promotion(job) => JobState::Delayed,
            _ => job.state_name(now),
        }
    }

    /// Returns whether no worker has requested a job from the queue since the job's delay or backoff elapsed.
    fn awaits_promotion(&self, job: &Job) -> bool {
        let polled_at = self.queues.get(job.queue).polled_at;
        job.state == StoredState::Queued && job.run_at > job.created_at && polled_at.is_none_or(|at| at < job.run_at)
    }

    /// Moves the delayed jobs that are due behind all waiting jobs, as BullMQ does when a worker requests a job.
    ///
    /// The engine orders jobs by priority and then by due time, so each job gets a lower priority than those before it.
    pub(crate) fn promote_on_pull(&mut self, queue: QueueId, now: Timestamp) {
        let ready = self.queues.get(queue).ready.iter().map(|generation| self.job(generation));
        let mut arrivals: Vec<_> = ready
            .filter(|job| job.priority == 0 || self.awaits_promotion(job))
            .map(|job| (self.awaits_promotion(job), job.run_at, job.generation))
            .collect();
        arrivals.sort_unstable();
        for (_, _, generation) in arrivals {
            let position = i32::try_from(self.next_number()).unwrap_or(i32::MAX);
            self.leave(generation);
            self.job_mut(generation).priority = -position;
            self.enter(generation, now);
        }
        self.queues.get_mut(queue).polled_at = Some(now);
    }

    /// Returns the TTL that the job replacing `owner` inherits, if the imitated system does not start a new one.
    pub(crate) fn inherited_window(&self, owner: Generation, request: &DedupRequest) -> Option<TtlWindow> {
        let inherits = self.imitated_rules()?.replace_keeps_ttl && request.ttl.is_some() && !request.extend;
        self.owned_key(self.job(owner)).filter(|_| inherits).map(|entry| entry.window)
    }

    /// Releases the key of a job that will be retried, if the imitated system does so.
    pub(crate) fn release_key_on_retry(&mut self, job: Generation, by: FreedBy, now: Timestamp) {
        if self.imitated_rules().is_some_and(|rules| !rules.keeps_key_on_retry) {
            self.release_key_of(job, OwnerEnd::Removed, by, now);
        }
    }
}
