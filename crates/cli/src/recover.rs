//! `onceoverd replay --not-run`: replays a queue's missing work.

use crate::add::payload_excerpt;
use crate::saved::with_receipt;
use crate::{CHANGED, FAILURE, note, print_result, progress, search};
use onceover_actions::recovery::{Options, Progress, Recovery, require_add_log};
use onceover_activity::saved::Archive;
use onceover_args::client::RecoverOptions;
use onceover_backend::status::{AddStatus, StatusList};
use onceover_backend::{Add, AddsMode, Backend, Error, ErrorKind, Guarded};
use onceover_terminal::{self as terminal, Prompt};
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::text::{plural, visible};
use serde_json::json;

pub async fn recover(backend: &Guarded, archive: &Archive, args: &RecoverOptions) -> Result<u8, Error> {
    require_add_log(backend)?;
    let adds = select(backend, args).await?;
    let mut recovery = Recovery::new(Options { only_missing: true, oldest_first: args.oldest_first });
    for (seq, add) in recovery.pick(&adds) {
        progress(&format!("Checking add #{seq}."));
        recovery.plan(backend, *seq, add).await?;
    }
    print_preview(backend, args, &recovery);
    let is_partial = recovery.is_partial();
    if recovery.steps.is_empty() {
        return Ok(if is_partial { CHANGED } else { 0 });
    }
    if !args.yes && !Prompt::Stdin.is_confirmed(&format!("Replay {}?", plural(recovery.steps.len() as u64, "add"))) {
        return Ok(FAILURE);
    }
    let mut sent = Progress::default();
    for step in recovery.steps {
        let seq = step.seq;
        let queue = step.plan.request.queue.clone();
        if let Some(report) = sent.send(backend, step).await {
            let row = json!({ "add": seq, "decision": report.result.decision.as_str(), "job": report.result.job });
            print_result(args.json, &with_receipt(archive, queue.in_json(row)));
        }
        if sent.error.is_some() {
            break;
        }
    }
    note(sent.message());
    let code = if is_partial || sent.has_omissions() { CHANGED } else { 0 };
    sent.error.map_or(Ok(code), Err)
}

/// Reads the adds to recover, and reports those that only the user can judge.
async fn select(backend: &Guarded, args: &RecoverOptions) -> Result<Vec<(u64, Add)>, Error> {
    let mut pages = search::adds(backend, Some(&args.queue), AddsMode::Past, &args.filter).await?;
    let mut adds = Vec::new();
    let mut blocked = 0;
    let mut unknown = 0;
    while let Some(page) = pages.next().await? {
        for add in page.rows {
            let is_blocked = add.is_in(StatusList::Blocked);
            if add.status() == AddStatus::NotRun || (is_blocked && args.with_repeated) {
                adds.extend(add.seq().map(|seq| (seq, Add { data: None, existing_data: None, ..add })));
            } else if is_blocked {
                blocked += 1;
            } else if add.status() == AddStatus::Unknown {
                unknown += 1;
            }
        }
    }
    if pages.finish() != 0 {
        return Err(Error::new(
            ErrorKind::Other,
            "Nothing was replayed, because the newest add of a key may not have been read.",
        ));
    }
    if adds.is_empty() {
        note(pages.empty_note("No matching add has the status not-run."));
    }
    if blocked > 0 {
        let adds = plural(blocked, "add");
        note(format!(
            "Stuck keys also dropped {adds} whose payload may have run before. To include such adds, pass --repeated."
        ));
    }
    if unknown > 0 {
        let adds = plural(unknown, "add");
        terminal::warn(&format!(
            "{adds} with an unknown status will not be sent. To list such adds, run `onceoverd adds --filter status:unknown`."
        ));
    }
    Ok(adds)
}

fn print_preview(backend: &Guarded, args: &RecoverOptions, recovery: &Recovery) {
    if !recovery.steps.is_empty() {
        note(format!("Replay in {} on {}", visible(&args.queue), backend.title()));
    }
    for step in recovery.steps.iter().take(SAMPLE_ROWS) {
        note(format!("  #{} {} {}", step.seq, visible(&step.plan.request.job.name), payload_excerpt(&step.plan)));
    }
    if recovery.steps.len() > SAMPLE_ROWS {
        note(format!("  and {} more", recovery.steps.len() - SAMPLE_ROWS));
    }
    for line in recovery.summary() {
        note(line);
    }
    if recovery.has_others() && !args.oldest_first && !recovery.steps.is_empty() {
        note(if args.yes {
            "The older adds become superseded. To run one, find it with `onceoverd adds --filter status:superseded`, and pass its number to --add."
        } else {
            "To run every add in order, cancel now and pass --oldest-first. Repeat that command whenever its jobs have finished."
        });
    }
    for warning in recovery.warnings() {
        terminal::warn(&warning);
    }
}
