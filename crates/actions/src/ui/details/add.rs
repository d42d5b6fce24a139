//! Builds the drawer of an add, with what has happened to its job and its key since.

use crate::ui::details::DetailSource;
use crate::ui::details::job_values::text;
use onceover_backend::status::Cause;
use onceover_backend::{Add, Backend, BoxFuture, Capability, Decision, ErrorKind, JobState, Key, KeyKind, StuckReason};
use onceover_engine::model::key::DecisionCode;
use onceover_views::api::view::{Action, ActionStatus, AddDetail, AddRow, ApiError, Fact, KeySnapshot, Named, Text};
use onceover_views::rows::add::work_view;
use onceover_views::text::decision::{Deferral, KeyChange, Since, advice, advised_trial};
use onceover_views::text::key::stuck_cause;
use onceover_views::text::words::decision_code;

/// What a source knows about an add.
pub struct OpenedAdd {
    pub add: Add,
    pub row: AddRow,
    pub values: AddValues,
    pub present: Present,
    pub can: Vec<ActionStatus>,
}

/// The request and the response, in the terms of their library.
pub struct AddValues {
    pub options: Vec<Named>,
    pub data: Option<Text>,
    pub owner_data: Option<Text>,
    pub response: String,
    pub key_before: Option<KeySnapshot>,
    pub key_after: Option<KeySnapshot>,
}

/// The current facts about the job that an add names.
pub struct Present {
    pub state: JobState,
    /// The state in which the add would have created a job, if that is known.
    pub initial_state: Option<JobState>,
    pub is_id_reused: bool,
    pub is_paused: bool,
    /// The add's key or job ID, if the job still holds it and it is stuck.
    pub stuck: Option<Key>,
    /// How the key ended, in case it is free.
    pub key_end: KeyChange,
    /// For a deferred add, the first later one with its key that [`follows_deferral`].
    pub next_add: Option<Add>,
}

pub fn open(source: &dyn DetailSource, seq: u64) -> BoxFuture<'_, Result<AddDetail, ApiError>> {
    Box::pin(async move {
        let revision = source.snapshot().revision;
        let OpenedAdd { add, mut row, values, present, mut can } = source.read_add(seq).await?;
        let replayed = Add { job: if present.is_id_reused { None } else { add.job.clone() }, ..add.clone() };
        can.push(ActionStatus::new(Action::Replay, source.backend().replay_refusal(&replayed).await));
        can.extend(crate::ui::flow_replay::status(&add.trace));
        let is_job_gone = add.job.is_some() && present.state == JobState::Gone;
        let report = add.trace.status.as_deref().cloned().unwrap_or_default();
        row.status = Some(report.status);
        row.work = Some(work_view(&report));
        // The status says what took the place of a replaced job.
        let is_replaced = report.cause == Some(Cause::Replaced) && report.newer.is_some() && add.is_created();
        let mut since = None;
        if let Some(key) = &present.stuck {
            warn_of_stuck(&mut row, key);
        } else if let Some(job) = add.job.as_ref().filter(|_| !is_replaced) {
            let changes = Since {
                state: Some(present.state),
                earlier_state: if add.is_created() { present.initial_state } else { add.existing_state },
                end: add.trace.end.as_deref().cloned(),
                is_id_reused: present.is_id_reused,
                is_paused: present.is_paused,
                deferral: is_deferred(&add).then(|| deferral(source, &add, job, present.next_add)),
                key: key_change(source, &add, job, present.key_end).await?,
            };
            since = changes.describe();
        }
        Ok(AddDetail {
            revision,
            now: source.snapshot().now,
            since,
            is_job_gone,
            is_replayed: report.replay.is_some() && report.replay != add.seq(),
            output: report.output.as_ref().filter(|output| !matches!(output.text(), Some("" | "null"))).map(text),
            steps: vec![row.why.clone()],
            row,
            asked: values.options,
            advice: advice(&add),
            trial: advised_trial(&add),
            key_before: values.key_before,
            key_after: values.key_after,
            data: values.data,
            owner_data: values.owner_data,
            answered: values.response,
            callers: add.trace.callers().to_vec(),
            first_callers: add.trace.first_callers().to_vec(),
            can,
        })
    })
}

pub fn warn_of_stuck(row: &mut AddRow, key: &Key) {
    let label = if key.kind == KeyKind::JobId { "stuck job ID" } else { "stuck key" };
    let text = match key.stuck() {
        Some(StuckReason::Stray) => "This key never expires. It blocks new jobs until you release it.".to_owned(),
        _ => stuck_cause(key),
    };
    row.warn = true;
    row.facts.insert(0, Fact { label: label.to_owned(), text, warn: true, kind: None });
}

pub fn is_deferred(add: &Add) -> bool {
    matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated)
}

/// Returns whether `later` is deferred behind the same job as `add`, or is `add` as the broker has sent it again. After a release, several
/// jobs can each have a deferred add with one key.
pub fn follows_deferral(add: &Add, later: &Add) -> bool {
    let age = |add: &Add| add.trace.status.as_ref().map(|status| status.age);
    let is_other_add = match &later.trace.deferred_behind {
        Some(job) => add.job.as_ref() != Some(job),
        // A broker before 0.6.0 does not record the job.
        None => age(add).zip(age(later)).is_some_and(|(own, other)| own != other),
    };
    (is_deferred(later) && later.job == add.job) || (later.ends_deferral() && !is_other_add)
}

fn deferral(source: &dyn DetailSource, add: &Add, job: &str, next: Option<Add>) -> Deferral {
    let created = match next {
        Some(next) if next.decision == Decision::DeferredUpdated && next.job == add.job => {
            return Deferral::Overwritten;
        }
        Some(next) if next.is_created() => next.job,
        _ => add.trace.job.as_ref().and_then(|trace| trace.deferred_job.clone()),
    };
    created.map_or_else(|| Deferral::Behind(source.job_label(job)), |id| Deferral::Became(source.job_label(&id)))
}

async fn key_change(
    source: &dyn DetailSource,
    add: &Add,
    job: &str,
    end: KeyChange,
) -> Result<Option<KeyChange>, ApiError> {
    use DecisionCode::{CreatedMarked, ExistingElsewhere, ExistingJobId};
    let Some(key) = &add.key else { return Ok(None) };
    let is_key_unused = matches!(decision_code(&add.decision), Some(ExistingJobId | ExistingElsewhere | CreatedMarked));
    if is_key_unused || !source.backend().capabilities().supports(Capability::Keys) {
        return Ok(None);
    }
    let held = match source.backend().key(&add.queue.to_string(), key).await {
        // The queue no longer exists.
        Err(error) if error.kind == ErrorKind::InvalidInput => None,
        held => held?,
    };
    Ok(match held.and_then(|key| key.owner) {
        Some(owner) if owner.id == job => None,
        Some(owner) => Some(KeyChange::HeldBy(source.job_label(&owner.id))),
        None => Some(end),
    })
}
