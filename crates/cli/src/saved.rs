//! The commands that bring back or erase saved jobs, and `onceoverd replay --local`.

use crate::change::{exit_code, refused};
use crate::jobs::{PROMPT_BYTES_MAX, excerpt};
use crate::recorder::Recorder;
use crate::{CHANGED, FAILURE, is_confirmed, note, print_result, progress, removed, secret_note};
use onceover_actions::adds::{self, AddReport};
use onceover_actions::saved::{self, BringBack, Erasure, LocalReplay, SkippedJob, storage, text};
use onceover_activity::saved::{Archive, SavedJobs, SavedQueue, Selection};
use onceover_args::client::Operation;
use onceover_args::saved::{LocalReplayOptions, RemovedJob, SavedOptions};
use onceover_backend::{Backend, Deletions, Error, ErrorKind, Guarded, Job, NameMatch, QueueSystem, System};
use onceover_broker::common::config::default_data_folder;
use onceover_connect::{AllQueues, Protocol, ServerUrl, detect};
use onceover_terminal as terminal;
use onceover_views::text::words::{code, count};
use onceover_views::text::{plural, shell, visible};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

const SAMPLE_BYTES_MAX: usize = 60;
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Returns whether a saved connection to this server has turned copies off. Only the default data folder is searched.
pub fn is_turned_off(address: &ServerUrl) -> bool {
    let folder = default_data_folder(|name| std::env::var(name).ok());
    let Some(Ok(text)) = folder.map(|folder| std::fs::read_to_string(folder.join("connections.json"))) else {
        return false;
    };
    let file: Value = serde_json::from_str(text.trim_start_matches('\u{feff}')).unwrap_or_default();
    file["connections"].as_array().into_iter().flatten().any(|saved| {
        let url = ServerUrl::parse(saved["address"].as_str().unwrap_or_default());
        saved["savesJobs"] == false && url.is_ok_and(|url| url.is_same_server(address))
    })
}

/// Returns the change that the user has selected with `--same-server`.
pub fn moved_change(operation: &Operation) -> Option<&str> {
    match operation {
        Operation::Jobs(options) if options.same_server => options.change.as_deref(),
        Operation::RemovedJob { job, same_server: true, .. } => job.change.as_deref(),
        Operation::BringBack(options) | Operation::EraseSaved(options) if options.same_server => {
            options.change.as_deref()
        }
        _ => None,
    }
}

/// Prints what a plan will save.
pub async fn print_forecast(backend: &Guarded, plan: &dyn Deletions) {
    match text::forecast(backend, plan).await {
        Some(forecast) if forecast.is_warning => terminal::warn(&forecast.text),
        Some(forecast) => note(forecast.text),
        None => {}
    }
}

/// Runs a change, and shows how many of its jobs are done.
pub async fn with_progress<T>(archive: &Archive, total: u64, change: impl Future<Output = T>) -> T {
    let before = archive.receipt().applied;
    let mut change = std::pin::pin!(change);
    loop {
        progress(&format!("{} of {}", count(archive.receipt().applied - before), plural(total, "job")));
        if let Ok(result) = tokio::time::timeout(PROGRESS_INTERVAL, &mut change).await {
            return result;
        }
    }
}

/// Adds what a command has saved so far to a JSON result.
pub fn with_receipt(archive: &Archive, mut result: Value) -> Value {
    let receipt = archive.receipt();
    if receipt.saved > 0 {
        result["change"] = archive.change.as_str().into();
    }
    if receipt.unsaved > 0 {
        result["notSaved"] = receipt.unsaved.into();
    }
    result
}

/// Says what a command has saved, and how to bring it back.
pub fn print_receipt(archive: &Archive, address: &ServerUrl) {
    let receipt = archive.receipt();
    if let Some(warning) = text::receipt_warning(&receipt) {
        terminal::warn(&warning);
    }
    let Some((job, can_return)) = saved::last_saved(archive) else { return };
    let queue = job.queue.to_string();
    let flags = [("queue", &*queue), ("change", &*archive.change)];
    let Some(command) = shell::flags_only(if can_return { "replay" } else { "jobs" }, &address.arguments(), &flags)
    else {
        return;
    };
    let copies = if receipt.saved == 1 { "a copy" } else { "copies" };
    let saved = format!("Saved {copies} of {}.", plural(receipt.saved, "job"));
    let pronoun = if receipt.saved == 1 { "it" } else { "them" };
    let secret = secret_note(address);
    if can_return && let Some(tied) = text::tied_note(archive) {
        note(format!("{saved} {tied} To bring back the rest{secret}:\n  {command}"));
    } else if can_return {
        note(format!("{saved} To bring {pronoun} back{secret}:\n  {command}"));
    } else {
        note(format!("{saved} To read {pronoun}{secret}:\n  {command} --removed --json"));
    }
}

/// Returns the lines of a preview, without its warnings.
pub fn preview(plan: &BringBack) -> String {
    let bytes = if plan.total() == 1 { PROMPT_BYTES_MAX } else { SAMPLE_BYTES_MAX };
    let line = |job: &Job| format!("  {} {} {}", visible(&job.id), visible(&job.name), excerpt(&job.data, bytes));
    let mut lines: Vec<String> = plan.sample.iter().map(line).collect();
    if plan.total() > lines.len() as u64 {
        lines.push(format!("  and {} more", count(plan.total() - lines.len() as u64)));
    }
    lines.push(plan.summary());
    lines.join("\n")
}

pub async fn bring_back(
    server: &AllQueues,
    archive: &Arc<Archive>,
    args: &SavedOptions,
    recorder: Option<&Recorder>,
) -> Result<u8, Error> {
    let queue = args.queue.as_deref().unwrap_or_default();
    let copies = removed::open(server, archive, args, recorder).await?;
    progress("Checking the saved jobs…");
    let mut plan = BringBack::plan(&copies, args.again).await?;
    note(format!("Bring back to {} on {}\n{}", visible(queue), server.title(), preview(&plan)));
    for warning in plan.warnings() {
        terminal::warn(&warning);
    }
    if plan.total() == 0 {
        print_skipped(args.json, &plan.skipped);
        recorder.inspect(|recorder| recorder.explain_refusal(&plan.refusal()));
        if plan.skipped.is_empty()
            && let Some(id) = &args.id
            && let Ok((named, _)) = server.for_change(queue).await
            // An existing job is not the removed one that had its ID.
            && let Ok(None) = named.backend.job(&named.queue, id).await
            && let Some(seq) = adds::replayable_creator(&named.backend, &named.queue, id, None).await
        {
            note(format!(
                "Add #{seq} created the last job with this ID. To replay that add, pass --add {seq} instead."
            ));
        }
        return Ok(CHANGED);
    }
    if args.yes && plan.is_unverified && !args.same_server {
        recorder.inspect(|recorder| recorder.explain_refusal(text::UNVERIFIED));
        note("Nothing was added. If this is the right server, pass --same-server, or confirm without --yes.");
        return Ok(CHANGED);
    }
    if !args.yes && !is_confirmed(&format!("Bring back {}?", plural(plan.total(), "job"))) {
        return Ok(FAILURE);
    }
    if !args.yes {
        plan.recheck(&copies).await?;
    }
    print_skipped(args.json, &plan.skipped);
    let print = |job: &Job, report: &AddReport| print_add(args.json, archive, job, report);
    let sent = with_progress(archive, plan.total(), plan.apply(&copies, &print)).await;
    recorder.inspect(|recorder| recorder.record_bring_back(&sent));
    print_skipped(args.json, &sent.unsent);
    note(sent.message());
    if let Some(error) = &sent.error
        && recorder.and_then(Recorder::interrupted_by).is_some()
    {
        note(&error.message);
        if !args.again {
            note("To continue, repeat the command.");
        }
        return Ok(CHANGED);
    }
    let code = if sent.is_complete() { 0 } else { CHANGED };
    sent.error.map_or(Ok(code), Err)
}

fn print_add(json: bool, archive: &Archive, job: &Job, report: &AddReport) {
    let row = json!({ "id": job.id, "decision": report.result.decision.as_str(), "job": report.result.job });
    print_result(json, &with_receipt(archive, job.queue.in_json(row)));
}

fn print_skipped(json: bool, jobs: &[SkippedJob]) {
    for job in jobs {
        let reason: &str = job.reason.into();
        let row = json!({ "id": job.id, "decision": "skipped", "job": null, "reason": reason });
        print_result(json, &job.queue.in_json(row));
    }
}

/// Returns the queue whose copies an erasure selects. Unlike a list, an erasure never covers several queues that share a name.
fn erased_queue(archive: &Archive, selection: &Selection, typed: &str) -> Result<String, Error> {
    let queues = saved::queues_with_copies(archive, selection)?;
    if queues.len() <= 1 {
        return Ok(queues.first().map_or_else(|| typed.to_owned(), ToString::to_string));
    }
    let mut names = Vec::new();
    for queue in queues {
        let is_bunqueue = queue.prefix.is_none() && saved::system_of(&queue) == QueueSystem::Bunqueue;
        names.push(code(&if is_bunqueue { format!("{queue}@bunqueue") } else { queue.to_string() }));
    }
    let message = format!(
        "Nothing was erased. More than one queue named {} has saved copies. Use {}.",
        code(typed),
        names.join(" or ")
    );
    Err(Error::new(ErrorKind::InvalidInput, message))
}

pub fn erase(
    server: &AllQueues,
    archive: &Archive,
    args: SavedOptions,
    recorder: Option<&Recorder>,
) -> Result<u8, Error> {
    let mut selection =
        Selection { id: args.id, change: args.change, ..saved::select(archive, args.queue.as_deref())? };
    // `shop:mail` is also the end of `eu:shop:mail`.
    let is_exact = |queue: &SavedQueue| {
        args.queue.as_ref().and_then(|typed| queue.name.match_name(typed)) == Some(NameMatch::Qualified)
    };
    if selection.queues.iter().any(is_exact) {
        selection.queues.retain(is_exact);
    }
    let Erasure { selection, jobs, note: remaining, is_ambiguous, is_unverified, warning } =
        Erasure::plan(archive, selection)?;
    let is_named = args.queue.is_some() || selection.id.is_some() || selection.change.is_some();
    let queue = match &args.queue {
        Some(typed) => format!("{} on ", visible(&erased_queue(archive, &selection, typed)?)),
        None => String::new(),
    };
    note(format!("{} from {queue}{} will be erased from this computer.", plural(jobs, "saved job"), server.title()));
    remaining.iter().for_each(note);
    warning.inspect(|warning| terminal::warn(warning));
    if server.system() == System::Onceover {
        note("The broker's add log keeps its own records. To erase those, use Clear log in its UI.");
    }
    if args.yes && is_unverified && !args.same_server {
        recorder.inspect(|recorder| recorder.explain_refusal(text::UNVERIFIED));
        note("Nothing was erased. If this is the right server, pass --same-server, or confirm without --yes.");
        return Ok(CHANGED);
    }
    if args.yes && is_ambiguous {
        recorder.inspect(|recorder| recorder.explain_refusal("Several changes removed a job with this ID."));
        note("Nothing was erased. Select one copy with --change ID, or confirm all of them without --yes.");
        return Ok(CHANGED);
    }
    if jobs > 0 && !args.yes && !is_confirmed("Erase the copies?") {
        return Ok(FAILURE);
    }
    if let Some(recorder) = recorder {
        if let [queue] = Vec::from_iter(&saved::queues_with_copies(archive, &selection)?)[..] {
            recorder.resolve_queue(queue);
        }
        recorder.start();
    }
    let erased = archive.erase(&selection);
    recorder.inspect(|recorder| recorder.record_erased(erased.jobs));
    print_result(args.json, &json!({ "erased": erased.jobs }));
    note(text::erased(&erased));
    if let Some(error) = erased.error {
        return Err(storage(error));
    }
    if is_named && erased.jobs == 0 {
        recorder.inspect(|recorder| recorder.explain_refusal("No saved job matched."));
        return Ok(CHANGED);
    }
    Ok(0)
}

fn not_onceover(server: &str) -> Error {
    let message = format!("{server} is not an Onceover broker. Pass the local broker's port with --local-port.");
    Error::new(ErrorKind::InvalidInput, message)
}

/// Redis never answers a broker's request, so a connection to it would fail only at its timeout.
pub async fn refuse_redis(local: &ServerUrl) -> Result<(), Error> {
    match detect(local.clone(), true).await {
        Ok(found) if found.url.protocol() == Protocol::Redis => {
            Err(not_onceover(&format!("Redis at {}", local.location())))
        }
        _ => Ok(()),
    }
}

pub async fn replay_locally(
    local: &AllQueues,
    local_archive: &Archive,
    args: &LocalReplayOptions,
    recorder: Option<&Recorder>,
) -> Result<u8, Error> {
    let source = crate::open(&args.source, None, false).await?;
    if local.system() != System::Onceover {
        return Err(not_onceover(local.title()));
    }
    let archive = Archive::new(&SavedJobs::from_env());
    let selected = RemovedJob { queue: args.queue.clone(), id: args.id.clone(), change: args.change.clone() };
    archive.set_server(saved::server_key(&args.source, source.server_ids()));
    let copy = if args.is_removed {
        if args.same_server
            && let Some(change) = &args.change
        {
            archive.assume_same_server(change);
        }
        let copies = removed::open_job(&source, &archive, &selected).await?;
        text::older_copies(&archive, &copies.selection)?.inspect(|older| terminal::warn(older));
        copies.newest()?.map(|saved| saved.copy)
    } else {
        let (named, _) = source.for_change(&args.queue).await?;
        match onceover_actions::jobs::find(&named.backend, &named.queue, &args.id).await {
            Ok(detail) => named.backend.read_copy(&detail.job).await?,
            Err(error) => {
                let code = exit_code(error)?;
                if removed::has_copy(&archive, &args.queue, &args.id) {
                    note(format!("{} To replay the copy, put --removed before the ID.", removed::SAVED_COPY));
                }
                return Ok(code);
            }
        }
    };
    let Some(copy) = copy else {
        note(removed::not_found(&archive, &selected)?);
        return Ok(CHANGED);
    };
    let job = Job { queue: saved::local_queue(&copy.job.queue), ..copy.job.clone() };
    let backend = local.backend(saved::system_of(&job.queue)).await?;
    if saved::is_local_source(&source.server_ids(), &local.server_ids(), &backend) {
        let message =
            "The job is already on the local broker. Omit --local, or pass another broker's port with --local-port.";
        return Err(Error::new(ErrorKind::InvalidInput, message));
    }
    let backend = recorder.map(|recorder| recorder.writable(&backend)).unwrap_or(backend);
    let LocalReplay { plan, summary, warnings } = match LocalReplay::plan(&backend, copy).await {
        Ok(replay) => replay,
        Err(error) => return refused(error, recorder),
    };
    note(format!("Job {} from {} to {}", visible(&job.id), source.title(), local.title()));
    note(format!("{} {}\n{summary}", visible(&job.name), excerpt(&job.data, PROMPT_BYTES_MAX)));
    for warning in warnings {
        terminal::warn(&warning);
    }
    if !args.yes && !is_confirmed("Replay on the local broker?") {
        return Ok(FAILURE);
    }
    adds::send(&backend, plan).await.map_or_else(exit_code, |report| {
        print_add(args.json, local_archive, &job, &report);
        note(&report.message);
        Ok(if report.is_created || report.is_deferred { 0 } else { CHANGED })
    })
}
