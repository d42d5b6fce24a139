//! Handles the UI's requests to drain and obliterate a queue.

use crate::saved::text::forecast;
use crate::ui::queues::queue_gone;
use crate::ui::{RowSource, Snapshot};
use onceover_activity::Ending;
use onceover_backend::{Backend, Capability, Cleaned, ErrorKind, Purge, Purged};
use onceover_views::api::request::JobSelection;
use onceover_views::api::result::{Outcome, bad_request, done, ended_early, not_found, refused};
use onceover_views::api::view::{Action, ActionResult, ApiError, JobCounts, JobsPreview, RefusalCode};
use onceover_views::changes::queues::{STILL_NEEDED, drain_summary, leftover_note, obliterated_message};
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::query::plan_store::Subject;
use onceover_views::rows::job::add_to_counts;
use onceover_views::text::plan::joined;
use onceover_views::text::words::{backend_state_view, code, plural, queue_name};

const NEEDED_BY_PARENT: &str = "a parent in another queue needs";

fn purge_of(action: Action) -> Purge {
    if action == Action::Drain { Purge::Drain } else { Purge::Obliterate }
}

pub async fn preview(source: &dyn RowSource, action: Action, jobs: JobSelection) -> Result<JobsPreview, ApiError> {
    source.backend().capabilities().require(Capability::Administer)?;
    let JobSelection::Matching { queue: Some(name), .. } = jobs else {
        return Err(bad_request("jobs: must name a queue"));
    };
    let queue = source.find_queue(&name).await?.ok_or_else(|| not_found(queue_gone(&name).message))?;
    let plan = source.backend().plan_purge(queue.name, purge_of(action)).await?;
    let mut counts = JobCounts::default();
    plan.jobs.iter().for_each(|job| add_to_counts(&mut counts, backend_state_view(job.state), 1));
    let kept = (plan.kept > 0).then(|| match plan.purge {
        Purge::Drain => format!("{} that {STILL_NEEDED} will be kept.", plural(plan.kept, "job")),
        _ => format!("The queue will be kept, with {} that {NEEDED_BY_PARENT}.", plural(plan.kept, "job")),
    });
    let deferred = plan.jobs.iter().filter(|job| job.has_deferred_add).count();
    let also =
        |number: usize, noun| (number > 0).then(|| format!("{} will also be deleted.", plural(number as u64, noun)));
    let repeating = also(plan.jobs.iter().filter(|job| job.repeats).count(), "repeating job");
    let surviving = if plan.purge == Purge::Drain { 0 } else { source.surviving_schedules(&plan.queue).await? };
    let surviving = (surviving > 0).then(|| {
        format!(
            "{} will be kept, and will recreate the queue. See the Schedules screen.",
            plural(surviving, "schedule")
        )
    });
    let first = plan.jobs.iter().take(SAMPLE_ROWS).map(|job| source.job_id(&plan.queue, &job.id)).collect();
    let sample = super::jobs::sample(source, first).await;
    let Snapshot { revision, now } = source.snapshot();
    Ok(JobsPreview {
        copies: forecast(source.backend(), &*plan).await,
        revision,
        now,
        total: counts.all + plan.kept,
        possible: counts.all,
        counts,
        keys: plan.jobs.iter().filter(|job| job.holds_key).count() as u64,
        unknown_keys: None,
        sample,
        note: joined(
            [also(plan.schedules.len(), "schedule"), repeating, also(deferred, "deferred add"), kept, surviving]
                .into_iter()
                .flatten(),
        ),
        plan: source.plans().purges.insert(Subject::Queue(action, name), plan.jobs.len(), plan),
    })
}

/// Drains or obliterates a queue as its preview showed it, or without one as it is now.
pub async fn apply(source: &dyn RowSource, action: Action, name: &str, plan_id: Option<&str>) -> Outcome {
    let Some(queue) = source.find_queue(name).await? else { return Ok(queue_gone(name)) };
    let plan = match source.plans().purges.take(plan_id, &Subject::Queue(action, name.to_owned()))? {
        Some(plan) => plan,
        None => source.backend().plan_purge(queue.name, purge_of(action)).await?,
    };
    let Purged { jobs: Cleaned { removed, kept, skipped, error, .. }, schedules, is_queue_deleted } =
        source.backend().purge(plan).await?;
    if is_queue_deleted {
        return Ok(done(obliterated_message(name)));
    }
    if action == Action::Drain && error.is_none() {
        let message = drain_summary(name, removed, kept + skipped) + &leftover_note(kept, skipped);
        let result = if removed == 0 && skipped > 0 { refused(RefusalCode::Changed, message) } else { done(message) };
        return Ok(ActionResult { ending: Some(Ending::of_items(removed, skipped > 0, false)), ..result });
    }
    let also = if schedules > 0 { format!(" and {}", plural(schedules, "schedule")) } else { String::new() };
    let summary = format!("Removed {}{also} from {}", plural(removed, "job"), code(queue_name(name)));
    let cause = match (kept, skipped) {
        (1.., 0) => format!("{} that {NEEDED_BY_PARENT}", plural(kept, "job")),
        _ => "jobs or schedules that the preview did not include or that changed since then".to_owned(),
    };
    let rest = format!("The queue was kept, because it still has {cause}.");
    let result = match &error {
        Some(error) => ended_early(error, format!("{summary}. {error}")),
        None => refused(RefusalCode::Changed, format!("{summary}. {rest}")),
    };
    let ending =
        Ending::of_items(removed + schedules, true, error.is_some_and(|error| error.kind == ErrorKind::Unconfirmed));
    Ok(ActionResult { ending: Some(Ending { summary: Some(summary), ..ending }), ..result })
}
