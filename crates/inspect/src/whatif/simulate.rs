//! Simulates a deduplication rule on past adds, using the actual start and finish times of their jobs.
//!
//! A property test in `simulate_tests.rs` compares the results with the engine's decisions.

use onceover_engine::model::deduplication_rule::DeduplicationRule;
use onceover_engine::model::key::DedupWindow;
use onceover_engine::time::Timestamp;
use rustc_hash::FxHashMap;

/// The properties of an add that affect a rule's decision.
#[derive(Clone, Debug)]
pub struct SimulatedAdd {
    pub at: Timestamp,
    /// The key that the rule derives, or `None` if the rule does not apply.
    pub key: Option<String>,
    pub times: JobTimes,
}

/// When a job started and finished. `None` means not yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JobTimes {
    pub started: Option<Timestamp>,
    pub finished: Option<Timestamp>,
}

impl JobTimes {
    fn has_started(&self, now: Timestamp) -> bool {
        self.started.is_some_and(|at| at.is_due(now))
    }

    fn has_finished(&self, now: Timestamp) -> bool {
        self.finished.is_some_and(|at| at.is_due(now))
    }
}

/// The decision that the rule would have made. Each variant's value is the index of the add that owned the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prediction {
    Created,
    /// A job was created and the key was transferred to it, because the owner was running.
    Transferred(usize),
    Deduplicated(usize),
    /// The add was deduplicated and the TTL was reset.
    Extended(usize),
    /// The add replaced the owner, which was still waiting.
    Replaced(usize),
}

impl Prediction {
    /// Returns the index of the add that owned the key.
    pub fn owner(self) -> Option<usize> {
        match self {
            Prediction::Created => None,
            Prediction::Transferred(owner)
            | Prediction::Deduplicated(owner)
            | Prediction::Extended(owner)
            | Prediction::Replaced(owner) => Some(owner),
        }
    }
}

/// A held key. Without `until`, it is held until its owner finishes.
struct HeldKey {
    owner: usize,
    until: Option<Timestamp>,
}

/// Returns the decision for each add. `adds` must be in chronological order.
pub fn simulate(rule: &DeduplicationRule, window: DedupWindow, adds: &[SimulatedAdd]) -> Vec<Prediction> {
    let mut keys: FxHashMap<&str, HeldKey> = FxHashMap::default();
    let mut predictions = Vec::with_capacity(adds.len());
    for (index, add) in adds.iter().enumerate() {
        let Some(key) = add.key.as_deref() else {
            predictions.push(Prediction::Created);
            continue;
        };
        let until = rule.ttl.map(|ttl| add.at.plus(ttl));
        let is_held = |held: &&mut HeldKey| {
            let released_with_job = held.until.is_none() || window == DedupWindow::UntilDone;
            let is_unexpired = held.until.is_none_or(|end| !end.is_due(add.at));
            is_unexpired && (!released_with_job || !adds[held.owner].times.has_finished(add.at))
        };
        let Some(held) = keys.get_mut(key).filter(is_held) else {
            keys.insert(key, HeldKey { owner: index, until });
            predictions.push(Prediction::Created);
            continue;
        };
        let (owner, times) = (held.owner, &adds[held.owner].times);
        predictions.push(match (rule.replace, rule.extend) {
            (true, _) if times.has_finished(add.at) => Prediction::Created,
            (true, _) if times.has_started(add.at) => Prediction::Transferred(owner),
            (true, _) => Prediction::Replaced(owner),
            (false, true) => Prediction::Extended(owner),
            (false, false) => Prediction::Deduplicated(owner),
        });
        if rule.replace {
            *held = HeldKey { owner: index, until };
        } else if rule.extend {
            held.until = until;
        }
    }
    predictions
}

#[cfg(test)]
#[path = "simulate_tests.rs"]
mod simulate_tests;
