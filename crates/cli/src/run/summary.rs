//! Prints a command's adds and findings when it has ended.

use super::broker::LocalBroker;
use super::hook::Hook;
use super::scope::Scope;
use crate::FAILURE;
use crate::check::{STUCK, lines, report};
use onceover_actions::patterns::Weight;
use onceover_args::check::CheckOptions;
use onceover_backend::{Error, Instant, System};
use onceover_connect::AllQueues;
use onceover_terminal::{self as terminal, Style, Text};
use onceover_views::rows::finding::Code;
use onceover_views::text::words::{count, plural};
use std::time::Duration;

pub const TIME_LIMIT: Duration = Duration::from_secs(60);
/// Leaves time for the last page of a scan, and for the requests that confirm its findings.
const SCAN_TIME: Duration = Duration::from_secs(40);
const ADDRESS_FIX: &str = "Take the address from REDIS_URL, REDIS_HOST and REDIS_PORT, or ONCEOVER_PORT.";

/// Returns the exit code for `--check`.
pub async fn print(broker: &LocalBroker, hook: &Hook, options: &CheckOptions, has_failed: bool) -> Result<u8, Error> {
    let guess = if hook.has_other_server {
        ""
    } else if has_failed {
        " The program may have failed first, or used its real Redis."
    } else {
        " The program may have used its real Redis."
    };
    let server = AllQueues::open(&broker.address).await?;
    let before = broker.server.broker_summary().cloned().unwrap_or_default();
    let now = server.broker_summary().cloned().unwrap_or_default();
    // The one new connection is our own.
    if now.newest_connection == before.newest_connection + 1 && now.newest_add == before.newest_add {
        super::warn(&format!("No client connected to the broker on port {}.{guess} {ADDRESS_FIX}", broker.port));
        return Ok(FAILURE);
    }
    let after = before.newest_add.unwrap_or(0);
    let mut scope = Scope { run: hook.run.clone(), after, owns_broker: broker.temporary.is_some(), ..Scope::default() };
    let deadline = Some(Instant::now() + SCAN_TIME);
    let mut report = report::read_within(&server, &broker.address, options, deadline, Some(&mut scope)).await?;
    // These only show that a job is still waiting.
    report.rows.retain(|row| !matches!(row.finding.code, Code::StarvedKey | Code::PostponedJob));
    let missing = now.newest_add.unwrap_or(0).saturating_sub(after + scope.seen);
    let has_missed_all = scope.own_adds() == 0 && scope.unhooked > 0;
    let is_partial = missing > 0 || report.has_note(Weight::Missing) || has_missed_all || hook.has_other_server;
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
    // A temporary broker ends now, so nobody can look these adds up.
    if scope.owns_broker {
        let mut sites = scope.not_run_sites.clone();
        sites.retain(|site| report.rows.iter().all(|row| !row.sites.contains(site)));
        if !sites.is_empty() {
            terminal::note("Adds that did not run, which may be intended:");
            lines::describe(&sites).into_iter().for_each(terminal::note);
        }
    }
    for (_, text) in report.notes.iter().filter(|(weight, _)| *weight == Weight::Missing) {
        super::warn(text);
    }
    warn_of_gaps(&scope, missing);
    if scope.own_adds() + scope.unhooked + missing == 0 && !scope.owns_broker {
        super::warn(&format!("Found no adds from the command on this broker.{guess} {ADDRESS_FIX}"));
    }
    Ok(match report.rows.len() {
        0 if is_partial => FAILURE,
        0 => 0,
        _ => STUCK,
    })
}

fn describe_adds(scope: &Scope) -> String {
    let mut parts = Vec::new();
    for (status, adds) in &scope.statuses {
        parts.push(format!("{} {}", count(*adds), status.as_str().replace('-', " ")));
    }
    if scope.rejected > 0 {
        parts.push(format!("{} rejected", count(scope.rejected)));
    }
    let total = plural(scope.own_adds(), "add");
    if parts.is_empty() { total } else { format!("{total} ({})", parts.join(", ")) }
}

fn warn_of_gaps(scope: &Scope, missing: u64) {
    if missing > 0 {
        let adds = plural(missing, "more add");
        super::warn(&format!(
            "Could not check up to {adds}, because of FLUSHDB, a reset, a crash, or a size or time limit."
        ));
    }
    if scope.unhooked > 0 {
        let adds = plural(scope.unhooked, "add");
        let doubt =
            if scope.owns_broker { "" } else { " Such adds are left out, because they may be another program's." };
        let library = match scope.unhooked_system {
            Some(System::BullMq) => "bullmq",
            Some(System::Bull) => "bull",
            Some(System::Bunqueue | System::Onceover) | None => "bunqueue",
        };
        super::warn(&format!("{adds} arrived without a source line.{doubt} Jest and Bun need this line of setup:"));
        terminal::note(format!(
            "  if (process.env.ONCEOVER_HOOK && typeof require === 'function') require(process.env.ONCEOVER_HOOK)(require, '{library}');"
        ));
    }
}
