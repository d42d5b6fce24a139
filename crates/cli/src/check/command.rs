//! `onceoverd check`: prints what is wrong on a server, most serious first.

use super::STUCK;
use super::report::{self, Weight};
use super::rows::Row;
use crate::FAILURE;
use onceover_args::check::CheckOptions;
use onceover_backend::{Backend, Error};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_explain::text::visible;
use onceover_terminal::{self as terminal, Style, Text};

pub async fn run(server: &AllQueues, address: &ServerUrl, options: &CheckOptions) -> Result<u8, Error> {
    let report = report::read(server, address, options, None).await?;
    for row in &report.rows {
        if options.json {
            terminal::print_json(&row.to_json());
            continue;
        }
        terminal::print(Text::styled(if row.is_error { Style::Bad } else { Style::Warning }, heading(row)));
        terminal::print_wrapped(&row.problem);
        terminal::print_wrapped(&row.fix);
        if let Some(command) = &row.command {
            terminal::print(format!("  {command}"));
        }
        terminal::print("");
    }
    for (_, text) in &report.notes {
        terminal::warn(text);
    }
    if !options.json {
        terminal::note_wrapped(format!("{}: {}", server.title(), report.summary()));
    }
    let has_failed = report.rows.iter().any(|row| row.is_error || options.is_strict);
    let is_incomplete = report.has_note(Weight::Missing) || (options.is_strict && report.has_note(Weight::Partial));
    Ok(match (has_failed && !report.is_outdated, is_incomplete) {
        (true, _) => STUCK,
        (false, true) => FAILURE,
        (false, false) => 0,
    })
}

fn heading(row: &Row) -> String {
    let pattern = row.pattern.as_deref().filter(|pattern| !["", "*", "__default__"].contains(pattern));
    let pattern = pattern.map(|pattern| format!(" ({})", visible(pattern))).unwrap_or_default();
    format!("{}: {} in {}{pattern}", row.severity(), row.code, visible(&row.queue.to_string()))
}

/// Formats the result for MCP.
pub fn as_text(report: &report::Report) -> String {
    let mut lines = vec![report.summary()];
    lines.extend(report.notes.iter().map(|(_, text)| text.clone()));
    for row in &report.rows {
        lines.push(format!("{}. {} {}", heading(row), row.problem, row.fix));
        lines.extend(row.command.iter().map(|command| format!("  {command}")));
    }
    lines.join("\n")
}
