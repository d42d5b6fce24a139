//! The log of adds as lines of a file, newest first, part by part: every entry that the filter lets through, with its options
//! under their names on the wire and its payload as text that can be read back.
//!
//! Each part is bounded in entries and in bytes, so that neither the core nor the app holds a whole log as text.

use crate::adds::row::{client, row};
use crate::adds::search::{Search, question};
use crate::api::request::{AddsQuery, ExportAdds, ExportFormat};
use crate::api::view::{AddRow, ApiError, ExportPart, IdKind};
use crate::compose::{draft, send};
use crate::payload;
use crate::query::core_access::run_search;
use onceover_broker::BrokerHandle;
use onceover_broker::observe::add_log::AddEntry;
use onceover_engine::model::job_spec::Add;
use onceover_engine::time::Timestamp;
use serde_json::{Map, Value, json};

/// Bytes of text after which a part ends.
const PART_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Entries of one part.
const PART_ROWS_MAX: u32 = 200;
/// The columns of a table.
const COLUMNS: [&str; 17] = [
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

/// The next part, as far as it is found in time.
///
/// # Errors
/// The filter has a mistake, or the broker does not run.
pub async fn export(broker: &BrokerHandle, asked: &ExportAdds) -> Result<ExportPart, ApiError> {
    Ok(part(run_search(broker, search(asked)?, Search::step, Search::is_done).await?, asked))
}

fn search(asked: &ExportAdds) -> Result<Search, ApiError> {
    // Where a page goes on, only the number matters here: what was counted before it is not requested.
    let after = asked.after.map(|seq| format!("{seq}.0.0"));
    let query = AddsQuery { after, limit: PART_ROWS_MAX, since: None, grouped: false, ..asked.query.clone() };
    question(&query).map(Search::new)
}

/// The part, off the core thread.
fn part(search: Search, asked: &ExportAdds) -> ExportPart {
    let (entries, more) = search.entries();
    let mut part = ExportPart { text: String::new(), rows: 0, next: None };
    if asked.format == ExportFormat::Csv && asked.after.is_none() {
        // The mark in front tells spreadsheets that this is UTF-8. They know moments with a space in them and no zone behind.
        part.text = format!("\u{feff}{}\r\n", COLUMNS.join(",").replace(",at,", ",at (UTC),"));
    }
    for entry in &entries {
        if part.text.len() > PART_BYTES_MAX {
            return part;
        }
        match asked.format {
            ExportFormat::Ndjson => {
                part.text.push_str(&Value::Object(record(entry)).to_string());
                part.text.push('\n');
            }
            ExportFormat::Csv => part.text.push_str(&table_row(entry)),
        }
        part.rows += 1;
        part.next = Some(entry.seq);
    }
    // A search that ran out of time goes on where it ended.
    part.next = more;
    part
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
    put("at", json!(moment(entry.at())));
    put("client", json!(client(&entry.source)));
    put("queue", json!(row.queue));
    put("name", json!(row.name));
    put("jobId", json!(decided.and_then(|record| record.add.custom_id.as_ref().map(ToString::to_string))));
    put("key", json!(key(&row)));
    put("decision", json!(row.decision.as_str()));
    put("job", json!(row.job_id));
    put("why", json!(row.why));
    let facts: Vec<&str> = row.facts.iter().map(|fact| fact.label.as_str()).collect();
    put("facts", if facts.is_empty() { Value::Null } else { json!(facts) });
    put("replayOf", json!(row.replay_of));
    put("bulk", json!(row.bulk.map(|place| format!("{}/{}", place.index, place.total))));
    put("tookUs", json!(entry.took_us));
    put("dataBytes", json!(entry.data_bytes));
    if let Some(decided) = decided {
        let options = options(&decided.add);
        put("options", if options.is_empty() { Value::Null } else { Value::Object(options) });
        put("data", json!(decided.add.data.as_deref().map(|data| data_text(data, entry.data_is_cut()))));
    }
    record
}

/// The options as they stand in the command, without what has a column of its own.
fn options(add: &Add) -> Map<String, Value> {
    let command = send::frame(&draft::options(add), None);
    let text = payload::edit(&command).expect("a frame that was just made is one value");
    let mut options: Map<String, Value> = serde_json::from_str(&text).expect("a command without payload is JSON");
    options.retain(|name, _| !matches!(name.as_str(), "cmd" | "queue" | "name" | "jobId"));
    options
}

/// In UTC and always as long, so that texts stand in the order of their times.
fn moment(at: Timestamp) -> Option<String> {
    let seconds = payload::utc(at.0.div_euclid(1000), 0)?;
    Some(format!("{}.{:03}Z", seconds.trim_end_matches('Z'), at.0.rem_euclid(1000)))
}

fn key(row: &AddRow) -> Option<&str> {
    matches!(row.id_kind, IdKind::Key | IdKind::Hash).then_some(row.id_text.as_str())
}

/// The payload as text that can be read back; of one that the log kept in part, its beginning.
fn data_text(data: &[u8], is_cut: bool) -> String {
    match payload::edit(data) {
        Some(text) if !is_cut => text,
        _ => payload::text(data, data.len().saturating_mul(4)).text,
    }
}

fn table_row(entry: &AddEntry) -> String {
    let mut record = record(entry);
    if let Some(Value::String(at)) = record.get_mut("at") {
        *at = at.replace('T', " ").replace('Z', "");
    }
    let cells = COLUMNS.map(|name| match record.get(name) {
        None => String::new(),
        Some(Value::String(text)) => cell(text),
        Some(Value::Array(items)) => {
            let texts: Vec<&str> = items.iter().filter_map(Value::as_str).collect();
            cell(&texts.join(", "))
        }
        Some(other) => cell(&other.to_string()),
    });
    format!("{}\r\n", cells.join(","))
}

/// A cell as RFC 4180 has it. A text that a spreadsheet would take for a formula is marked as text, because a key or a
/// payload is written by whoever adds.
fn cell(text: &str) -> String {
    let marked = if text.starts_with(['=', '+', '-', '@', '\t', '\r']) { format!("'{text}") } else { text.to_owned() };
    if marked.contains(['"', ',', '\n', '\r']) { format!("\"{}\"", marked.replace('"', "\"\"")) } else { marked }
}

#[cfg(test)]
#[path = "export_tests.rs"]
mod export_tests;
