//! `onceoverd jobs`: lists jobs, or shows one job in detail.

use crate::adds::time;
use crate::job_row::{cells, state_label};
use crate::removed::ListedRemovals;
use crate::search::JobMatcher;
use crate::{CHANGED, note};
use onceover_actions::jobs::not_found;
use onceover_actions::queue_name;
use onceover_actions::saved::suggest_other_address;
use onceover_actions::saved::text::unsaved_note;
use onceover_activity::saved::Archive;
use onceover_args::jobs::{JobsOptions, SearchText};
use onceover_args::saved::RemovedJob;
use onceover_backend::record::{PayloadEdit, Run};
use onceover_backend::saved::CopyFacts;
use onceover_backend::{Backend, Content, Error, ErrorKind, Job, JobDetail, JobField, JobState, JobsQuery};
use onceover_connect::{AllQueues, NamedQueue, ServerUrl};
use onceover_terminal as terminal;
use onceover_views::rows::job::is_job_filter;
use onceover_views::text::content::text_or_size;
use onceover_views::text::queue::GONE_JOB;
use onceover_views::text::queue::job_note;
use onceover_views::text::queue_health::stalls_sentence;
use onceover_views::text::record::{edit_text, run_text};
use onceover_views::text::{plural, visible};
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Arc;

const RUN_PAYLOAD_BYTES_MAX: usize = 1_000;
/// Bytes of data or an error that are shown before a confirmation prompt.
pub const PROMPT_BYTES_MAX: usize = 1_000;

/// A job in `--json` output. Scripts rely on these field names.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    #[serde(flatten)]
    queue: Value,
    id: &'a str,
    name: &'a str,
    state: &'a str,
    key: Option<&'a str>,
    attempts: Option<u64>,
    added_at: Option<i64>,
    runs_at: Option<i64>,
    started_at: Option<i64>,
    ended_at: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    removed_at: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    saved: Option<&'a CopyFacts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    replayed_by: Option<u64>,
    error: Option<&'a str>,
    data: Option<&'a RawValue>,
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    details: Option<Details<'a>>,
    /// The fields that are null or incomplete because they are too large, each with its size in bytes if that is known.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    not_loaded: BTreeMap<&'static str, Option<u64>>,
}

/// The additional fields for `--id`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Details<'a> {
    options: Option<&'a RawValue>,
    result: Option<&'a RawValue>,
    progress: Option<&'a RawValue>,
    worker: Option<&'a str>,
    errors: Vec<&'a str>,
    logs: Vec<&'a str>,
    logs_total: u64,
    parent: Option<&'a str>,
    children: &'a [String],
    /// Only an Onceover broker records them.
    #[serde(skip_serializing_if = "<[Run]>::is_empty")]
    runs: &'a [Run],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    edits: &'a [PayloadEdit],
}

pub async fn list(
    backend: &AllQueues,
    address: &ServerUrl,
    archive: &Arc<Archive>,
    options: JobsOptions,
) -> Result<u8, Error> {
    let JobsOptions { queue, states, search, change, limit, removed, json, .. } = options;
    let matcher = JobMatcher::new(backend, &search).await?;
    let query = JobsQuery { states: states.clone(), removed, ..JobsQuery::default() };
    let mut pages = matcher.list_any(backend, archive, queue.as_deref(), query, change.clone()).await?;
    let (mut rows, mut found, mut too_large) = (Vec::new(), 0, None);
    let mut has_gone = false;
    let mut removals = ListedRemovals::default();
    while found <= limit
        && let Some(page) = pages.next().await?
    {
        // Jobs are not collected, because their payloads could exhaust memory.
        let remaining = limit - found;
        found += page.rows.len();
        for mut job in page.rows.into_iter().take(remaining) {
            has_gone |= job.state == JobState::Gone && !removed;
            removals.record(&job);
            if !json {
                rows.push(cells(&job));
                continue;
            }
            if !removed {
                too_large = load_row(backend, &mut job).await?.or(too_large);
            }
            terminal::print_json(&line(&job, None));
            if terminal::is_closed() {
                return Ok(0);
            }
        }
    }
    too_large.iter().for_each(note);
    if !rows.is_empty() {
        let time = if removed { "REMOVED" } else { "ADDED" };
        terminal::print_table(["ID", "QUEUE", "NAME", "STATE", time, "ERROR OR PAYLOAD"], rows);
    }
    if !json && let Some(command) = removals.undo_command(backend, archive, address).await? {
        note_undo(archive, address, &command);
    }
    if let Some(change) = &change
        && let Some(warning) = unsaved_note(archive, change)?
    {
        terminal::warn(&warning);
    }
    if has_gone {
        note(GONE_JOB);
    }
    if found == 0 {
        let is_plain_removed_list = removed && change.is_none();
        if let Some(missing) = crate::removed::explain_change(archive, queue.as_deref(), change)? {
            note(missing);
            return Ok(CHANGED);
        }
        let none_found = if removed { "No removed jobs found." } else { "No jobs found." };
        note(pages.empty_note(none_found));
        if is_plain_removed_list && let Some(hint) = suggest_other_address(archive, queue.as_deref())? {
            note(hint);
        }
        note_unsupported_filter(&search);
        let query = JobsQuery { states, removed: true, ..JobsQuery::default() };
        if !removed
            && let Ok(mut pages) = matcher.list_any(backend, archive, queue.as_deref(), query, None).await
            && pages.next().await.is_ok_and(|page| page.is_some_and(|page| !page.rows.is_empty()))
        {
            note("Removed jobs match. To list them, add --removed.");
        }
    } else if found > limit {
        let matches = if limit == 1 { "job matches" } else { "jobs match" };
        note(format!("More than {limit} {matches}. Raise --limit to see more, or narrow the search with --find."));
    }
    Ok(pages.finish())
}

fn note_undo(archive: &Archive, address: &ServerUrl, command: &str) {
    let secret = crate::secret_note(address);
    let one_job =
        if archive.assumes_same_server() { "add --removed ID" } else { "pass --removed ID instead of --change" };
    note(format!(
        "To bring back the jobs of the latest listed removal that can be undone{secret}:\n  {command}\nFor one job, {one_job}. `onceoverd activity` lists the other changes."
    ));
}

/// Explains an empty result if the words of `--find` include one of the UI's filters.
pub fn note_unsupported_filter(search: &SearchText) {
    if let Some(word) = search.words.iter().flat_map(|words| words.split_whitespace()).find(|word| is_job_filter(word))
    {
        note(format!(
            "--find searched for the text `{}`. Filters of this form work only in the UI and with --filter.",
            visible(word)
        ));
    }
}

/// Loads a row's large payload and error, one per round trip, because scripts export jobs with `--json`. Returns the reason if
/// the server has no room to send one of them.
async fn load_row(backend: &dyn Backend, job: &mut Job) -> Result<Option<String>, Error> {
    let large = [(JobField::Data, Some(&job.data)), (JobField::Errors, job.error.as_ref())];
    let fields = large.map(|(field, value)| value.is_some_and(|value| !value.is_loaded()).then_some(field));
    let mut too_large = None;
    for field in fields.into_iter().flatten() {
        match backend.load_job(&job.queue.to_string(), &job.id, &[field]).await {
            Ok(Some(loaded)) if loaded.job.added_at == job.added_at => match field {
                JobField::Data => job.data = loaded.job.data,
                _ => job.error = loaded.job.error,
            },
            // The job was removed meanwhile, or its ID was reused.
            Ok(_) => break,
            Err(error) if error.kind == ErrorKind::TooLarge => too_large = Some(error.message),
            Err(error) => return Err(error),
        }
    }
    Ok(too_large)
}

/// Returns the queues with this name that have a job with this ID, or else the first one.
pub async fn queues_with_job(server: &AllQueues, queue: &str, id: &str) -> Result<Vec<NamedQueue>, Error> {
    let (queues, mut found, mut first) = (server.for_read(queue).await?, Vec::new(), None);
    let is_unique = queues.len() == 1;
    for named in queues {
        if is_unique || named.backend.job(&named.queue, id).await?.is_some() {
            found.push(named);
        } else {
            first.get_or_insert(named);
        }
    }
    Ok(if found.is_empty() { Vec::from_iter(first) } else { found })
}

/// Prints the job with this ID in each queue with this name. Scripts expect one object, so JSON has only the first.
pub async fn show(server: &AllQueues, archive: &Archive, queue: &str, id: &str, json: bool) -> Result<u8, Error> {
    let queues = queues_with_job(server, queue, id).await?;
    server.hidden_note(Some(queue)).inspect(|hidden| terminal::warn(hidden));
    let mut code = 0;
    for (index, NamedQueue { backend, queue }) in queues.iter().enumerate() {
        if index > 0 {
            note(format!("\n{} also has a job with this ID.", visible(queue)));
        }
        if index == 0 || !json {
            code = show_one(server, backend, queue, id, json).await?;
        }
    }
    if code == CHANGED && crate::removed::exists(server, archive, queue, id).await {
        note("The job was removed. To see its record, add --removed.");
    }
    Ok(code)
}

/// Prints one job, including those of its large values that the server has room to send.
async fn show_one(server: &AllQueues, backend: &dyn Backend, queue: &str, id: &str, json: bool) -> Result<u8, Error> {
    let mut detail = match load(backend, queue, id).await {
        Ok(Some(detail)) => detail,
        Ok(None) => {
            note(not_found(backend, queue, id).await);
            if let Some(hint) = queue_name::check(backend, queue).await.unwrap_or_else(|error| Some(error.message)) {
                note(&hint);
            }
            return Ok(CHANGED);
        }
        Err(error) => return Err(queue_name::with_suggestion(backend, queue, error).await),
    };
    server.add_runs(&mut detail).await?;
    let mut text = Vec::new();
    if json {
        terminal::print_json(&line(&detail.job, Some(&detail)));
    } else if as_text(&mut text, &detail).is_ok() {
        terminal::print(String::from_utf8_lossy(&text).trim_end_matches('\n'));
        // The job has been shown, so a failed read only leaves out the note.
        if let Ok(Some(text)) = why_not_running(backend, &detail.job).await {
            terminal::note_wrapped(text);
        }
    }
    Ok(0)
}

/// Prints the record of a removed job, as [`show`] does for an existing one.
pub async fn show_removed(
    server: &AllQueues,
    archive: &Arc<Archive>,
    job: &RemovedJob,
    json: bool,
) -> Result<u8, Error> {
    let (jobs, notes) = crate::removed::find(server, archive, job).await?;
    notes.inspect(|notes| terminal::warn(notes));
    let Some(first) = jobs.first() else {
        note(crate::removed::not_found(archive, job)?);
        return Ok(CHANGED);
    };
    if json {
        terminal::print_json(&line(&first.job, Some(first)));
        return Ok(0);
    }
    for detail in &jobs {
        let mut text = Vec::new();
        if as_text(&mut text, detail).is_ok() {
            terminal::print(String::from_utf8_lossy(&text).trim_end_matches('\n'));
        }
    }
    Ok(0)
}

/// Explains why a job is gone, or what in its queue keeps it from starting.
pub async fn why_not_running(backend: &dyn Backend, job: &Job) -> Result<Option<String>, Error> {
    if !matches!(job.state, JobState::Waiting | JobState::Prioritized | JobState::Delayed) {
        return Ok(job_note(job, None, 0));
    }
    let queue = backend.queue(&job.queue.to_string()).await?;
    Ok(job_note(job, Some(&queue), backend.now().await?))
}

/// Reads a job and then its large values. One that the server has no room to send stays unloaded, with a note that says why.
async fn load(backend: &dyn Backend, queue: &str, id: &str) -> Result<Option<JobDetail>, Error> {
    let Some(mut job) = backend.job(queue, id).await? else { return Ok(None) };
    for (field, _) in job.not_loaded() {
        let loaded = match backend.load_job(queue, id, &[field]).await {
            Err(error) if error.kind == ErrorKind::TooLarge => {
                note(&error.message);
                continue;
            }
            loaded => loaded?,
        };
        // The job was removed meanwhile, or its ID was reused.
        let Some(loaded) = loaded.filter(|loaded| loaded.job.added_at == job.job.added_at) else { break };
        match field {
            JobField::Data => job.job.data = loaded.job.data,
            JobField::Options => job.options = loaded.options,
            JobField::Progress => job.progress = loaded.progress,
            JobField::Result => job.result = loaded.result,
            JobField::Errors => (job.job.error, job.errors) = (loaded.job.error, loaded.errors),
            JobField::Logs => (job.logs, job.logs_total) = (loaded.logs, loaded.logs_total),
        }
    }
    Ok(Some(job))
}

fn line<'a>(job: &'a Job, detail: Option<&'a JobDetail>) -> Line<'a> {
    Line {
        queue: job.queue.json_fields(),
        id: &job.id,
        name: &job.name,
        state: job.state.as_str(),
        key: job.key.as_deref(),
        attempts: job.attempts,
        added_at: job.added_at,
        runs_at: job.runs_at,
        started_at: job.started_at,
        ended_at: job.finished_at,
        removed_at: job.removed_at,
        saved: job.links.saved.as_deref(),
        replayed_by: job.links.replayed_by,
        error: job.error.as_ref().and_then(Content::text),
        data: job.data.text().and_then(|data| serde_json::from_str(data).ok()),
        not_loaded: not_loaded(job, detail),
        details: detail.map(|detail| {
            let json = |value: &'a Content| serde_json::from_str(value.text()?).ok();
            Details {
                options: json(&detail.options),
                result: detail.result.as_ref().and_then(json),
                progress: detail.progress.as_ref().and_then(json),
                worker: detail.worker.as_deref(),
                errors: detail.errors.iter().filter_map(Content::text).collect(),
                logs: detail.logs.iter().filter_map(Content::text).collect(),
                logs_total: detail.logs_total,
                parent: detail.parent.as_deref(),
                children: &detail.children,
                runs: &detail.runs,
                edits: &detail.edits,
            }
        }),
    }
}

fn not_loaded(job: &Job, detail: Option<&JobDetail>) -> BTreeMap<&'static str, Option<u64>> {
    let mut fields: Vec<(&str, &Content)> = vec![("data", &job.data)];
    fields.extend(job.error.iter().map(|error| ("error", error)));
    if let Some(detail) = detail {
        fields.push(("options", &detail.options));
        fields.extend(detail.result.iter().map(|result| ("result", result)));
        fields.extend(detail.progress.iter().map(|progress| ("progress", progress)));
        fields.extend(detail.errors.iter().map(|error| ("errors", error)));
        fields.extend(detail.logs.iter().map(|line| ("logs", line)));
    }
    let mut sizes = BTreeMap::new();
    for (name, value) in fields.into_iter().filter(|(_, value)| !value.is_loaded()) {
        let total = sizes.entry(name).or_insert(Some(0));
        *total = total.zip(value.bytes()).map(|(total, bytes)| total + bytes);
    }
    sizes
}

fn edit_lines(detail: &JobDetail) -> Vec<String> {
    detail.edits.iter().map(|edit| format!("{}  {}", time(edit.at), edit_text(edit).replace('`', ""))).collect()
}

/// Describes each recorded run, with its payload if the job was edited.
fn run_lines(detail: &JobDetail) -> Vec<String> {
    let mut lines = Vec::from_iter(
        (detail.omitted_runs > 0).then(|| format!("({} not kept)", plural(detail.omitted_runs, "earlier run"))),
    );
    for run in &detail.runs {
        let end = run.disconnected_at.or(run.ended_at).map(|end| format!(" to {}", time(end))).unwrap_or_default();
        let worker = run.worker.as_ref().map(|worker| format!(" (worker {worker})")).unwrap_or_default();
        lines.push(format!("{}{end}  {}{worker}", time(run.started_at), run_text(run).replace('`', "")));
        lines.extend(
            run.payload
                .as_deref()
                .map(|json| format!("  received {}", excerpt(&Content::from(json), RUN_PAYLOAD_BYTES_MAX))),
        );
    }
    lines
}

/// Returns a job's error unless it is empty.
pub fn shown_error(job: &Job) -> Option<&Content> {
    job.error.as_ref().filter(|error| error.bytes() != Some(0))
}

/// Returns a job's error if it has one, otherwise its data.
pub fn error_or_data(job: &Job) -> &Content {
    shown_error(job).unwrap_or(&job.data)
}

/// Returns a value as one line that is safe to print. A longer one is truncated, and says so.
pub fn excerpt(value: &Content, max_bytes: usize) -> String {
    let mut value = value.clone();
    value.truncate(max_bytes);
    visible(&text_or_size(&value))
}

/// Removes the options that are not set, which a broker reports as null.
fn without_nulls(options: String) -> String {
    let Ok(mut fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(&options) else { return options };
    let count = fields.len();
    fields.retain(|_, value| value.get() != "null");
    let shortened = serde_json::to_string(&fields).ok().filter(|_| fields.len() < count);
    shortened.unwrap_or(options)
}

/// Writes a job with one field per line.
pub fn as_text(out: &mut impl Write, detail: &JobDetail) -> io::Result<()> {
    let job = &detail.job;
    let format_time = |at: Option<i64>| at.map(time);
    let text = |value: &Content| text_or_size(value).into_owned();
    let fields = [
        ("job", Some(job.id.clone())),
        ("queue", Some(job.queue.to_string())),
        ("name", Some(job.name.clone())),
        ("state", Some(state_label(job))),
        (
            "lock",
            (job.state == JobState::Active && !detail.is_locked).then(|| "expired: the worker is gone".to_owned()),
        ),
        ("key", job.key.clone()),
        ("added", format_time(job.added_at)),
        ("run at", format_time(job.runs_at)),
        ("started", format_time(job.started_at)),
        ("finished", format_time(job.finished_at)),
        ("removed", format_time(job.removed_at)),
        ("change", job.links.saved.as_ref().map(|saved| saved.change.clone())),
        ("attempts", job.attempts.map(|attempts| attempts.to_string())),
        ("stalls", detail.stalls.filter(|stalls| *stalls > 0).map(|stalls| stalls_sentence(stalls, job.state))),
        ("worker", detail.worker.clone()),
        ("warning", detail.disconnected_at().map(|at| format!("the worker's connection closed at {}", time(at)))),
        ("parent", detail.parent.clone()),
        ("payload", Some(text(&job.data))),
        ("options", Some(without_nulls(text(&detail.options)))),
        ("progress", detail.progress.as_ref().map(text)),
        ("result", detail.result.as_ref().map(text)),
        ("error", job.error.as_ref().map(text)),
    ];
    for (name, value) in fields {
        if let Some(value) = value.filter(|value| !value.is_empty()) {
            writeln!(out, "{name:<10}{}", visible(&value))?;
        }
    }
    let [errors, logs] = [&detail.errors, &detail.logs].map(|lines| lines.iter().map(text).collect::<Vec<_>>());
    for (heading, lines) in [
        ("children", &detail.children),
        ("runs", &run_lines(detail)),
        ("edits", &edit_lines(detail)),
        ("errors", &errors),
        ("log", &logs),
    ] {
        if !lines.is_empty() {
            writeln!(out, "{heading}:")?;
        }
        // A stack trace spans several lines.
        for line in lines.iter().flat_map(|text| text.lines()) {
            writeln!(out, "  {}", visible(line))?;
        }
    }
    Ok(())
}
