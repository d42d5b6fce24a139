//! Decides the statuses of related adds, by the table in docs/decisions.md.

use super::evidence::{Digest, Encounter, Identity, scripted_job};
use crate::add_log::AddEntry;
use hashbrown::HashMap;
use onceover_backend::status::{AddStatus, Cause, StatusReport};
use onceover_backend::trace::{Expiry, JobEventKind};
use onceover_backend::{JobState, RENEWAL_MIN_MS};
use onceover_engine::model::key::DecisionCode;

/// The statuses that a job can have, in order of precedence.
const JOB_STATUSES: [AddStatus; 4] = [AddStatus::Completed, AddStatus::Pending, AddStatus::Failed, AddStatus::Unknown];

/// A job or a deferred add. The smallest takes precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Work {
    pub(super) status: AddStatus,
    /// The number of its add.
    pub(super) creator: u64,
}

/// A [`StatusReport`] that names jobs by their adds.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Verdict {
    pub(super) status: AddStatus,
    pub(super) work: Option<Work>,
    pub(super) newer: Option<Work>,
    age: u64,
    replay: Option<u64>,
    cause: Option<Cause>,
    is_missing: bool,
}

impl Verdict {
    /// Returns the report without its jobs.
    pub(super) fn summary(&self) -> StatusReport {
        let Verdict { status, age, replay, cause, is_missing, .. } = *self;
        StatusReport { status, age, replay, cause, is_missing, ..StatusReport::default() }
    }
}

/// What the log may lack.
#[derive(Clone, Copy)]
pub(super) struct Coverage {
    /// A crash may have lost adds that followed those with a smaller number.
    pub(super) complete_from: u64,
    /// Whether no add was ever evicted, cleared or lost.
    pub(super) has_every_add: bool,
}

/// One add while its status is decided.
pub(super) struct Case<'a> {
    pub(super) entry: &'a AddEntry,
    identity: Identity,
    /// The index of the add that created the job which this one met.
    owner: Option<usize>,
    /// Whether the add was dropped for a running or completed job with an equal payload. `None` if that is unknown.
    is_repeated: Option<bool>,
    pub(super) verdict: Verdict,
}

impl<'a> Case<'a> {
    pub(super) fn new(entry: &'a AddEntry, identity: Identity) -> Case<'a> {
        let verdict = Verdict { age: identity.age, work: job_of(entry), ..Verdict::default() };
        Case { entry, identity, owner: None, is_repeated: Some(false), verdict }
    }

    /// Counts `work` as the add's job, unless it has one with at least the same precedence.
    fn consider(&mut self, work: Option<Work>) {
        if work.is_some_and(|work| self.verdict.work.is_none_or(|own| work.status < own.status)) {
            self.verdict.work = work;
        }
    }
}

fn job_of(entry: &AddEntry) -> Option<Work> {
    entry.job_status().map(|status| Work { status, creator: entry.seq })
}

/// Sets each verdict. `cases` must be in the log's order, and include all adds that share a key, a job ID or an original with one of them.
pub(super) fn decide(cases: &mut [Case<'_>], coverage: Coverage) {
    link_owners(cases);
    for index in 0..cases.len() {
        let owner = cases[index].owner.map(|owner| (cases[owner].entry, cases[owner].identity));
        let case = &mut cases[index];
        if let Some(encounter) = case.entry.encounter() {
            case.verdict.cause = Some(drop_cause(case.entry, &encounter, owner.map(|(entry, _)| entry)));
            meet_owner(case, &encounter, owner, coverage);
        } else if case.verdict.work.is_none() && case.verdict.cause.is_none() {
            explain_no_job(case, owner.map(|(entry, _)| entry));
        }
    }
    share_equal_jobs(cases);
    share_replays(cases);
    conclude(cases, coverage);
}

/// Finds the job that each add met, and marks the adds that a later one replaced.
fn link_owners(cases: &mut [Case<'_>]) {
    let mut creators: HashMap<Digest, usize> = HashMap::new();
    let mut deferred: HashMap<Option<Digest>, usize> = HashMap::new();
    for index in 0..cases.len() {
        let Case { entry, identity, .. } = cases[index];
        let Some(job) = identity.job else { continue };
        let mut replaced = entry.replaced_job().and_then(|job| creators.get(&job).copied());
        if entry.was_deferred() {
            // BullMQ keeps one deferred add for each key, and the engine one for each job.
            let slot = if entry.scripted().is_some() { identity.names[0] } else { identity.job };
            replaced = deferred.insert(slot, index).filter(|earlier| !cases[*earlier].entry.has_created_job());
        }
        if let Some(replaced) = replaced {
            cases[replaced].verdict.cause = Some(Cause::Replaced);
        }
        if entry.has_created_job() {
            creators.insert(entry.deferred_job().map_or(job, |id| scripted_job(entry, id)), index);
        } else {
            cases[index].owner = creators.get(&job).copied();
        }
    }
}

fn drop_cause(entry: &AddEntry, encounter: &Encounter, owner: Option<&AddEntry>) -> Cause {
    let has_ended = !encounter.owner_state.is_unfinished();
    match encounter.key_expiry {
        Some(Expiry::Never) if has_ended => Cause::StuckKey,
        Some(Expiry::At(expiry)) => {
            // Only renewals can keep a key for longer than one TTL after its job.
            let ttl = expiry.saturating_sub(entry.at().0).max(RENEWAL_MIN_MS);
            let is_renewal = matches!(entry.code(), Some(DecisionCode::Extended | DecisionCode::RejectedExtend));
            let finished_at = owner.and_then(|owner| owner.record.as_ref()?.finished_at);
            if is_renewal && finished_at.is_some_and(|at| entry.at().0 - at > ttl) {
                Cause::StuckKey
            } else {
                Cause::Throttled
            }
        }
        _ => Cause::Duplicate,
    }
}

/// Decides what the job for which an add was dropped has done for that add.
fn meet_owner(case: &mut Case<'_>, encounter: &Encounter, owner: Option<(&AddEntry, Identity)>, coverage: Coverage) {
    if encounter.differs {
        return;
    }
    let seq = case.entry.seq;
    match (encounter.owner_state, owner) {
        (JobState::Active | JobState::Completed, _) => case.is_repeated = Some(true),
        // No add has ever created the job that the key names.
        (JobState::Gone, None) if coverage.has_every_add => {}
        (JobState::Gone, None) => case.is_repeated = None,
        (JobState::Gone, Some((owner, identity))) => {
            case.is_repeated = match owner.job_status() {
                _ if identity.payload != case.identity.payload => Some(false),
                Some(AddStatus::Completed) if !owner.is_truncated() => Some(true),
                Some(AddStatus::Failed) | None => Some(false),
                Some(_) => None,
            };
        }
        (_, Some((owner, _))) if owner.runs_after(seq) => case.consider(job_of(owner)),
        (_, Some((owner, _))) if owner.seq >= coverage.complete_from => {}
        _ => case.consider(Some(Work { status: AddStatus::Unknown, creator: seq })),
    }
}

/// Handles an add that was neither dropped nor replaced, and has no job.
fn explain_no_job(case: &mut Case<'_>, owner: Option<&AddEntry>) {
    let entry = case.entry;
    let status = if entry.was_deferred() {
        deferral_status(entry, owner)
    } else {
        entry.code().is_none().then_some(AddStatus::Unknown)
    };
    match status {
        Some(status) => case.verdict.work = Some(Work { status, creator: entry.seq }),
        None if entry.has_created_job() || entry.was_deferred() => case.verdict.cause = Some(Cause::Removed),
        None if entry.code() == Some(DecisionCode::ExistingElsewhere) => case.verdict.cause = Some(Cause::Duplicate),
        None => case.verdict.cause = Some(Cause::Rejected),
    }
}

/// Returns `None` if the add no longer waits for its key's owner.
fn deferral_status(entry: &AddEntry, owner: Option<&AddEntry>) -> Option<AddStatus> {
    if entry.has_created_job() {
        return None;
    }
    let Some(owner) = owner.filter(|_| !entry.is_lost()) else { return Some(AddStatus::Unknown) };
    let is_bullmq = entry.scripted().is_some();
    match owner.job_status()? {
        // BullMQ stores the add beside the key. A release may or may not delete it, and a stalled job can leave it behind.
        AddStatus::Pending if is_bullmq && owner.has_event(JobEventKind::KeyReleased) => Some(AddStatus::Unknown),
        AddStatus::Failed | AddStatus::Unknown if is_bullmq => Some(AddStatus::Unknown),
        AddStatus::Pending if !owner.has_finished_since(entry.seq) => Some(AddStatus::Pending),
        _ => None,
    }
}

/// Gives each add the jobs with its key or ID and an equal payload that had not started when it arrived.
fn share_equal_jobs(cases: &mut [Case<'_>]) {
    // For each status, the job that stayed unstarted the longest, and the index of its add.
    type JobsByStatus = [Option<(u64, usize)>; JOB_STATUSES.len()];
    let mut jobs: HashMap<(Digest, Digest), JobsByStatus> = HashMap::new();
    for (index, Case { entry, identity, verdict, .. }) in cases.iter().enumerate() {
        let Some(work) = verdict.work.filter(|work| work.creator == entry.seq && !entry.has_edited_job()) else {
            continue;
        };
        let is_waiting = work.status == AddStatus::Pending && !entry.has_created_job();
        let until = if is_waiting { u64::MAX } else { entry.unstarted_until() };
        let status = if entry.is_truncated() { AddStatus::Unknown } else { work.status };
        let rank = JOB_STATUSES.partition_point(|other| *other < status);
        for name in identity.names() {
            let job = &mut jobs.entry((name, identity.payload)).or_default()[rank];
            *job = (*job).max(Some((until, index)));
        }
    }
    for index in 0..cases.len() {
        let Case { entry, identity, owner, .. } = cases[index];
        for equal in identity.names().filter_map(|name| jobs.get(&(name, identity.payload))) {
            for (status, job) in JOB_STATUSES.into_iter().zip(*equal) {
                // `meet_owner` knows more about the job that the add met.
                if let Some((_, other)) = job.filter(|(until, other)| *until >= entry.seq && Some(*other) != owner) {
                    let creator = cases[other].entry.seq;
                    cases[index].consider(Some(Work { status, creator }));
                }
            }
        }
    }
}

/// Gives each add the jobs of its replays, which can have another key or payload.
fn share_replays(cases: &mut [Case<'_>]) {
    let mut replays: HashMap<u64, (Option<Work>, Option<u64>)> = HashMap::new();
    for case in cases.iter_mut().rev() {
        let (work, mut replay) = replays.get(&case.identity.age).copied().unwrap_or_default();
        case.consider(work);
        if case.entry.original().is_some() && case.verdict.work.is_some_and(|work| work.status.supersedes()) {
            replay = replay.or(Some(case.entry.seq));
        }
        case.verdict.replay = replay;
        if case.identity.age != case.entry.seq {
            replays.insert(case.identity.age, (case.verdict.work, replay));
        }
    }
}

/// What the newer adds with one key or job ID have done.
#[derive(Clone, Copy, Default)]
struct Newer {
    work: Option<Work>,
    /// An earlier job whose payload a newer add has repeated.
    repeated: Option<Work>,
    may_have_run: bool,
}

fn conclude(cases: &mut [Case<'_>], coverage: Coverage) {
    let mut order: Vec<(u64, usize)> =
        cases.iter().enumerate().map(|(index, case)| (case.identity.age, index)).collect();
    order.sort_unstable();
    let mut by_name: HashMap<Digest, Newer> = HashMap::new();
    for same_age in order.chunk_by(|first, second| first.0 == second.0).rev() {
        for &(_, index) in same_age {
            let mut newer = Newer::default();
            for found in cases[index].identity.names().filter_map(|name| by_name.get(&name)) {
                newer.work = newer.work.or(found.work);
                newer.repeated = newer.repeated.or(found.repeated);
                newer.may_have_run |= found.may_have_run;
            }
            let owner = cases[index].owner.and_then(|owner| job_of(cases[owner].entry));
            set_status(&mut cases[index], owner, newer, coverage);
        }
        for &(_, index) in same_age {
            let Case { identity, verdict, is_repeated, owner, .. } = cases[index];
            // The repeated job counts even if a later job with the same payload has failed.
            let repeated = owner.filter(|_| is_repeated == Some(true)).and_then(|owner| job_of(cases[owner].entry));
            let status = verdict.work.map(|work| work.status);
            for name in identity.names() {
                let newer = by_name.entry(name).or_default();
                newer.repeated = repeated.filter(|work| work.status.supersedes()).or(newer.repeated);
                if verdict.status != AddStatus::Repeated && status.is_some_and(AddStatus::supersedes) {
                    newer.work = verdict.work;
                }
                newer.may_have_run |= status.map_or(is_repeated != Some(false), |status| status == AddStatus::Unknown);
            }
        }
    }
}

fn set_status(case: &mut Case<'_>, owner: Option<Work>, newer: Newer, coverage: Coverage) {
    let verdict = &mut case.verdict;
    // A lost add could have been a replay, or have had the same key.
    let precedes_gap = case.identity.age < coverage.complete_from;
    verdict.status = match (verdict.work.map(|work| work.status), case.is_repeated) {
        (Some(AddStatus::Completed), _) => AddStatus::Completed,
        (Some(AddStatus::Pending), _) if case.entry.job_status() == Some(AddStatus::Pending) => AddStatus::Pending,
        (Some(status), _) if case.entry.seq >= coverage.complete_from => status,
        _ if precedes_gap => AddStatus::Unknown,
        (_, Some(true)) => AddStatus::Repeated,
        (_, None) => AddStatus::Unknown,
        _ if newer.work.or(newer.repeated).is_some() => AddStatus::Superseded,
        _ if newer.may_have_run => AddStatus::Unknown,
        _ => AddStatus::NotRun,
    };
    // A stuck key may have dropped a change that the payload does not show.
    let was_blocked = verdict.cause == Some(Cause::StuckKey) && verdict.work.is_none() && !precedes_gap;
    let is_undone = was_blocked || matches!(verdict.status, AddStatus::NotRun | AddStatus::Failed);
    let repeated = newer.repeated.filter(|_| verdict.status == AddStatus::Superseded);
    verdict.newer = newer.work.or(repeated).filter(|work| Some(*work) != verdict.work);
    verdict.is_missing = is_undone && verdict.newer.is_none() && case.entry.is_recoverable();
    if verdict.status == AddStatus::Repeated {
        verdict.work = owner;
    }
}
