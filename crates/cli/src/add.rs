//! `onceoverd add` and `replay`: sends an add, and prints the server's decision.

use crate::change::exit_code;
use crate::jobs::{PROMPT_BYTES_MAX, excerpt};
use crate::saved::with_receipt;
use crate::{CHANGED, FAILURE, note, print_result, secret_note};
use onceover_actions::{adds, jobs};
use onceover_activity::saved::Archive;
use onceover_args::client::{ReplayOf, ReplayOptions};
use onceover_args::queue::QueueOptions;
use onceover_backend::{AddJob, Backend, Decision, Error, ErrorKind, Guarded, NewJob, QueueName};
use onceover_broker::common::limits::ADD_LOG_PAYLOAD_BYTES_MAX;
use onceover_connect::ServerUrl;
use onceover_terminal::{self as terminal, Prompt};
use onceover_views::text::decision::predicted_sentences;
use onceover_views::text::{shell, visible};
use serde_json::json;
use std::io::{self, Read};

/// The value of `--data` that stands for stdin.
const STDIN: &str = "-";
/// The size of a protocol frame. BullMQ has no limit of its own.
const STDIN_BYTES_MAX: u64 = 64 * 1024 * 1024;

pub async fn add(backend: &Guarded, archive: &Archive, args: &QueueOptions, job: NewJob) -> Result<u8, Error> {
    let prompt = prompt(Some(&job.data), args.yes)?;
    let job = NewJob { data: payload(job.data)?, ..job };
    adds::check_payload(&job.data)?;
    let target = backend.add_target(&args.queue).await?;
    let plan = backend.plan_add(target.queue.clone(), job.clone()).await?;
    note(format!("Add to {} on {}", visible(&target.queue.to_string()), backend.title()));
    note(format!("{} {}", visible(&job.name), excerpt(&job.data.as_str().into(), PROMPT_BYTES_MAX)).trim_start());
    adds::describe_options(&job).inspect(|options| note(options));
    adds::new_queue_warning(backend, &target).await.inspect(|warning| terminal::warn(warning));
    note(predicted_sentences(&plan.prediction));
    let warnings = adds::Warnings::read(backend, &plan, false).await?;
    warnings.all().iter().for_each(|warning| terminal::warn(warning));
    warnings.notes.iter().for_each(note);
    if prompt.is_some_and(|prompt| !prompt.is_confirmed("Add the job?")) {
        return Ok(FAILURE);
    }
    let report = match adds::send(backend, plan).await {
        Ok(report) => report,
        Err(error) => return exit_code(error),
    };
    let (queue, result) = (&target.queue, &report.result);
    if args.json {
        let row = json!({
            "decision": result.decision.as_str(), "job": result.job,
            "created": report.is_created, "why": report.message,
        });
        terminal::print_json(&with_receipt(archive, queue.in_json(row)));
    } else {
        terminal::print(report.message);
    }
    Ok(if result.is_partial { CHANGED } else { 0 })
}

pub async fn replay(
    backend: &Guarded,
    address: &ServerUrl,
    archive: &Archive,
    args: ReplayOptions,
) -> Result<u8, Error> {
    let prompt = prompt(args.data.as_deref(), args.yes)?;
    let data = args.data.map(payload).transpose()?;
    let planned = match &args.source {
        ReplayOf::Add(seq) => adds::plan_logged_replay(backend, &args.queue, *seq, data.as_deref()).await,
        ReplayOf::Job(id) => match jobs::find(backend, &args.queue, id).await {
            Ok(detail) => Ok(adds::plan_replay(backend, &detail.job, data.as_deref()).await?),
            Err(error) => {
                let code = exit_code(error)?;
                if let Some(seq) = adds::replayable_creator(backend, &args.queue, id, data.as_deref()).await
                    && let Some(command) = replay_command(address, &args.queue, &seq.to_string(), data.as_deref())
                {
                    let secret = secret_note(address);
                    note(format!(
                        "Add #{seq} created the last job with this ID. To replay that add{secret}:\n  {command}"
                    ));
                } else if crate::removed::has_copy(archive, &args.queue, id) {
                    note(format!("{} To bring it back, put --removed before the ID.", crate::removed::SAVED_COPY));
                }
                return Ok(code);
            }
        },
    };
    let adds::Replay { plan, summary, warnings } = match planned {
        Ok(replay) => replay,
        Err(error) => return exit_code(error),
    };
    let queue = plan.request.queue.clone();
    let (subject, mut row) = match &args.source {
        ReplayOf::Job(id) => (format!("Add for job {}", visible(id)), json!({ "id": id })),
        ReplayOf::Add(seq) => (format!("Add #{seq}"), json!({ "add": seq })),
    };
    note(format!("{subject} in {} on {}", visible(&queue.to_string()), backend.title()));
    note(format!("{} {}", visible(&plan.request.job.name), payload_excerpt(&plan)));
    note(summary);
    for warning in warnings.all() {
        terminal::warn(&warning);
    }
    if prompt.is_some_and(|prompt| !prompt.is_confirmed("Replay?")) {
        return Ok(FAILURE);
    }
    let next_step = finished_job_advice(address, &plan, data.as_deref());
    let report = match adds::send(backend, plan).await {
        Ok(report) => report,
        Err(error) => return exit_code(error),
    };
    row["decision"] = report.result.decision.as_str().into();
    row["job"] = report.result.job.as_str().into();
    print_result(args.json, &with_receipt(archive, queue.in_json(row)));
    note(&report.message);
    if let Some(advice) = next_step
        && report.result.decision == Decision::ExistingJobId
    {
        note(advice);
    }
    Ok(if (report.is_created || report.is_deferred) && !report.result.is_partial { 0 } else { CHANGED })
}

/// Says how to run a replay whose job ID a finished job still has.
fn finished_job_advice(address: &ServerUrl, plan: &AddJob, data: Option<&str>) -> Option<String> {
    let owner = plan.prediction.held.as_ref()?.owner.as_ref().filter(|owner| !owner.state.is_unfinished())?;
    let queue = plan.request.queue.to_string();
    let reason = "A finished job keeps its ID until it is removed.";
    let outlives_job = data.is_some() || plan.request.job.data.len() <= ADD_LOG_PAYLOAD_BYTES_MAX;
    Some(match plan.request.seq {
        Some(seq) if outlives_job => {
            let remove = shell::command("remove", &address.arguments(), &[("queue", &queue)], &owner.id)?;
            let replay = replay_command(address, &queue, &seq.to_string(), data)?;
            format!("{reason} To remove the job and replay the add{}:\n  {remove}\n  {replay}", secret_note(address))
        }
        _ => format!("{reason} Use `onceoverd retry` to run the job as it is, or Remove job and replay in the UI."),
    })
}

/// Returns the command that replays a logged add. It reads a payload that is too long for a command from stdin.
fn replay_command(address: &ServerUrl, queue: &str, seq: &str, data: Option<&str>) -> Option<String> {
    let command = |data: Option<&str>| {
        let mut flags = vec![("queue", queue), ("add", seq)];
        flags.extend(data.map(|data| ("data", data)));
        shell::flags_only("replay", &address.arguments(), &flags)
    };
    command(data).or_else(|| command(Some(STDIN)))
}

/// Returns the start of the payload that an add sends.
pub fn payload_excerpt(plan: &AddJob) -> String {
    excerpt(&plan.request.job.data.as_str().into(), PROMPT_BYTES_MAX)
}

/// Prints the command that replays the newest add that `owner` had made a duplicate, after its key or ID has been freed.
pub async fn offer_replay(
    backend: &Guarded,
    address: &ServerUrl,
    queue: &QueueName,
    freed: &[&str],
    owner: &str,
    is_removed: bool,
) {
    let Some(add) = adds::newest_discarded(backend, queue, freed, owner).await else { return };
    if let Some(command) = replay_command(address, &queue.to_string(), &add.id, None) {
        note(format!(
            "Add #{} was the last to be discarded as a duplicate. To replay it{}{}:\n  {command}",
            add.id,
            if is_removed { " in place of the removed job" } else { "" },
            secret_note(address)
        ));
    }
}

/// Returns where to read the confirmation from, or `None` if none is needed.
fn prompt(data: Option<&str>, yes: bool) -> Result<Option<Prompt>, Error> {
    let message = "Cannot ask for confirmation: stdin has the payload, and there is no terminal. Pass --yes.";
    match data {
        _ if yes => Ok(None),
        Some(STDIN) => Prompt::terminal().map(Some).ok_or_else(|| Error::new(ErrorKind::InvalidInput, message)),
        _ => Ok(Some(Prompt::Stdin)),
    }
}

/// Returns the value of `--data`, or what stdin has without a byte order mark and the white space around it.
fn payload(data: String) -> Result<String, Error> {
    if data != STDIN {
        return Ok(data);
    }
    let failed =
        |cause: &str| Error::new(ErrorKind::InvalidInput, format!("Cannot read the payload from stdin: {cause}."));
    let mut bytes = Vec::new();
    io::stdin().take(STDIN_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(|error| failed(&error.to_string()))?;
    if bytes.len() as u64 > STDIN_BYTES_MAX {
        return Err(failed(&format!("it is larger than {}", onceover_backend::format_bytes(STDIN_BYTES_MAX))));
    }
    let text = String::from_utf8(bytes).map_err(|_| failed("it is not UTF-8 text"))?;
    Ok(text.trim_start_matches('\u{feff}').trim_ascii().to_owned())
}
