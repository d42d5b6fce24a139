//! Formats tool responses as text, one item per line.

use crate::adds::time;
use crate::jobs::{as_text, excerpt};
use crate::keys::unchecked_note;
use crate::listing::Listing;
use crate::mcp::size::{BODY_BYTES_MAX, encoded_len};
use onceover_backend::budget::time_limit;
use onceover_backend::{
    Add, Content, Duplicates, Job, JobDetail, JobState, Key, KeyKind, LARGE_BYTES, Omission, Queue, format_bytes,
};
use onceover_views::text::decision::full_sentence;
use onceover_views::text::key::{holder, time_left};
use onceover_views::text::queue::limits;
use onceover_views::text::queue_health::describe as describe_status;
use onceover_views::text::record::end_sentence;
use onceover_views::text::visible;
use rmcp::schemars;
use serde::Deserialize;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

const ROWS_DEFAULT: usize = 50;
const ROWS_MAX: usize = 500;
/// Bytes of one row of a list, and of the data or error in it.
const ROW_BYTES_MAX: usize = 4_000;
const ROW_VALUE_BYTES_MAX: usize = 500;
/// Bytes of each value of a single job, and of each of its stack traces and log lines.
const VALUE_BYTES_MAX: usize = 8_000;
const LINE_BYTES_MAX: usize = 2_000;
/// Time limit for a search. Clients time out after a minute.
pub const SEARCH_TIME_MAX: Duration = Duration::from_secs(20);

const TRUNCATED_VALUES_NOTE: &str = "Long values are truncated. show_job returns more of one job, and `onceoverd jobs --json` \
or `onceoverd adds --json` prints values in full.";

/// The part of a list to return.
#[derive(Deserialize, schemars::JsonSchema)]
pub struct Range {
    /// Maximum number of results, up to 500. Defaults to 50.
    pub limit: Option<usize>,
    /// Number of results to skip, to continue a list that was cut off. Defaults to 0.
    pub offset: Option<usize>,
}

/// A tool's output, or its error message.
pub type Response = Result<String, String>;

pub fn error_message(error: impl std::error::Error) -> String {
    error.to_string()
}

/// A row of a list.
pub trait Row {
    /// Returns the values of which the row's text has only an excerpt.
    fn excerpted(&self) -> Vec<&Content> {
        Vec::new()
    }
}

impl Row for Key {}

impl Row for Queue {}

impl Row for Add {
    fn excerpted(&self) -> Vec<&Content> {
        [&self.data, &self.options, &self.existing_data].into_iter().flatten().collect()
    }
}

impl Row for Job {
    fn excerpted(&self) -> Vec<&Content> {
        self.error.iter().collect()
    }
}

/// Formats the first matching rows, one per line, and adds a note if the list is incomplete.
pub async fn list<T: Row>(
    mut pages: Listing<'_, T>,
    range: Range,
    filter: impl Fn(&T) -> bool,
    write: impl Fn(&T) -> String,
) -> Response {
    let Range { limit, offset } = range;
    let (offset, mut skipped) = (offset.unwrap_or(0), 0);
    let limit = limit.unwrap_or(ROWS_DEFAULT).clamp(1, ROWS_MAX);
    let deadline = Instant::now() + time_limit(SEARCH_TIME_MAX);
    let (mut lines, mut is_cut, mut timed_out) = (Vec::new(), Vec::new(), false);
    while lines.len() <= limit {
        // The deadline also interrupts a page, which can wait longer than this for a rate limit.
        let Ok(page) = timeout_at(deadline, pages.next()).await else {
            pages.omit(Omission::TimeLimit(SEARCH_TIME_MAX));
            timed_out = true;
            break;
        };
        let Some(page) = page.map_err(error_message)? else { break };
        let mut rows = page.rows.iter().filter(|row| filter(row));
        skipped += rows.by_ref().take(offset - skipped).count();
        for row in rows {
            let (line, is_long) =
                (write(row), |value: &&Content| value.text().is_none_or(|text| text.len() > ROW_VALUE_BYTES_MAX));
            is_cut.push(line.len() > ROW_BYTES_MAX || row.excerpted().iter().any(is_long));
            lines.push(truncated(line, ROW_BYTES_MAX));
        }
    }
    let has_more = lines.len() > limit;
    lines.truncate(limit);
    let mut bytes = 0;
    let fits = |line: &&String| {
        bytes += encoded_len(line) + 2;
        bytes <= BODY_BYTES_MAX
    };
    let fitting = lines.iter().take_while(fits).count();
    let is_too_long = fitting < lines.len();
    lines.truncate(fitting);
    if lines.is_empty() {
        lines.push(pages.empty_note(if offset > 0 { "No more results." } else { "None found." }));
    } else if is_cut[..fitting].contains(&true) {
        lines.push(TRUNCATED_VALUES_NOTE.to_owned());
    }
    let next = format!("For the rest, repeat the call with offset: {}, or narrow the request.", offset + fitting);
    if is_too_long {
        lines.push(format!("Only {fitting} rows fit in a response; the others were cut. {next}"));
    } else if has_more {
        lines.push(format!("There are more than {limit} results. {next}"));
    }
    lines.extend(pages.incomplete_note());
    if timed_out {
        lines.push("Narrow the request, or use the `onceoverd` command line, which has no time limit.".to_owned());
    }
    Ok(lines.join("\n"))
}

/// Returns one job, with long values truncated. `change` is set if it has selected the job's copy.
pub fn job_detail(mut detail: JobDetail, change: Option<&str>) -> Response {
    detail.job = detail.job.truncated(VALUE_BYTES_MAX);
    let values = detail.result.iter_mut().chain(&mut detail.progress).chain([&mut detail.options]);
    values.for_each(|value| value.truncate(VALUE_BYTES_MAX));
    detail.errors.iter_mut().chain(&mut detail.logs).for_each(|line| line.truncate(LINE_BYTES_MAX));
    let mut text = Vec::new();
    as_text(&mut text, &detail).map_err(|error| error.to_string())?;
    let is_complete = detail.not_loaded().is_empty();
    let removed = match change {
        Some(change) => format!(" --removed --change {change}"),
        None if detail.job.removed_at.is_some() => " --removed".to_owned(),
        None => String::new(),
    };
    let hint = format!(
        "\nLarge values are truncated or not loaded. `onceoverd jobs ADDRESS --queue QUEUE --id ID{removed}` prints them in full."
    );
    Ok(String::from_utf8_lossy_owned(text) + if is_complete { "" } else { &hint })
}

fn truncated(mut text: String, max_bytes: usize) -> String {
    if text.len() > max_bytes {
        text.truncate(text.floor_char_boundary(max_bytes));
        text.push_str("… (truncated)");
    }
    text
}

pub fn key(key: &Key) -> String {
    let (name, queue, verdict) = (visible(&key.key), visible(&key.queue.to_string()), key.verdict().as_str());
    let mut fields = format!("kind: {}, stuck: {}, verdict: {verdict}", key.kind.as_str(), key.is_stuck());
    if key.doubt().is_some() {
        fields += ", mayBeStuck: true";
    }
    if key.kind == KeyKind::JobId {
        let count = |adds: Duplicates| format!("{}{}", if adds.is_minimum { "at least " } else { "" }, adds.count);
        fields += &format!(", ignoredAdds: {}", key.duplicates.map_or_else(|| "unknown".to_owned(), count));
    }
    let unchecked = unchecked_note(key)
        .or_else(|| onceover_views::text::key::assumption(key))
        .map_or_else(String::new, |note| format!(" {}", visible(&note)));
    format!("{name} in {queue} ({}): {}{unchecked} [{fields}]", time_left(key), holder(key))
}

pub fn add(add: &Add) -> String {
    let end = add.trace.end.as_deref().map(|end| format!(" {}", end_sentence(end))).unwrap_or_default();
    explained_add(add, &format!("{}{end} Status: {}.", full_sentence(add), add.status().as_str()))
}

pub fn explained_add(add: &Add, why: &str) -> String {
    let [data, options, kept] = [&add.data, &add.options, &add.existing_data]
        .map(|value| value.as_ref().map(|value| excerpt(value, ROW_VALUE_BYTES_MAX)));
    let seq = add.seq().map(|seq| seq.to_string());
    let facts = [
        ("key", &add.key),
        ("job", &add.job),
        ("name", &add.name),
        ("payload", &data),
        ("existing payload", &kept),
        ("options", &options),
        ("client", &add.client),
        ("add", &seq),
    ];
    let facts = facts.iter().filter_map(|(word, text)| Some(format!(" {word}: {}", visible(text.as_deref()?))));
    let facts: Vec<String> = facts.collect();
    format!("{} {}: {why}{}", time(add.at), visible(&add.queue.to_string()), facts.join(","))
}

pub fn job(job: &Job) -> String {
    if job.state == JobState::Gone && job.removed_at.is_none() {
        return format!("{} (gone) in {}: only its ID is left", visible(&job.id), visible(&job.queue.to_string()));
    }
    let error = job.error.as_ref().map(|error| excerpt(error, ROW_VALUE_BYTES_MAX)).filter(|error| !error.is_empty());
    let error = error.map(|error| format!(", error: {error}")).unwrap_or_default();
    let large = job.data.bytes().filter(|bytes| *bytes > LARGE_BYTES as u64);
    let size = large.map(|bytes| format!(", payload: {}", format_bytes(bytes))).unwrap_or_default();
    let (queue, added) = (visible(&job.queue.to_string()), job.added_at.map(time).unwrap_or_default());
    let change = job.links.saved.as_ref().map(|saved| format!(", change: {}", saved.change)).unwrap_or_default();
    format!(
        "{} {} ({}) in {queue}, added {added}{change}{size}{error}",
        visible(&job.id),
        visible(&job.name),
        crate::job_row::state_label(job)
    )
}

pub fn queue(queue: &Queue, now: i64) -> String {
    let describe = |state: JobState| match queue.counts.get(&state) {
        Some(0) => None,
        Some(count) => Some(format!("{count} {}", state.as_str())),
        None => Some(format!("{} count unknown", state.as_str())),
    };
    let counts: Vec<String> = JobState::LISTED.into_iter().filter_map(describe).collect();
    let counts = if counts.is_empty() { "no jobs".to_owned() } else { counts.join(", ") };
    let paused = match queue.is_paused {
        Some(true) => ", paused",
        Some(false) => "",
        None => ", paused state unknown",
    };
    let workers = match queue.workers {
        Some(0) => ", no workers connected".to_owned(),
        Some(workers) => format!(", workers: {workers}{}", crate::workers::summary(queue)),
        None => ", workers: unknown".to_owned(),
    };
    let limits: String = limits(&queue.limits).into_iter().map(|limit| format!(", {limit}")).collect();
    let health = queue.health(now, None);
    let stuck = if health.is_stuck {
        format!(" [status: {}, stuck: true]", <&str>::from(health.status))
    } else {
        String::new()
    };
    let reason = describe_status(queue, health.status, now).map(|sentence| format!(". {sentence}")).unwrap_or_default();
    format!("{}: {counts}{paused}{workers}{limits}{reason}{stuck}", visible(&queue.name.to_string()))
}
