//! Sends a job from a connection to the local broker, to reproduce its failure.

use crate::ActionError;
use crate::adds::{Warnings, repeat_warning};
use onceover_backend::saved::JobCopy;
use onceover_backend::{
    AddEdits, AddJob, Backend, BoxFuture, Error, ErrorKind, Guarded, JobState, Plan, QueueIdentity, QueueName,
    QueueSystem, Result, System,
};
use onceover_engine::model::key::DecisionCode;
use onceover_views::payload;
use onceover_views::text::decision::predicted_sentences;
use onceover_views::text::words::code;
use serde_json::Value;

const REAL_DATA: &str = "A local worker will act on real data, and may send real messages or payments. The payload is stored in the local broker.";
const CONVERTS_PAYLOAD: &str = "The payload has a value that the local broker converts, such as `undefined` or an invalid `Date`. The \
    local worker gets `null` or no field instead, which can hide the failure.";
const QUEUE_OF_BULL: &str = "The job comes from BullMQ, but the local broker's queue with that name uses Bull. Obliterate the local queue first.";
const QUEUE_OF_BULLMQ: &str = "The job comes from Bull, but the local broker's queue with that name uses BullMQ, so some options will have no \
    effect. To run the job with Bull, obliterate the local queue first.";
const EVICTS_FAILED_JOBS: &str = "The job has a count or age in `removeOnFail`. If it fails, the worker can delete other failed jobs of the local queue.";

/// Returns the local broker's queue with the same name, library and prefix. Redis clients use database 0 by default.
pub fn local_queue(queue: &QueueName) -> QueueName {
    let queue = if queue.prefix.is_some() { queue.clone() } else { QueueIdentity::parse(&queue.name).name };
    let system = if queue.prefix.is_some() { QueueSystem::BullMq { database: 0 } } else { QueueSystem::Bunqueue };
    QueueName { prefix: None, name: system.local_id(queue.id()).into_owned() }
}

/// Returns whether a job's `source` is the local broker itself. The broker's Redis side, which `local` may be, has IDs of its own.
pub fn is_local_source(source: &[String], broker_ids: &[String], local: &Guarded) -> bool {
    source == broker_ids || (!source.is_empty() && source == local.server_ids())
}

/// Removes the options of newer bunqueue servers that the local broker would reject, misread or ignore, and describes each.
fn drop_unsupported_options(copy: &mut JobCopy) -> Vec<String> {
    let mut dropped = Vec::new();
    if QueueSystem::split_local_id(&copy.job.queue.name).0 != QueueSystem::Bunqueue {
        return dropped;
    }
    let Ok(Value::Object(mut options)) = copy.options.parse() else { return dropped };
    for name in ["removeOnComplete", "removeOnFail"] {
        if options.get(name).is_some_and(|value| !value.is_boolean()) {
            options.remove(name);
            dropped.push(format!("a count or age in `{name}`"));
        }
    }
    for name in ["weight", "telemetry", "deferredFailure"] {
        dropped.extend(options.remove(name).map(|_| format!("`{name}`")));
    }
    for (parent, name) in [("dedup", "reschedule"), ("backoff", "jitter")] {
        let value = options.get_mut(parent).and_then(Value::as_object_mut).and_then(|inner| inner.remove(name));
        if value.is_some_and(|value| !value.is_null() && value != false) {
            dropped.push(format!("`{name}`"));
        }
    }
    if let Some(kind) = options.get_mut("backoff").and_then(|backoff| backoff.get_mut("type"))
        && kind != "fixed"
        && kind != "exponential"
    {
        *kind = "exponential".into();
        dropped.push("a custom `backoff` type".to_owned());
    }
    if options.get("priority").and_then(Value::as_f64).is_some_and(|priority| priority.fract() != 0.0) {
        dropped.push("a fractional `priority` (it is rounded)".to_owned());
    }
    copy.options = Value::Object(options).to_string();
    dropped
}

/// Returns the warnings about a BullMQ or Bull queue that the local broker already has.
async fn check_queue(local: &Guarded, copy: &JobCopy) -> Result<Vec<&'static str>> {
    let mut warnings = Vec::new();
    if !local.system().is_on_redis() {
        return Ok(warnings);
    }
    let name = &local.queue_of_copy(&copy.job.queue).to_string();
    let queue = match local.queue(name).await {
        Err(error) if error.kind == ErrorKind::InvalidInput => return Ok(warnings),
        queue => queue?,
    };
    match (copy.is_bullmq, local.policy(name).await?.system) {
        (true, System::Bull) => return Err(Error::new(ErrorKind::InvalidInput, QUEUE_OF_BULL)),
        (false, System::BullMq) => warnings.push(QUEUE_OF_BULLMQ),
        _ => {}
    }
    let options: Value = copy.options.parse().unwrap_or_default();
    let limit = &options["removeOnFail"];
    if (limit.is_object() || limit.as_f64() > Some(0.0)) && queue.count(JobState::Failed) > 0 {
        warnings.push(EVICTS_FAILED_JOBS);
    }
    Ok(warnings)
}

pub struct LocalReplay {
    pub plan: Plan<AddJob>,
    pub summary: String,
    pub warnings: Vec<String>,
}

impl LocalReplay {
    /// `local` must have the copy's [`local_queue`].
    pub fn plan(local: &Guarded, mut copy: JobCopy) -> BoxFuture<'_, Result<LocalReplay, ActionError>> {
        Box::pin(async move {
            copy.job.queue = local_queue(&copy.job.queue);
            let dropped = drop_unsupported_options(&mut copy);
            copy.is_deferred_add = false;
            copy.job.runs_at = None;
            copy.job.added_at = None;
            let queue_warnings = check_queue(local, &copy).await?;
            let request = local.request_of_copy(&copy, local.now().await?)?;
            let plan = local.plan_request(&request, &AddEdits::default()).await?;
            // Sending it would only make the ID look stuck.
            if matches!(plan.prediction.decision, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere) {
                // bunqueue's job IDs span queues.
                let queue = plan.prediction.held.as_ref().map_or(&copy.job.queue, |held| &held.queue);
                return Err(ActionError::Refused(format!(
                    "The local broker already has a job with the ID {}, in {}. Remove that job first.",
                    code(&copy.job.id),
                    code(&queue.name)
                )));
            }
            let without = copy.tie.map(|tie| format!(" or its {tie}")).unwrap_or_default();
            let is_converted = request.packed.as_deref().is_some_and(payload::is_converted_by_broker);
            let kept = match (is_converted, dropped.is_empty()) {
                (false, true) => " with the same payload and options,",
                (false, false) => " with the same payload,",
                (true, true) => " with the same options,",
                (true, false) => "",
            };
            let summary = format!(
                "Job {} is sent to {} on the local broker{kept} without a delay{without}. The original server is not changed. \
                 On the local broker: {}",
                code(&copy.job.id),
                code(&copy.job.queue.name),
                predicted_sentences(&plan.prediction)
            );
            let mut warnings = vec![REAL_DATA.to_owned()];
            if let Some(held) = plan.prediction.held.as_ref().filter(|_| !plan.prediction.decision.creates_work()) {
                warnings.push(format!(
                    "To run the job, first release its key on the local broker. The key is {}.",
                    code(&held.key)
                ));
            }
            if is_converted {
                warnings.push(CONVERTS_PAYLOAD.to_owned());
            }
            if !dropped.is_empty() {
                warnings.push(format!(
                    "These options are not sent, because the local broker does not support them: {}.",
                    dropped.join(", ")
                ));
            }
            warnings.extend(queue_warnings.into_iter().map(str::to_owned));
            warnings.extend(repeat_warning(&request).map(str::to_owned));
            warnings.extend(Warnings::read(local, &plan, true).await?.all());
            Ok(LocalReplay { plan, summary, warnings })
        })
    }
}
