//! Logs what a request waits for if it has had no reply for 30s. A blocking command has a reason to wait, and so has a client that does
//! not read its replies.

use crate::Server;
use crate::client::Client;
use crate::recovery::Storage;
use crate::socket::Shared;
use onceover_broker::common::long_wait::CHECK_INTERVAL;
use std::rc::Rc;

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct WaitingClient {
    pub(crate) address: String,
    pub(crate) last_command: &'static str,
    pub(crate) waits_for: &'static str,
}

pub(crate) async fn run<H>(shared: Rc<Shared<H>>) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let clients = shared.server.borrow_mut().check_waits();
        if let Some(WaitingClient { address, last_command, waits_for }) = clients.first() {
            let others = clients.len() - 1;
            tracing::warn!(client = address, last_command, waits_for, others, "a Redis request has waited for 30s");
        }
    }
}

impl Server {
    /// Returns the clients whose wait has just reached 30s. Call this every [`CHECK_INTERVAL`].
    pub(crate) fn check_waits(&mut self) -> Vec<WaitingClient> {
        let waits_for = self.obstacle();
        let mut found = Vec::new();
        for client in self.executor.state().clients.values_mut() {
            let progress = is_waiting(client).then_some(client.output.released_total);
            if client.long_wait.check(progress) {
                found.push(WaitingClient {
                    address: client.address.clone(),
                    last_command: client.last_command,
                    waits_for,
                });
            }
        }
        found
    }

    fn obstacle(&self) -> &'static str {
        if self.is_suspended {
            "the Redis data to be loaded"
        } else if self.executor.state().storage == Storage::Paused {
            "the database to become writable"
        } else if self.needs_commit() {
            "a commit that has not begun"
        } else if !self.is_committed() {
            "a commit that has not finished"
        } else {
            "its connection to be woken"
        }
    }
}

fn is_waiting(client: &Client) -> bool {
    client.is_paused || client.output.has_unreleased()
}
