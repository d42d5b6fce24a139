//! The command line of these commands.

use crate::words::Words;
use onceover_backend::{Error, JobChange, JobState, JobsQuery};
use onceover_broker::common::config::{ConfigError, Environment, PORT_DEFAULT, parse_host, parse_port, redact};
use onceover_connect::{AddressError, ServerUrl, broker_address};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Shown by `onceoverd keys --help`.
pub const HELP: &str = "\
Inspect and manage deduplication keys, adds and jobs on the local broker or a remote server

Usage: onceoverd keys [ADDRESS] [--queue QUEUE] [--stuck] [--json]
       onceoverd adds [ADDRESS] [--queue QUEUE] [--follow] [--json]
       onceoverd jobs [ADDRESS] [--queue QUEUE] [--state STATE] [--find WORDS] [--limit N] [--json]
       onceoverd jobs [ADDRESS] --queue QUEUE --id ID [--json]
       onceoverd release [ADDRESS] --queue QUEUE KEY [--owner ID] [--drop-deferred] [--yes] [--json]
       onceoverd retry|promote [ADDRESS] --queue QUEUE ID|--all [--yes] [--json]
       onceoverd remove [ADDRESS] --queue QUEUE ID [--yes] [--json]
       onceoverd replay [ADDRESS] --queue QUEUE ID [--data JSON] [--yes] [--json]
       onceoverd rule [QUEUE] [--json]
       onceoverd rule QUEUE --same FIELDS|--all [--within TIME] [--extend|--replace] [--dry-run] [--json]
       onceoverd rule QUEUE --stop
       onceoverd mcp [ADDRESS] [--allow-changes]

keys     List held keys with their owners and expiry times. Stuck keys are listed first.
adds     List recent adds and explain the decision for each.
jobs     List jobs, or show one job with its payload, errors and logs.
release  Release a key so that the next add with that key creates a job.
retry    Retry a failed job, or all failed jobs in a queue.
promote  Run one delayed job, or all delayed jobs in a queue, immediately.
remove   Remove a job and release its key.
replay   Replay the add that created a job.
rule     Show, set or stop a deduplication rule for adds that have no key. Local broker only.
mcp      Run a Model Context Protocol server for AI assistants on stdin and stdout.

ADDRESS selects a remote server. For BullMQ queues, give the Redis server: HOST, HOST:PORT,
redis://USER:PASSWORD@HOST:PORT/DATABASE, or rediss:// for TLS. The server can be a cluster node or a Sentinel. For a
Sentinel, append #NAME to select the master. For Onceover, give a link printed by the remote onceoverd. For bunqueue,
give bunqueue://TOKEN@HOST:PORT. Without ADDRESS, commands use the local broker.

  --queue QUEUE    Select a queue. If it has a custom prefix, use PREFIX:QUEUE.
  --stuck          List only stuck keys, which never expire and block new jobs. Alias: --stray.
  --follow         Print new adds as they arrive, until interrupted.
  --state STATE    waiting, prioritized, delayed, active, waiting-children, failed or completed. Can be repeated.
  --find WORDS     List only jobs with all of these words in their ID, name, key, error or payload. Can be repeated.
  --limit N        Maximum number of jobs to list [100].
  --owner ID       Release the key only if this job holds it.
  --drop-deferred  Also remove the add that BullMQ has deferred until the owner finishes. Alias: --drop-kept.
  --data JSON      Send this payload instead of the original.
  --same FIELDS    Treat adds as duplicates if these payload fields match, such as invoice,data.object.id. Can be repeated.
  --all            With rule, compare the entire payload. With retry or promote, select all eligible jobs in the queue.
  --within TIME    TTL of the rule's keys, such as 30s, 10m, 1h or 1d. By default, a key is held until its job finishes.
  --extend         Reset the TTL on each duplicate.
  --replace        Let a duplicate replace the waiting job. By default, the duplicate's payload is discarded.
  --dry-run        Mark duplicates in the add log, but still create a job for every add. Alias: --mark.
  --stop           Stop the rule and release its keys. Jobs are kept.
  --yes            Do not prompt for confirmation.
  --allow-changes  Allow the assistant to release keys, replay adds, and retry, promote or remove jobs.
  --json           Print one JSON object per line.
  --host, --port   Address and port of the local broker [127.0.0.1, 6789].

Environment variables: REDISCLI_AUTH is the Redis password if ADDRESS has none. SSL_CERT_FILE is a CA certificate to trust.
AUTH_TOKENS is the token for a broker. TCP_PORT and HOST are the port and address of the local broker.

Exit codes: 0 on success, 1 after an error or a declined prompt, 2 for invalid usage, 3 if the key, job or rule was not
found or has changed, or if a replay was deduplicated or rejected.
";

/// What to do, and where.
pub struct Asked {
    /// The place.
    pub at: ServerUrl,
    /// The command.
    pub what: Do,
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
    #[error("unexpected argument '{}'.", redact(.0))]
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
    #[error("{0} cannot be used with {1}.")]
    Together(&'static str, &'static str),
    /// A flag that names another server than the address does.
    #[error("{0} and ADDRESS refer to different servers. Pass only one of them.")]
    Contradicts(&'static str),
    /// More words than places for them. They are not repeated: one may be an address with a password.
    #[error("too many arguments. Quote any value that contains spaces.")]
    TooMany,
    /// Something has to be named.
    #[error("missing {0}.")]
    Missing(&'static str),
    /// No address.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// No address of a broker.
    #[error(transparent)]
    Broker(#[from] Error),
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
            "keys" => &["--queue", "--stuck"],
            "adds" => &["--queue", "--follow"],
            "jobs" => &["--queue", "--state", "--find", "--limit", "--id"],
            "release" => &["--queue", "--owner", "--drop-deferred", "--yes"],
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
        "keys" => Do::Keys(KeysWanted { queue, stray: words.has("--stuck"), json }),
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
            let id = if words.has("--all") { None } else { Some(words.last("the job ID")?) };
            Do::Change(ChangeWanted { change, queue: words.queue()?, id, yes, json })
        }
        "replay" => {
            let id = words.last("the job ID")?;
            Do::Replay(ReplayWanted { queue: words.queue()?, id, data: words.value("--data"), yes, json })
        }
        "mcp" => Do::Mcp { allow_changes: words.has("--allow-changes") },
        _ => {
            let key = words.last("the KEY to release")?;
            let (owner, drop_kept) = (words.value("--owner"), words.has("--drop-deferred"));
            Do::Release(ReleaseWanted { queue: words.queue()?, key, owner, drop_kept, yes, json })
        }
    })
}

fn jobs(words: &Words, queue: Option<String>, json: bool) -> Result<JobsWanted, UsageError> {
    let bad_state = || UsageError::BadValue("--state", "a job state, such as failed");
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
pub fn place(words: &Words, lookup: impl Fn(&str) -> Option<String>) -> Result<ServerUrl, UsageError> {
    match &words.loose[..] {
        [] => {
            let environment = Environment::read(&lookup)?;
            let host = words.value("--host").map(|host| parse_host("--host", &host)).transpose()?;
            let port = words.value("--port").map(|port| parse_port("--port", &port)).transpose()?;
            let host = host.or(environment.host).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
            let port = port.or(environment.tcp_port).unwrap_or(PORT_DEFAULT);
            Ok(ServerUrl::broker(SocketAddr::new(host, port)).or_password(environment.auth_tokens.into_iter().next()))
        }
        [typed] => {
            let mut url = ServerUrl::parse(typed)?;
            let port = words.value("--port").map(|port| parse_port("--port", &port)).transpose()?;
            if words.value("--host").is_some_and(|host| !url.has_host(&host)) {
                return Err(UsageError::Contradicts("--host"));
            }
            if port.is_some_and(|port| !url.default_port(port)) {
                return Err(UsageError::Contradicts("--port"));
            }
            let password = match broker_address(&url)? {
                Some(_) => Environment::read(&lookup)?.auth_tokens.into_iter().next(),
                None => lookup("REDISCLI_AUTH").filter(|password| !password.is_empty()),
            };
            Ok(url.or_password(password))
        }
        _ => Err(UsageError::TooMany),
    }
}

#[cfg(test)]
#[path = "asked_tests.rs"]
mod asked_tests;
