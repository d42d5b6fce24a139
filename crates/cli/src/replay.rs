//! `onceoverd replay`: sends the add of a job again.

use crate::change::exit_code;
use crate::jobs::{PROMPT_BYTES_MAX, excerpt};
use crate::{CHANGED, FAILURE, is_confirmed, note, print_result};
use onceover_args::client::ReplayOptions;
use onceover_backend::{Backend, Content, Error};
use onceover_inspect::actions::{adds, jobs as actions};
use onceover_inspect::text::visible;
use serde_json::json;

pub async fn replay(backend: &dyn Backend, args: &ReplayOptions) -> Result<u8, Error> {
    let job = match actions::find(backend, &args.queue, &args.id).await {
        Ok(detail) => detail.job,
        Err(error) => return exit_code(error),
    };
    adds::check_replay(backend, &job, args.data.as_deref()).await?;
    let data = args.data.as_deref().map(Content::from);
    note(&format!("Add for job {} in {} on {}", visible(&job.id), visible(&job.queue.to_string()), backend.title()));
    note(&format!("{} {}", visible(&job.name), excerpt(data.as_ref().unwrap_or(&job.data), PROMPT_BYTES_MAX)));
    if !args.yes && !is_confirmed("Replay?") {
        return Ok(FAILURE);
    }
    let report = match adds::replay(backend, &job, args.data.as_deref()).await {
        Ok(report) => report,
        Err(error) => return exit_code(error),
    };
    let (queue, decision) = (&job.queue, report.result.decision.as_str());
    let row = json!({ "prefix": queue.prefix, "queue": queue.name, "id": job.id, "decision": decision, "job": report.result.job });
    print_result(args.json, &row);
    note(&report.message);
    Ok(if report.is_created || report.is_deferred { 0 } else { CHANGED })
}
