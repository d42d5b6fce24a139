//! Lists the one-line changes that keep a key or job ID from blocking adds again, in the terms of the system in use.

use crate::api::view::{BlockKind, Diagnosis, Prevention, Trial};
use crate::text::versions;
use onceover_backend::trace::Feature;
use onceover_backend::{Add, Assumption, Blocker, JobState, Key, KeyKind, Owner, StuckReason, System};
use onceover_engine::model::deduplication_rule::is_rule_key;

/// Returns alternatives, best first. A key or job ID that waiting will free has none.
pub fn list(key: &Key, system: System) -> Vec<Prevention> {
    let Some(owner) = &key.owner else { return Vec::new() };
    match key.lasting_block() {
        Some(StuckReason::Stray) => stray(key, owner, system),
        Some(StuckReason::Renewed { .. }) => renewed(key, system),
        Some(StuckReason::Blocked(blocker)) => blocked(key, owner, blocker, system),
        Some(StuckReason::Retained) => retained(owner, system),
        None if key.kind == KeyKind::JobId && owner.state == JobState::Completed => retained(owner, system),
        None if key.may_be_renewed => renewed(key, system),
        None if key.kind == KeyKind::JobId
            && owner.state == JobState::Delayed
            && system == System::BullMq
            && !key.is_generated_id
            && !key.key.starts_with("repeat:") =>
        {
            vec![move_job()]
        }
        None => Vec::new(),
    }
}

/// Adds the advice for different tasks that share a key or job ID, which every other change would still merge. It comes first if one
/// of the `adds` had another payload, and last if their payloads are unknown.
pub fn advise_on_payloads(diagnosis: &mut Diagnosis, adds: &[Add]) {
    let (noun, option) = match diagnosis.kind {
        Some(BlockKind::Key) if diagnosis.blocked => ("key", "id"),
        Some(BlockKind::JobId) if diagnosis.blocked => ("job ID", "jobId"),
        _ => return,
    };
    let advice = change(
        format!(
            "If the blocked adds are different tasks, give each its own {noun}. Only repeats of one task are then discarded."
        ),
        format!("{option}: `${{id}}-${{taskId}}`"),
    );
    let mut dropped = adds
        .iter()
        .filter(|add| add.is_dropped() && !add.ends_deferral() && !add.key.as_deref().is_some_and(is_rule_key));
    if dropped.clone().any(Add::has_lost_change) {
        diagnosis.prevention.insert(0, advice);
    } else if diagnosis.kind == Some(BlockKind::JobId)
        && !diagnosis.prevention.is_empty()
        && dropped.any(|add| add.data.is_none())
    {
        diagnosis.prevention.push(advice);
    }
}

fn change(text: impl Into<String>, code: impl Into<String>) -> Prevention {
    Prevention { text: text.into(), code: code.into(), trial: None }
}

const USE_KEY: Trial =
    Trial { prefers_key: true, ttl_ms: None, extend: None, replace: None, keep_last_if_active: None, delay_ms: None };
const WITH_TTL: Trial = Trial { ttl_ms: Some(3_600_000), ..USE_KEY };
const KEEP_LAST: Trial = Trial { ttl_ms: Some(0), extend: Some(false), keep_last_if_active: Some(true), ..USE_KEY };

impl Prevention {
    fn with(self, trial: Trial) -> Prevention {
        Prevention { trial: Some(trial), ..self }
    }
}

/// Advises on adds that were meant to move a delayed job.
fn move_job() -> Prevention {
    let text = "If a later add should change this job's delay or payload, use a key with `replace` instead of `jobId`. To move only this job, call `job.changeDelay`.";
    let version = versions::required(System::BullMq, Feature::Replace).unwrap_or_default();
    change(format!("{text} `replace` needs {version}."), "deduplication: { id, replace: true }")
        .with(Trial { replace: Some(true), ..USE_KEY })
}

/// Returns the name of the job option that sets a key.
fn key_option(system: System) -> &'static str {
    if system == System::Bull { "debounce" } else { "deduplication" }
}

fn add_ttl(system: System) -> Prevention {
    let text = "Give the key a TTL, so that it always expires. The key will be held for the full TTL, even if the job finishes first.";
    let older = if system == System::BullMq { " With an older version, set `ttl` in `debounce`." } else { "" };
    change(
        format!("{text}{}{older}", versions::needs(system, Feature::Key)),
        format!("{}: {{ id, ttl: 3_600_000 }}", key_option(system)),
    )
    .with(WITH_TTL)
}

fn retained(owner: &Owner, system: System) -> Vec<Prevention> {
    const COST: &str =
        "A later repeat then runs again, and an add that arrives while the job waits or runs is still discarded.";
    let version = versions::needs(system, Feature::Key);
    let use_key = change(
        format!("Use a key instead of `jobId`. A key without a TTL is released when its job finishes. {COST}{version}"),
        format!("{}: {{ id }}", key_option(system)),
    )
    .with(USE_KEY);
    let keep_last = (system == System::BullMq).then(|| {
        let text = "To run again after an add that arrives while the job runs, defer that add.";
        let cost = "Only the last such add is kept, and one that arrives while the job waits is still discarded.";
        let version = versions::needs(system, Feature::KeepLast);
        change(format!("{text} {cost}{version}"), "deduplication: { id, keepLastIfActive: true }").with(KEEP_LAST)
    });
    let with_keys = |remove| [remove, use_key].into_iter().chain(keep_last).collect();
    match owner.state {
        JobState::Failed => with_keys(change(
            "Remove failed jobs, which frees their IDs. You can then no longer inspect or retry them. An add that arrives while the job waits or runs is still discarded.",
            "removeOnFail: true",
        )),
        JobState::Completed => {
            with_keys(change(format!("Remove completed jobs, which frees their IDs. {COST}"), "removeOnComplete: true"))
        }
        _ => vec![
            change(
                format!(
                    "Use a key with a TTL instead of `jobId`. The key expires whatever happens to its job.{version}"
                ),
                add_ttl(system).code,
            )
            .with(WITH_TTL),
        ],
    }
}

fn stray(key: &Key, owner: &Owner, system: System) -> Vec<Prevention> {
    // BullMQ ignores the TTL of such a key. A duplicate with these options also removes the TTL that the owner gave the key.
    if owner.dedup.is_some_and(|dedup| dedup.keep_last || (system == System::BullMq && dedup.ttl_ms.is_some())) {
        let text = "Do not combine `keepLastIfActive` with `ttl` and `extend`. Such an add makes a finished job's key permanent.";
        return vec![change(text, "deduplication: { id, keepLastIfActive: true }").with(KEEP_LAST)];
    }
    // A deferred add shows that the producer uses `keepLastIfActive`.
    let mut changes = if key.has_deferred_add { Vec::new() } else { vec![add_ttl(system)] };
    // A queue without a version may not use the npm package.
    if system == System::BullMq && owner.state == JobState::Gone && key.assumption != Some(Assumption::UnknownVersion) {
        changes.push(change(
            "Upgrade every producer to BullMQ 6.3.7 or later, which releases keys like this one on the next add.",
            "npm install bullmq@latest",
        ));
    }
    changes
}

fn renewed(key: &Key, system: System) -> Vec<Prevention> {
    let without_extend = match is_rule_key(&key.key) && system == System::Onceover {
        true => {
            change("Turn off `extend` in the queue's rule, so that duplicates do not reset the TTL.", "extend: false")
        }
        false => change("Remove `extend`, so that duplicates do not reset the TTL.", "deduplication: { id, ttl }")
            .with(Trial { extend: Some(false), ..Trial::default() }),
    };
    let text = "Start the broker with this flag, so that a key is released when its job finishes. In the desktop app, this is \"When to release keys that have a TTL\" in Settings.";
    let setting = (system == System::Onceover).then(|| change(text, "--dedup-window until-done"));
    setting.into_iter().chain([without_extend]).collect()
}

fn blocked(key: &Key, owner: &Owner, blocker: &Blocker, system: System) -> Vec<Prevention> {
    let mut changes = Vec::new();
    if owner.has_ignored_fail_option {
        let text = "The child has `failParentOnFailure`, but its parent did not fail. Older versions skip that option for a child that stalls, so upgrade the workers.";
        let frees_id = if key.kind == KeyKind::JobId { " Also set `removeOnFail: true` on the parent." } else { "" };
        changes.push(change(format!("{text}{frees_id}"), "npm install bullmq@latest"));
    } else if blocker.state == JobState::Failed {
        let scope = if blocker.depth > 1 { "every child, at each level of the flow" } else { "each child of a flow" };
        let holds_id = key.kind == KeyKind::JobId || (system.is_on_redis() && key.has_blocking_job_id());
        let version = if system == System::BullMq {
            " Old versions, such as BullMQ 5.13, keep that parent anyway, so upgrade them first."
        } else {
            ""
        };
        if holds_id {
            // A failed parent would keep its ID.
            let parent = "Set the second on the parent, which frees its ID.";
            let text = format!("Set the first option on {scope}, so that the parent fails with it. {parent}{version}");
            changes.push(change(text, "failParentOnFailure: true, removeOnFail: true"));
        } else {
            let text = format!("Set this option on {scope}, so that the parent fails with it.");
            changes.push(change(text, "failParentOnFailure: true"));
        }
    }
    match key.kind {
        // A TTL would not free the job ID.
        KeyKind::Key if key.has_blocking_job_id() && !changes.is_empty() => {}
        KeyKind::Key => changes.push(add_ttl(system)),
        KeyKind::JobId if changes.is_empty() => changes.push(change(
            if system == System::BullMq {
                "Detach a child from its parent before you delete it. This needs BullMQ 5.4 or later."
            } else {
                "Detach a child from its parent before you delete it."
            },
            "await child.removeChildDependency()",
        )),
        KeyKind::JobId => {}
    }
    changes
}
