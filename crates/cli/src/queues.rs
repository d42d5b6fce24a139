//! `onceoverd queues`: lists queues with their job counts.

use crate::listing::Listing;
use crate::{note, progress, scan_progress};
use onceover_backend::{Backend, Error, JobState, Queue};
use onceover_explain::text::queue::{
    STRANDED_LABEL, lacks_workers, stranded_sentence, throttle_label, unknown_workers_reason,
};
use onceover_terminal::{self as terminal, Style, Text};
use serde_json::{Map, Value, json};

pub async fn list(backend: &dyn Backend, json: bool) -> Result<u8, Error> {
    let (mut queues, mut pages) = (Vec::new(), Listing::new(backend, None, "queue", backend.queues()));
    while let Some(page) = pages.next().await? {
        queues.extend(page.rows);
        progress(&format!("{} Found {} queues.", scan_progress(page.scanned, page.total), queues.len()));
    }
    progress("");
    queues.sort_by(|a, b| a.name.cmp(&b.name));
    if queues.is_empty() {
        note(pages.empty_note(&format!("No queues were found on {}.", backend.title())));
    } else if json {
        queues.iter().for_each(|queue| terminal::print_json(&line(queue)));
    } else {
        let heading = ["QUEUE", "WAITING", "ACTIVE", "DELAYED", "PARENTS", "FAILED", "COMPLETED", "WORKERS", "STATUS"];
        terminal::print_table(heading, queues.iter().map(cells));
        if !terminal::is_closed() && queues.iter().any(|queue| queue.workers.is_none()) {
            let reason = unknown_workers_reason(backend.system());
            terminal::note_wrapped(format!("? means that the number of workers is unknown. {reason}"));
        }
    }
    for queue in &queues {
        stranded_sentence(queue).inspect(|sentence| terminal::warn(&format!("{}: {sentence}", queue.name)));
    }
    Ok(pages.finish())
}

/// Returns a queue for `--json` output. Scripts rely on these field names. Unknown values are null.
fn line(queue: &Queue) -> Value {
    let count = |state: JobState| (state.as_str().to_owned(), json!(queue.counts.get(&state)));
    queue.name.in_json(json!({
        "counts": JobState::LISTED.into_iter().map(count).collect::<Map<_, _>>(),
        "paused": queue.is_paused,
        "workers": queue.workers,
    }))
}

fn cells(queue: &Queue) -> [Text; 9] {
    let count = |state| queue.counts.get(&state).copied();
    let cell = |number: Option<u64>| Text::from(number.map_or_else(|| "?".to_owned(), |number| number.to_string()));
    let status = match (queue.is_paused, queue.throttle()) {
        (Some(true), _) => Text::styled(Style::Warning, "paused"),
        _ if queue.stranded > 0 => Text::styled(Style::Warning, STRANDED_LABEL),
        _ if lacks_workers(queue) => Text::styled(Style::Warning, "no workers"),
        (_, Some(throttle)) => throttle_label(throttle).into(),
        (_, None) => Text::default(),
    };
    [
        queue.name.to_string().into(),
        cell(
            count(JobState::Waiting).zip(count(JobState::Prioritized)).map(|(plain, prioritized)| plain + prioritized),
        ),
        cell(count(JobState::Active)),
        cell(count(JobState::Delayed)),
        cell(count(JobState::WaitingChildren)),
        cell(count(JobState::Failed)),
        cell(count(JobState::Completed)),
        cell(queue.workers),
        status,
    ]
}
