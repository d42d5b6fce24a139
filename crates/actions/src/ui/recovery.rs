//! Previews and applies the replay of many adds.

use crate::recovery::{Options, Progress, Recovery, include_older};
use crate::ui::details::DetailSource;
use crate::ui::{Applied, Plans};
use onceover_activity::Ending;
use onceover_backend::{Add, ErrorKind, async_trait};
use onceover_views::api::request::{AddsChip, AddsQuery, ReplayAdds};
use onceover_views::api::result::{Outcome, done, ended_early, refused};
use onceover_views::api::view::{ActionResult, ApiError, RecoveryPreview, RecoveryRow, RefusalCode};
use onceover_views::query::limits::SAMPLE_ROWS;
use onceover_views::query::plan_store::Subject;
use onceover_views::rows::values::Data;
use onceover_views::text::words::elide_middle;
use std::collections::BTreeMap;

/// An add log, whose queues can belong to several sources.
#[async_trait]
pub trait AddLogSource: Sync {
    fn stored_plans(&self) -> &Plans;

    /// Returns every matching add with its number, whatever the query's page.
    async fn select(&self, query: &AddsQuery) -> Result<Vec<(u64, Add)>, ApiError>;

    async fn source_of<'a>(&'a self, seq: u64) -> Result<&'a dyn DetailSource, ApiError>;
}

async fn plan(log: &dyn AddLogSource, request: &ReplayAdds) -> Result<Recovery, ApiError> {
    let only_missing = matches!(request.adds.chip, AddsChip::NotRun | AddsChip::Blocked);
    let mut recovery = Recovery::new(Options { only_missing, oldest_first: request.oldest_first });
    let mut selected = log.select(&request.adds).await?;
    if request.adds.chip == AddsChip::Blocked {
        let not_run = AddsQuery { chip: AddsChip::NotRun, ..request.adds.clone() };
        include_older(&mut selected, log.select(&not_run).await?);
    }
    for (seq, _) in recovery.pick(&selected) {
        let source = log.source_of(*seq).await?;
        recovery.plan(source.backend(), *seq, &source.listed_add(*seq).await?).await?;
    }
    Ok(recovery)
}

pub async fn preview(log: &dyn AddLogSource, request: &ReplayAdds) -> Result<RecoveryPreview, ApiError> {
    let recovery = plan(log, request).await?;
    let mut sample = Vec::new();
    for step in &recovery.steps[..recovery.steps.len().min(SAMPLE_ROWS)] {
        let sent = &step.plan.request;
        let key = step.plan.prediction.add.key.as_ref().or(sent.job.id.as_ref()).unwrap_or(&sent.job.name);
        let queue = log.source_of(step.seq).await?.queue_id(&sent.queue);
        let data_preview = Data::Json(&sent.job.data.as_str().into()).preview();
        sample.push(RecoveryRow {
            seq: step.seq,
            queue,
            key: elide_middle(key).unwrap_or_else(|| key.clone()),
            data_preview,
        });
    }
    let total = recovery.steps.len();
    Ok(RecoveryPreview {
        total: total as u64,
        summary: recovery.summary(),
        warnings: recovery.warnings(),
        has_others: recovery.has_others(),
        sample,
        plan: log.stored_plans().recoveries.insert(Subject::Replay(None), total, recovery),
    })
}

pub async fn apply(log: &dyn AddLogSource, plan_id: Option<&str>, request: &ReplayAdds) -> Outcome {
    let recovery = match log.stored_plans().recoveries.take(plan_id, &Subject::Replay(None))? {
        Some(recovery) => recovery,
        None => plan(log, request).await?,
    };
    let mut progress = Progress::default();
    let mut queues = BTreeMap::new();
    for step in recovery.steps {
        let Ok(source) = log.source_of(step.seq).await else {
            progress.changed += 1;
            continue;
        };
        queues.insert(source.queue_id(&step.plan.request.queue), (source, step.plan.request.queue.clone()));
        progress.send(source.backend(), step).await;
        if progress.error.is_some() {
            break;
        }
    }
    for (_, (source, queue)) in queues {
        source.refresh(Applied::Queue(&queue)).await;
    }
    let result = match &progress.error {
        Some(error) => ended_early(error, format!("{} {}", progress.message(), error.message)),
        None if progress.replayed == 0 && progress.changed > 0 => refused(RefusalCode::Changed, progress.message()),
        None if progress.replayed == 0 && progress.has_omissions() => {
            refused(RefusalCode::Rejected, progress.message())
        }
        None => done(progress.message()),
    };
    let is_unconfirmed = progress.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed);
    let ending =
        Ending::of_items(progress.replayed, progress.has_omissions() || progress.error.is_some(), is_unconfirmed);
    Ok(ActionResult { ending: Some(ending), ..result })
}
