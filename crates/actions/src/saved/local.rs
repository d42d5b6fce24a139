//! Sends a job from a connection to the local broker, to reproduce its failure.

use crate::adds::{Warnings, repeat_warning};
use onceover_backend::saved::JobCopy;
use onceover_backend::{
    AddEdits, AddJob, Backend, BoxFuture, Error, ErrorKind, Guarded, Plan, QueueIdentity, QueueName, QueueSystem,
    Result,
};
use onceover_engine::model::key::DecisionCode;
use onceover_views::text::decision::predicted_sentences;
use onceover_views::text::words::code;
use serde_json::Value;

const REAL_DATA: &str = "A local worker will act on real data, and may send real messages or payments. The payload is stored in the local broker.";

/// Returns the local broker's queue with the same name, library and prefix. Redis clients use database 0 by default.
pub fn local_queue(queue: &QueueName) -> QueueName {
    let queue = if queue.prefix.is_some() { queue.clone() } else { QueueIdentity::parse(&queue.name).name };
    let system = if queue.prefix.is_some() { QueueSystem::BullMq { database: 0 } } else { QueueSystem::Bunqueue };
    QueueName { prefix: None, name: system.local_id(queue.id()).into_owned() }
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

pub struct LocalReplay {
    pub plan: Plan<AddJob>,
    pub summary: String,
    pub warnings: Vec<String>,
}

impl LocalReplay {
    /// `local` must have the copy's [`local_queue`].
    pub fn plan(local: &Guarded, mut copy: JobCopy) -> BoxFuture<'_, Result<LocalReplay>> {
        Box::pin(async move {
            copy.job.queue = local_queue(&copy.job.queue);
            let dropped = drop_unsupported_options(&mut copy);
            copy.is_deferred_add = false;
            copy.job.runs_at = None;
            copy.job.added_at = None;
            let request = local.request_of_copy(&copy, local.now().await?)?;
            let plan = local.plan_request(&request, &AddEdits::default()).await?;
            // Sending it would only make the ID look stuck.
            if plan.prediction.decision == DecisionCode::ExistingJobId {
                let message = format!(
                    "The local broker already has job {} in {}. To run it again, retry or remove it there.",
                    code(&copy.job.id),
                    code(&copy.job.queue.name)
                );
                return Err(Error::new(ErrorKind::Forbidden, message));
            }
            let without = copy.tie.map(|tie| format!(" or its {tie}")).unwrap_or_default();
            let options = if dropped.is_empty() { " and options" } else { "" };
            let summary = format!(
                "Job {} is sent to {} on the local broker with the same payload{options}, without a delay{without}. {} \
                 The original server is not changed.",
                code(&copy.job.id),
                code(&copy.job.queue.name),
                predicted_sentences(&plan.prediction)
            );
            let mut warnings = vec![REAL_DATA.to_owned()];
            if !dropped.is_empty() {
                warnings.push(format!(
                    "These options are not sent, because the local broker does not support them: {}.",
                    dropped.join(", ")
                ));
            }
            warnings.extend(repeat_warning(&request).map(str::to_owned));
            warnings.extend(Warnings::read(local, &plan, true).await?.all());
            Ok(LocalReplay { plan, summary, warnings })
        })
    }
}
