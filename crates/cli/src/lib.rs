//! The client commands of `onceoverd`, including the MCP server. Each connects to one server.
//!
//! All output goes through `onceover_terminal`, which escapes it. With `--json`, each result is one object on its own line.

pub mod activity;
mod add;
mod adds;
mod change;
mod check;
mod control;
mod generate;
mod job_row;
mod jobs;
mod keys;
mod listing;
mod mcp;
mod queues;
mod recorder;
mod recover;
mod release;
mod removed;
mod rule;
pub mod run;
mod saved;
mod search;
mod why;
mod workers;

pub use generate::generate;

use crate::recorder::{Completion, Recorder};
use onceover_actions::saved::server_key;
use onceover_activity::Source;
use onceover_activity::saved::{Archive, SavedJobs};
use onceover_args::client::{Operation, Request, RuleAction};
use onceover_backend::saved::with_store;
use onceover_backend::{Backend, Error, ErrorKind, UNREPORTED_EXTENSIONS};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_terminal::{self as terminal, is_confirmed, note, progress};
use onceover_views::text::words::plural;
use serde::Serialize;
use std::sync::Arc;

/// The exit code for an error or a declined prompt.
const FAILURE: u8 = 1;
/// The exit code for a key, job or rule that is missing or has changed.
const CHANGED: u8 = 3;

const NO_QUEUES: &str =
    "The broker has no queues. For queues on a Redis server, pass its address, such as redis://127.0.0.1:6379.";
const ADDRESS_AS_OPERAND: &str = "The command goes to the local broker, because a single argument is the job ID, key or queue, even if \
    it looks like an address. To use that server, add the missing argument after its address.";

/// Runs a command and returns its exit code.
#[must_use]
pub fn run(request: Request) -> u8 {
    let result = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => {
            let result = runtime.block_on(execute(request));
            // Dropping the runtime would wait for an abandoned Redis request to time out.
            runtime.shutdown_background();
            result
        }
        Err(error) => Err(Error::new(ErrorKind::Other, format!("operating system error: {error}"))),
    };
    result.unwrap_or_else(|error| {
        terminal::error("onceoverd", &error.message);
        if error.field == Some(search::FIELD) { onceover_args::USAGE } else { FAILURE }
    })
}

/// Runs a command, and records it if it is a change.
async fn execute(request: Request) -> Result<u8, Error> {
    let saved_jobs = SavedJobs::from_env().turned_off(request.no_save || saved::is_turned_off(&request.address));
    let archive = Archive::new(&saved_jobs);
    if request.has_address_as_operand {
        terminal::warn(ADDRESS_AS_OPERAND);
    }
    if let Some(change) = saved::moved_change(&request.operation) {
        archive.assume_same_server(change);
    }
    let Some(change) = recorder::describe(&request.operation) else { return dispatch(request, None, &archive).await };
    saved_jobs.limit_warning().inspect(|warning| terminal::warn(warning));
    let address = request.address.clone();
    let recorder = Recorder::new(Source::Cli, &address, change, &archive).await;
    let result = tokio::select! {
        biased;
        signal = recorder.watch_interrupts() => {
            note(format!("Interrupted after changing {}. More may have been changed.", plural(recorder.abandon(), "item")));
            saved::print_receipt(&archive, &address);
            return Ok(signal.exit_code());
        }
        result = with_store(archive.clone(), Box::pin(dispatch(request, Some(&recorder), &archive))) => result,
    };
    saved::print_receipt(&archive, &address);
    recorder.finish(match &result {
        Ok(CHANGED) => Completion::Skipped,
        Ok(_) => Completion::Normal,
        Err(error) => Completion::Error(error.clone()),
    });
    let Some(signal) = recorder.interrupted_by() else { return result };
    if let Err(error) = result {
        terminal::error("onceoverd", &error.message);
    }
    Ok(signal.exit_code())
}

/// Connects to a server and prints its warnings. `hint` is added to the error if the server is unreachable.
async fn open(address: &ServerUrl, hint: Option<&str>, shows_ttls: bool) -> Result<AllQueues, Error> {
    let backend = open_quietly(address, hint).await?;
    for warning in backend.warnings() {
        if shows_ttls || warning != UNREPORTED_EXTENSIONS {
            terminal::warn(&warning);
        }
    }
    Ok(backend)
}

async fn open_quietly(address: &ServerUrl, hint: Option<&str>) -> Result<AllQueues, Error> {
    AllQueues::open(address).await.map_err(|error| match (error.kind, hint) {
        (ErrorKind::Unreachable, Some(hint)) => Error::new(error.kind, format!("{error} {hint}")),
        _ => error,
    })
}

/// Returns whether a command's output can depend on a key's TTL.
fn shows_ttls(operation: &Operation) -> bool {
    !matches!(
        operation,
        Operation::Jobs(_)
            | Operation::RemovedJob { .. }
            | Operation::Change(_)
            | Operation::Clean(..)
            | Operation::SetPaused(..)
            | Operation::EraseSaved(_)
    )
}

async fn dispatch(request: Request, recorder: Option<&Recorder>, archive: &Arc<Archive>) -> Result<u8, Error> {
    let Request { address, address_hint, no_save, is_default_address, operation, .. } = request;
    let reads_default_broker = is_default_address && recorder.is_none();
    let shows_ttls = shows_ttls(&operation);
    let connect = async || {
        let backend = open(&address, address_hint, shows_ttls).await?;
        archive.set_server(server_key(&address, backend.server_ids()));
        if reads_default_broker && backend.known_queues().await.is_ok_and(|queues| queues.is_empty()) {
            note(NO_QUEUES);
        }
        Ok::<_, Error>(backend)
    };
    let is_add = matches!(operation, Operation::Add(..));
    // Replaces the typed name with that of the one queue that is changed.
    let select = async |queue: &mut String| {
        let server = connect().await?;
        let (named, namesakes) = if is_add { server.for_add(queue).await? } else { server.for_change(queue).await? };
        namesakes.inspect(|namesakes| terminal::warn(namesakes));
        *queue = named.queue;
        Ok::<_, Error>(recorder.map(|recorder| recorder.writable(&named.backend)).unwrap_or(named.backend))
    };
    match operation {
        Operation::Keys(options) => keys::list(&connect().await?, &options).await,
        Operation::Adds { queue, filter, follow, json } => loop {
            match adds::list(&connect().await?, queue.as_deref(), &filter, follow, json).await {
                Err(error) if follow && error.kind == ErrorKind::ServerChanged => note(format!("{error} Reconnected.")),
                result => break result,
            }
        },
        Operation::Jobs(options) => jobs::list(&connect().await?, &address, archive, options).await,
        Operation::Job { queue, id, json } => jobs::show(&connect().await?, archive, &queue, &id, json).await,
        Operation::RemovedJob { job, json, .. } => jobs::show_removed(&connect().await?, archive, &job, json).await,
        Operation::Why(options) => why::run(&connect().await?, &address, &options).await,
        Operation::Release(mut options) => {
            release::release(&select(&mut options.queue).await?, &address, archive, &options, recorder).await
        }
        Operation::Change(mut options) => {
            change::change(&select(&mut options.queue).await?, &address, archive, &options, recorder).await
        }
        Operation::Recover(mut args) => recover::recover(&select(&mut args.queue).await?, archive, &args).await,
        Operation::Replay(mut options) => {
            add::replay(&select(&mut options.queue).await?, &address, archive, options).await
        }
        Operation::BringBack(options) => saved::bring_back(&connect().await?, archive, &options, recorder).await,
        Operation::EraseSaved(options) => saved::erase(&connect().await?, archive, options, recorder),
        Operation::ReplayLocally(options) => {
            saved::refuse_redis(&address).await?;
            saved::replay_locally(&connect().await?, archive, &options, recorder).await
        }
        Operation::Check(options) => {
            let server = if options.is_quiet { open_quietly(&address, address_hint).await? } else { connect().await? };
            check::command::run(&server.searching_all_prefixes(), &address, &options).await
        }
        Operation::Queues(options) if options.check => {
            queues::list(&connect().await?.searching_all_prefixes(), &address, &options).await
        }
        Operation::Queues(options) => queues::list(&connect().await?, &address, &options).await,
        Operation::Add(mut options, job) => add::add(&select(&mut options.queue).await?, archive, &options, job).await,
        Operation::SetPaused(mut options, is_paused) => {
            control::set_paused(&select(&mut options.queue).await?, &options, is_paused).await
        }
        Operation::Clean(mut options, clean) => {
            control::clean(&select(&mut options.queue).await?, &options, &clean, archive).await
        }
        Operation::Rule { action, yes, json } => {
            warn_of_namesake(&address, &action).await;
            rule::run(&address, action, yes, json, recorder).await
        }
        Operation::Mcp { allow_changes } => mcp::serve(address.clone(), address_hint, allow_changes, no_save).await,
    }
}

/// Returns the name of the secret that printed commands omit, and the environment variable that supplies it.
fn omitted_secret(address: &ServerUrl) -> Option<(&'static str, &'static str)> {
    let names = if address.is_broker() { ("token", "AUTH_TOKENS") } else { ("password", "REDISCLI_AUTH") };
    address.has_secret().then_some(names)
}

/// Returns a parenthesis for the sentence that introduces a command, or an empty string.
fn secret_note(address: &ServerUrl) -> String {
    omitted_secret(address).map(|(secret, variable)| format!(" (with the {secret} in {variable})")).unwrap_or_default()
}

/// Follows a report that has commands.
fn print_secret_note(address: &ServerUrl) {
    if let Some((secret, variable)) = omitted_secret(address) {
        note(format!("\nThe commands above do not contain the {secret}. They read it from {variable}."));
    }
}

/// Describes how far a list has been read, for the progress line.
fn scan_progress(scanned: u64, total: Option<u64>) -> String {
    match total {
        Some(total) => format!("Checked {} of {total}.", scanned.min(total)),
        None => format!("Checked {scanned}."),
    }
}

/// Writes the result of a change to stdout, if `--json` was given.
fn print_result(json: bool, line: &impl Serialize) {
    if json {
        terminal::print_json(line);
    }
}

async fn warn_of_namesake(address: &ServerUrl, action: &RuleAction) {
    // `rule::run` reports a failed connection.
    if let RuleAction::Set(rule) = action
        && address.is_broker()
        && let Ok(server) = AllQueues::open(address).await
        && let Some(queue) = server.redis_queues(rule["queue"].as_str()).first()
    {
        terminal::warn(&format!("Rules apply only to bunqueue queues, so this one does not affect `{queue}`."));
    }
}
