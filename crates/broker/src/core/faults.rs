//! Injects the faults of adds (docs/http.md, "Faults"). The engine injects `redeliver`.

use super::Core;
use crate::common::error::BrokerDown;
use crate::core::turn::Turn;
use crate::outbox::{Outbox, Outgoing};
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::{AddRecord, Effects, Output};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::deduplication_rule::as_sent;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::ids::Origin;
use onceover_engine::model::key::Outcome;
use onceover_store::Storage;

impl<S: Storage> Core<S> {
    /// Applies pending faults to the adds of the command that has just run. Adds from the UI and from schedules are exempt.
    #[cold]
    pub(super) fn inject_faults(&mut self, turn: &mut Turn, outbox: &mut Outbox) {
        let is_client = |origin: &Origin| match origin {
            Origin::Client { .. } => true,
            Origin::Inspector { call } => turn.http.contains_key(call),
            Origin::Internal => false,
        };
        let Some(origin) = turn.effects.adds.iter().map(|record| record.origin).find(is_client) else { return };
        let effects = &mut turn.effects;
        let is_applied =
            |record: &AddRecord| record.origin == origin && record.decision.code.outcome() != Outcome::Rejected;
        let applied: Vec<usize> = (0..effects.adds.len()).filter(|at| is_applied(&effects.adds[*at])).collect();
        let is_flow_reply = |output: &Output| matches!(output, Output::Reply { reply: Reply::Flow(_), .. });
        let is_flow = effects.outputs.iter().any(is_flow_reply);
        // A flow's jobs have fixed IDs and links, so they cannot be added again one by one.
        if !is_flow {
            applied.iter().for_each(|at| self.duplicate(*at, effects));
        }
        // A large batch runs in chunks, and only its last chunk has a response.
        let is_last = |at: &usize| is_flow || effects.adds[*at].bulk.is_none_or(|(position, size)| position == size);
        let mut queues = applied.iter().map(|at| &effects.adds[*at].add.spec.queue);
        if !applied.last().is_some_and(is_last)
            || !queues.any(|queue| self.engine.take_fault(queue, Fault::DropResponse))
        {
            return;
        }
        applied.iter().for_each(|at| effects.adds[*at].add.set_fault(Some(Fault::DropResponse)));
        remove_last_reply(effects, origin);
        match origin {
            Origin::Client { conn, .. } => outbox.push(conn, Outgoing::Close),
            Origin::Inspector { call } => turn.responses.push((call, Err(BrokerDown::ResponseDropped))),
            Origin::Internal => {}
        }
    }

    /// Applies the add at this index a second time if `duplicate-add` is pending. The client sees only the first result.
    fn duplicate(&mut self, index: usize, effects: &mut Effects) {
        let AddRecord { at, origin, ref add, .. } = *effects.adds[index];
        if !self.engine.take_fault(&add.spec.queue, Fault::DuplicateAdd) {
            return;
        }
        let mut command = Command::Push { add: as_sent(add.clone()), replay_of: None };
        self.publisher.rule_cache.assign_command_keys(&mut command);
        let first_new = effects.adds.len();
        self.engine.handle(at, origin, command, effects);
        remove_last_reply(effects, origin);
        effects.adds[first_new].add.set_fault(Some(Fault::DuplicateAdd));
    }
}

/// Returns whether an add is the extra copy made by `duplicate-add`.
pub(super) fn is_duplicate(record: &AddRecord) -> bool {
    record.add.fault() == Some(Fault::DuplicateAdd)
}

fn remove_last_reply(effects: &mut Effects, origin: Origin) {
    let is_reply = |output: &Output| matches!(output, Output::Reply { to, .. } if *to == origin);
    if let Some(at) = effects.outputs.iter().rposition(is_reply) {
        effects.outputs.remove(at);
    }
}
