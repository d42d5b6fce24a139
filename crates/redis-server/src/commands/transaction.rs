//! `MULTI`, `EXEC`, `DISCARD` and `WATCH`.

use super::{Args, Executor, Outcome, Target};
use crate::client::{Transaction, item_bytes};
use crate::recovery::{Action, Storage};
use crate::state::{OUT_OF_MEMORY, State};
use onceover_keyspace::{Access, Bytes, Error, Reply};

pub(super) fn multi(state: &mut State, _: Args) -> Outcome {
    let transaction = &mut state.client().transaction;
    if transaction.is_some() {
        return Err(Error::fixed("ERR MULTI calls can not be nested"));
    }
    *transaction = Some(Transaction::default());
    Ok(Reply::OK)
}

pub(super) fn discard(state: &mut State, args: Args) -> Outcome {
    state.client().transaction.take().ok_or(Error::fixed("ERR DISCARD without MULTI"))?;
    unwatch(state, args)
}

pub(super) fn watch(state: &mut State, args: Args) -> Outcome {
    if state.client().transaction.is_some() {
        return Err(Error::fixed("ERR WATCH inside MULTI is not allowed"));
    }
    for name in &args[1..] {
        let key = (state.client().db, Bytes::from(*name));
        if !state.client().watched.contains_key(&key) {
            let version = state.keyspace.observe(key.0, &key.1);
            state.client().held_bytes += item_bytes(name);
            state.client().watched.insert(key, version);
        }
    }
    Ok(Reply::OK)
}

pub(super) fn unwatch(state: &mut State, _: Args) -> Outcome {
    state.unwatch(state.current);
    Ok(Reply::OK)
}

/// Ends the transaction. Returns its commands, or the reply if they must not run.
fn take_commands(state: &mut State) -> Result<Vec<Vec<Bytes>>, Reply> {
    let error = |text| Reply::Error(Error::fixed(text));
    let transaction = state.client().transaction.take().ok_or(error("ERR EXEC without MULTI"))?;
    let mut watched = state.clients.get(&state.current).into_iter().flat_map(|client| &client.watched);
    let has_changed = watched.any(|((db, name), version)| state.keyspace.version(*db, name) != Some(*version));
    state.unwatch(state.current);
    if transaction.is_aborted {
        return Err(error("EXECABORT Transaction discarded because of previous errors."));
    }
    if has_changed { Err(Reply::NilArray) } else { Ok(transaction.commands) }
}

pub(super) fn may_write(commands: &[Vec<Bytes>]) -> bool {
    commands.iter().filter_map(|words| Target::find(&words[0])).any(|target| target.is_write() || target.is_script())
}

impl Executor {
    /// Returns how to answer the `EXEC` again, or `None` if its reply is final.
    pub(super) fn exec(&mut self) -> Option<Action> {
        let is_watching = !self.state().client().watched.is_empty();
        let commands = take_commands(&mut self.state());
        let action = self.run_transaction(commands.inspect_err(|reply| self.reply(reply)).ok()?);
        // The keys are no longer watched, so the transaction cannot run again. Its client retries it.
        Some(if is_watching { Action::send(&Reply::NilArray, self.state().client().protocol) } else { action })
    }

    /// Encodes each reply as soon as it exists, so that the limit on unread replies also bounds a transaction.
    pub(super) fn run_transaction(&mut self, commands: Vec<Vec<Bytes>>) -> Action {
        if self.state().storage == Storage::Paused && may_write(&commands) {
            self.state().client().waits_for_storage = true;
            return Action::RunTransaction(commands);
        }
        let id = self.state().current;
        self.state().write(id, |client| client.encoder(usize::MAX).header('*', commands.len()));
        let first_event = self.state().events.len();
        for command in &commands {
            let args: Vec<&[u8]> = command.iter().map(|arg| &**arg).collect();
            let target = self.state().resolve(&args);
            match target {
                Ok(Target::Data(command)) if command.access == Access::Grow && self.state().is_overfull() => {
                    self.reply(&Reply::Error(OUT_OF_MEMORY));
                }
                Ok(target) => self.run(target, &args, true),
                Err(error) => self.reply(&Reply::Error(error)),
            }
        }
        self.state().record_batch(first_event);
        Action::RunTransaction(commands)
    }
}
