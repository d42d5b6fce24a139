//! `onceoverd pause`, `resume` and `clean`: changes a whole queue.

use crate::change::exit_code;
use crate::saved::{print_forecast, with_progress, with_receipt};
use crate::{CHANGED, FAILURE, is_confirmed, note, print_result, progress};
use onceover_actions::queues as actions;
use onceover_activity::saved::Archive;
use onceover_args::queue::{CleanOptions, QueueOptions};
use onceover_backend::{Backend, Capability, Cleaned, Cleanup, Error, ErrorKind, Guarded, Intent, Queue, SetPaused};
use onceover_views::changes::job_names::ids_sentence;
use serde_json::json;

pub async fn set_paused(backend: &Guarded, args: &QueueOptions, is_paused: bool) -> Result<u8, Error> {
    backend.capabilities().require(Capability::Pause)?;
    let queue = find(backend, args).await?;
    let is_change = queue.is_paused != Some(is_paused) || (!is_paused && queue.stranded > 0);
    if is_change {
        backend.check_intent(&queue.name, Intent::SetPaused(is_paused)).await?;
        let plan = backend.plan(SetPaused { queue: queue.name.clone(), is_paused });
        note(actions::pause_preview(&queue, is_paused));
        if !args.yes && !is_confirmed(if is_paused { "Pause the queue?" } else { "Resume the queue?" }) {
            return Ok(FAILURE);
        }
        if let Err(error) = backend.set_paused(plan).await {
            return exit_code(error.into());
        }
    }
    let name = &queue.name;
    print_result(args.json, &name.in_json(json!({ "paused": is_paused, "changed": is_change })));
    note(match (is_change, is_paused) {
        (true, true) => "Paused.",
        (true, false) => "Resumed.",
        (false, true) => "The queue is already paused.",
        (false, false) => "The queue is not paused.",
    });
    Ok(0)
}

/// Cleans in as many plans as it takes, each with its own preview and confirmation.
pub async fn clean(
    backend: &Guarded,
    args: &QueueOptions,
    options: &CleanOptions,
    archive: &Archive,
) -> Result<u8, Error> {
    let CleanOptions { state, older_than_ms, limit } = *options;
    let cleanup = actions::cleanup(backend, state, older_than_ms, limit).await?;
    let (queue, mut cleaned) = (find(backend, args).await?, Cleaned::default());
    loop {
        progress("Finding the jobs…");
        let plan = match backend
            .plan_clean(&queue.name, Cleanup { limit: cleanup.limit - cleaned.removed, ..cleanup }, None)
            .await
        {
            Ok(plan) => plan,
            Err(error) if cleaned.removed == 0 => return Err(error),
            Err(error) => break cleaned.error = Some(error),
        };
        // Each plan meets the kept jobs again.
        cleaned.kept = plan.kept;
        if plan.targets.is_empty() {
            if let Some(warning) = actions::clean_warning(&plan) {
                onceover_terminal::warn(&warning);
            }
            break;
        }
        note(actions::clean_preview(&plan, older_than_ms));
        note(ids_sentence(plan.targets.iter().map(|target| target.job.id.as_str())));
        if let Some(warning) = actions::clean_warning(&plan) {
            onceover_terminal::warn(&warning);
        }
        print_forecast(backend, &*plan).await;
        if !args.yes && !is_confirmed("Remove the jobs?") {
            if cleaned.removed > 0 {
                note(format!("In the earlier steps: {}", actions::clean_summary(state, &cleaned)));
            }
            return Ok(FAILURE);
        }
        let has_more = plan.has_more;
        let total = plan.targets.len() as u64;
        let clean =
            async { if args.yes { backend.clean(plan).await } else { backend.clean_after_preview(plan).await } };
        let step = with_progress(archive, total, clean).await;
        cleaned.removed += step.removed;
        cleaned.skipped += step.skipped;
        cleaned.unreachable += step.unreachable;
        cleaned.refusal = cleaned.refusal.or(step.refusal);
        cleaned.kept = step.kept;
        cleaned.error = step.error;
        if !has_more || step.removed == 0 || cleaned.error.is_some() {
            break;
        }
    }
    let row = queue.name.in_json(json!({
        "state": state.as_str(), "removed": cleaned.removed, "kept": cleaned.kept,
        "skipped": cleaned.skipped,
        "mayHaveRemovedMore": cleaned.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed),
    }));
    print_result(args.json, &with_receipt(archive, row));
    note(actions::clean_summary(state, &cleaned));
    Ok(match cleaned {
        Cleaned { error: Some(_), .. } => FAILURE,
        Cleaned { removed: 0, skipped: 1.., .. } => CHANGED,
        _ => 0,
    })
}

/// Reads the queue, and prints the first line of the preview.
async fn find(backend: &dyn Backend, args: &QueueOptions) -> Result<Queue, Error> {
    let (queue, warning) = actions::find(backend, &args.queue).await?;
    note(format!("Queue {} on {}", queue.name, backend.title()));
    warning.inspect(|warning| onceover_terminal::warn(warning));
    Ok(queue)
}
