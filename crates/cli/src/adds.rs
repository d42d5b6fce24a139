//! `onceoverd adds`: lists adds, oldest first, with one sentence about each decision.

use crate::{FAILURE, note, search};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use onceover_actions::queue_name;
use onceover_backend::record::JobEnd;
use onceover_backend::status::AddStatus;
use onceover_backend::trace::Caller;
use onceover_backend::{Add, AddsMode, Backend, Capability, Content, Decision, Error, ErrorKind, System};
use onceover_terminal::{self as terminal, Style, Text};
use onceover_views::text::decision::{advice, full_sentence};
use onceover_views::text::record::end_sentence;
use onceover_views::text::visible;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::time::Duration;

/// A longer job name is cut, and a longer queue name or key is not aligned.
const COLUMN_WIDTH_MAX: usize = 32;
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The total payload size to keep while adds are collected and sorted. Older adds are printed with only the size of their payload.
const DATA_BYTES_MAX: usize = 256 * 1024 * 1024;

/// An add in `--json` output. Scripts rely on these field names.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    /// Unix time in milliseconds.
    at: i64,
    /// The number in an Onceover broker's add log.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<u64>,
    #[serde(flatten)]
    queue: Value,
    decision: &'a str,
    status: AddStatus,
    /// The number of adds that this line represents.
    count: u64,
    job: Option<&'a str>,
    key: Option<&'a str>,
    /// The job that the new one replaced.
    removed: Option<&'a str>,
    schedule: Option<&'a str>,
    name: Option<&'a str>,
    data: Option<&'a RawValue>,
    /// Only BullMQ and Bull adds on an Onceover broker have this field and the next.
    #[serde(skip_serializing_if = "Option::is_none")]
    options: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    existing_data: Option<&'a RawValue>,
    client: Option<&'a str>,
    #[serde(skip_serializing_if = "<[Caller]>::is_empty")]
    callers: &'a [Caller],
    #[serde(skip_serializing_if = "<[Caller]>::is_empty")]
    first_callers: &'a [Caller],
    why: &'a str,
    /// Whether the add is a late duplicate. Absent if it is not, and null if the server's events cannot tell.
    #[serde(skip_serializing_if = "Option::is_none")]
    late: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    advice: Option<String>,
    /// How the job that the add created has ended, on an Onceover broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    end: Option<&'a JobEnd>,
    /// The payload of the job that the add overwrote.
    #[serde(skip_serializing_if = "Option::is_none")]
    overwritten_data: Option<&'a RawValue>,
    /// The size of `data` in bytes, if known, when that is null because it is too large.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    not_loaded: BTreeMap<&'static str, Option<u64>>,
}

pub async fn list(
    backend: &dyn Backend,
    queue: Option<&str>,
    filter: &str,
    follow: bool,
    json: bool,
) -> Result<u8, Error> {
    if !json {
        let limitations = [Capability::AddClient, Capability::DuplicatePayloads]
            .into_iter()
            .filter_map(|capability| backend.capabilities().reason(capability).map(str::to_owned));
        limitations.for_each(|text| note(&text));
    }
    if follow {
        return print_live(backend, queue, filter, json).await;
    }
    let (mut adds, mut pages) = (Vec::new(), search::adds(backend, queue, AddsMode::Past, filter).await?);
    let mut bytes_left = if json { DATA_BYTES_MAX } else { 0 };
    while let Some(mut page) = pages.next().await? {
        for data in page.rows.iter_mut().filter_map(|add| add.data.as_mut()) {
            match bytes_left.checked_sub(data.known_text().len()) {
                Some(left) => bytes_left = left,
                None => data.truncate(0),
            }
        }
        adds.extend(page.rows);
    }
    if adds.is_empty() {
        note(pages.empty_note("No adds found."));
    }
    // Each queue's adds arrive newest first. Reversing them before the stable sort keeps adds with equal timestamps in order.
    adds.reverse();
    // A broker's log is already in order.
    if backend.system() != System::Onceover {
        adds.sort_by_key(|add: &Add| add.at);
    }
    print(&adds, json, &mut Widths::default());
    Ok(pages.finish())
}

/// Prints new adds until stdout is closed, and keeps retrying while the server is unreachable or refuses a read.
async fn print_live(backend: &dyn Backend, queue: Option<&str>, filter: &str, json: bool) -> Result<u8, Error> {
    // A queue can be followed before its first add, so an unknown name is only a warning where the server accepts it.
    if let Some(queue) = queue
        && backend.has_queue(queue).await == Ok(false)
        && let Some(warning) = queue_name::check(backend, queue).await.unwrap_or_else(|error| Some(error.message))
    {
        note(&warning);
    }
    let mut pages = search::adds(backend, queue, AddsMode::Live, filter).await?;
    let mut widths = Widths::default();
    let (mut has_started, mut was_disconnected, mut reported) = (false, false, None);
    loop {
        match pages.next().await {
            Ok(page) => {
                if was_disconnected {
                    note("Reconnected.");
                }
                (has_started, was_disconnected) = (true, false);
                print(&page.map(|page| page.rows).unwrap_or_default(), json, &mut widths);
                if let Some(reasons) = pages.incomplete_note().filter(|reasons| reported.as_ref() != Some(reasons)) {
                    terminal::warn(&reasons);
                    reported = Some(reasons);
                }
                if terminal::is_closed() {
                    return Ok(if pages.is_incomplete() { FAILURE } else { 0 });
                }
            }
            Err(error) if error.kind == ErrorKind::ServerChanged => return Err(error),
            Err(error) if has_started || error.kind == ErrorKind::Unreachable => {
                if !was_disconnected {
                    note(&error.message);
                }
                was_disconnected = true;
            }
            Err(error) => return Err(error),
        }
        terminal::progress("");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The widths of the columns between the time and the explanation. They only grow, so that followed adds stay aligned.
#[derive(Default)]
struct Widths([usize; 4]);

/// Returns an add's number, queue, job name, and key or custom job ID.
fn cells(add: &Add) -> [String; 4] {
    let duplicate_id = add.job.as_ref().filter(|_| add.decision == Decision::ExistingJobId);
    let identity = duplicate_id.or(add.key.as_ref()).or(add.requested_id.as_ref()).filter(|_| add.schedule.is_none());
    [
        add.seq().map(|seq| format!("#{seq}")).unwrap_or_default(),
        visible(&add.queue.to_string()).to_string(),
        terminal::truncate(&visible(add.name.as_deref().unwrap_or_default()), COLUMN_WIDTH_MAX),
        identity.map(|text| visible(text).to_string()).unwrap_or_default(),
    ]
}

fn print(adds: &[Add], json: bool, Widths(widths): &mut Widths) {
    if json {
        return adds.iter().for_each(|add| print_json(add, &full_sentence(add)));
    }
    let rows: Vec<[String; 4]> = adds.iter().map(cells).collect();
    for row in &rows {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = terminal::width(cell).min(COLUMN_WIDTH_MAX).max(*width);
        }
    }
    for (add, row) in adds.iter().zip(rows) {
        let mut line = Text::styled(Style::Dim, time(add.at));
        let styles = [Style::Dim, Style::Plain, Style::Plain, Style::Accent];
        for ((cell, width), style) in row.into_iter().zip(*widths).zip(styles).filter(|((_, width), _)| *width > 0) {
            let padding = " ".repeat(width.saturating_sub(terminal::width(&cell)));
            line = line.then("  ").then(Text::styled(style, cell)).then(padding);
        }
        let why = full_sentence(add);
        // Onceover's explanations shorten or omit the job ID, which other commands need in full.
        let job = add.job.as_deref().map(visible).filter(|id| !why.contains(&format!("`{id}`")));
        let job = job.map(|id| format!(" (job {id})")).unwrap_or_default();
        let end = add.trace.end.as_deref().map(|end| format!(" {}", end_sentence(end))).unwrap_or_default();
        let has_other_job =
            add.trace.status.as_ref().is_some_and(|report| report.job.is_some() && report.job != add.job);
        let end = match add.status() {
            AddStatus::Unknown => end,
            status if add.trace.status.as_ref().is_some_and(|report| report.replay > add.seq()) => {
                format!("{end} Replayed later. Status: {}.", status.as_str())
            }
            // Another job, such as that of a failed replay, can decide the status.
            AddStatus::Completed | AddStatus::Pending | AddStatus::Failed if add.is_created() && !has_other_job => end,
            status => format!("{end} Status: {}.", status.as_str()),
        };
        terminal::print_wrapped(line.then(format!("  {why}")).then(Text::styled(Style::Dim, job)).then(end));
    }
}

fn print_json(add: &Add, why: &str) {
    let line = Line {
        at: add.at,
        seq: add.seq(),
        queue: add.queue.json_fields(),
        decision: add.decision.as_str(),
        status: add.status(),
        count: add.count,
        job: add.job.as_deref(),
        key: add.key.as_deref(),
        removed: add.replaced_job.as_deref(),
        schedule: add.schedule.as_deref(),
        name: add.name.as_deref(),
        data: raw_json(add.data.as_ref()),
        options: raw_json(add.options.as_ref()),
        existing_data: raw_json(add.existing_data.as_ref()),
        client: add.client.as_deref(),
        callers: add.trace.callers(),
        first_callers: add.trace.first_callers(),
        why,
        late: (add.is_late() != Some(false)).then(|| add.is_late().into()),
        advice: advice(add),
        end: add.trace.end.as_deref(),
        overwritten_data: raw_json(add.trace.overwritten.as_ref().map(|job| &job.data)),
        not_loaded: add.data.iter().filter(|data| !data.is_loaded()).map(|data| ("data", data.bytes())).collect(),
    };
    terminal::print_json(&line);
}

fn raw_json(value: Option<&Content>) -> Option<&RawValue> {
    serde_json::from_str(value?.text()?).ok()
}

/// Formats a Unix timestamp in milliseconds as local time.
pub fn time(at: i64) -> String {
    let local = Timestamp::from_millisecond(at).unwrap_or_default().to_zoned_datetime(TimeZone::system());
    local.strftime("%Y-%m-%d %H:%M:%S%.3f").to_string()
}

/// Formats a timestamp for a table. On a terminal, where room is short, it has the time if it is from today and otherwise the date.
pub fn table_time(at: i64) -> String {
    let full = time(at);
    let Some((date, clock)) = full.split_once(' ').filter(|_| terminal::is_interactive()) else { return full };
    let is_today = time(Timestamp::now().as_millisecond()).starts_with(date);
    if is_today { clock.split('.').next().unwrap_or(clock) } else { date }.to_owned()
}
