//! The muted queues and causes of one server.

use crate::alerts::kinds::AlertKindExt;
use crate::alerts::monitor::Problem;
use crate::alerts::notifications::AlertCauseExt;
use onceover_broker::alert_store::{Mute, MuteScope};
use onceover_engine::time::Millis;
use onceover_views::api::view::{AlertCause, AlertKind, ApiError, ApiErrorCode};
use onceover_views::text::words::{code, count, exact_duration};
use std::collections::{BTreeMap, BTreeSet};

const MUTED_QUEUES_MAX: usize = 1_000;
const QUEUE_NAME_BYTES_MAX: usize = 1_024;

/// A queue, or one kind of alert in it.
pub type MuteTarget = (String, Option<AlertKind>);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Mutes {
    /// When each mute ends, if ever.
    pub queues: BTreeMap<MuteTarget, Option<i64>>,
    pub causes: BTreeSet<AlertCause>,
}

impl Mutes {
    pub fn from_stored(stored: Vec<Mute>) -> Mutes {
        let mut mutes = Mutes::default();
        for Mute { scope, name, until } in stored {
            if scope == MuteScope::Queue {
                mutes.queues.insert((name, None), until);
            } else if let Some((kind, queue)) = name.split_once(':') {
                mutes.queues.extend(kind.parse().ok().map(|kind| ((queue.to_owned(), Some(kind)), until)));
            } else {
                mutes.causes.extend(name.parse::<AlertCause>().ok());
            }
        }
        mutes
    }

    pub fn expire(&mut self, now: i64) {
        self.queues.retain(|_, until| until.is_none_or(|until| until > now));
    }

    pub fn covers(&self, problem: &Problem) -> bool {
        let former = (problem.kind == AlertKind::QueuedCopies).then_some(AlertKind::Twin);
        [None, Some(problem.kind), former]
            .into_iter()
            .any(|kind| self.queues.contains_key(&(problem.queue.clone(), kind)))
            || problem.kind.cause().is_some_and(|cause| self.causes.contains(&cause))
    }

    /// Validates a request, and returns the mute to store with a confirmation. An unmute is a mute that ends now.
    pub fn plan(
        &self,
        target: &MuteTarget,
        muted: bool,
        for_ms: Option<u64>,
        now: i64,
    ) -> Result<(Mute, String), ApiError> {
        let (queue, kind) = target;
        let bad_request = |message| Err(ApiError::new(ApiErrorCode::BadRequest, message));
        let duration = for_ms.filter(|_| muted).map(|ms| Millis(i64::try_from(ms).unwrap_or(i64::MAX)));
        if queue.is_empty() || queue.len() > QUEUE_NAME_BYTES_MAX {
            return bad_request(format!("queue: must be a name of 1 to {} bytes", count(QUEUE_NAME_BYTES_MAX as u64)));
        }
        if duration.is_some_and(|duration| !(Millis(1)..=Millis::YEAR).contains(&duration)) {
            return bad_request("forMs: must be between 1ms and 365d, or absent to mute until unmuted".to_owned());
        }
        if muted && self.queues.len() >= MUTED_QUEUES_MAX && !self.queues.contains_key(target) {
            let max = count(MUTED_QUEUES_MAX as u64);
            return bad_request(format!("queue: at most {max} queues can be muted. Unmute another queue first."));
        }
        let name = kind.map(|kind| format!("“{}” in ", kind.label())).unwrap_or_default() + &code(queue);
        let (until, message) = match (muted, duration) {
            (false, _) => (Some(now), format!("Unmuted {name}.")),
            (true, None) => (None, format!("Muted {name} until you unmute it.")),
            (true, Some(time)) => (Some(now + time.0), format!("Muted {name} for {}.", exact_duration(time))),
        };
        // Older versions, which share the file, skip a cause that they do not know.
        let mute = match kind {
            Some(kind) => Mute { scope: MuteScope::Cause, name: format!("{}:{queue}", kind.as_str()), until },
            None => Mute { scope: MuteScope::Queue, name: queue.clone(), until },
        };
        Ok((mute, message))
    }

    /// Mutes or unmutes a cause, and returns a confirmation.
    pub fn set_cause(&mut self, cause: AlertCause, muted: bool) -> String {
        self.causes.retain(|existing| *existing != cause);
        self.causes.extend(muted.then_some(cause));
        format!("The “{}” alert is {}.", cause.title(), if muted { "muted" } else { "enabled" })
    }
}
