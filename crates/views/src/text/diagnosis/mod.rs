//! Says whether a key or job ID blocks adds, why, how to fix it and how to prevent it.
//!
//! The Keys screen, `onceoverd why`, MCP and the HTTP API all show the result of [`diagnose`].

mod cause;
mod fixes;
mod prevention;

pub use fixes::{RetryTarget, retry_target};
pub use prevention::advise_on_payloads;

use crate::api::view::{BlockKind, Diagnosis, Prevention};
use crate::text::key::listed_doubt;
use crate::text::words::{capitalize, code};
use onceover_backend::{Key, KeyKind, Queue, QueueName, System, Verdict};

/// The facts about a question that the key itself does not have.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The queue that the add is for. A job ID can be held in another one.
    pub queue: &'a QueueName,
    pub system: System,
    /// The command-line arguments that select the server. Fixes have commands only if they are given.
    pub server: Option<&'a [String]>,
    /// Whether a release also discards the key's deferred add.
    pub discards_deferred: bool,
    /// Why the owner cannot be removed, if its ID blocks adds.
    pub cannot_remove: Option<&'a str>,
    /// Why the [`retry_target`] cannot be retried.
    pub cannot_retry: Option<&'a str>,
    /// For a job ID, the key of its job if another job holds that key.
    pub second_block: Option<&'a Key>,
    /// The state of the owner's queue, if the owner is ready to run.
    pub owner_queue: Option<&'a Queue>,
}

/// Describes what an add with this key or job ID would do now.
pub fn diagnose(key: &Key, context: Context<'_>) -> Diagnosis {
    Diagnosis {
        blocked: key.blocks_adds(),
        stuck: key.is_stuck(),
        certain: key.assumption.is_none() && key.doubt().is_none(),
        kind: Some(match key.kind {
            KeyKind::Key => BlockKind::Key,
            KeyKind::JobId => BlockKind::JobId,
        }),
        owner: key.owner.as_ref().map(|owner| owner.id.clone()),
        owner_state: key.owner.as_ref().map(|owner| owner.state.as_str().to_owned()),
        ttl_ms: key.ttl_ms,
        title: cause::title(key).to_owned(),
        explanation: cause::explain(key, context),
        fixes: fixes::list(key, context),
        prevention: prevention::list(key, context.system),
    }
}

/// Shortens a diagnosis for the drawer, which shows the key, the number of duplicates and the owner's ID separately. `names` are those of
/// the owner and of the child that blocks it. They replace the IDs, unless that would be ambiguous.
pub fn shorten(diagnosis: &mut Diagnosis, key: &Key, names: Option<[&str; 2]>) {
    if let Some(rest) = diagnosis.explanation.strip_prefix(&cause::blocked_lead(key, &key.queue)) {
        diagnosis.explanation = rest.trim_start().to_owned();
    }
    if let Some(count) = cause::duplicates(key) {
        diagnosis.explanation = diagnosis.explanation.replace(&format!(" {count}"), "");
    }
    // The blocked child matters more than how long an ID lasts.
    diagnosis.explanation = diagnosis.explanation.replace(cause::HAS_ID, "").replace(cause::ID_IN_USE, "");
    let ids = key.owner.as_ref().and_then(|owner| Some([&owner.id, &owner.blocked_by.as_ref()?.id]));
    let names = names.filter(|[owner, child]| owner != child && !owner.is_empty() && !child.is_empty());
    let Some((ids, names)) = ids.filter(|[owner, child]| owner != child).zip(names) else { return };
    for text in diagnosis.fixes.iter_mut().map(|fix| &mut fix.effect).chain([&mut diagnosis.explanation]) {
        for (id, name) in ids.iter().zip(names) {
            let (id, name) = (job(id), job(name));
            *text = text.replace(&id, &name).replace(&capitalize(&id), &capitalize(&name));
        }
    }
}

/// Refers to a job in the form that [`shorten`] replaces.
fn job(id: &str) -> String {
    format!("job {}", code(id))
}

/// Describes a text that is in use neither as a key nor as a job ID.
pub fn unused(text: &str, context: Context<'_>) -> Diagnosis {
    Diagnosis {
        certain: true,
        title: cause::NOT_BLOCKED.to_owned(),
        explanation: cause::explain_unused(text, context),
        ..Diagnosis::default()
    }
}

/// Describes a key that cannot be used, because `job` is stored under the key's name in Redis.
pub fn collision(text: &str, job: &Key, context: Context<'_>) -> Diagnosis {
    let explanation = format!(
        "Adds with key {} fail in {} with a WRONGTYPE error, because job {} is stored under the Redis key that they need.",
        code(text),
        code(&context.queue.short()),
        code(&job.key)
    );
    let mut diagnosis =
        diagnose(job, Context { cannot_remove: None, cannot_retry: None, second_block: None, ..context });
    diagnosis.fixes.retain(|fix| fix.unblocks);
    if let Some((removal, owner)) = diagnosis.fixes.first_mut().zip(job.owner.as_ref()) {
        removal.effect = fixes::removal_effect(owner, "key");
    }
    let prevention = Prevention {
        trial: None,
        text: "Do not start a job ID with `de:`.".to_owned(),
        code: format!("jobId: {}", serde_json::Value::from(job.key.replace(':', "-"))),
    };
    Diagnosis {
        kind: Some(BlockKind::Key),
        title: "Key collides with a job ID".to_owned(),
        explanation,
        prevention: vec![prevention],
        ..diagnosis
    }
}

/// Adds the reasons why any prediction for the queue can be wrong.
pub fn add_doubts(diagnosis: &mut Diagnosis, doubts: &[String]) {
    if !doubts.is_empty() {
        diagnosis.certain = false;
        diagnosis.title += " (not certain)";
        diagnosis.explanation += &format!(" {}", doubts.join(" "));
    }
}

/// Returns whether the key or job ID blocks adds, or may, until somebody acts.
pub fn needs_fix(key: &Key) -> bool {
    key.is_stuck() || listed_doubt(key).is_some() || key.verdict() == Verdict::Retained
}

#[cfg(test)]
mod diagnosis_tests;
