//! `onceoverd jobs`: jobs as a list, or one with all that is known of it.

use crate::terminal::adds::time;
use crate::terminal::asked::{JobWanted, JobsWanted};
use crate::terminal::{CHANGED, note, table, write_json};
use onceover_inspect::place::{shown, text_or_size};
use onceover_place::{Content, Failure, Job, JobDetail, Place};
use serde::Serialize;
use serde_json::value::RawValue;
use std::io::{self, BufWriter, Write};

/// Characters of data or an error in a row.
const SHORT: usize = 80;

/// A job for programs. Scripts rely on these names.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line<'a> {
    prefix: Option<&'a str>,
    queue: &'a str,
    id: &'a str,
    name: &'a str,
    state: &'a str,
    key: Option<&'a str>,
    attempts: u64,
    added_at: Option<i64>,
    runs_at: Option<i64>,
    started_at: Option<i64>,
    ended_at: Option<i64>,
    error: Option<&'a str>,
    data: Option<&'a RawValue>,
    #[serde(flatten, skip_serializing_if = "Option::is_none")]
    more: Option<More<'a>>,
}

/// What only a single job has.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct More<'a> {
    options: Option<&'a RawValue>,
    result: Option<&'a RawValue>,
    progress: Option<&'a RawValue>,
    worker: Option<&'a str>,
    errors: Vec<&'a str>,
    logs: Vec<&'a str>,
    logs_total: u64,
    parent: Option<&'a str>,
    children: &'a [String],
}

/// Prints the jobs that are wanted.
pub async fn list(place: &dyn Place, wanted: &JobsWanted) -> Result<u8, Failure> {
    let (mut jobs, mut parts) = (Vec::new(), place.jobs(wanted.query.clone()));
    while jobs.len() <= wanted.limit
        && let Some(part) = parts.next().await?
    {
        jobs.extend(part.rows);
    }
    let has_more = jobs.len() > wanted.limit;
    jobs.truncate(wanted.limit);
    let mut out = BufWriter::new(io::stdout().lock());
    let written = match wanted.json {
        true => jobs.iter().try_for_each(|job| write_json(&mut out, &line(job, None))),
        false if jobs.is_empty() => Ok(()),
        false => as_table(&mut out, &jobs),
    };
    // Whoever reads may have seen enough.
    let _ = written.and_then(|()| out.flush());
    if jobs.is_empty() {
        note("No such job.");
    } else if has_more {
        note(&format!("There are more than {} jobs: --limit shows more, --find fewer.", wanted.limit));
    }
    Ok(0)
}

/// Prints one job.
pub async fn show(place: &dyn Place, wanted: &JobWanted) -> Result<u8, Failure> {
    let Some(found) = place.job(&wanted.queue, &wanted.id).await? else {
        note(&format!("There is no job {} in {}.", shown(&wanted.id), shown(&wanted.queue)));
        return Ok(CHANGED);
    };
    let mut out = BufWriter::new(io::stdout().lock());
    let written = match wanted.json {
        true => write_json(&mut out, &line(&found.job, Some(&found))),
        false => as_text(&mut out, &found),
    };
    let _ = written.and_then(|()| out.flush());
    Ok(0)
}

fn line<'a>(job: &'a Job, detail: Option<&'a JobDetail>) -> Line<'a> {
    Line {
        prefix: job.queue.prefix.as_deref(),
        queue: &job.queue.name,
        id: &job.id,
        name: &job.name,
        state: job.state.as_str(),
        key: job.key.as_deref(),
        attempts: job.attempts,
        added_at: job.added_at,
        runs_at: job.runs_at,
        started_at: job.started_at,
        ended_at: job.ended_at,
        error: job.error.as_ref().and_then(Content::text),
        data: job.data.text().and_then(|data| serde_json::from_str(data).ok()),
        more: detail.map(|detail| {
            let json = |value: &'a Content| serde_json::from_str(value.text()?).ok();
            More {
                options: json(&detail.options),
                result: detail.result.as_ref().and_then(json),
                progress: detail.progress.as_ref().and_then(json),
                worker: detail.worker.as_deref(),
                errors: detail.errors.iter().filter_map(Content::text).collect(),
                logs: detail.logs.iter().filter_map(Content::text).collect(),
                logs_total: detail.logs_total,
                parent: detail.parent.as_deref(),
                children: &detail.children,
            }
        }),
    }
}

fn as_table(out: &mut impl Write, jobs: &[Job]) -> io::Result<()> {
    let short = |text: &str| match text.char_indices().nth(SHORT) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    };
    let cells = |job: &Job| {
        let told = job.error.as_ref().filter(|error| error.bytes() != Some(0)).unwrap_or(&job.data);
        let added = job.added_at.map(time).unwrap_or_default();
        [
            shown(&job.id),
            shown(&job.queue.to_string()),
            shown(&job.name),
            job.state.as_str().to_owned(),
            added,
            shown(&short(&text_or_size(told))),
        ]
    };
    let heading = ["ID", "QUEUE", "NAME", "STATE", "ADDED", "ERROR OR DATA"];
    table::print(out, heading, jobs.iter().map(cells).collect())
}

/// A job, one fact a line.
pub fn as_text(out: &mut impl Write, found: &JobDetail) -> io::Result<()> {
    let job = &found.job;
    let moment = |at: Option<i64>| at.map(time);
    let text = |value: &Content| text_or_size(value).into_owned();
    let facts = [
        ("job", Some(job.id.clone())),
        ("queue", Some(job.queue.to_string())),
        ("name", Some(job.name.clone())),
        ("state", Some(job.state.as_str().to_owned())),
        ("key", job.key.clone()),
        ("added", moment(job.added_at)),
        ("runs", moment(job.runs_at)),
        ("started", moment(job.started_at)),
        ("ended", moment(job.ended_at)),
        ("attempts", Some(job.attempts.to_string())),
        ("worker", found.worker.clone()),
        ("parent", found.parent.clone()),
        ("data", Some(text(&job.data))),
        ("options", Some(text(&found.options))),
        ("progress", found.progress.as_ref().map(text)),
        ("result", found.result.as_ref().map(text)),
        ("error", job.error.as_ref().map(text)),
    ];
    for (name, value) in facts {
        if let Some(value) = value.filter(|value| !value.is_empty()) {
            writeln!(out, "{name:<10}{}", shown(&value))?;
        }
    }
    let [errors, logs] = [&found.errors, &found.logs].map(|lines| lines.iter().map(text).collect::<Vec<_>>());
    for (heading, lines) in [("children", &found.children), ("errors", &errors), ("log", &logs)] {
        if !lines.is_empty() {
            writeln!(out, "{heading}:")?;
        }
        // A stack has lines of its own.
        for line in lines.iter().flat_map(|text| text.lines()) {
            writeln!(out, "  {}", shown(line))?;
        }
    }
    Ok(())
}
