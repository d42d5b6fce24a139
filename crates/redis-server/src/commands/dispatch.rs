//! Decides whether a request is refused, queued or executed.

use super::{Args, Handler, ServerCommand, Target};
use crate::client::item_bytes;
use crate::state::{OUT_OF_MEMORY, State};
use onceover_keyspace::{Access, Bytes, Error, Reply};
use onceover_lua::Scripts;
use std::cell::{RefCell, RefMut};
use std::rc::Rc;

/// The state is shared with the interpreter, so it must not be borrowed while a script runs.
pub(crate) struct Executor {
    pub(crate) state: Rc<RefCell<State>>,
    pub(crate) scripts: Scripts,
}

impl Executor {
    pub(crate) fn state(&self) -> RefMut<'_, State> {
        self.state.borrow_mut()
    }

    /// Handles a request of the current client.
    pub(crate) fn request(&mut self, args: Args) {
        self.state().client().output.count_request();
        let admitted = self.state().admit(args);
        match admitted {
            Ok(Some(target)) => self.run(target, args, false),
            Ok(None) => self.reply(&Reply::Status("QUEUED".into())),
            Err(error) => {
                if let Some(transaction) = &mut self.state().client().transaction {
                    transaction.is_aborted = true;
                }
                self.reply(&Reply::Error(error));
            }
        }
        let mut state = self.state();
        let (id, own_messages) = (state.current, std::mem::take(&mut state.own_messages));
        if !own_messages.is_empty() && !state.client().is_closing {
            state.client().output.bytes.extend(own_messages);
            state.account(id);
        }
        state.serve_waiters();
    }

    pub(super) fn reply(&self, reply: &Reply) {
        let mut state = self.state();
        let id = state.current;
        state.send(id, reply);
    }

    /// Executes a command and sends its reply. Within a transaction, a blocking command does not wait.
    pub(super) fn run(&mut self, target: Target, args: Args, in_transaction: bool) {
        let reply = match target {
            Target::Data(command) => {
                let mut state = self.state();
                match state.execute(command, args) {
                    (_, Some(wait)) if !in_transaction => return state.block(wait),
                    (reply, _) => reply,
                }
            }
            Target::Server(command) => match command.handler {
                Handler::Anywhere(handler) | Handler::Connection(handler) | Handler::Immediate(handler) => {
                    handler(&mut self.state(), args).into()
                }
                Handler::Subscription(handler) => return handler(&mut self.state(), args),
                Handler::Script(handler) => handler(self, args).into(),
                Handler::Exec => return self.exec(),
            },
        };
        self.reply(&reply);
        if target.name() == "quit" {
            let mut state = self.state();
            let id = state.current;
            state.close(id);
        }
    }
}

impl State {
    /// Returns the command to execute now, or `None` if it was queued in a transaction.
    fn admit(&mut self, args: Args) -> Result<Option<Target>, Error> {
        let is_login = || ["auth", "hello", "quit"].iter().any(|name| super::is(args[0], name));
        if !self.client().is_authenticated && !is_login() {
            return Err(Error::fixed("NOAUTH Authentication required."));
        }
        let target = self.resolve(args)?;
        if matches!(target, Target::Data(command) if command.access == Access::Grow) && self.is_full() {
            return Err(OUT_OF_MEMORY);
        }
        let handler = if let Target::Server(ServerCommand { handler, .. }) = target { Some(handler) } else { None };
        let is_subscription = matches!(handler, Some(Handler::Subscription(_)));
        let (client, name) = (self.client(), target.name());
        (client.last_command, client.is_expected) = (name, true);
        if client.is_resp2_subscriber() && !is_subscription && !matches!(name, "ping" | "quit" | "reset") {
            let allowed = "(P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT / RESET";
            return Err(Error::new(format!("ERR Can't execute '{name}': only {allowed} are allowed in this context")));
        }
        match &mut client.transaction {
            Some(_) if is_subscription => Err(Error::fixed("ERR Command not allowed inside a transaction")),
            Some(transaction) if !matches!(handler, Some(Handler::Immediate(_) | Handler::Exec)) => {
                transaction.bytes += args.iter().map(|arg| item_bytes(arg)).sum::<usize>();
                transaction.commands.push(args.iter().map(|arg| Bytes::from(*arg)).collect());
                Ok(None)
            }
            Some(_) | None => Ok(Some(target)),
        }
    }
}
