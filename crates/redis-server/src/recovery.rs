//! Answers requests again after their commit has failed.
//!
//! The data returns to the last commit, and connections stay open. A request that wrote gets the error. Other requests run again,
//! because their replies may show data that was never stored. A worker's writes also run again, until they can be stored: BullMQ
//! and Bull record a job as failed if the request that completes it gets an error.

use crate::client::{Client, ClientId};
use crate::resp::{Encoder, Protocol};
use crate::state::State;
use onceover_broker::add_log::scripted::ScriptEvent;
use onceover_keyspace::{Bytes, Command, Error, Reply, Wait, pack_fields};
use std::collections::VecDeque;
use std::sync::Arc;

#[derive(Default, PartialEq, Eq)]
pub(crate) enum Storage {
    #[default]
    Writable,
    /// A commit has just failed. Writes wait, so that reads are answered without another commit.
    Paused,
    /// The data cannot be loaded.
    Unavailable(Error),
}

/// How to answer a request again.
pub(crate) enum Action {
    /// Encoded output that does not depend on the data.
    Send(Vec<u8>),
    /// The packed words of a command.
    Run(Bytes),
    RunTransaction(Vec<Vec<Bytes>>),
    Close,
}

impl Action {
    pub(crate) fn send(reply: &Reply, protocol: Protocol) -> Action {
        let mut output = Vec::new();
        Encoder { output: &mut output, protocol, bytes_max: usize::MAX }.reply(reply);
        Action::Send(output)
    }

    pub(crate) fn wait_again(wait: &Wait) -> Action {
        Action::Run(pack_fields(wait.retry.iter().map(|word| &**word)))
    }
}

/// A request, with the settings that its connection had at the time.
pub(crate) struct Request {
    pub(crate) db: u8,
    pub(crate) protocol: Protocol,
    pub(crate) has_written: bool,
    pub(crate) action: Action,
}

impl Request {
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Request>()
            + match &self.action {
                Action::Send(output) => output.len(),
                Action::Run(words) => words.len(),
                Action::RunTransaction(commands) => commands.iter().flatten().map(|word| word.len()).sum(),
                Action::Close => 0,
            }
    }
}

impl Client {
    pub(crate) fn request(&self, action: Action) -> Request {
        Request { db: self.db, protocol: self.protocol, has_written: false, action }
    }

    /// Drops the output that was not released, and returns its requests. Without an error, writes run again too.
    fn retract(&mut self, error: Option<&Error>) -> VecDeque<Request> {
        let mut requests = self.output.retract();
        if let Some(error) = error.filter(|_| !self.is_worker) {
            for request in requests.iter_mut().filter(|request| request.has_written) {
                request.action = Action::send(&Reply::Error(error.clone()), request.protocol);
            }
        }
        requests
    }
}

impl State {
    /// Marks the current client as a worker if its script is about to set or delete a job's lock.
    pub(crate) fn detect_worker(&mut self, command: &str, args: &[&[u8]]) {
        let ("set" | "del", Some(job)) = (command, args.get(1).and_then(|key| key.strip_suffix(b":lock"))) else {
            return;
        };
        let (db, is_known) = (self.client().db, self.client().is_worker);
        if !is_known && (command == "set" || self.keyspace.kind(db, args[1]).is_some()) {
            let check: [&[u8]; 3] = [b"hexists", job, b"opts"];
            let reply = Command::find(check[0]).map(|command| self.keyspace.execute(db, command, &check).0);
            self.client().is_worker = reply == Some(Reply::Integer(1));
        }
    }

    /// Logs the adds that get `error`, among those of a failed commit and those since. The others run again, and are logged then.
    pub(crate) fn log_uncommitted(&mut self, failed: Vec<ScriptEvent>, error: Option<&Error>) {
        let workers: Vec<_> = self
            .clients
            .values()
            .filter(|client| client.is_worker)
            .filter_map(|client| Some(client.identity.as_ref()?.peer))
            .collect();
        let mut logged = Vec::new();
        for event in failed.into_iter().chain(self.events.drain(..)) {
            if let ScriptEvent::Add(add, _) = &event
                && let Some(original) = add.replay_of
            {
                self.replay_claims.release(original);
            }
            match (event, error) {
                (ScriptEvent::Add(add, source), Some(error))
                    if add.peer.is_none_or(|peer| !workers.contains(&peer)) =>
                {
                    let rejected = add.rejected_by_storage(error.0.trim_start_matches("ERR "));
                    logged.push(ScriptEvent::Add(Arc::new(rejected), source));
                }
                (event @ (ScriptEvent::CallSite(_) | ScriptEvent::Disconnected(_)), _) => logged.push(event),
                _ => {}
            }
        }
        if let Some(observer) = self.observer.as_ref().filter(|_| !logged.is_empty()) {
            observer.log(logged);
        }
    }

    /// Queues a client's unreleased requests to be answered again, before those that it sent later.
    pub(crate) fn requeue(&mut self, id: ClientId, error: Option<&Error>) {
        let Some(mut requests) = self.clients.get_mut(&id).map(|client| client.retract(error)) else { return };
        if requests.is_empty() {
            return;
        }
        let wait = self.unblock(id);
        let Some(client) = self.clients.get_mut(&id) else { return };
        requests.extend(wait.map(|wait| client.request(Action::wait_again(&wait))));
        // This last request also restores the connection's current settings.
        let last = if std::mem::take(&mut client.is_closing) { Action::Close } else { Action::Send(Vec::new()) };
        requests.push_back(client.request(last));
        requests.append(&mut client.requeued);
        (client.requeued, client.waits_for_storage) = (requests, false);
        self.woken.push(id);
    }

    /// Closes a client whose unreleased requests cannot run again. It gets the replies up to the first one that needs the data,
    /// and sends the other requests again after it reconnects.
    pub(crate) fn abort_client(&mut self, id: ClientId, error: &Error) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        // A request that has panicked needs an answer, or it would be sent again without end.
        let (has_panicked, reply) = (std::mem::take(&mut client.is_executing), Reply::Error(error.clone()));
        for request in client.retract(Some(error)) {
            match request.action {
                Action::Send(output) => client.output.bytes.extend(output),
                _ if has_panicked => client.encoder(usize::MAX).reply(&reply),
                _ => break,
            }
        }
        if has_panicked {
            client.encoder(usize::MAX).reply(&reply);
        }
        client.output.seal();
        client.output.release();
        self.close(id);
    }
}
