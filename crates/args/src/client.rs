//! The commands of `onceoverd` that connect to a server: from `keys` to `mcp`.

use crate::check::{CheckArgs, CheckOptions};
use crate::choice::parse_expected_state;
use crate::jobs::RemoveArgs;
use crate::jobs::{BulkArgs, ChangeOptions, JobsArgs, JobsOptions};
use crate::queue::{AddArgs, CleanArgs, CleanOptions, QueueArgs, QueueOptions, QueuesArgs, QueuesOptions};
use crate::recover::RecoverArgs;
pub use crate::recover::RecoverOptions;
use crate::saved::{LocalReplayOptions, RemovedJob, SavedArgs, SavedOptions};
use crate::server::{ServerArgs, parse_queue};
use crate::{Env, Result};
use clap::{Args, Subcommand};
use onceover_backend::{JobChange, JobState, NewJob};
use onceover_views::text::duration::parse_duration;

use onceover_connect::ServerUrl;
use serde_json::{Value, json};

const NO_ID: &str = "missing the job ID.";

const ADDRESS_HELP: &str = "\
Addresses:
  BullMQ    HOST[:PORT] or redis://USER:PASSWORD@HOST:PORT/DATABASE. Use rediss:// for TLS.
            HOST can be a cluster node or a Sentinel. For a Sentinel, append #MASTER_NAME
  bunqueue  bunqueue://TOKEN@HOST:PORT
  Onceover  The URL that the remote onceoverd prints at startup

Environment variables:
  REDISCLI_AUTH            Redis password, if ADDRESS has none
  REDIS_SENTINEL_PASSWORD  Sentinel password, if it differs from the Redis password
  AUTH_TOKENS              Broker token, if ADDRESS has none
  SSL_CERT_FILE            CA certificate to trust
  ONCEOVER_SAVED_JOBS      Path of the file with copies of removed jobs, or off
  HOST                     Same as --host
  TCP_PORT                 Same as --port";

/// Builds the end of a help page. `code_3` describes exit code 3, if the command has it.
fn footer(examples: &[&str], code_3: Option<&str>) -> String {
    let examples: String = examples.iter().map(|example| format!("  onceoverd {example}\n")).collect();
    let code_3 = code_3.map(|text| format!("\n  3  {text}")).unwrap_or_default();
    format!(
        "Examples:\n{examples}\n{ADDRESS_HELP}\n\nExit codes:\n  0  Success\n  1  Error, or canceled at the confirmation prompt\n  2  Invalid usage{code_3}"
    )
}

/// A command and the server to run it on.
#[derive(Debug)]
pub struct Request {
    pub address: ServerUrl,
    /// What to suggest if the server is unreachable, because ADDRESS may have been meant as a name.
    pub address_hint: Option<&'static str>,
    /// Whether ADDRESS was omitted, so that the command goes to the local broker.
    pub is_default_address: bool,
    /// Whether the only positional argument, which is therefore not ADDRESS, is the URL of a server.
    pub has_address_as_operand: bool,
    pub no_save: bool,
    pub operation: Operation,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct KeysOptions {
    pub queue: Option<String>,
    pub filter: String,
    pub stuck_only: bool,
    pub stray_only: bool,
    /// Whether the exit code reports stuck rows.
    pub check: bool,
    pub skips_job_ids: bool,
    pub json: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Operation {
    Keys(KeysOptions),
    Adds { queue: Option<String>, filter: String, follow: bool, json: bool },
    Jobs(JobsOptions),
    Job { queue: String, id: String, json: bool },
    RemovedJob { job: RemovedJob, same_server: bool, json: bool },
    Why(WhyOptions),
    Release(ReleaseOptions),
    Change(ChangeOptions),
    Replay(ReplayOptions),
    Recover(RecoverOptions),
    BringBack(SavedOptions),
    EraseSaved(SavedOptions),
    ReplayLocally(Box<LocalReplayOptions>),
    Queues(QueuesOptions),
    Check(CheckOptions),
    Add(QueueOptions, NewJob),
    SetPaused(QueueOptions, bool),
    Clean(QueueOptions, CleanOptions),
    Rule { action: RuleAction, yes: bool, json: bool },
    Mcp { allow_changes: bool },
}

#[derive(Debug, PartialEq, Eq)]
pub struct WhyOptions {
    pub queue: String,
    /// A key or a job ID.
    pub key: String,
    pub json: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub struct ReleaseOptions {
    pub queue: String,
    pub key: String,
    /// The ID of the job that must hold the key.
    pub owner: Option<String>,
    /// The state that the key's owner must be in.
    pub state: Option<JobState>,
    pub drop_deferred: bool,
    pub yes: bool,
    pub json: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum ReplayOf {
    /// The add that created the job with this ID.
    Job(String),
    /// The add log's entry with this number.
    Add(u64),
}

#[derive(Debug, PartialEq, Eq)]
pub struct ReplayOptions {
    pub queue: String,
    pub source: ReplayOf,
    /// JSON that replaces the original payload.
    pub data: Option<String>,
    pub yes: bool,
    pub json: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum RuleAction {
    /// Shows one queue's rule, or all rules.
    Show(Option<String>),
    /// Sets a rule, which is given in the protocol's format.
    Set(Value),
    Remove(String),
}

// clap cannot parse `[ADDRESS] <KEY>` if flags come between the two. So both are optional, and `ServerArgs::take_operand` sorts them.
#[derive(Subcommand)]
pub(crate) enum ClientCommand {
    /// Find work that does not get done, stuck keys, and likely bugs
    #[command(after_help = footer(
        &["check", "check redis://localhost:6379 --strict --ignore queued-copies:views"],
        Some("An error was found, or with --strict a warning"),
    ).replace("Error, or canceled at the confirmation prompt", "The check failed or is incomplete"))]
    Check(CheckArgs),
    /// List the deduplication keys and job IDs in use, stuck ones first
    #[command(after_help = footer(&["keys", "keys redis://localhost:6379 --queue orders --stuck"], None))]
    Keys {
        /// List only this queue's keys. For a custom BullMQ prefix, use PREFIX:QUEUE
        #[arg(long, value_parser = parse_queue)]
        queue: Option<String>,
        /// List only keys that match a UI filter, such as 'key:user-* left:<10s'
        #[arg(long)]
        filter: Vec<String>,
        /// List only stuck keys and job IDs, which block new jobs until you intervene
        #[arg(long)]
        stuck: bool,
        /// List only keys without a TTL whose job has finished or is gone
        #[arg(long)]
        stray: bool,
        /// Exit with code 3 if anything is stuck, or 1 if the check was incomplete
        #[arg(long)]
        check: bool,
        /// Leave out job IDs. Use this if your custom job IDs never repeat
        #[arg(long)]
        no_job_ids: bool,
        #[command(flatten)]
        server: ServerArgs,
    },
    /// Check whether a key or job ID is blocking new jobs, and suggest a fix
    #[command(override_usage = "onceoverd why [OPTIONS] --queue <QUEUE> [ADDRESS] <KEY_OR_ID>", after_help = footer(
        &["why --queue orders order-42", "why redis://localhost:6379 --queue orders order-42 --json"],
        None,
    ))]
    Why {
        /// Name of the queue. For a custom BullMQ prefix, use PREFIX:QUEUE
        #[arg(long, value_parser = parse_queue)]
        queue: String,
        #[command(flatten)]
        server: ServerArgs,
        /// Deduplication key or job ID. If it starts with -, put -- before it
        key_or_id: Option<String>,
    },
    /// List recent adds and explain each decision
    #[command(after_help = footer(&["adds --queue emails", "adds redis://localhost:6379 --follow"], None))]
    Adds {
        /// List only this queue's adds. For a custom BullMQ prefix, use PREFIX:QUEUE
        #[arg(long, value_parser = parse_queue)]
        queue: Option<String>,
        /// List only adds that match a UI filter, such as decision:deduplicated
        #[arg(long)]
        filter: Vec<String>,
        /// Print new adds as they arrive, until interrupted
        #[arg(long)]
        follow: bool,
        #[command(flatten)]
        server: ServerArgs,
    },
    /// List jobs, or show one job
    #[command(after_help = footer(
        &["jobs --state failed --find timeout", "jobs redis://localhost:6379 --queue orders --id 90377"],
        Some("The job was not found"),
    ))]
    Jobs(JobsArgs),
    /// List queues with their job counts, and check that their work is moving
    #[command(after_help = footer(&["queues", "queues redis://localhost:6379 --check --max-wait 1h"], Some("With --check, a queue is stuck")))]
    Queues(QueuesArgs),
    /// Add a job and print the decision
    #[command(override_usage = "onceoverd add [OPTIONS] --data <JSON> [ADDRESS] <QUEUE>", after_help = footer(
        &[
            r#"add emails --data '{"to": "ada@example.com"}' --key welcome-ada --ttl 10m"#,
            "add redis://localhost:6379 orders --data - --job-id order-42 --yes",
        ],
        Some("Nothing was added, because the job that the add would replace changed after the preview"),
    ))]
    #[command(mut_arg("no_save", |arg| arg.hide(false)))]
    Add(AddArgs),
    /// Release a key so that the next add with that key creates a job
    #[command(override_usage = "onceoverd release [OPTIONS] --queue <QUEUE> [ADDRESS] <KEY>", after_help = footer(
        &["release --queue orders order-42", "release redis://localhost:6379 --queue orders order-42 --owner 90378 --yes"],
        Some("The key was not released because it is missing or has changed"),
    ))]
    #[command(mut_arg("no_save", |arg| arg.hide(false)))]
    Release {
        #[command(flatten)]
        common: ChangeArgs,
        /// Key to release. If it starts with -, put -- before it
        key: Option<String>,
        /// Release the key only if this job holds it
        #[arg(long, value_name = "ID")]
        owner: Option<String>,
        /// Release the key only if its owner is in this state, such as failed or gone
        #[arg(long)]
        state: Option<String>,
        /// Also remove the key's deferred add in BullMQ. A bunqueue server always removes it
        #[arg(long, visible_alias = "drop-kept")]
        drop_deferred: bool,
    },
    /// Retry one or more failed jobs
    #[command(override_usage = "onceoverd retry [OPTIONS] --queue <QUEUE> [ADDRESS] <ID|--all>", after_help = footer(
        &[
            "retry --queue orders 90377",
            "retry redis://localhost:6379 --queue orders --all --find timeout",
            "retry --queue orders 90378 --state completed",
        ],
        Some("No job matched, or a job was skipped"),
    ))]
    #[command(mut_arg("state", |arg| arg.help("Select jobs in this state: failed or completed [default: failed]")))]
    Retry(BulkArgs),
    /// Run one or more delayed jobs immediately
    #[command(override_usage = "onceoverd promote [OPTIONS] --queue <QUEUE> [ADDRESS] <ID|--all>", after_help = footer(
        &["promote --queue reports 512", "promote redis://localhost:6379 --queue reports --all --find monthly --yes"],
        Some("No job matched, or a job was skipped"),
    ))]
    #[command(mut_arg("state", |arg| arg.help("Select jobs in this state, which can only be delayed")))]
    Promote(BulkArgs),
    /// Remove one or more jobs and release their keys
    #[command(override_usage = "onceoverd remove [OPTIONS] --queue <QUEUE> [ADDRESS] <ID|--all|--copies <NAME>>", after_help = footer(
        &["remove --queue orders 90377", "remove redis://localhost:6379 --queue orders --all --state failed --find timeout"],
        Some("No job matched, or a job was skipped"),
    ))]
    #[command(mut_arg("all", |arg| arg.help("Select all matching jobs in the queue. Requires --state, --find or --filter")))]
    #[command(mut_arg("no_save", |arg| arg.hide(false)))]
    Remove(RemoveArgs),
    /// Send an add again, or bring back removed jobs
    #[command(override_usage = "onceoverd replay [OPTIONS] --queue <QUEUE> [ADDRESS] <ID | --add <NUMBER> | --not-run | --removed <ID> | --change <ID>>", after_help = footer(
        &["replay --queue emails 90377", "replay --queue emails --add 12", "replay --queue emails --not-run",
          "replay redis://localhost:6379 --queue emails --removed 90377", "replay redis://localhost:6379 --queue emails 90377 --local",
          r#"replay --queue emails 90377 --data '{"to": "ada@example.com"}'"#],
        Some("The job or add was not found, or a replay created no job"),
    ))]
    #[command(mut_arg("no_save", |arg| arg.hide(false)))]
    Replay {
        #[command(flatten)]
        common: ChangeArgs,
        /// ID of the job
        id: Option<String>,
        /// Replay this entry of the add log, such as a discarded duplicate. `onceoverd adds` shows the numbers
        #[arg(long, value_name = "NUMBER", conflicts_with = "id")]
        add: Option<String>,
        /// Send this payload instead of the original. Use - to read it from stdin
        #[arg(long, value_name = "JSON")]
        data: Option<String>,
        #[command(flatten)]
        recover: RecoverArgs,
        #[command(flatten)]
        saved: SavedArgs,
    },
    /// Pause a queue, so that workers start no new jobs
    #[command(override_usage = "onceoverd pause [OPTIONS] [ADDRESS] <QUEUE>", after_help = footer(
        &["pause emails", "pause redis://localhost:6379 orders --yes"],
        None,
    ))]
    Pause(QueueArgs),
    /// Resume a paused queue
    #[command(override_usage = "onceoverd resume [OPTIONS] [ADDRESS] <QUEUE>", after_help = footer(
        &["resume emails", "resume redis://localhost:6379 orders --yes"],
        None,
    ))]
    Resume(QueueArgs),
    /// Remove old jobs from a queue
    #[command(override_usage = "onceoverd clean [OPTIONS] [ADDRESS] <QUEUE>", after_help = footer(
        &["clean emails --older-than 7d", "clean redis://localhost:6379 orders --state failed --limit 1000 --yes"],
        Some("Nothing was removed, because every job changed after the preview"),
    ))]
    #[command(mut_arg("no_save", |arg| arg.hide(false)))]
    Clean(CleanArgs),
    /// Show, set or remove a queue's deduplication rule
    #[command(after_help = format!(
        "A rule applies deduplication to adds that have no key or job ID. Only Onceover brokers support rules.\n\n{}",
        footer(
            &["rule", "rule invoices --same invoice,event --within 10m --dry-run", "rule invoices --remove"],
            Some("The queue has no rule to remove, or its rule changed after the preview"),
        ),
    ))]
    Rule(RuleArgs),
    /// Run a Model Context Protocol (MCP) server over stdio, for AI assistants
    #[command(after_help = footer(&["mcp", "mcp redis://localhost:6379 --allow-changes"], None))]
    #[command(mut_arg("json", |arg| arg.hide(true)))]
    #[command(mut_arg("no_save", |arg| arg.hide(false)))]
    Mcp {
        /// Enable the tools that release keys, replay adds and change jobs
        #[arg(long)]
        allow_changes: bool,
        #[command(flatten)]
        server: ServerArgs,
    },
}

#[derive(Args)]
pub(crate) struct ChangeArgs {
    /// Name of the queue. For a custom BullMQ prefix, use PREFIX:QUEUE
    #[arg(long, value_parser = parse_queue)]
    pub queue: String,
    /// Do not prompt for confirmation
    #[arg(long)]
    pub yes: bool,
    #[command(flatten)]
    pub server: ServerArgs,
}

#[derive(Args)]
pub(crate) struct RuleArgs {
    #[command(flatten)]
    server: ServerArgs,
    /// Name of the queue. Omit it to show all rules
    queue: Option<String>,
    /// Treat adds as duplicates if their job names and these payload fields
    /// match, such as invoice,data.object.id. Can be repeated
    #[arg(long, value_name = "FIELDS", verbatim_doc_comment)]
    same: Vec<String>,
    /// Treat adds as duplicates if their job names and entire payloads match
    #[arg(long, conflicts_with = "same")]
    all: bool,
    /// TTL of the rule's keys, such as 30s, 10m or 1h30m. By default, a key is
    /// held until its job finishes
    #[arg(long, value_name = "DURATION", verbatim_doc_comment)]
    within: Option<String>,
    /// Reset the TTL on each duplicate
    #[arg(long)]
    extend: bool,
    /// Replace the waiting job with the duplicate (by default, the duplicate is discarded)
    #[arg(long)]
    replace: bool,
    /// Set a rule that logs duplicates, but still creates their jobs. It replaces
    /// an enforced rule and releases its keys
    #[arg(long, visible_alias = "mark", verbatim_doc_comment)]
    dry_run: bool,
    /// Remove the rule and release its keys. Jobs are kept
    #[arg(long, visible_alias = "stop", conflicts_with_all = ["same", "all", "within", "extend", "replace", "dry_run"])]
    remove: bool,
    /// Do not prompt before changing an enforced rule. There is no prompt without a terminal
    #[arg(long)]
    yes: bool,
}

pub(crate) fn resolve(command: ClientCommand, env: Env) -> Result<Request> {
    let (operation, server) = match command {
        ClientCommand::Keys { queue, filter, stuck, stray, check, no_job_ids, server } => (
            Operation::Keys(KeysOptions {
                queue,
                filter: filter.join(" "),
                stuck_only: stuck,
                stray_only: stray,
                skips_job_ids: no_job_ids,
                check,
                json: server.json,
            }),
            server,
        ),
        ClientCommand::Adds { queue, filter, follow, server } => {
            (Operation::Adds { queue, filter: filter.join(" "), follow, json: server.json }, server)
        }
        ClientCommand::Why { queue, mut server, key_or_id } => {
            let key = server.take_operand(key_or_id).ok_or("missing the KEY_OR_ID to explain.")?;
            (Operation::Why(WhyOptions { queue, key, json: server.json }), server)
        }
        ClientCommand::Jobs(args) => (args.operation()?, args.server),
        ClientCommand::Release { common: ChangeArgs { queue, yes, mut server }, key, owner, state, drop_deferred } => {
            let key = server.take_operand(key).ok_or("missing the KEY to release.")?;
            let state = state.map(|state| parse_expected_state("--state", &state)).transpose()?;
            (
                Operation::Release(ReleaseOptions { queue, key, owner, state, drop_deferred, yes, json: server.json }),
                server,
            )
        }
        ClientCommand::Retry(args) => args.resolve(JobChange::Retry)?,
        ClientCommand::Promote(args) => args.resolve(JobChange::Promote)?,
        ClientCommand::Remove(args) => args.resolve()?,
        ClientCommand::Check(args) => (Operation::Check(args.options()?), args.server),
        ClientCommand::Queues(args) => (Operation::Queues(args.options()?), args.server),
        ClientCommand::Add(mut args) => (Operation::Add(args.common.options()?, args.job()?), args.common.server),
        ClientCommand::Pause(mut args) => (Operation::SetPaused(args.options()?, true), args.server),
        ClientCommand::Resume(mut args) => (Operation::SetPaused(args.options()?, false), args.server),
        ClientCommand::Clean(mut args) => {
            (Operation::Clean(args.common.options()?, args.options()?), args.common.server)
        }
        ClientCommand::Replay { common, id, saved, .. } if saved.is_given() => return saved.resolve(common, id, env),
        ClientCommand::Replay { common: ChangeArgs { queue, yes, server }, recover, .. } if recover.not_run => {
            (Operation::Recover(recover.options(queue, yes, server.json)?), server)
        }
        ClientCommand::Replay { common: ChangeArgs { queue, yes, mut server }, id, add, data, .. } => {
            let source = match add {
                Some(number) => ReplayOf::Add(
                    number
                        .trim()
                        .trim_start_matches('#')
                        .parse()
                        .or(Err("--add must be the number of an add, such as 12."))?,
                ),
                None => ReplayOf::Job(server.take_operand(id).ok_or(NO_ID)?),
            };
            (Operation::Replay(ReplayOptions { queue, source, data, yes, json: server.json }), server)
        }
        ClientCommand::Rule(mut args) => {
            (Operation::Rule { action: args.action()?, yes: args.yes, json: args.server.json }, args.server)
        }
        ClientCommand::Mcp { allow_changes, server } => (Operation::Mcp { allow_changes }, server),
    };
    server.request(operation, env)
}

impl RuleArgs {
    fn action(&mut self) -> Result<RuleAction> {
        let queue = self.server.take_operand(self.queue.take());
        // A single empty argument may be an address from a variable that is not set.
        if queue.as_ref().is_some_and(|queue| queue.trim().is_empty()) {
            return Err(
                "ADDRESS or QUEUE is empty. If it comes from a variable, check that the variable is set.".into()
            );
        }
        let has_fields = self.all || !self.same.is_empty();
        if !(has_fields || self.within.is_some() || self.extend || self.replace || self.dry_run || self.remove) {
            return Ok(RuleAction::Show(queue));
        }
        let queue = queue.ok_or("missing the QUEUE.")?;
        if self.remove {
            return Ok(RuleAction::Remove(queue));
        }
        if !has_fields {
            return Err("missing --same FIELDS or --all.".into());
        }
        let fields: Vec<&str> = self.same.iter().flat_map(|fields| fields.split(',')).map(str::trim).collect();
        let ttl = self.within.as_deref().map(parse_duration).transpose();
        let ttl = ttl.map_err(|error| format!("--within must be {}.", error.expected()))?;
        Ok(RuleAction::Set(json!({
            "queue": queue, "same": (!self.all).then_some(fields), "ttl": ttl,
            "extend": self.extend, "replace": self.replace, "mark": self.dry_run,
        })))
    }
}
