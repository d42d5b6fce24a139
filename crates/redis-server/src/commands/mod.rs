//! The commands that concern connections or the server. Those that read or change data are in `onceover_keyspace`.

mod connection;
mod dispatch;
mod each;
mod info;
mod pubsub;
mod scripting;
mod timestamps;
mod transaction;

pub(crate) use dispatch::Executor;
pub(crate) use pubsub::{publish, unsubscribe_all};

use self::Handler::{Anywhere, Connection, Exec, Immediate, Script, Subscription};
use self::pubsub::{CHANNELS, PATTERNS, SHARD_CHANNELS};
use crate::state::State;
use onceover_keyspace::{Access, Command, Error, Reply, has_arity};

/// A command's name, followed by its arguments.
type Args<'a> = &'a [&'a [u8]];
type Outcome = Result<Reply, Error>;

#[derive(Clone, Copy)]
pub(crate) enum Handler {
    /// Scripts may call it too.
    Anywhere(fn(&mut State, Args) -> Outcome),
    Connection(fn(&mut State, Args) -> Outcome),
    /// Runs at once, even after `MULTI`.
    Immediate(fn(&mut State, Args) -> Outcome),
    /// Sends its own replies, one for each channel.
    Subscription(fn(&mut State, Args)),
    Script(fn(&mut Executor, Args) -> Outcome),
    Exec,
}

pub(crate) struct ServerCommand {
    name: &'static str,
    arity: i8,
    pub(crate) handler: Handler,
}

const fn command(name: &'static str, arity: i8, handler: Handler) -> ServerCommand {
    ServerCommand { name, arity, handler }
}

const COMMANDS: &[ServerCommand] = &[
    command("auth", -2, Connection(connection::auth)),
    command("client", -2, Connection(connection::client)),
    command("command", -1, Connection(info::command)),
    command("config", -2, Connection(info::config)),
    command("discard", 1, Immediate(transaction::discard)),
    command("echo", 2, Anywhere(|_, args| Ok(Reply::bulk(args[1])))),
    command("eval", -3, Script(|executor, args| executor.eval(args, false))),
    command("eval_ro", -3, Script(|executor, args| executor.eval(args, true))),
    command("evalsha", -3, Script(|executor, args| executor.eval_cached(args, false))),
    command("evalsha_ro", -3, Script(|executor, args| executor.eval_cached(args, true))),
    command("exec", 1, Exec),
    command("hello", -1, Connection(connection::hello)),
    command("info", -1, Anywhere(info::info)),
    command("multi", 1, Immediate(transaction::multi)),
    command("onceover", -2, Connection(scripting::onceover)),
    command("ping", -1, Anywhere(connection::ping)),
    command("psubscribe", -2, Subscription(|state, args| pubsub::subscribe(state, args, PATTERNS))),
    command("publish", 3, Anywhere(pubsub::publish)),
    command("pubsub", -2, Anywhere(pubsub::introspect)),
    command("punsubscribe", -1, Subscription(|state, args| pubsub::unsubscribe(state, args, PATTERNS))),
    command("quit", -1, Immediate(|_, _| Ok(Reply::OK))),
    command("reset", 1, Immediate(connection::reset)),
    command("script", -2, Script(|executor, args| executor.script(args))),
    command("select", 2, Anywhere(connection::select)),
    command("spublish", 3, Anywhere(|state, args| pubsub::deliver(state, args, SHARD_CHANNELS))),
    command("ssubscribe", -2, Subscription(|state, args| pubsub::subscribe(state, args, SHARD_CHANNELS))),
    command("subscribe", -2, Subscription(|state, args| pubsub::subscribe(state, args, CHANNELS))),
    command("sunsubscribe", -1, Subscription(|state, args| pubsub::unsubscribe(state, args, SHARD_CHANNELS))),
    command("unsubscribe", -1, Subscription(|state, args| pubsub::unsubscribe(state, args, CHANNELS))),
    command("unwatch", 1, Connection(transaction::unwatch)),
    command("watch", -2, Immediate(transaction::watch)),
];

#[derive(Clone, Copy)]
pub(crate) enum Target {
    Data(&'static Command),
    Server(&'static ServerCommand),
}

impl Target {
    fn all() -> impl Iterator<Item = Target> {
        Command::all().map(Target::Data).chain(COMMANDS.iter().map(Target::Server))
    }

    pub(crate) fn find(name: &[u8]) -> Option<Target> {
        let server = || COMMANDS.iter().find(|command| is(name, command.name)).map(Target::Server);
        Command::find(name).map(Target::Data).or_else(server)
    }

    fn name(self) -> &'static str {
        match self {
            Target::Data(command) => command.name,
            Target::Server(command) => command.name,
        }
    }

    /// Returns whether the command needs the keys to be loaded.
    fn uses_data(self) -> bool {
        matches!(self, Target::Data(_)) || self.is_script() || matches!(self.name(), "exec" | "onceover" | "watch")
    }

    /// Returns whether the command must run again if the commit that follows it fails.
    fn depends_on_commit(self) -> bool {
        matches!(self.name(), "info" | "publish" | "spublish") || self.uses_data() && self.name() != "watch"
    }

    fn is_script(self) -> bool {
        self.name().starts_with("eval")
    }

    fn is_write(self) -> bool {
        matches!(self, Target::Data(command) if command.access != Access::Read)
    }

    pub(crate) fn check_arity(self, count: usize) -> Result<Target, Error> {
        let arity = match self {
            Target::Data(command) => command.arity,
            Target::Server(command) => command.arity,
        };
        if has_arity(arity, count) { Ok(self) } else { Err(Error::arity(self.name())) }
    }
}

fn is(arg: &[u8], keyword: &str) -> bool {
    arg.eq_ignore_ascii_case(keyword.as_bytes())
}

/// Returns the error for a subcommand that no pattern matched. `known` lists the supported subcommands.
fn subcommand_error(state: &mut State, command: &str, args: Args, known: &[&str]) -> Error {
    let name = args.get(1).copied().unwrap_or_default();
    if let Some(known) = known.iter().find(|known| is(name, known)) {
        return Error::arity(&format!("{command}|{known}"));
    }
    state.note_unsupported(&args[..args.len().min(2)]);
    Error::unknown_subcommand(command, name)
}
