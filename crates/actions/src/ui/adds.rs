//! Drafts, predicts and sends the composer's add. A replay is a draft that starts from an original request.

use crate::adds::{self, Warnings};
use crate::ui::details::DetailSource;
use crate::ui::{Applied, RowSource, add_form, failed_change};
use onceover_activity::Ending;
use onceover_backend::{
    AddJob, AddRequest, Backend, Capability, Error, ErrorKind, KeyKind, OriginalAdd, Plan, Prediction, Refusal, System,
};
use onceover_engine::model::key::{self, DecisionCode};
use onceover_views::api::new_add::{DraftSource, NewAdd};
use onceover_views::api::result::{Outcome, bad_request, done, not_found, refused};
use onceover_views::api::view::{ActionResult, ApiError, BlockingKey, DraftView, DryRun, RefusalCode};
use onceover_views::compose::check::{Invalid, invalid};
use onceover_views::compose::notes;
use onceover_views::query::plan_store::Subject;
use onceover_views::text::decision;
use onceover_views::text::plan::joined;
use onceover_views::text::words::{chip, code, queue_name, visible_sentence};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

/// A stored draft counts as one job of a plan for this many bytes of its payload.
const DRAFT_BYTES_PER_JOB: usize = 256;

/// Returns the draft that replays the add `seq`, or else the add of the job `id`.
pub async fn draft(source: &dyn DetailSource, seq: Option<u64>, id: Option<String>) -> Result<DraftView, ApiError> {
    let backend = source.backend();
    let original = match (seq, &id) {
        (Some(seq), _) => backend.original_of_add(&source.listed_add(seq).await?, true).await?,
        (None, Some(id)) => {
            let job = source.find_jobs(vec![id.clone()], true).await?.jobs.pop();
            backend.original_of_job(&job.ok_or_else(|| not_found("Job not found.".to_owned()))?, true).await?
        }
        (None, None) => return Err(bad_request("seq or id: is required")),
    };
    if !original.has_payload {
        return Err(Error::from(Refusal::NoPayload).into());
    }
    let request = &original.request;
    let form = add_form::of_request(backend.system(), request).map_err(not_found)?;
    let caveats = original.caveats.iter().map(|caveat| visible_sentence(&caveat.to_string()));
    let mut view = DraftView {
        revision: source.snapshot().revision,
        data_text: request.job.data.clone(),
        data_bytes: data_bytes(request),
        refusal: original.refusal.as_ref().map(ToString::to_string),
        notes: caveats.chain(notes::of_replay(&form)).collect(),
        add: NewAdd { origin: seq.or(request.seq), queue: source.queue_id(&request.queue), data_text: None, ..form },
    };
    let token =
        source.plans().drafts.insert(Subject::Replay(seq), view.data_text.len() / DRAFT_BYTES_PER_JOB, original);
    view.add.source = Some(DraftSource { token, job: id });
    Ok(view)
}

fn data_bytes(request: &AddRequest) -> u64 {
    request.packed.as_ref().map_or(request.job.data.len(), |packed| packed.len()) as u64
}

/// Plans a draft, and says whether its queue exists. The inner error is why the add would be rejected.
pub async fn plan(source: &dyn DetailSource, add: &NewAdd) -> Result<Result<(Plan<AddJob>, bool), Invalid>, ApiError> {
    let backend = source.backend();
    let base = match add.source.as_ref().map(|draft| source.plans().drafts.peek(&draft.token, Clone::clone)) {
        None => AddRequest::default(),
        Some(None) => {
            return Err(not_found("The replay has expired, or belongs to another database. Open it again.".to_owned()));
        }
        Some(Some(OriginalAdd { refusal: Some(refusal), .. })) => {
            return Ok(Err(Invalid { field: None, message: refusal.to_string() }));
        }
        Some(Some(original)) => original.request,
    };
    let (base, edits) = match add_form::to_request(backend.system(), base, add) {
        Ok(converted) => converted,
        Err(invalid) => return Ok(Err(invalid)),
    };
    let planned = async {
        // Unless it was edited, a replay's queue is not resolved again, because its name could now lead to another prefix.
        if add.source.is_some() && source.queue_id(&base.queue) == add.queue {
            return Ok((backend.plan_request(&base, &edits).await?, true));
        }
        let target = backend.add_target(&source.queue_name(&add.queue)).await?;
        Ok((backend.plan_request(&AddRequest { queue: target.queue, ..base }, &edits).await?, target.exists))
    };
    match planned.await {
        Err(Error { field, message, kind: ErrorKind::InvalidInput | ErrorKind::Forbidden | ErrorKind::TooLarge }) => {
            Ok(Err(Invalid { field: field.map(str::to_owned), message }))
        }
        planned => Ok(Ok(planned?)),
    }
}

/// Returns [`DryRun::plan`]. An open form predicts again and again, so its plans are not stored.
fn plan_id(prediction: &Prediction) -> String {
    if prediction.losses.is_empty() {
        return "none".to_owned();
    }
    format!("{:016x}", BuildHasherDefault::<DefaultHasher>::default().hash_one(prediction.loss_versions()))
}

pub async fn dry_run(source: &dyn DetailSource, add: &NewAdd) -> Result<DryRun, ApiError> {
    let snapshot = source.snapshot();
    let (plan, has_queue) = match plan(source, add).await? {
        Ok(planned) => planned,
        Err(reason) => return Ok(invalid(snapshot.revision, snapshot.now, reason)),
    };
    let prediction = &plan.prediction;
    let decision = prediction.decision;
    let creates_job = decision.outcome() == key::Outcome::Created;
    let warnings = Warnings::read(source.backend(), &plan, add.source.is_some()).await?;
    let record = prediction.record.as_deref();
    let mut view = DryRun {
        revision: snapshot.revision,
        now: snapshot.now,
        decision,
        chip: chip(decision),
        warn: warnings.twin.is_some() || warnings.older.is_some() || record.is_some_and(decision::warns),
        why: decision::predicted_sentences(prediction),
        headline: Some(decision::predicted_headline(prediction).to_owned()),
        reason: decision::predicted_reason(prediction),
        facts: record.map(decision::predicted_facts).unwrap_or_default(),
        data_bytes: Some(data_bytes(&plan.request)),
        warning: joined(warnings.all()),
        plan: Some(plan_id(prediction)),
        notes: warnings.redundant.into_iter().chain(warnings.notes).collect(),
        ..DryRun::default()
    };
    if source.backend().system() == System::Onceover {
        view.notes.extend(notes::of_options(add, creates_job));
    }
    if !has_queue {
        let id = source.queue_id(&plan.request.queue);
        view.notes.push(format!("Queue {} does not exist yet. This add will create it.", code(queue_name(&id))));
    } else if source.backend().system().is_on_redis() {
        // The queue of a replay may have been deleted.
        let policy = source.backend().policy(&plan.request.queue.to_string()).await;
        view.is_bull = policy.ok().map(|policy| policy.system == System::Bull);
    }
    let Some(held) = &prediction.held else { return Ok(view) };
    let owner = held.owner.as_ref().map(|owner| owner.id.clone());
    if decision == DecisionCode::Replaced {
        view.replaces = owner;
    } else if !decision.creates_work() {
        view.is_safe_to_unblock = held.is_safe_to_free();
        if held.kind == KeyKind::JobId {
            view.blocking_job = Some(source.job_id(&held.queue, &held.key));
        } else {
            let replaceable = if prediction.can_replace { owner } else { None };
            view.blocking_key =
                Some(BlockingKey { queue: source.queue_id(&held.queue), key: held.key.clone(), replaceable });
        }
    }
    Ok(view)
}

/// Sends a draft. With the plan of a dry run, it is sent only if it deletes exactly what that named.
pub async fn send(source: &dyn DetailSource, add: &NewAdd, previewed: Option<&str>) -> Outcome {
    source.backend().check_write(Capability::Add)?;
    match plan(source, add).await? {
        Err(invalid) => Ok(refused(RefusalCode::Rejected, invalid.message)),
        Ok((plan, _)) if previewed.is_some_and(|id| id != plan_id(&plan.prediction)) => {
            let message = "Nothing was added. The job that holds the key or ID changed after the preview.";
            Ok(refused(RefusalCode::Changed, message.to_owned()))
        }
        Ok((plan, _)) => apply(source, plan).await,
    }
}

pub(super) async fn apply(source: &dyn RowSource, plan: Plan<AddJob>) -> Outcome {
    let queue = plan.request.queue.clone();
    let report = match adds::send(source.backend(), plan).await {
        Ok(report) => report,
        Err(error) => return failed_change(error),
    };
    source.refresh(Applied::Queue(&queue)).await;
    let result =
        if report.result.is_partial { refused(RefusalCode::NotPossible, report.message) } else { done(report.message) };
    Ok(ActionResult {
        seq: report.result.logged.as_ref().map(|(seq, _)| *seq),
        job_id: Some(source.job_id(&queue, &report.result.job)),
        ending: Some(Ending::of_add(&report.result)),
        ..result
    })
}
