//! Lists and exports the entries of the activity log that a UI may see.

use crate::adds::export::{csv_cell, format_timestamp};
use onceover_actions::saved::text::released_keys;
use onceover_activity::{ActivityLog, Entry, Server};
use onceover_connect::ServerUrl;
use onceover_engine::time::Timestamp;
use onceover_views::api::request::{ActivityRequest, ExportFormat};
use onceover_views::api::result::bad_request;
use onceover_views::api::view::{ActivityPage, ActivityRow, ApiError, ApiErrorCode, ExportChunk, Reply};
use onceover_views::text::plan::joined;
use onceover_views::text::words::visible_sentence;
use serde_json::json;
use std::collections::HashMap;

const PAGE_ROWS_DEFAULT: u32 = 50;
const PAGE_ROWS_MAX: u32 = 200;
const EXPORT_ROWS: usize = 1_000;
/// Spreadsheets need the byte order mark to detect UTF-8.
const CSV_HEADER: &str = "\u{feff}seq,at (UTC),source,outcome,server,database,action,summary,queue,target,detail\r\n";

/// The UI that reads the log.
pub struct Viewer<'a> {
    /// The address of the connection that the UI shows, or `None` for its own broker.
    pub at: Option<&'a str>,
    pub local: Server,
    /// A read-only UI sees only the server that it shows.
    pub is_read_only: bool,
}

pub fn respond(log: &ActivityLog, viewer: &Viewer<'_>, request: ActivityRequest) -> Result<Reply, ApiError> {
    Ok(match request {
        ActivityRequest::Activity { all, after, limit } => {
            let after = after.map(|text| text.parse()).transpose();
            let after = after.map_err(|_| bad_request("after: invalid cursor for this list"))?;
            let limit = limit.unwrap_or(PAGE_ROWS_DEFAULT).clamp(1, PAGE_ROWS_MAX) as usize;
            let (entries, next) = select(log, viewer, all == Some(true), after, limit)?;
            Reply::Activity(ActivityPage {
                rows: entries.into_iter().map(|entry| row(viewer, entry)).collect(),
                next: next.map(|seq| seq.to_string()),
                can_list_all: !viewer.is_read_only,
                notice: log.notice(),
            })
        }
        ActivityRequest::ExportActivity { all, format, after } => {
            let (entries, next) = select(log, viewer, all == Some(true), after, EXPORT_ROWS)?;
            let header = if format == ExportFormat::Csv && after.is_none() { CSV_HEADER } else { "" };
            let line = |entry| if format == ExportFormat::Csv { csv_row(entry) } else { format!("{}\n", json!(entry)) };
            let text = header.to_owned() + &entries.iter().map(line).collect::<String>();
            Reply::Export(ExportChunk { text, rows: entries.len() as u32, next })
        }
    })
}

/// Returns the entries before `after`, newest first, and the cursor of the next page.
fn select(
    log: &ActivityLog,
    viewer: &Viewer<'_>,
    all: bool,
    after: Option<u64>,
    limit: usize,
) -> Result<(Vec<Entry>, Option<u64>), ApiError> {
    if all && viewer.is_read_only {
        let message = "In read-only mode, only the activity of the current server can be listed.".to_owned();
        return Err(ApiError::new(ApiErrorCode::ReadOnly, message));
    }
    let entries = log.entries().map_err(|message| ApiError::new(ApiErrorCode::Internal, message))?;
    let (current, mut is_current) = (viewer.at.map(ServerUrl::parse), HashMap::new());
    let mut found = Vec::new();
    for entry in entries.iter().filter(|entry| after.is_none_or(|after| entry.seq < after)) {
        let is_match = match &current {
            None => entry.server.database == viewer.local.database,
            Some(current) => *is_current.entry(&entry.server.address).or_insert_with(|| {
                let urls = current.as_ref().ok().zip(ServerUrl::parse(&entry.server.address).ok());
                urls.is_some_and(|(current, url)| current.is_same_server(&url))
            }),
        };
        if !(all || is_match) {
            continue;
        }
        if found.len() == limit {
            let next = found.last().map(|last: &Entry| last.seq);
            return Ok((found, next));
        }
        let mut entry = entry.clone();
        // The target of a move is another server.
        entry.target.take_if(|_| viewer.is_read_only && entry.action == "move");
        if let Some(at) = viewer.at.filter(|_| is_match) {
            at.clone_into(&mut entry.server.address);
        }
        found.push(entry);
    }
    Ok((found, None))
}

fn row(viewer: &Viewer<'_>, entry: Entry) -> ActivityRow {
    let detail = joined(entry.detail.clone().into_iter().chain(released_keys(&entry)));
    ActivityRow {
        id: entry.seq.to_string(),
        at: entry.at,
        source: entry.source,
        is_local: entry.server.database == viewer.local.database,
        server: entry.server.address,
        action: entry.action,
        summary: visible_sentence(&entry.summary),
        queue: entry.queue,
        target: entry.target,
        outcome: entry.outcome,
        detail: detail.as_deref().map(visible_sentence),
        change: if viewer.is_read_only { None } else { entry.change },
    }
}

fn csv_row(entry: &Entry) -> String {
    let at = format_timestamp(Timestamp(entry.at)).map(|at| at.replace('T', " ").replace('Z', ""));
    let cells = [
        Some(entry.seq.to_string()),
        at,
        Some(entry.source.label().to_owned()),
        Some(entry.outcome.label().to_owned()),
        Some(entry.server.address.clone()),
        entry.server.database.clone(),
        Some(entry.action.clone()),
        Some(entry.summary.clone()),
        entry.queue.clone(),
        entry.target.clone(),
        entry.detail.clone(),
    ];
    format!("{}\r\n", cells.map(|cell| csv_cell(&cell.unwrap_or_default())).join(","))
}
