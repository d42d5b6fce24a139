//! `onceoverd check`: prints what is wrong on a server, most serious first.

use super::STUCK;
use super::lines;
use super::report::{self, Report};
use crate::FAILURE;
use onceover_actions::patterns::Weight;
use onceover_args::check::CheckOptions;
use onceover_backend::{Backend, Error};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_terminal::{self as terminal, Style, Text};

pub async fn run(server: &AllQueues, address: &ServerUrl, options: &CheckOptions) -> Result<u8, Error> {
    let report = report::read(server, address, options, None).await?;
    let has_failed = report.rows.iter().any(|row| row.finding.is_error || options.is_strict);
    let is_incomplete = report.has_note(Weight::Missing) || (options.is_strict && report.has_note(Weight::Partial));
    let code = match (has_failed && !report.is_outdated, is_incomplete) {
        (true, _) => STUCK,
        (false, true) => FAILURE,
        (false, false) => 0,
    };
    if options.is_quiet && code == 0 {
        return Ok(code);
    }
    if options.json {
        for row in &report.rows {
            terminal::print_json(&row.to_json());
        }
    } else {
        print_rows(&report);
    }
    for (_, text) in &report.notes {
        terminal::warn(text);
    }
    if !options.json {
        terminal::note_wrapped(format!("{}: {}", server.title(), report.summary()));
        if report.current_rows().any(|row| row.command.is_some()) {
            crate::print_secret_note(address);
        }
    }
    Ok(code)
}

fn print_rows(report: &Report) {
    for row in report.current_rows() {
        terminal::print(Text::styled(if row.finding.is_error { Style::Bad } else { Style::Warning }, row.heading()));
        terminal::print_wrapped(row.problem(report.now));
        lines::describe(&row.sites).into_iter().for_each(terminal::print);
        terminal::print_wrapped(&row.finding.fix);
        if let Some(command) = &row.command {
            terminal::print(format!("  {command}"));
        }
        if let Some(flag) = row.ignore_flag() {
            terminal::print(format!("If this is intended, pass {flag}"));
        }
        terminal::print("");
    }
    if let Some(line) = report.dormant_line() {
        terminal::print_wrapped(&line);
        terminal::print("");
    }
}

/// Formats the result for MCP.
pub fn as_text(report: &Report) -> String {
    let mut lines = vec![report.summary()];
    lines.extend(report.notes.iter().map(|(_, text)| text.clone()));
    for row in report.current_rows() {
        lines.push(format!("{}. {} {}", row.heading(), row.problem(report.now), row.finding.fix));
        lines.extend(lines::describe(&row.sites));
        lines.extend(row.command.iter().map(|command| format!("  {command}")));
    }
    lines.extend(report.dormant_line());
    lines.join("\n")
}
