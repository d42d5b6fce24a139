//! Clients that wait for a key, such as a worker in `BZPOPMIN`. They are served in the order in which they began to wait.

use crate::client::{Blocked, ClientId};
use crate::recovery::{Action, Storage};
use crate::state::State;
use onceover_keyspace::{Bytes, Command, Reply, Wait};

impl State {
    pub(crate) fn block(&mut self, wait: Wait) {
        let client = self.client();
        client.last_wait = wait.keys.first().cloned();
        if std::mem::take(&mut client.must_not_wait) && wait.keys.iter().any(|key| key.ends_with(b":marker")) {
            return self.send(self.current, &Reply::NilArray);
        }
        self.tickets += 1;
        let (db, ticket) = (self.client().db, self.tickets);
        for name in &wait.keys {
            self.keyspace.observe(db, name);
            self.waiters.entry((db, name.clone())).or_default().insert(ticket, self.current);
        }
        self.client().blocked = Some(Blocked { ticket, wait });
    }

    /// Returns what the client was waiting for.
    pub(crate) fn unblock(&mut self, id: ClientId) -> Option<Wait> {
        let client = self.clients.get_mut(&id)?;
        let Blocked { ticket, wait } = client.blocked.take()?;
        for name in &wait.keys {
            self.keyspace.unobserve(client.db, name);
            let key = (client.db, name.clone());
            let Some(waiters) = self.waiters.get_mut(&key) else { continue };
            waiters.remove(&ticket);
            if waiters.is_empty() {
                self.waiters.remove(&key);
            }
        }
        Some(wait)
    }

    /// Answers a client's blocking command, if it is still waiting.
    pub(crate) fn end_wait(&mut self, id: ClientId, reply: &Reply) {
        if let Some(wait) = self.unblock(id)
            && let Some(client) = self.clients.get_mut(&id)
        {
            let has_timed_out = *reply == Reply::NilArray;
            let action = if has_timed_out { Action::send(reply, client.protocol) } else { Action::wait_again(&wait) };
            client.output.keep(client.request(action));
            self.send(id, reply);
            self.woken.push(id);
        }
    }

    /// Serves the clients whose keys have changed. Serving one can change another key, as `BRPOPLPUSH` does.
    pub(crate) fn serve_waiters(&mut self) {
        while self.storage == Storage::Writable {
            let touched = self.keyspace.take_touched();
            if touched.is_empty() {
                return;
            }
            touched.iter().for_each(|key| self.serve_key(key));
        }
    }

    fn serve_key(&mut self, key: &(u8, Bytes)) {
        let mut first_ticket = 0;
        while let Some(kind) = self.keyspace.kind(key.0, &key.1)
            && let Some((&ticket, &id)) = self.waiters.get(key).and_then(|waiters| waiters.range(first_ticket..).next())
        {
            first_ticket = ticket + 1;
            let blocked = self.clients.get(&id).and_then(|client| client.blocked.as_ref());
            let Some(Blocked { wait, .. }) = blocked.filter(|blocked| blocked.wait.kind == kind) else { continue };
            let args: Vec<&[u8]> = wait.retry.iter().map(|arg| &**arg).collect();
            let Some(command) = Command::find(args[0]) else { continue };
            if let (reply, None) = self.keyspace.execute(key.0, command, &args) {
                self.end_wait(id, &reply);
            }
        }
    }
}
