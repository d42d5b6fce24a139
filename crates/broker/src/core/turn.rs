//! What one turn of the core collects, and when it is over.

use crate::common::error::BrokerDown;
use crate::common::limits::{INTERACTIVE_COMMANDS_MAX, TURN_JOBS_MAX};
use crate::core::message::{AlarmMessage, View};
use crate::core::new_entry::NewEntry;
use crate::observe::metrics::Timed;
use crate::outbox::Outbox;
use onceover_engine::api::effects::{AddRecord, Effects};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use onceover_store::StoreError;
use std::collections::HashMap;

/// How a turn ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TurnEnd {
    /// The app could show something new.
    pub changed: bool,
    /// Counters of connections moved.
    pub counted: bool,
    /// The commit failed; the engine was read back from the file.
    pub undone: bool,
    /// A chunk of a command over many jobs was done.
    pub went_on: bool,
    /// A stop was requested.
    pub stop: bool,
}

/// What a turn collects until its commit.
#[derive(Default)]
pub(crate) struct Turn {
    /// What the engine brought about.
    pub(crate) effects: Effects,
    /// Every request that came, for the case that the commit fails.
    pub(crate) requests: Vec<(ConnId, u64)>,
    /// For the log of adds.
    pub(crate) adds: Vec<NewEntry>,
    /// For calls, by their number.
    pub(crate) answers: Vec<(u64, Result<Reply, BrokerDown>)>,
    /// Calls whose add is in the log, and its number there.
    pub(crate) logged: Vec<(u64, u64)>,
    /// Questions, answered after the commit.
    pub(crate) views: Vec<View>,
    /// Seen to after the commit, too.
    pub(crate) alarms: Vec<AlarmMessage>,
    /// How long clients wait.
    pub(crate) timed: Vec<Timed>,
    /// Calls that came over HTTP, with what was decided about their adds.
    pub(crate) http: HashMap<u64, Vec<AddRecord>>,
    /// Whether it may change what is stored; none until something wants to.
    pub(crate) may_write: Option<bool>,
    /// The file can be written again.
    pub(crate) regained: bool,
    /// When the message in hand came.
    pub(crate) came: Timestamp,
    /// A piece of a payload was written, and there are more.
    pub(crate) is_staging: bool,
    /// A piece of a payload could not be written: the turn fails as when its commit does.
    pub(crate) failed: Option<StoreError>,
    pub(crate) end: TurnEnd,
}

impl Turn {
    /// Whether a command has to wait for the next turn, because only a piece of its payload was written. A turn that has failed
    /// goes on with it: all of it will be undone, and told.
    pub(crate) fn stages(&mut self, staged: Result<bool, StoreError>) -> bool {
        match staged {
            Ok(whole) => self.is_staging = !whole,
            Err(error) => self.failed = Some(error),
        }
        self.is_staging
    }

    /// Whether a command did more than an interactive client can request: the first chunk of a command over many jobs, as a
    /// rule.
    pub(crate) fn did_much(&self) -> bool {
        self.effects.handled > INTERACTIVE_COMMANDS_MAX
    }

    /// Whether what is left of its commands waits for the next one.
    pub(crate) fn is_over(&self, outbox: &Outbox) -> bool {
        self.end.stop
            || self.is_staging
            || self.failed.is_some()
            || outbox.is_full()
            || self.effects.handled >= TURN_JOBS_MAX
    }
}
