//! Prints a command's adds and findings when it has ended.

use super::broker::LocalBroker;
use super::scope::Scope;
use crate::check::{lines, report};
use onceover_actions::patterns::Weight;
use onceover_args::check::CheckOptions;
use onceover_backend::{Error, Instant};
use onceover_connect::AllQueues;
use onceover_terminal::{self as terminal, Style, Text};
use onceover_views::rows::finding::Code;
use onceover_views::text::words::{count, plural};
use std::time::Duration;

const TIME_LIMIT: Duration = Duration::from_secs(60);
const OTHER_SERVER: &str =
    "The program may have used its real Redis. Make it read REDIS_URL, REDIS_HOST and REDIS_PORT, or ONCEOVER_PORT.";
const SETUP: &str = "Jest and Bun need one line of setup: if (process.env.ONCEOVER_HOOK) require(process.env.ONCEOVER_HOOK)(require, 'bullmq'), or 'bull' or 'bunqueue'.";

/// Returns the number of findings.
pub async fn print(broker: &LocalBroker, run: &str, options: &CheckOptions) -> Result<usize, Error> {
    let server = AllQueues::open(&broker.address).await?;
    let before = broker.server.broker_summary().cloned().unwrap_or_default();
    let now = server.broker_summary().cloned().unwrap_or_default();
    // The one new connection is our own.
    if now.newest_connection == before.newest_connection + 1 && now.newest_add == before.newest_add {
        terminal::warn(&format!("No client connected to the broker on port {}. {OTHER_SERVER}", broker.port));
        return Ok(0);
    }
    let after = before.newest_add.unwrap_or(0);
    let mut scope = Scope { run: run.to_owned(), after, owns_broker: broker.temporary.is_some(), ..Scope::default() };
    let deadline = Some(Instant::now() + TIME_LIMIT);
    let mut report = report::read_within(&server, &broker.address, options, deadline, Some(&mut scope)).await?;
    // These only show that a job is still waiting.
    report.rows.retain(|row| !matches!(row.finding.code, Code::StarvedKey | Code::PostponedJob));
    let missing = now.newest_add.unwrap_or(0).saturating_sub(after + scope.seen);
    let is_partial = missing > 0 || report.has_note(Weight::Missing) || (scope.unhooked > 0 && !scope.owns_broker);
    let findings = match report.rows.len() {
        0 if is_partial => "No findings, but the check is incomplete".to_owned(),
        0 => "No findings".to_owned(),
        number => plural(number as u64, "finding"),
    };
    terminal::note(Text::styled(Style::Strong, format!("Onceover: {}. {findings}.", describe_adds(&scope))));
    for row in &report.rows {
        terminal::note(Text::styled(if row.finding.is_error { Style::Bad } else { Style::Warning }, row.heading()));
        terminal::note_wrapped(format!("  {}", row.finding.problem));
        lines::describe(&row.sites).into_iter().for_each(terminal::note);
    }
    for (_, text) in report.notes.iter().filter(|(weight, _)| *weight == Weight::Missing) {
        terminal::warn(text);
    }
    warn_of_gaps(&scope, missing);
    Ok(report.rows.len())
}

fn describe_adds(scope: &Scope) -> String {
    let mut parts = Vec::new();
    for (status, adds) in &scope.statuses {
        parts.push(format!("{} {}", count(*adds), status.as_str().replace('-', " ")));
    }
    if scope.rejected > 0 {
        parts.push(format!("{} rejected", count(scope.rejected)));
    }
    let total = plural(scope.statuses.values().sum::<u64>() + scope.rejected, "add");
    if parts.is_empty() { total } else { format!("{total} ({})", parts.join(", ")) }
}

fn warn_of_gaps(scope: &Scope, missing: u64) {
    if missing > 0 {
        let adds = plural(missing, "more add");
        terminal::warn(&format!("Could not check up to {adds}, because of FLUSHDB, a reset, a crash or a size limit."));
    }
    if scope.unhooked > 0 {
        let adds = plural(scope.unhooked, "add");
        let doubt =
            if scope.owns_broker { "" } else { " Such adds are left out, because they may be another program's." };
        terminal::warn(&format!("{adds} arrived without a source line.{doubt} {SETUP}"));
    } else if !scope.owns_broker && scope.statuses.is_empty() && scope.rejected + missing == 0 {
        terminal::warn(&format!("The command made no adds on this broker. {OTHER_SERVER}"));
    }
}
