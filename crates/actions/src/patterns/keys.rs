//! Turns the results of [`Key::health`] into findings.

use super::judge::{DORMANT_MS, Facts, Judgment, Weight};
use super::{ids, naming};
use onceover_backend::{Doubt, JobState, Key, KeyHealth, KeyKind, StuckReason};
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::key::{doubt, stuck_cause};
use onceover_views::text::words::{code, plural};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A delay or TTL beyond ten years is probably a timestamp, or has the wrong unit.
pub const FAR_FUTURE_MS: i64 = 3_653 * 86_400_000;

/// Returns whether a key belongs in [`Facts::keys`].
#[must_use]
pub fn is_notable(key: &Key) -> bool {
    key.health() != KeyHealth::Healthy || has_far_expiry(key)
}

fn has_far_expiry(key: &Key) -> bool {
    key.ttl_ms > Some(FAR_FUTURE_MS.unsigned_abs())
}

/// Returns the code of a key or job ID that is stuck, or may be.
fn key_code(key: &Key) -> Code {
    match key.lasting_block() {
        Some(StuckReason::Blocked(_)) => Code::BlockedFlow,
        Some(StuckReason::Renewed { .. }) => Code::RenewedKey,
        _ if key.may_be_renewed => Code::RenewedKey,
        _ if key.kind == KeyKind::JobId => Code::StuckJobId,
        _ => Code::StuckKey,
    }
}

pub fn judge(facts: &Facts<'_>, judgment: &mut Judgment) {
    let mut stuck: BTreeMap<(Code, bool), Vec<&Key>> = BTreeMap::new();
    let mut doubtful: BTreeMap<(Code, &str), Vec<&Key>> = BTreeMap::new();
    let mut unverified = Vec::new();
    let mut far = Vec::new();
    for &key in facts.keys {
        match key.health() {
            KeyHealth::Stuck(_) => stuck.entry((key_code(key), is_dormant(key, facts))).or_default().push(key),
            _ if has_far_expiry(key) => far.push(key),
            KeyHealth::Doubtful(Doubt::UnrecordedAdds) if key.is_unused_failed_id() => unverified.push(key),
            KeyHealth::Doubtful(reason) => doubtful.entry((key_code(key), doubt(reason))).or_default().push(key),
            KeyHealth::Healthy => {}
        }
    }
    for ((_, is_dormant), keys) in stuck {
        for (pattern, keys) in ids::group(keys, |key| ids::pattern(&key.key)) {
            judgment.findings.extend(stuck_keys(pattern, &keys).map(|finding| Finding { is_dormant, ..finding }));
        }
    }
    for ((kind, reason), keys) in doubtful {
        let others =
            if keys.len() > 1 { format!(" and {}", plural(keys.len() as u64 - 1, "other")) } else { String::new() };
        let weight = if keys.iter().all(|key| is_dormant(key, facts)) { Weight::Partial } else { Weight::Missing };
        judgment.doubt(
            kind,
            weight,
            format!("{}{others} may be stuck ({}). {reason}", code(&keys[0].key), kind.as_str()),
        );
    }
    judgment.findings.extend(far_expiries(&far));
    unverified_ids(&unverified, facts, judgment);
}

/// The finish time of an owner that no longer exists is only an estimate, and is not used.
fn began_at(key: &Key) -> Option<i64> {
    let owner = key.owner.as_ref().filter(|owner| owner.state != JobState::Gone)?;
    owner.finished_at.or(owner.added_at)
}

fn span(keys: &[&Key]) -> Span {
    let last_add = |key: &Key| key.duplicates.and_then(|adds| adds.last_at).or(key.renewed_at);
    Span {
        began_at: keys.iter().filter_map(|key| began_at(key)).min(),
        last_at: keys.iter().filter_map(|key| last_add(key).max(began_at(key))).max(),
    }
}

/// Returns whether the records show that no add has used the key for a week.
fn is_dormant(key: &Key, facts: &Facts<'_>) -> bool {
    let used_until = match key.duplicates {
        Some(adds) if adds.count == 0 => began_at(key),
        Some(adds) => adds.last_at,
        None => facts.found.adds.began_at.max(facts.found.drops.last_at),
    };
    let touched_at = used_until.or(facts.touched_at()).max(began_at(key)).max(key.renewed_at);
    touched_at.is_some_and(|at| facts.now.saturating_sub(at) >= DORMANT_MS)
}

/// Takes stuck keys that have the same code.
fn stuck_keys(pattern: String, keys: &[&Key]) -> Option<Finding> {
    let key = keys.iter().min_by_key(|key| (Reverse(key.duplicates.map(|adds| adds.count)), &key.key))?;
    let noun = if key.kind == KeyKind::Key { "stuck key" } else { "stuck job ID" };
    let fix = match key_code(key) {
        Code::BlockedFlow => "Retry the job that the flow is waiting for, or remove the flow.",
        Code::RenewedKey => "Release the key, and remove `extend`.",
        Code::StuckJobId => {
            "Remove the job to free its ID. A retried job keeps its ID. To free the ID after each failure, set `removeOnFail: true`."
        }
        _ => "Release the key.",
    };
    let count = keys.len() as u64;
    let problem =
        format!("{}{}. {}.", plural(count, noun), naming(count, &key.key), stuck_cause(key).trim_end_matches('.'));
    Some(Finding { pattern: Some(pattern), ..about(keys, key, Finding::error(key_code(key), problem, fix)) })
}

fn about(keys: &[&Key], example: &Key, finding: Finding) -> Finding {
    Finding {
        count: keys.len() as u64,
        example: Some(example.key.clone()),
        span: span(keys),
        next: NextStep::Why,
        ..finding
    }
}

fn far_expiries(keys: &[&Key]) -> Option<Finding> {
    let key = keys.iter().min_by_key(|key| &key.key)?;
    let count = keys.len() as u64;
    let problem =
        format!("{} will not expire for more than 10 years{}.", plural(count, "key"), naming(count, &key.key));
    let fix = "`ttl` is a duration in milliseconds. Check that the program does not pass a timestamp.";
    Some(about(keys, key, Finding::warning(Code::FarFuture, problem, fix)))
}

/// Takes the IDs of failed jobs that are older than the record of adds.
fn unverified_ids(keys: &[&Key], facts: &Facts<'_>, judgment: &mut Judgment) {
    let Some(key) = keys.iter().max_by_key(|key| (began_at(key), &key.key)) else { return };
    let count = keys.len() as u64;
    let ids = format!("The queue keeps {} with a custom ID{}.", plural(count, "failed job"), naming(count, &key.key));
    let is_bullmq =
        facts.queue.written_by.as_ref().is_some_and(|library| library != onceover_backend::System::Bull.name());
    if is_bullmq || facts.found.adds.last_at.is_some() {
        let text = format!("{ids} No recorded add has reused such an ID, but older adds are unknown.");
        judgment.doubt(Code::UnverifiedJobId, Weight::Partial, text);
        return;
    }
    let problem =
        format!("{ids} The server has no record of adds, so Onceover cannot tell whether such an ID blocks any.");
    let fix = "If the program reuses its job IDs, remove these jobs, and set `removeOnFail: true`.";
    let next = NextStep::Keys("alert:may_be_stuck".to_owned());
    judgment.findings.push(Finding { next, ..about(keys, key, Finding::warning(Code::UnverifiedJobId, problem, fix)) });
}
