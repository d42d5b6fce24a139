//! Decides whether a request is refused, queued or executed.

use super::transaction::may_write;
use super::{Args, Handler, ServerCommand, Target};
use crate::client::item_bytes;
use crate::recovery::{Action, Request, Storage};
use crate::state::{OUT_OF_MEMORY, State};
use onceover_engine::time::Timestamp;
use onceover_keyspace::{Access, Bytes, Error, Reply, pack_fields, unpack_fields};
use onceover_lua::{NO_SCRIPT, Scripts};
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
        if !super::is(args[0], "onceover") {
            self.state().client().last_add_at = None;
        }
        let admitted = self.state().admit(args);
        self.answer(|executor| {
            let reply = match admitted {
                Ok(Some(target)) => return executor.start(target, args),
                Ok(None) => Reply::Status("QUEUED".into()),
                Err(error) => {
                    if let Some(transaction) = &mut executor.state().client().transaction {
                        transaction.is_aborted = true;
                    }
                    Reply::Error(error)
                }
            };
            executor.reply(&reply);
            None
        });
    }

    /// Answers a requeued request of the current client.
    pub(crate) fn repeat(&mut self, Request { db, protocol, action, .. }: Request) {
        let id = self.state().current;
        self.state().client().db = db;
        self.state().client().protocol = protocol;
        self.answer(|executor| {
            match action {
                Action::Send(output) => executor.state().write(id, |client| client.output.bytes.extend(output)),
                Action::Run(words) => {
                    let args: Vec<&[u8]> = unpack_fields(&words).collect();
                    return executor.start(Target::find(args[0])?, &args);
                }
                Action::RunTransaction(commands) => return Some(executor.run_transaction(commands)),
                Action::Close => executor.state().close(id),
            }
            None
        });
    }

    /// Runs an admitted command if the storage allows it. Returns how to answer it again, or `None` if its reply is final.
    fn start(&mut self, target: Target, args: Args) -> Option<Action> {
        let run_again = || Action::Run(pack_fields(args.iter().copied()));
        let may_run = self.state().may_run(target);
        match may_run {
            Ok(true) if target.name() == "exec" => self.exec(),
            Ok(true) => {
                self.run(target, args, false);
                target.depends_on_commit().then(run_again)
            }
            Ok(false) => {
                self.state().client().waits_for_storage = true;
                Some(run_again())
            }
            Err(error) => {
                self.reply(&Reply::Error(error));
                None
            }
        }
    }

    /// Runs `work`, which handles one request as [`Executor::start`] does, and keeps the request until its reply is released.
    fn answer(&mut self, work: impl FnOnce(&mut Executor) -> Option<Action>) {
        let (savepoint, db, protocol, start) = {
            let mut state = self.state();
            let (savepoint, client) = (state.keyspace.savepoint(), state.client());
            (client.is_executing, client.waits_for_storage) = (true, false);
            (savepoint, client.db, client.protocol, client.output.bytes.len())
        };
        let action = work(self);
        let mut state = self.state();
        let (has_written, client) = (state.keyspace.savepoint() != savepoint, state.client());
        client.is_executing = false;
        let output = client.output.bytes.get(start..).unwrap_or_default();
        let action = action.unwrap_or_else(|| Action::Send(output.to_vec()));
        let request = Request { db, protocol, has_written, action };
        if client.waits_for_storage {
            client.requeued.push_front(request);
        } else if !output.is_empty() {
            client.output.keep(request);
        }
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
        if let Reply::Error(error) = reply {
            state.client().errors += u64::from(*error != NO_SCRIPT);
        }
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
                Handler::Script(handler) => match handler(self, args) {
                    _ if self.state().client().waits_for_storage => return,
                    outcome => outcome.into(),
                },
                Handler::Exec => unreachable!("EXEC is never queued in a transaction"),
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
    /// Returns whether a command can run now, or must wait for the storage. A script runs until its first write.
    fn may_run(&mut self, target: Target) -> Result<bool, Error> {
        if !target.uses_data() {
            return Ok(true);
        }
        self.client().has_used_data = true;
        match &self.storage {
            Storage::Writable => Ok(true),
            Storage::Paused if target.name() == "exec" => {
                Ok(self.client().transaction.as_ref().is_none_or(|transaction| !may_write(&transaction.commands)))
            }
            Storage::Paused => Ok(!target.is_write()),
            Storage::Unavailable(error) => {
                let error = error.clone();
                self.client().transaction = None;
                Err(error)
            }
        }
    }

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
        self.observe_request(target.name(), args);
        let is_subscription = matches!(handler, Some(Handler::Subscription(_)));
        let (client, name) = (self.client(), target.name());
        (client.last_command, client.is_expected) = (name, true);
        client.commands += 1;
        client.rate.add(Timestamp(client.active_at), 1);
        if client.is_resp2_subscriber() && !is_subscription && !matches!(name, "ping" | "quit" | "reset") {
            let allowed = "(P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET";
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
