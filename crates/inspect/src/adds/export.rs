//! Exports the add log as NDJSON or CSV, newest first. Options use their wire names, and payloads are written as text
//! that can be parsed back.
//!
//! The export is split into chunks bounded in entries and bytes, so that neither the core nor the UI holds the whole
//! log as text.

use crate::adds::row::row;
use crate::adds::search::{Search, parse_query};
use crate::query::core_access::run_search;
use onceover_broker::BrokerHandle;
use onceover_broker::add_log::AddEntry;
use onceover_engine::model::job_spec::Add;
use onceover_engine::time::Timestamp;
use onceover_views::api::request::{AddsQuery, ExportFormat, ExportRequest};
use onceover_views::api::view::{AddRow, ApiError, ExportChunk, IdKind};
use onceover_views::compose::{draft, send};
use onceover_views::payload;
use onceover_views::rows::add::client_name;
use serde_json::{Map, Value, json};

/// A chunk ends with the first entry that takes it past this size.
const CHUNK_BYTES_MAX: usize = 2 * 1024 * 1024;
const CHUNK_ROWS_MAX: u32 = 200;
/// The characters besides the comma at which a spreadsheet may start a new cell.
const CELL_BREAKS: [char; 4] = [';', '\t', '\n', '\r'];
const CSV_COLUMNS: [&str; 17] = [
    "seq",
    "at",
    "client",
    "queue",
    "name",
    "jobId",
    "key",
    "decision",
    "job",
    "why",
    "facts",
    "replayOf",
    "bulk",
    "tookUs",
    "dataBytes",
    "options",
    "data",
];

/// Returns the next chunk of the export. The chunk is shorter if the search reaches its time limit.
pub async fn export(broker: &BrokerHandle, request: &ExportRequest) -> Result<ExportChunk, ApiError> {
    Ok(format_chunk(run_search(broker, start_search(request)?, Search::step, Search::is_done).await?, request))
}

fn start_search(request: &ExportRequest) -> Result<Search, ApiError> {
    // An export reports no totals, so only the cursor's sequence number matters.
    let after = request.after.map(|seq| format!("{seq}.0.0"));
    let query = AddsQuery { after, limit: CHUNK_ROWS_MAX, since: None, grouped: false, ..request.query.clone() };
    parse_query(&query).map(Search::new)
}

/// Formats a chunk. Runs off the core thread.
fn format_chunk(search: Search, request: &ExportRequest) -> ExportChunk {
    let (entries, next) = search.into_entries();
    let mut chunk = ExportChunk { text: String::new(), rows: 0, next: None };
    if request.format == ExportFormat::Csv && request.after.is_none() {
        // Spreadsheets need the byte order mark to detect UTF-8. They cannot parse a time zone suffix, so the header
        // names the zone.
        chunk.text = format!("\u{feff}{}\r\n", CSV_COLUMNS.join(",").replace(",at,", ",at (UTC),"));
    }
    for entry in &entries {
        if chunk.text.len() > CHUNK_BYTES_MAX {
            return chunk;
        }
        match request.format {
            ExportFormat::Ndjson => {
                chunk.text.push_str(&Value::Object(record(entry)).to_string());
                chunk.text.push('\n');
            }
            ExportFormat::Csv => chunk.text.push_str(&csv_row(entry)),
        }
        chunk.rows += 1;
        chunk.next = Some(entry.seq);
    }
    // A search that reached its time limit resumes where it stopped.
    chunk.next = next;
    chunk
}

fn record(entry: &AddEntry) -> Map<String, Value> {
    let row = row(entry);
    let mut record = Map::new();
    let mut put = |name: &str, value: Value| {
        if !value.is_null() {
            record.insert(name.to_owned(), value);
        }
    };
    let decided = entry.decided();
    put("seq", json!(row.seq));
    put("at", json!(format_timestamp(entry.at())));
    put("client", json!(client_name(entry.client_label())));
    put("queue", json!(row.queue));
    put("name", json!(row.name));
    put("jobId", json!(decided.and_then(|record| record.add.custom_id.as_ref().map(ToString::to_string))));
    put("key", json!(key(&row)));
    put("decision", json!(row.decision.map_or("unknown", |code| code.as_str())));
    put("job", json!(row.job_id));
    put("why", json!(row.why));
    let facts: Vec<&str> = row.facts.iter().map(|fact| fact.label.as_str()).collect();
    put("facts", if facts.is_empty() { Value::Null } else { json!(facts) });
    put("replayOf", json!(row.replay_of));
    put("bulk", json!(row.bulk.map(|position| format!("{}/{}", position.index, position.total))));
    put("tookUs", json!(entry.scripted().is_none().then_some(entry.took_us)));
    put("dataBytes", json!(entry.data_bytes));
    if let Some(add) = entry.scripted() {
        put("jobId", json!(add.custom_id));
        put("job", json!(add.job));
        put("options", add.options_json().text().and_then(|json| json.parse().ok()).unwrap_or_default());
        put("data", json!(add.data.as_ref().and_then(|data| data.text())));
    }
    if let Some(decided) = decided {
        let options = options(&decided.add);
        put("options", if options.is_empty() { Value::Null } else { Value::Object(options) });
        put("data", json!(decided.add.data.as_deref().map(|data| data_text(data, entry.is_truncated()))));
    }
    record
}

/// Returns the options as they appear in a PUSH command, except those that have their own column.
fn options(add: &Add) -> Map<String, Value> {
    let command = send::frame(&draft::options(add), None);
    let text = payload::export(&command).expect("a freshly encoded frame is valid MessagePack");
    let mut options: Map<String, Value> =
        serde_json::from_str(&text).expect("a command without a payload is valid JSON");
    options.retain(|name, _| !matches!(name.as_str(), "cmd" | "queue" | "name" | "jobId"));
    options
}

/// Formats a timestamp in UTC at a fixed width, so that the strings sort chronologically.
pub(crate) fn format_timestamp(at: Timestamp) -> Option<String> {
    let seconds = payload::utc(at.0.div_euclid(1000), 0)?;
    Some(format!("{}.{:03}Z", seconds.trim_end_matches('Z'), at.0.rem_euclid(1000)))
}

fn key(row: &AddRow) -> Option<&str> {
    matches!(row.id_kind, IdKind::Key | IdKind::Hash).then_some(row.id_text.as_str())
}

/// Formats a payload as text that can be parsed back, or as a preview if the log truncated it.
fn data_text(data: &[u8], truncated: bool) -> String {
    match payload::export(data) {
        Some(text) if !truncated => text,
        _ => payload::text(data, data.len().saturating_mul(4)).text,
    }
}

fn csv_row(entry: &AddEntry) -> String {
    let mut record = record(entry);
    if let Some(Value::String(at)) = record.get_mut("at") {
        *at = at.replace('T', " ").replace('Z', "");
    }
    if let Some(Value::String(data)) = record.get_mut("data") {
        // A negative number at the start of a line would get an apostrophe.
        *data = data.lines().map(str::trim_start).collect();
    }
    let cells = CSV_COLUMNS.map(|name| match record.get(name) {
        None => String::new(),
        Some(Value::String(text)) => csv_cell(text),
        Some(Value::Array(items)) => {
            let texts: Vec<&str> = items.iter().filter_map(Value::as_str).collect();
            csv_cell(&texts.join(", "))
        }
        Some(other) => csv_cell(&other.to_string()),
    });
    format!("{}\r\n", cells.join(","))
}

/// Quotes a cell according to RFC 4180. Keys and payloads are untrusted, so text that a spreadsheet would evaluate as a
/// formula gets a leading apostrophe.
///
/// A spreadsheet that splits on semicolons or tabs ignores a quote that follows a comma. For that spreadsheet, each
/// separator or line break in the text starts another cell, which needs its own apostrophe.
pub(crate) fn csv_cell(text: &str) -> String {
    let escaped: String =
        text.split_inclusive(CELL_BREAKS).flat_map(|part| [if is_formula(part) { "'" } else { "" }, part]).collect();
    let needs_quotes = escaped.contains(['"', ',']) || escaped.contains(CELL_BREAKS);
    if needs_quotes { format!("\"{}\"", escaped.replace('"', "\"\"")) } else { escaped }
}

/// Ignores leading spaces and quotes, which an import can strip.
fn is_formula(text: &str) -> bool {
    text.trim_start_matches(|c: char| c.is_whitespace() || c.is_control() || c == '"').starts_with(['=', '+', '-', '@'])
}

#[cfg(test)]
#[path = "export_tests.rs"]
mod export_tests;
