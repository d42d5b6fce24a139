//! A lane's producer: builds its adds, and rejects those that the lane's system would not accept.
//!
//! The engine has one namespace of job IDs. For a system with one namespace per queue, the producer prefixes each job ID
//! with its queue, and the prefix is removed for display.

use crate::rule_set::RuleSetExt;
use onceover_engine::Engine;
use onceover_engine::api::effects::{AddRecord, Decision};
use onceover_engine::model::ids::{ConnId, JobId, Origin};
use onceover_engine::model::job_spec::{Add, Backoff, DedupRequest, JobSpec, Payload};
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::{Millis, Timestamp};
use onceover_views::api::scenario::{LaneSpec, LaneStrategy, RuleSet};
use onceover_views::text::words::state_word;
use onceover_wire::canonical::canonical_hash;
use std::sync::Arc;

/// The connection ID used for every command of a lane.
pub const CONN: ConnId = ConnId(1);
const BACKOFF_MS: i64 = 1_000;
const MAX_ATTEMPTS: u32 = 3;
/// Separates the queue from the job ID. Queue names cannot contain it.
const QUEUE_SEPARATOR: char = ' ';

pub fn build_add(lane: &LaneSpec, queue: &str, key: &str, data: Payload, is_recorded: bool) -> Add {
    let strategy = lane.strategy;
    let custom_id = (strategy == LaneStrategy::JobId).then(|| match lane.rules.table().job_ids_per_queue {
        true => JobId::parse(&format!("{queue}{QUEUE_SEPARATOR}{key}")),
        false => JobId::parse(key),
    });
    let hash = if strategy == LaneStrategy::Hash { canonical_hash(&data).ok() } else { None };
    let dedup_key = strategy.has_key().then(|| Arc::from(hash.as_deref().unwrap_or(key)));
    let spec = JobSpec {
        dedup: if strategy.has_key() { dedup_request(lane) } else { DedupRequest::default() },
        delay: Millis(i64::from(lane.delay_ms)),
        // A recording says which failure is permanent.
        max_attempts: if is_recorded { u32::MAX } else { MAX_ATTEMPTS },
        backoff: backoff(lane.rules),
        remove_on_complete: lane.remove_when_finished,
        remove_on_fail: lane.remove_when_finished,
        ..JobSpec::new(queue, "job")
    };
    Add { spec: spec.into(), custom_id, dedup_key, data: Some(data), notes: None }
}

pub fn dedup_request(lane: &LaneSpec) -> DedupRequest {
    let strategy = lane.strategy;
    let ttl_ms = lane.ttl_ms.filter(|ttl| *ttl > 0 || !lane.rules.table().ignores_zero_ttl);
    DedupRequest {
        from_hash: strategy == LaneStrategy::Hash,
        ttl: ttl_ms.map(|ttl| Millis(i64::from(ttl))),
        extend: matches!(strategy, LaneStrategy::Extend | LaneStrategy::ExtendReplace),
        replace: matches!(
            strategy,
            LaneStrategy::Replace | LaneStrategy::ExtendReplace | LaneStrategy::KeepLastReplace
        ),
        keep_last: matches!(strategy, LaneStrategy::KeepLast | LaneStrategy::KeepLastReplace),
    }
}

/// Returns a fixed backoff. The engine adds Onceover's jitter, which a cap below the delay removes for other systems.
fn backoff(rules: RuleSet) -> Backoff {
    let (delay, max_delay) =
        if rules == RuleSet::Onceover { (BACKOFF_MS, None) } else { (2 * BACKOFF_MS, Some(Millis(BACKOFF_MS))) };
    Backoff { delay: Millis(delay), fixed: true, as_object: true, max_delay }
}

/// Returns the record of an add that the engine would accept but the lane's system rejects. Its `rejection` is a clause that
/// gives the reason.
pub fn rejection(rules: RuleSet, engine: &Engine, now: Timestamp, add: &Add) -> Option<AddRecord> {
    let reason = match add.custom_id.as_ref().and_then(|id| engine.job_by_id(id)) {
        Some(job) if rules.table().rejects_duplicate_job_id => {
            let state = state_word(Some(job.state_name(now)));
            format!("a stored job ({state}) has the same ID, and its SQL stores require unique IDs")
        }
        _ if rules == RuleSet::BullMq => invalid_for_bullmq(add)?.to_owned(),
        _ => return None,
    };
    let decision = Decision { code: DecisionCode::RejectedInvalid, rejection: Some(reason), ..Decision::default() };
    let origin = Origin::Client { conn: CONN, request: 0 };
    Some(AddRecord { origin, decision, ..engine.dry_run(now, add) })
}

/// Returns why BullMQ's client library throws an error before it sends the add.
fn invalid_for_bullmq(add: &Add) -> Option<&'static str> {
    if add.spec.queue.contains(':') {
        return Some("a queue name cannot contain `:`");
    }
    let id = displayed_id(RuleSet::BullMq, add.custom_id.as_ref()?).to_string();
    if id.parse::<i64>().is_ok_and(|number| number.to_string() == id) {
        return Some("a job ID cannot be an integer");
    }
    // BullMQ still accepts IDs in the three-part format of its old repeatable jobs.
    let has_invalid_colon = id.starts_with("0:") || !matches!(id.matches(':').count(), 0 | 2);
    has_invalid_colon.then_some("a job ID cannot contain `:`")
}

/// Returns a job ID without the queue prefix.
pub fn displayed_id(rules: RuleSet, id: &JobId) -> JobId {
    let text = id.to_string();
    let parts = text.split_once(QUEUE_SEPARATOR).filter(|_| rules.table().job_ids_per_queue);
    parts.map_or_else(|| id.clone(), |(_, id)| JobId::parse(id))
}

/// Returns a copy of the record whose job IDs have no queue prefix.
pub fn displayed_record(rules: RuleSet, record: &AddRecord) -> AddRecord {
    let mut record = record.clone();
    let owner = record.decision.owner.as_mut().map(|owner| &mut owner.id);
    for id in [record.add.custom_id.as_mut(), record.decision.job.as_mut(), owner].into_iter().flatten() {
        *id = displayed_id(rules, id);
    }
    record
}
