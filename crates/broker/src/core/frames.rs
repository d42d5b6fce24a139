//! Applies the frames of clients.

use super::Core;
use crate::add_log::{InvalidEntry, LoggedAdd};
use crate::common::client::Client;
use crate::core::message::{CoreRequest, Frame, Frames, Message, RejectedFrame};
use crate::core::new_entry::{NewEntry, mark_replay};
use crate::core::staging::stage;
use crate::core::turn::Turn;
use crate::observe::connections::FrameTally;
use crate::observe::monitor;
use crate::outbox::{Outbox, Outgoing};
use onceover_engine::api::command::Command;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::{ConnId, Origin};
use onceover_engine::time::Timestamp;
use onceover_store::Storage;
use std::sync::Arc;
use std::time::Instant;

impl<S: Storage> Core<S> {
    /// Applies frames in order, and returns those that did not fit in this turn. If some have to wait for the write lock, all remaining
    /// frames go to `self.busy` instead.
    pub(super) fn frames(
        &mut self,
        now: Timestamp,
        frames: Frames,
        turn: &mut Turn,
        outbox: &mut Outbox,
    ) -> Option<Frames> {
        let Frames { conn, frames, bytes, read_at, last, permit } = frames;
        // Drop frames that were in flight when a failed commit closed their connection.
        let client = Arc::clone(&self.conns.get(conn)?.client);
        let mut tally = FrameTally::default();
        turn.requests.reserve(frames.len());
        turn.adds.reserve(frames.len());
        outbox.reserve(conn, frames.len());
        let (mut frames, mut staging, mut waiting) = (frames.into_iter(), None, Vec::new());
        // Writes must not overtake earlier ones from the same connection that are waiting for the write lock.
        let is_behind = self.busy.has(conn);
        while !turn.is_over(outbox)
            && let Some(Frame { number, cmd, request }) = frames.next()
        {
            if (is_behind || turn.may_write != Some(true))
                && request.writes()
                && (is_behind || !self.may_write(now, turn))
            {
                match self.has_timed_out(now, turn) {
                    true => self.reject(now, (conn, number), &request, read_at, turn, outbox),
                    false => waiting.push(Frame { number, cmd, request }),
                }
                continue;
            }
            // A large payload is written one chunk per turn. Its frame waits for the last chunk.
            if turn.stages(stage(&mut self.storage, &request)) {
                staging = Some(Frame { number, cmd, request });
                break;
            }
            turn.requests.push((conn, number));
            tally.frames += u64::from(!matches!(&request, CoreRequest::Chunk(chunk) if !chunk.last));
            tally.last_cmd = cmd;
            self.execute_frame(now, (&client, number, read_at), request, &mut tally, turn, outbox);
        }
        let waits = !waiting.is_empty();
        let frames: Vec<Frame> = waiting.into_iter().chain(staging).chain(frames).collect();
        if last && frames.is_empty() {
            outbox.push(conn, Outgoing::Close);
        }
        if tally.frames > 0 {
            turn.latency_samples.push(tally.latency_sample(read_at));
            self.conns.frames(conn, now, tally);
            turn.end.counted = true;
        }
        let left = (!frames.is_empty()).then_some(Frames { conn, frames, bytes, read_at, last, permit });
        if waits {
            left.into_iter().for_each(|left| self.busy.wait(turn.arrived_at, Message::Frames(left)));
            return None;
        }
        left
    }

    /// Executes a frame that is ready to run.
    #[inline]
    fn execute_frame(
        &mut self,
        now: Timestamp,
        (client, request, read_at): (&Arc<Client>, u64, Instant),
        core_request: CoreRequest,
        tally: &mut FrameTally,
        turn: &mut Turn,
        outbox: &mut Outbox,
    ) {
        let conn = client.conn;
        match core_request {
            CoreRequest::Hello => outbox.push(conn, Outgoing::Hello { request }),
            CoreRequest::Ping => outbox.push(conn, Outgoing::Pong { request, now }),
            CoreRequest::AuthOk => outbox.push(conn, Outgoing::Reply { request, reply: Reply::Ok }),
            CoreRequest::Subscribe(queue) => {
                turn.effects.omits_duplicate_events = false;
                outbox.push(conn, Outgoing::Reply { request, reply: self.subscribe(conn, Some(queue)) });
            }
            CoreRequest::Unsubscribe => {
                outbox.push(conn, Outgoing::Reply { request, reply: self.subscribe(conn, None) })
            }
            CoreRequest::Chunk(chunk) => {
                tally.adds += u64::from(chunk.last);
                self.batches.take(now, (conn, request), *chunk, &mut self.engine, &mut turn.effects);
                self.route_effects(turn, outbox, Some(read_at));
            }
            CoreRequest::Engine(mut command) => {
                mark_replay(&mut command, client);
                tally.count(&command);
                self.execute(now, Origin::Client { conn, request }, command, turn);
                self.route_effects(turn, outbox, Some(read_at));
            }
            CoreRequest::Monitor(query) => {
                self.finish_loading_log();
                let body = monitor::response(&self.view(now), &query);
                outbox.push(conn, Outgoing::Metrics { request, body: Arc::new(body) });
                self.publisher.monitored(now, &query, turn.effects.notices_enabled);
            }
            CoreRequest::Reject(rejection) => {
                tally.errors += 1;
                let text = self.rejected(now, client, request, *rejection, read_at, turn);
                outbox.push(conn, Outgoing::Error { request, text });
            }
        }
    }

    /// Logs a frame that was rejected before it reached the engine. Returns the error message for the response.
    fn rejected(
        &mut self,
        now: Timestamp,
        client: &Arc<Client>,
        request: u64,
        RejectedFrame { text, add, problem }: RejectedFrame,
        read_at: Instant,
        turn: &mut Turn,
    ) -> Arc<str> {
        if let Some(problem) = problem {
            self.publisher.problem(now, client.conn, &problem, turn.effects.notices_enabled);
            self.conns.problem(now, Arc::clone(client), problem);
            turn.end.changed = true;
        }
        if let Some(add) = add {
            let origin = Origin::Client { conn: client.conn, request };
            let entry = InvalidEntry { at: now, origin, text: text.clone(), add: *add };
            turn.adds.push(NewEntry { add: LoggedAdd::Invalid(Box::new(entry)), read_at: Some(read_at) });
        }
        text.into()
    }

    /// Runs a command in the engine. Unless this turn holds the write lock, the engine does not run due timers.
    pub(super) fn execute(&mut self, now: Timestamp, origin: Origin, command: Command, turn: &mut Turn) {
        match turn.may_write {
            Some(true) => self.engine.handle(now, origin, command, &mut turn.effects),
            Some(false) | None => self.engine.handle_without_timers(now, origin, command, &mut turn.effects),
        }
    }

    fn subscribe(&mut self, conn: ConnId, queue: Option<Arc<str>>) -> Reply {
        match &queue {
            Some(queue) => self.subscribers.subscribe(conn, Arc::clone(queue)),
            None => self.subscribers.unsubscribe(conn),
        }
        self.conns.subscribe(conn, queue);
        Reply::Ok
    }
}
