//! The command line of these commands.

use crate::terminal::words::Words;
use onceover_broker::common::config::{ConfigError, Environment, PORT_DEFAULT, parse_host, parse_port};
use onceover_bullmq::{Address, AddressError};
use onceover_place::{Failure, JobChange, JobState, JobsQuery, Server, ServerUrl};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Shown by `onceoverd keys --help`.
pub const HELP: &str = "\
Deduplication keys, adds and jobs of the broker on this machine or elsewhere, or of BullMQ's queues in Redis

Usage: onceoverd keys [ADDRESS] [--queue QUEUE] [--stray] [--json]
       onceoverd adds [ADDRESS] [--queue QUEUE] [--follow] [--json]
       onceoverd jobs [ADDRESS] [--queue QUEUE] [--state STATE] [--find WORDS] [--limit N] [--json]
       onceoverd jobs [ADDRESS] --queue QUEUE --id ID [--json]
       onceoverd release [ADDRESS] --queue QUEUE KEY [--owner ID] [--drop-kept] [--yes] [--json]
       onceoverd retry|promote [ADDRESS] --queue QUEUE ID|--all [--yes] [--json]
       onceoverd remove [ADDRESS] --queue QUEUE ID [--yes] [--json]
       onceoverd replay [ADDRESS] --queue QUEUE ID [--data JSON] [--yes] [--json]
       onceoverd rule [QUEUE] [--json]
       onceoverd rule QUEUE --same PARTS|--all [--within TIME] [--extend|--replace] [--mark] [--json]
       onceoverd rule QUEUE --stop
       onceoverd mcp [ADDRESS] [--allow-changes]

keys     Which keys are held, by whom, and whether anything will ever end them. Stuck ones come first.
adds     What became of each add, and why.
jobs     Jobs in every state, or one with its data, errors and logs.
release  Takes a key from the job that holds it.
retry    Lets a failed job run again, or all of a queue.
promote  Lets a delayed job run now, or all of a queue.
remove   Removes a job with its key.
replay   Sends the add of a job again.
rule     What the broker on this machine takes for a repeat, of adds that name no key themselves.
mcp      Answers the questions of an assistant, by the Model Context Protocol over stdin and stdout.

ADDRESS is the Redis server in which BullMQ keeps its queues: HOST, HOST:PORT, redis://USER:PASSWORD@HOST:PORT/DATABASE, or
rediss:// for TLS. It may belong to a cluster, or be a Sentinel: then #NAME behind it says which servers are meant. Or it is a
link that a distant onceoverd printed, or bunqueue://TOKEN@HOST:PORT for a bunqueue server. Without it the broker on this
machine is asked.

  --queue QUEUE   Only this queue. With a prefix of its own: PREFIX:QUEUE.
  --stray         Only keys that nothing will ever end.
  --follow        Adds as they come, until it is stopped.
  --state STATE   waiting, prioritized, delayed, active, waiting-children, failed or completed. May be repeated.
  --find WORDS    Only jobs that have all these words in id, name, key, error or data. May be repeated.
  --limit N       So many jobs at most [100].
  --owner ID      Release the key only if this job holds it.
  --drop-kept     Also remove the add that BullMQ keeps for the end of the owner.
  --data JSON     Send this data instead.
  --same PARTS    Two adds are the same when these parts of their data are equal: invoice,data.object.id. May be repeated.
  --all           ... when all their data is.
  --within TIME   ... and no more than 30s, 10m, 1h or 1d lie between them. Without it: until the job ends.
  --extend        A repeat starts that time anew.
  --replace       A repeat replaces the job while it waits. Without either it is ignored.
  --mark          Only mark repeats in the log of adds: every add still makes a job.
  --stop          No rule any more. Its keys become free, jobs stay.
  --yes           Do not ask.
  --allow-changes The assistant may release keys, retry, promote and remove jobs, and replay adds.
  --json          One JSON object a line.
  --host, --port  Where the broker on this machine listens [127.0.0.1, 6789].

Environment: REDISCLI_AUTH is the password for an ADDRESS without one, SSL_CERT_FILE a certificate that vouches for the server.
AUTH_TOKENS is the token for a broker. For the one on this machine TCP_PORT and HOST mean what they mean to it.

The exit code is 0 when it was done, 1 after a failure or a No, 2 for wrong usage, 3 when something is not as it was.
";

/// What to do, and where.
pub struct Asked {
    /// The place.
    pub at: Where,
    /// The command.
    pub what: Do,
}

/// A place.
#[derive(Debug)]
pub enum Where {
    /// BullMQ's queues.
    Redis(Box<Address>),
    /// A broker, here or elsewhere.
    Broker(onceover_client::Address),
}

/// A command.
#[derive(Debug, PartialEq, Eq)]
pub enum Do {
    /// List keys.
    Keys(KeysWanted),
    /// List adds.
    Adds(AddsWanted),
    /// List jobs.
    Jobs(JobsWanted),
    /// Show one.
    Job(JobWanted),
    /// Release a key.
    Release(ReleaseWanted),
    /// Retry, promote or remove jobs.
    Change(ChangeWanted),
    /// Send an add again.
    Replay(ReplayWanted),
    /// Answer an assistant, which may change something or not.
    Mcp { allow_changes: bool },
}

/// Which keys, and how.
#[derive(Debug, PartialEq, Eq)]
pub struct KeysWanted {
    /// Only those of this queue.
    pub queue: Option<String>,
    /// Only those that nothing will end.
    pub stray: bool,
    /// For a program.
    pub json: bool,
}

/// Which adds, and how.
#[derive(Debug, PartialEq, Eq)]
pub struct AddsWanted {
    /// Only those of this queue.
    pub queue: Option<String>,
    /// Those that are still to come.
    pub follow: bool,
    /// For a program.
    pub json: bool,
}

/// Which jobs, and how.
#[derive(Debug, PartialEq, Eq)]
pub struct JobsWanted {
    /// Which.
    pub query: JobsQuery,
    /// How many at most.
    pub limit: usize,
    /// For a program.
    pub json: bool,
}

/// One job.
#[derive(Debug, PartialEq, Eq)]
pub struct JobWanted {
    /// Its queue.
    pub queue: String,
    /// Its id.
    pub id: String,
    /// For a program.
    pub json: bool,
}

/// Which key, and under which conditions.
#[derive(Debug, PartialEq, Eq)]
pub struct ReleaseWanted {
    /// Its queue.
    pub queue: String,
    /// Its text.
    pub key: String,
    /// Who has to hold it.
    pub owner: Option<String>,
    /// What is kept for the owner's end goes as well.
    pub drop_kept: bool,
    /// Nobody is asked.
    pub yes: bool,
    /// For a program.
    pub json: bool,
}

/// What to do with which jobs.
#[derive(Debug, PartialEq, Eq)]
pub struct ChangeWanted {
    /// What.
    pub change: JobChange,
    /// Their queue.
    pub queue: String,
    /// One of them; none for all that it is meant for.
    pub id: Option<String>,
    /// Nobody is asked.
    pub yes: bool,
    /// For a program.
    pub json: bool,
}

/// Which add.
#[derive(Debug, PartialEq, Eq)]
pub struct ReplayWanted {
    /// Its queue.
    pub queue: String,
    /// The job that it made.
    pub id: String,
    /// Other data for it.
    pub data: Option<String>,
    /// Nobody is asked.
    pub yes: bool,
    /// For a program.
    pub json: bool,
}

/// The command line cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum UsageError {
    /// Not a flag of this command.
    #[error("it knows no {0}.")]
    Flag(String),
    /// A flag without its value.
    #[error("{0} needs a value.")]
    NoValue(&'static str),
    /// A flag that takes one value was given several.
    #[error("{0} cannot be used more than once.")]
    Repeated(&'static str),
    /// A value that a flag without one does not take.
    #[error("{0} takes no value.")]
    NeedlessValue(&'static str),
    /// A value that a flag does not take.
    #[error("{0} must be {1}.")]
    BadValue(&'static str, &'static str),
    /// Flags that mean two things.
    #[error("{0} and {1} exclude each other.")]
    Together(&'static str, &'static str),
    /// A flag that names another server than the address does.
    #[error("{0} and ADDRESS name different servers. Pass only one of them.")]
    Contradicts(&'static str),
    /// More words than places for them. They are not repeated: one may be an address with a password.
    #[error("these are too many words; put quotes around a text with spaces.")]
    TooMany,
    /// Something has to be named.
    #[error("name {0}.")]
    Missing(&'static str),
    /// No address.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// No address of a broker.
    #[error(transparent)]
    Broker(#[from] Failure),
    /// A value of no use.
    #[error(transparent)]
    Value(#[from] ConfigError),
}

/// Jobs that are listed when nothing else is said.
const LIMIT_DEFAULT: usize = 100;

impl Asked {
    /// Reads the arguments behind the program's name. None when they do not begin with a command of ours, and no command when they
    /// ask for help.
    pub fn parse(
        args: &[String],
        lookup: impl Fn(&str) -> Option<String>,
    ) -> Option<Result<Option<Asked>, UsageError>> {
        let (command, rest) = args.split_first()?;
        let flags: &[&str] = match command.as_str() {
            "keys" => &["--queue", "--stray"],
            "adds" => &["--queue", "--follow"],
            "jobs" => &["--queue", "--state", "--find", "--limit", "--id"],
            "release" => &["--queue", "--owner", "--drop-kept", "--yes"],
            "retry" | "promote" => &["--queue", "--all", "--yes"],
            "remove" => &["--queue", "--yes"],
            "replay" => &["--queue", "--data", "--yes"],
            "mcp" => &["--allow-changes"],
            _ => return None,
        };
        let mut words = match Words::sort(rest, flags) {
            Ok(words) => words,
            Err(error) => return Some(Err(error)),
        };
        if words.has("--help") || words.has("-h") {
            return Some(Ok(None));
        }
        let asked = what(command, &mut words).and_then(|what| Ok(Asked { what, at: place(&words, lookup)? }));
        Some(asked.map(Some))
    }
}

fn what(command: &str, words: &mut Words) -> Result<Do, UsageError> {
    let (queue, json, yes) = (words.value("--queue"), words.has("--json"), words.has("--yes"));
    Ok(match command {
        "keys" => Do::Keys(KeysWanted { queue, stray: words.has("--stray"), json }),
        "adds" => Do::Adds(AddsWanted { queue, follow: words.has("--follow"), json }),
        "jobs" => match words.value("--id") {
            Some(id) => Do::Job(JobWanted { queue: words.queue()?, id, json }),
            None => Do::Jobs(jobs(words, queue, json)?),
        },
        "retry" | "promote" | "remove" => {
            let change = match command {
                "retry" => JobChange::Retry,
                "promote" => JobChange::Promote,
                _ => JobChange::Remove,
            };
            let id = if words.has("--all") { None } else { Some(words.last("the ID of a job")?) };
            Do::Change(ChangeWanted { change, queue: words.queue()?, id, yes, json })
        }
        "replay" => {
            let id = words.last("the ID of a job")?;
            Do::Replay(ReplayWanted { queue: words.queue()?, id, data: words.value("--data"), yes, json })
        }
        "mcp" => Do::Mcp { allow_changes: words.has("--allow-changes") },
        _ => {
            let key = words.last("the KEY to release")?;
            let (owner, drop_kept) = (words.value("--owner"), words.has("--drop-kept"));
            Do::Release(ReleaseWanted { queue: words.queue()?, key, owner, drop_kept, yes, json })
        }
    })
}

fn jobs(words: &Words, queue: Option<String>, json: bool) -> Result<JobsWanted, UsageError> {
    let bad_state = || UsageError::BadValue("--state", "the state of a job, such as failed");
    let mut states = Vec::new();
    for state in words.values("--state") {
        let state = JobState::parse(state).ok_or_else(bad_state)?;
        if !states.contains(&state) {
            states.push(state);
        }
    }
    let bad_limit = |_| UsageError::BadValue("--limit", "a number");
    let limit = words.value("--limit").map(|limit| limit.parse().map_err(bad_limit)).transpose()?;
    let find = words.values("--find").collect::<Vec<_>>().join(" ");
    let query = JobsQuery { queue, states, words: find, skip_data: false };
    Ok(JobsWanted { query, limit: limit.unwrap_or(LIMIT_DEFAULT), json })
}

/// What is left of the loose words is the address.
pub fn place(words: &Words, lookup: impl Fn(&str) -> Option<String>) -> Result<Where, UsageError> {
    match &words.loose[..] {
        [] => {
            let environment = Environment::read(&lookup)?;
            let host = words.value("--host").map(|host| parse_host("--host", &host)).transpose()?;
            let port = words.value("--port").map(|port| parse_port("--port", &port)).transpose()?;
            let host = host.or(environment.host).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
            let port = port.or(environment.tcp_port).unwrap_or(PORT_DEFAULT);
            let (at, token) = (SocketAddr::new(host, port).to_string(), environment.auth_tokens.into_iter().next());
            Ok(Where::Broker(onceover_client::Address::Clients { at, token }))
        }
        [typed] => {
            let mut url = ServerUrl::parse(typed)?;
            // The displayed form of an address omits its password, which is added again below.
            let address = if apply_flags(&mut url, words)? { &url.to_string() } else { typed };
            if let Some(broker) = onceover_client::Address::parse(address) {
                let token = Environment::read(&lookup)?.auth_tokens.into_iter().next();
                return Ok(Where::Broker(broker?.or_token(url.password.or(token))));
            }
            let address = Address::parse(address)?;
            let password = url.password.or_else(|| lookup("REDISCLI_AUTH"));
            Ok(Where::Redis(Box::new(match password.filter(|password| !password.is_empty()) {
                Some(password) => address.or_password(&password),
                None => address,
            })))
        }
        _ => Err(UsageError::TooMany),
    }
}

/// Checks that `--host` and `--port` agree with an address. Returns whether `--port` supplied a port that the address lacked.
fn apply_flags(url: &mut ServerUrl, words: &Words) -> Result<bool, UsageError> {
    let port_flag = words.value("--port").map(|port| parse_port("--port", &port)).transpose()?;
    let (host, port, is_supplied) = match &mut url.server {
        Server::Redis { at, .. } | Server::Bunqueue(at) => {
            let is_supplied = at.port.is_none() && port_flag.is_some();
            at.port = at.port.or(port_flag);
            (Some(at.host.as_str()), at.port, is_supplied)
        }
        Server::Link(link) => (link.host_str(), link.port_or_known_default(), false),
        Server::RedisSocket(_) => (None, None, false),
    };
    let normalized = |host: &str| host.trim_matches(['[', ']']).to_lowercase().replace("localhost", "127.0.0.1");
    if words.value("--host").is_some_and(|flag| Some(normalized(&flag)) != host.map(normalized)) {
        return Err(UsageError::Contradicts("--host"));
    }
    if port_flag.is_some() && port_flag != port {
        return Err(UsageError::Contradicts("--port"));
    }
    Ok(is_supplied)
}

#[cfg(test)]
#[path = "asked_tests.rs"]
mod asked_tests;
