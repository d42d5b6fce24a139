//! `EVAL`, `EVALSHA` and `SCRIPT`.

use super::{Args, Executor, Outcome, is, subcommand_error};
use crate::state::ScriptRun;
use onceover_keyspace::{Error, Reply, number};
use onceover_lua::{NO_SCRIPT, ScriptId};

/// Splits a script's arguments into `KEYS` and `ARGV`.
fn split_keys(args: Args) -> Result<(Args, Args), Error> {
    let count = usize::try_from(number::integer(args[2])?);
    let count = count.map_err(|_| Error::fixed("ERR Number of keys can't be negative"))?;
    args[3..].split_at_checked(count).ok_or(Error::fixed("ERR Number of keys can't be greater than number of args"))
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
        let reply = self.scripts.run(id, keys, args);
        self.state().client().db = db;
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
