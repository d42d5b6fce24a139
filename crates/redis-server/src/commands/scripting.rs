//! `EVAL`, `EVALSHA` and `SCRIPT`, and the log of the adds that scripts make.

use super::{Args, Executor, Outcome, is, subcommand_error};
use crate::recorder::PendingAdd;
use crate::state::{ScriptRun, State};
use onceover_keyspace::{Error, Reply, number};
use onceover_lua::{NO_SCRIPT, ScriptId};

/// Splits a script's arguments into `KEYS` and `ARGV`.
fn split_keys(args: Args) -> Result<(Args, Args), Error> {
    let count = usize::try_from(number::integer(args[2])?);
    let count = count.map_err(|_| Error::fixed("ERR Number of keys can't be negative"))?;
    args[3..].split_at_checked(count).ok_or(Error::fixed("ERR Number of keys can't be greater than number of args"))
}

/// Handles `ONCEOVER ADDS after count`.
pub(super) fn onceover(state: &mut State, args: Args) -> Outcome {
    match args[1..] {
        [name, after, count] if is(name, "adds") => {
            let (db, count) = (state.client().db, usize::try_from(number::integer(count)?));
            Ok(state.adds.page(db, number::integer(after)?, count.map_err(|_| Error::NOT_INTEGER)?))
        }
        _ => Err(subcommand_error(state, "onceover", args, &["adds"])),
    }
}

impl Executor {
    pub(super) fn eval(&mut self, args: Args, is_read_only: bool) -> Outcome {
        let arguments = split_keys(args)?;
        let id = self.scripts.load(args[1])?;
        Ok(self.run_script(&id, arguments, is_read_only))
    }

    pub(super) fn eval_cached(&mut self, args: Args, is_read_only: bool) -> Outcome {
        let arguments = split_keys(args)?;
        Ok(self.run_script(&self.scripts.find(args[1]).ok_or(NO_SCRIPT)?, arguments, is_read_only))
    }

    fn run_script(&self, id: &ScriptId, (keys, args): (Args, Args), is_read_only: bool) -> Reply {
        self.state().script = ScriptRun { is_read_only, has_written: false };
        // A `SELECT` in the script does not affect the client.
        let db = self.state().client().db;
        let add = PendingAdd::begin(&mut self.state().keyspace, db, keys, args);
        let reply = self.scripts.run(id, keys, args);
        let state = &mut *self.state();
        state.client().db = db;
        if let Some(add) = add {
            let mut fields = add.finish(&mut state.keyspace, &reply);
            let (at, client) = (Reply::Integer(state.now), state.client());
            fields.extend([("at", at), ("client", Reply::bulk(&client.address))]);
            fields.extend((!client.name.is_empty()).then(|| ("clientName", Reply::bulk(&client.name))));
            state.adds.push(db, fields);
        }
        reply
    }

    pub(super) fn script(&mut self, args: Args) -> Outcome {
        match &args[1..] {
            [name, source] if is(name, "load") => self.scripts.load(source).map(Reply::bulk),
            [name, ids @ ..] if is(name, "exists") && !ids.is_empty() => {
                Ok(Reply::Array(ids.iter().map(|id| Reply::flag(self.scripts.find(id).is_some())).collect()))
            }
            [name] | [name, _] if is(name, "flush") => {
                self.scripts.flush();
                Ok(Reply::OK)
            }
            _ => Err(subcommand_error(&mut self.state(), "script", args, &["load", "exists", "flush"])),
        }
    }
}
