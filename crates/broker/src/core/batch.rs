//! Applies a large batch of adds in chunks, so that other clients are served in between.
//!
//! This is allowed because a batch's adds are applied one by one, and those before a rejection are kept (docs/protocol.md, "Adding jobs").
//! A batch gets one response: the IDs from all chunks, or the first rejection, after which the rest is skipped.

use crate::core::size::Size;
use onceover_engine::Engine;
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::{Effects, Output};
use onceover_engine::api::reply::{Added, Reply};
use onceover_engine::model::deduplication_rule::DeduplicationRule;
use onceover_engine::model::ids::{ConnId, Origin};
use onceover_engine::model::job_spec::Add;
use onceover_engine::time::Timestamp;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// A chunk of a batch.
pub struct Chunk {
    pub adds: VecDeque<Add>,
    /// The number of adds that precede this chunk in the batch.
    pub before: u32,
    /// The number of adds in the whole batch.
    pub total: u32,
    /// No other chunk follows.
    pub last: bool,
    /// The rule that assigned the adds' keys, if their queue has one.
    pub rule: Option<Arc<DeduplicationRule>>,
}

impl Chunk {
    /// Wraps a whole batch, to be split as turns have room. Returns the adds as an error if any has dependencies, because those are checked
    /// before anything is stored and may refer to other jobs in the batch.
    pub fn all(adds: Vec<Add>) -> Result<Chunk, Vec<Add>> {
        let depends = |add: &Add| add.spec.rare.as_ref().is_some_and(|rare| !rare.depends_on.is_empty());
        if adds.iter().any(depends) {
            return Err(adds);
        }
        let total = u32::try_from(adds.len()).unwrap_or(u32::MAX);
        Ok(Chunk { adds: adds.into(), before: 0, total, last: true, rule: None })
    }

    /// Splits off the first adds that fit in `max`, but at least one. Returns `None` if that would be all of them.
    pub fn split_off(&mut self, max: Size) -> Option<Chunk> {
        let size = |add: &Add| Size { commands: 1, bytes: add.data.as_ref().map_or(0, |data| data.len()) };
        let fitting = max.fitting(self.adds.iter().map(size)).max(1);
        if fitting >= self.adds.len() {
            return None;
        }
        let adds: VecDeque<Add> = self.adds.drain(..fitting).collect();
        let first = Chunk { adds, before: self.before, total: self.total, last: false, rule: self.rule.clone() };
        self.before += fitting as u32;
        Some(first)
    }
}

/// Converts the positions in add records from the chunk, which is all that the engine sees, to the batch that the client sent.
pub fn offset_batch_positions(effects: &mut Effects, origin: Origin, (before, of): (u32, u32)) {
    let own = effects.adds.iter_mut().filter(|record| record.origin == origin);
    own.filter_map(|record| record.bulk.as_mut()).for_each(|(at, size)| (*at, *size) = (*at + before, of));
}

/// Batches that have chunks outstanding.
#[derive(Default)]
pub struct Batches {
    states: HashMap<(ConnId, u64), BatchState>,
}

enum BatchState {
    Admitted(Vec<Added>),
    Rejected,
}

impl Batches {
    /// Passes a chunk to the engine. Adds the batch's response to the outputs once it is known.
    pub fn take(
        &mut self,
        now: Timestamp,
        (conn, request): (ConnId, u64),
        Chunk { adds, before, total, last, rule }: Chunk,
        engine: &mut Engine,
        effects: &mut Effects,
    ) {
        if self.should_continue(conn, request, last) {
            let origin = Origin::Client { conn, request };
            let adds = Command::PushBulk { adds: adds.into() };
            let command = match rule {
                Some(rule) => Command::PushWithRule { rule, adds: Box::new(adds) },
                None => adds,
            };
            engine.handle(now, origin, command, effects);
            offset_batch_positions(effects, origin, (before, total));
            self.on_response(conn, request, last, &mut effects.outputs);
        }
    }

    /// Rejects a chunk, and the rest of its batch, without applying it. Returns true if the batch still needs its error response.
    pub fn reject(&mut self, conn: ConnId, request: u64, chunk: &Chunk) -> bool {
        let is_response = self.should_continue(conn, request, chunk.last);
        if is_response && chunk.last {
            self.states.remove(&(conn, request));
        } else if is_response {
            self.states.insert((conn, request), BatchState::Rejected);
        }
        is_response
    }

    /// Returns whether the next chunk of a batch should be applied.
    fn should_continue(&mut self, conn: ConnId, request: u64, last: bool) -> bool {
        let rejected = matches!(self.states.get(&(conn, request)), Some(BatchState::Rejected));
        if rejected && last {
            self.states.remove(&(conn, request));
        }
        !rejected
    }

    /// Removes a chunk's response from `outputs`, and replaces it with the batch's response once that is known.
    fn on_response(&mut self, conn: ConnId, request: u64, last: bool, outputs: &mut Vec<Output>) {
        let origin = Origin::Client { conn, request };
        let is_response = |output: &Output| matches!(output, Output::Reply { to, .. } if *to == origin);
        let Some(at) = outputs.iter().rposition(is_response) else { return };
        let Output::Reply { reply: Reply::AddedBulk(added), .. } = &mut outputs[at] else {
            // A rejection is the response to the whole batch.
            let before = if last {
                self.states.remove(&(conn, request))
            } else {
                self.states.insert((conn, request), BatchState::Rejected)
            };
            drop(before);
            return;
        };
        let added = std::mem::take(added);
        let mut all = match self.states.remove(&(conn, request)) {
            Some(BatchState::Admitted(before)) => before,
            Some(BatchState::Rejected) | None => Vec::new(),
        };
        all.extend(added);
        if last {
            outputs[at] = Output::Reply { to: origin, reply: Reply::AddedBulk(all) };
        } else {
            outputs.remove(at);
            self.states.insert((conn, request), BatchState::Admitted(all));
        }
    }

    pub fn forget(&mut self, conn: ConnId) {
        self.states.retain(|(of, _), _| *of != conn);
    }

    pub fn clear(&mut self) {
        self.states.clear();
    }
}

#[cfg(test)]
#[path = "batch_tests.rs"]
mod batch_tests;
