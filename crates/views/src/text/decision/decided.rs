//! The facts from which a decision is described, in the same form for every library.

use crate::text::key::millis;
use crate::text::words::backend_state;
use onceover_backend::trace::Expiry;
use onceover_backend::{Add, JobState, Key};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Millis;

/// A fact that the server did not record is `None`.
#[derive(Default)]
pub(super) struct Decided<'a> {
    pub code: DecisionCode,
    /// The job that was created or returned. `None` in a prediction of a new job.
    pub job: Option<JobId>,
    /// The job that had the key or ID.
    pub owner: Option<JobId>,
    pub owner_state: Option<JobState>,
    pub owner_attempts: Option<u32>,
    pub key: Option<&'a str>,
    pub custom_id: Option<String>,
    /// The TTL that the add requested.
    pub ttl: Option<Millis>,
    /// The TTL that the key had left before the add.
    pub ttl_left: Option<Millis>,
    pub is_stuck: bool,
    pub schedule: Option<&'a str>,
    /// Set if the broker's engine decided the add.
    pub record: Option<&'a AddRecord>,
}

impl<'a> Decided<'a> {
    pub fn by_engine(record: &'a AddRecord) -> Decided<'a> {
        let owner = record.decision.owner.as_ref();
        let expires_at = record.key_before.as_ref().and_then(|key| key.window.end());
        Decided {
            code: record.decision.code,
            job: record.decision.job.clone(),
            owner: owner.map(|owner| owner.id.clone()),
            owner_state: owner.map(|owner| backend_state(owner.state)),
            owner_attempts: owner.map(|owner| owner.attempts),
            key: record.add.dedup_key.as_deref(),
            custom_id: record.add.custom_id.as_ref().map(ToString::to_string),
            ttl: record.add.spec.dedup.ttl,
            ttl_left: expires_at.map(|end| end.since(record.at)),
            record: Some(record),
            ..Decided::default()
        }
    }

    pub fn reported(add: &'a Add, code: DecisionCode) -> Decided<'a> {
        let id = |id: &Option<String>| id.as_deref().map(|id| JobId::Text(id.into()));
        let ttl_left = match add.trace.key_before {
            Some(Expiry::At(end)) => Some(Millis(end.saturating_sub(add.at))),
            Some(Expiry::Never) | None => None,
        };
        Decided {
            code,
            job: id(&add.job),
            owner: id(if code == DecisionCode::Replaced { &add.replaced_job } else { &add.job }),
            owner_state: add.existing_state,
            key: add.key.as_deref(),
            custom_id: add.job.clone(),
            ttl_left,
            schedule: add.schedule.as_deref(),
            ..Decided::default()
        }
    }

    /// Replaces the key's state at the time of the add with its current one.
    pub fn with_held_key(self, held: &Key) -> Decided<'a> {
        Decided {
            owner_state: Some(held.owner.as_ref().map_or(JobState::Gone, |owner| owner.state)),
            ttl_left: held.ttl_ms.map(millis),
            is_stuck: held.is_stuck(),
            ..self
        }
    }
}
