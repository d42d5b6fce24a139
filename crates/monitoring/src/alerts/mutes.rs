//! The muted queues and causes of one server.

use crate::alerts::kinds::AlertKindExt;
use crate::alerts::monitor::Problem;
use crate::alerts::notifications::AlertCauseExt;
use onceover_broker::alert_store::{Mute, MuteScope};
use onceover_engine::time::Millis;
use onceover_explain::api::view::{AlertCause, ApiError, ApiErrorCode};
use onceover_explain::text::words::{code, count, exact_duration};
use std::collections::{BTreeMap, BTreeSet};

const MUTED_QUEUES_MAX: usize = 1_000;
const QUEUE_NAME_BYTES_MAX: usize = 1_024;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Mutes {
    /// When each mute ends, if ever.
    pub queues: BTreeMap<String, Option<i64>>,
    pub causes: BTreeSet<AlertCause>,
}

impl Mutes {
    pub fn from_stored(stored: Vec<Mute>) -> Mutes {
        let (queues, causes): (Vec<_>, Vec<_>) = stored.into_iter().partition(|mute| mute.scope == MuteScope::Queue);
        Mutes {
            queues: queues.into_iter().map(|mute| (mute.name, mute.until)).collect(),
            causes: causes.iter().filter_map(|mute| mute.name.parse().ok()).collect(),
        }
    }

    pub fn expire(&mut self, now: i64) {
        self.queues.retain(|_, until| until.is_none_or(|until| until > now));
    }

    pub fn covers(&self, problem: &Problem) -> bool {
        self.queues.contains_key(&problem.queue)
            || problem.kind.cause().is_some_and(|cause| self.causes.contains(&cause))
    }

    /// Validates a request, and returns the mute to store with a confirmation. An unmute is a mute that ends now.
    pub fn plan(&self, queue: String, muted: bool, for_ms: Option<u64>, now: i64) -> Result<(Mute, String), ApiError> {
        let bad_request = |message| Err(ApiError::new(ApiErrorCode::BadRequest, message));
        let duration = for_ms.filter(|_| muted).map(|ms| Millis(i64::try_from(ms).unwrap_or(i64::MAX)));
        if queue.is_empty() || queue.len() > QUEUE_NAME_BYTES_MAX {
            return bad_request(format!("queue: must be a name of 1 to {} bytes", count(QUEUE_NAME_BYTES_MAX as u64)));
        }
        if duration.is_some_and(|duration| !(Millis(1)..=Millis::YEAR).contains(&duration)) {
            return bad_request("forMs: must be between 1ms and 365d, or absent to mute until unmuted".to_owned());
        }
        if muted && self.queues.len() >= MUTED_QUEUES_MAX && !self.queues.contains_key(&queue) {
            let max = count(MUTED_QUEUES_MAX as u64);
            return bad_request(format!("queue: at most {max} queues can be muted. Unmute another queue first."));
        }
        let name = code(&queue);
        let (until, message) = match (muted, duration) {
            (false, _) => (Some(now), format!("Unmuted {name}.")),
            (true, None) => (None, format!("Muted {name} until you unmute it.")),
            (true, Some(time)) => (Some(now + time.0), format!("Muted {name} for {}.", exact_duration(time))),
        };
        Ok((Mute { scope: MuteScope::Queue, name: queue, until }, message))
    }

    /// Mutes or unmutes a cause, and returns a confirmation.
    pub fn set_cause(&mut self, cause: AlertCause, muted: bool) -> String {
        self.causes.retain(|existing| *existing != cause);
        self.causes.extend(muted.then_some(cause));
        format!("The “{}” alert is {}.", cause.title(), if muted { "muted" } else { "enabled" })
    }
}
