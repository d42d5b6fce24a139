//! Reduces a logged add of any library to the facts on which statuses depend.

use crate::add_log::add_trace::{is_dropped, owner_state};
use crate::add_log::{AddEntry, AddSource, LoggedAdd};
use onceover_backend::JobState;
use onceover_backend::exact_json::parse_unrounded;
use onceover_backend::record::RunOutcome;
use onceover_backend::status::AddStatus;
use onceover_backend::trace::{Expiry, JobEventKind};
use onceover_engine::model::key::{DecisionCode, Outcome};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::num::NonZeroU64;

/// Longer JSON is compared as text, because parsing it would hold up clients.
const PARSED_BYTES_MAX: usize = 4 * 1024;

/// Stands for a key, a job or a payload.
pub(super) type Digest = NonZeroU64;

fn digest(value: impl Hash) -> Digest {
    Digest::new(BuildHasherDefault::<DefaultHasher>::default().hash_one(value)).unwrap_or(Digest::MIN)
}

/// The facts that never change.
#[derive(Clone, Copy, Debug)]
pub(super) struct Identity {
    /// The key or else the schedule, and the custom job ID.
    pub(super) names: [Option<Digest>; 2],
    /// For a payload that was too large to keep, this covers only its size.
    pub(super) payload: Digest,
    /// The job that was created or returned.
    pub(super) job: Option<Digest>,
    /// The add's number, or for a replay the age of its original.
    pub(super) age: u64,
}

impl Identity {
    pub(super) fn of(entry: &AddEntry) -> Identity {
        let queue = entry.queue();
        let schedule = entry.tick_of().map(|(_, schedule, _)| digest(("schedule", queue, schedule)));
        let key = entry.key().map(|key| digest(("key", queue, key)));
        let id = entry.custom_id().map(|id| digest(("id", queue, id)));
        let names = [key.or(schedule), id];
        if names == [None, None] {
            return Identity { names, payload: Digest::MIN, job: None, age: entry.seq };
        }
        // Each run of a schedule is work of its own.
        let payload = if schedule.is_some() { digest(entry.seq) } else { payload_digest(entry) };
        let job = match &entry.add {
            LoggedAdd::Decided(record) => record.decision.generation.map(|job| digest(job.0)),
            LoggedAdd::Scripted(add) => add.job.as_deref().map(|id| scripted_job(entry, id)),
            LoggedAdd::Invalid(_) => None,
        };
        Identity { names, payload, job, age: entry.seq }
    }

    pub(super) fn names(self) -> impl Iterator<Item = Digest> {
        self.names.into_iter().flatten()
    }
}

pub(super) fn scripted_job(entry: &AddEntry, id: &str) -> Digest {
    digest((entry.queue(), id))
}

pub(super) fn payload_digest(entry: &AddEntry) -> Digest {
    match &entry.add {
        _ if entry.is_truncated() => digest(("size", entry.data_bytes)),
        LoggedAdd::Decided(record) => digest(record.add.data.as_deref().map(onceover_wire::fingerprint)),
        LoggedAdd::Scripted(add) => {
            let text = add.data.as_ref().map_or("", |data| data.known_text());
            let parsed = if text.len() <= PARSED_BYTES_MAX { parse_unrounded(text) } else { None };
            parsed.map_or_else(|| digest(text), digest)
        }
        LoggedAdd::Invalid(_) => digest(entry.seq),
    }
}

/// What a dropped add found.
pub(super) struct Encounter {
    pub(super) owner_state: JobState,
    /// False also if the owner's payload was not available.
    pub(super) differs: bool,
    /// `None` if a job ID dropped the add.
    pub(super) key_expiry: Option<Expiry>,
}

impl AddEntry {
    pub(super) fn original(&self) -> Option<u64> {
        let original = match &self.add {
            LoggedAdd::Decided(record) => record.replay_of,
            LoggedAdd::Scripted(add) => add.replay_of.filter(|_| add.batch.is_none() || add.replays_flow_job),
            LoggedAdd::Invalid(_) => None,
        };
        original.filter(|original| *original < self.seq)
    }

    pub(super) fn was_deferred(&self) -> bool {
        matches!(self.code(), Some(DecisionCode::NextHeld | DecisionCode::NextUpdated))
    }

    /// Returns whether this is a deferred bunqueue add that the broker has sent again.
    #[must_use]
    pub fn ends_deferral(&self) -> bool {
        if !matches!(self.source, AddSource::Broker) {
            return false;
        }
        let Some(record) = self.decided() else { return false };
        // Formats before 21 do not record this. The broker's only other adds come from schedules and `repeat`.
        let recurs = record.add.spec.rare.as_ref().is_some_and(|rare| rare.schedule.is_some() || rare.repeat.is_some());
        record.decision.deferred_behind.is_some() || (record.add.spec.dedup.keep_last && !recurs)
    }

    /// Returns false if a replay could be wrong although the work never ran. A producer sees a rejection, and may have sent the add
    /// again, which only a key or ID would show.
    pub(super) fn is_recoverable(&self) -> bool {
        let is_rejected = self.code().is_none_or(|code| code.outcome() == Outcome::Rejected);
        self.code() != Some(DecisionCode::RejectedInvalid)
            && self.tick_of().is_none()
            && (self.has_identity() || !is_rejected)
    }

    pub(super) fn encounter(&self) -> Option<Encounter> {
        let code = self.code().filter(|code| is_dropped(*code))?;
        let (owner_state, differs, key_expiry) = match &self.add {
            LoggedAdd::Decided(record) => (
                record.decision.owner.as_ref().map(owner_state),
                record.decision.facts.data_differs,
                record.key_after.as_ref().map(|key| key.window.end().map_or(Expiry::Never, |end| Expiry::At(end.0))),
            ),
            LoggedAdd::Scripted(add) => (add.existing_state, add.existing_data.is_some(), add.key_after),
            LoggedAdd::Invalid(_) => return None,
        };
        let key_expiry = key_expiry.filter(|_| code != DecisionCode::ExistingJobId);
        Some(Encounter { owner_state: owner_state.unwrap_or(JobState::Gone), differs, key_expiry })
    }

    pub(super) fn replaced_job(&self) -> Option<Digest> {
        match &self.add {
            LoggedAdd::Decided(record) if record.decision.code == DecisionCode::Replaced => {
                record.decision.owner.as_ref().map(|owner| digest(owner.generation.0))
            }
            LoggedAdd::Scripted(add) => add.replaced_job.as_deref().map(|id| scripted_job(self, id)),
            _ => None,
        }
    }

    /// Returns the status of the job that the add created, or `None` if there is none or it was removed before it had started.
    pub(super) fn job_status(&self) -> Option<AddStatus> {
        if !self.has_created_job() {
            return None;
        }
        let Some(record) = &self.record else { return Some(AddStatus::Pending) };
        Some(match record.state {
            JobState::Completed => AddStatus::Completed,
            _ if record.is_lost => AddStatus::Unknown,
            JobState::Failed => AddStatus::Failed,
            _ if record.removed_at.is_none() => AddStatus::Pending,
            _ if record.runs.last()?.outcome == RunOutcome::Failed => AddStatus::Failed,
            // The worker may have finished the work after the removal.
            _ => AddStatus::Unknown,
        })
    }

    /// Returns the highest number of an add that arrived before this one's job first started.
    pub(super) fn unstarted_until(&self) -> u64 {
        let mut events = self.job.iter().flat_map(|job| &job.events);
        match events
            .find(|event| matches!(event.kind, JobEventKind::Started | JobEventKind::Completed | JobEventKind::Failed))
        {
            Some(event) => event.after.max(self.seq),
            None if self.job_status() == Some(AddStatus::Pending) => u64::MAX,
            None => self.seq,
        }
    }

    /// Returns whether this add's job has started or finished since the add `seq` arrived, or has yet to.
    pub(super) fn runs_after(&self, seq: u64) -> bool {
        let mut events = self.job.iter().flat_map(|job| &job.events);
        self.job_status() == Some(AddStatus::Pending)
            || events.any(|event| {
                event.after >= seq
                    && matches!(event.kind, JobEventKind::Started | JobEventKind::Completed | JobEventKind::Failed)
            })
    }

    pub(super) fn has_finished_since(&self, seq: u64) -> bool {
        let mut events = self.job.iter().flat_map(|job| &job.events);
        events.any(|event| event.after >= seq && matches!(event.kind, JobEventKind::Completed | JobEventKind::Failed))
    }

    pub(super) fn has_edited_job(&self) -> bool {
        self.job.as_ref().is_some_and(|job| job.is_edited)
    }
}
