//! Analyzes logged adds under a rule: derives their keys, simulates the decisions and groups the adds by resulting job.

use crate::whatif::fields::{Field, Fields};
use crate::whatif::read::{LoggedAdd, Sample};
use crate::whatif::simulate::{JobTimes, Prediction, SimulatedAdd, simulate};
use onceover_engine::model::deduplication_rule::{DeduplicationRule, RULE_FIELDS_MAX};
use onceover_engine::time::{Millis, Timestamp};
use onceover_wire::rule_key;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

/// The result of simulating a rule on a queue's adds. Adds are identified by index, oldest first.
pub struct Analysis {
    pub sample: Sample,
    pub fields: Fields,
    pub rule: DeduplicationRule,
    /// The key of each add, or `None` if the rule does not apply to it.
    pub keys: Vec<Option<String>>,
    pub predictions: Vec<Prediction>,
    /// Ordered by each group's first add.
    pub groups: Vec<Group>,
    /// Number of duplicates that differ from the owner, which they can only do in fields that the rule ignores.
    pub different_payloads: u64,
    pub estimate: Estimate,
}

/// Adds that would have resulted in a single job.
#[derive(Default)]
pub struct Group {
    pub adds: Vec<usize>,
    /// Number of adds whose payload differs from the owner's at that time.
    pub different_payloads: u64,
    /// Number of those adds that differ in more than timestamps.
    pub notable_differences: u64,
}

/// The assumption made for adds whose job was removed or never created.
#[derive(Clone, Copy, Default)]
pub struct Estimate {
    pub adds: u64,
    /// Median time from add to finish among the queue's other jobs, or `None` if none has finished.
    pub time_to_finish: Option<Millis>,
}

impl Analysis {
    /// Simulates `rule`, or a proposed rule if it is `None`.
    pub fn new(mut sample: Sample, rule: Option<DeduplicationRule>) -> Analysis {
        sample.adds.reverse();
        let mut fields = Fields::with_paths(rule.as_ref().and_then(|rule| rule.fields.clone()).unwrap_or_default());
        sample.adds.iter().for_each(|add| fields.record(add.data.as_deref().unwrap_or_default(), add.at));
        let rule = rule.unwrap_or_else(|| propose_rule(sample.queue(), &fields));
        let (inputs, estimate) = simulation_input(&sample.adds, &rule);
        let predictions = simulate(&rule, sample.window, &inputs);
        let keys = inputs.into_iter().map(|add| add.key).collect();
        let groups = group_by_job(&predictions, &fields);
        let different_payloads = groups.iter().map(|group| group.different_payloads).sum();
        Analysis { sample, fields, rule, keys, predictions, groups, different_payloads, estimate }
    }

    /// Returns the shortest interval between two adds with the same key, or `None` if no key repeats.
    pub fn shortest_interval(&self) -> Option<Millis> {
        let mut last: HashMap<&str, Timestamp> = HashMap::with_capacity(self.groups.len());
        let keyed = self.keys.iter().zip(&self.sample.adds).filter_map(|(key, add)| Some((key.as_deref()?, add.at)));
        keyed.filter_map(|(key, at)| last.insert(key, at).map(|before| at.since(before))).min()
    }

    /// Returns the number of adds that would have been deduplicated.
    pub fn deduplicated(&self) -> u64 {
        (self.predictions.len() - self.groups.len()) as u64
    }
}

/// Proposes a rule with a 10m TTL that compares the entire payload, except for any timestamp fields.
fn propose_rule(queue: &str, fields: &Fields) -> DeduplicationRule {
    let has_timestamp = fields.named().any(|(_, field)| field.is_timestamp());
    let same: Vec<Arc<str>> = proposed_fields(fields).into_iter().map(Into::into).collect();
    DeduplicationRule {
        queue: queue.into(),
        fields: Some(same).filter(|same| has_timestamp && !same.is_empty()),
        ttl: Some(Millis(600_000)),
        extend: false,
        replace: false,
        dry_run: false,
    }
}

/// Returns the non-timestamp fields that every add has. If there are too many, prefers those with the most distinct
/// values.
pub fn proposed_fields(fields: &Fields) -> Vec<&str> {
    let is_proposed = |field: &Field| !field.is_timestamp() && field.adds >= fields.adds();
    let mut same: Vec<_> = fields.named().filter(|(_, field)| is_proposed(field)).collect();
    same.sort_by_key(|(_, field)| Reverse(field.distinct_values()));
    same.into_iter().take(RULE_FIELDS_MAX).map(|(name, _)| name).collect()
}

fn simulation_input(adds: &[LoggedAdd], rule: &DeduplicationRule) -> (Vec<SimulatedAdd>, Estimate) {
    let wait_time = median(adds.iter().filter_map(|add| Some(add.times?.started?.since(add.at))));
    let time_to_finish = median(adds.iter().filter_map(|add| Some(add.times?.finished?.since(add.at))));
    let after = |at: Timestamp, time: Option<Millis>| Some(at.plus(time.unwrap_or_default()));
    let inputs = adds.iter().map(|add| SimulatedAdd {
        at: add.at,
        key: rule_key(rule, &add.spec.name, add.data.as_deref()).ok(),
        times: add
            .times
            .unwrap_or_else(|| JobTimes { started: after(add.at, wait_time), finished: after(add.at, time_to_finish) }),
    });
    let without_job = adds.iter().filter(|add| add.times.is_none()).count() as u64;
    (inputs.collect(), Estimate { adds: without_job, time_to_finish })
}

fn median(durations: impl Iterator<Item = Millis>) -> Option<Millis> {
    let mut durations: Vec<Millis> = durations.collect();
    let middle = durations.len() / 2;
    (!durations.is_empty()).then(|| *durations.select_nth_unstable(middle).1)
}

fn group_by_job(predictions: &[Prediction], fields: &Fields) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    let mut group_of = Vec::with_capacity(predictions.len());
    for (add, prediction) in predictions.iter().enumerate() {
        let group = match *prediction {
            Prediction::Created | Prediction::Transferred(_) => {
                groups.push(Group::default());
                groups.len() - 1
            }
            Prediction::Deduplicated(owner) | Prediction::Extended(owner) | Prediction::Replaced(owner) => {
                let group: usize = group_of[owner];
                groups[group].different_payloads += u64::from(fields.differ(add, owner));
                groups[group].notable_differences += u64::from(fields.differ_beyond_timestamps(add, owner));
                group
            }
        };
        groups[group].adds.push(add);
        group_of.push(group);
    }
    groups
}
