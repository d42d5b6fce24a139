//! The whole answer to "what if", from copies of the log's adds: parts, keys, what the rule would have decided, and what that
//! comes to.

use crate::whatif::foretell::{Judged, Life, Told, foretell};
use crate::whatif::parts::{Part, Parts};
use crate::whatif::read::{Added, Copied};
use onceover_engine::model::deduplication_rule::{DeduplicationRule, RULE_PARTS_MAX};
use onceover_engine::time::{Millis, Timestamp};
use onceover_wire::rule_key;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

/// The adds of a queue and what a rule would have made of them. Adds are named by their place, oldest first.
pub struct Judgement {
    pub copied: Copied,
    pub parts: Parts,
    pub rule: DeduplicationRule,
    /// What the rule makes of the data of each add; none = it stays a job of its own.
    pub keys: Vec<Option<String>>,
    pub told: Vec<Told>,
    /// Adds that would have become one job, in the order in which the first of each came.
    pub groups: Vec<Group>,
    /// Adds whose data would have been lost, or would have replaced other data.
    pub other_data: u64,
    /// Adds without a job, and how long that is taken to have lasted.
    pub guessed: Guessed,
}

/// Adds that would have become one job.
#[derive(Default)]
pub struct Group {
    pub adds: Vec<usize>,
    /// How many carried other data than the job had then.
    pub other_data: u64,
}

/// What is assumed where a job is gone, or there never was one.
#[derive(Clone, Copy, Default)]
pub struct Guessed {
    pub adds: u64,
    /// From the add to the end, as of the queue's other jobs; none when there are none.
    pub lasted: Option<Millis>,
}

impl Judgement {
    /// Judges by the rule, or by the one that is proposed.
    pub fn new(mut copied: Copied, rule: Option<DeduplicationRule>) -> Judgement {
        copied.adds.reverse();
        let mut parts = Parts::including(rule.as_ref().and_then(|rule| rule.same.clone()).unwrap_or_default());
        copied.adds.iter().for_each(|add| parts.take(add.data.as_deref().unwrap_or_default(), add.at));
        let rule = rule.unwrap_or_else(|| proposed(copied.queue(), &parts));
        let (judged, guessed) = judged(&copied.adds, &rule);
        let told = foretell(&rule, copied.window, &judged);
        let keys = judged.into_iter().map(|add| add.key).collect();
        let groups = grouped(&told, &parts);
        let other_data = groups.iter().map(|group| group.other_data).sum();
        Judgement { copied, parts, rule, keys, told, groups, other_data, guessed }
    }

    /// The shortest time between two adds with one key; none when no key came twice.
    pub fn nearest(&self) -> Option<Millis> {
        let mut last: HashMap<&str, Timestamp> = HashMap::with_capacity(self.groups.len());
        let keyed = self.keys.iter().zip(&self.copied.adds).filter_map(|(key, add)| Some((key.as_deref()?, add.at)));
        keyed.filter_map(|(key, at)| last.insert(key, at).map(|before| at.since(before))).min()
    }

    /// How many adds would have been absorbed.
    pub fn absorbed(&self) -> u64 {
        (self.told.len() - self.groups.len()) as u64
    }
}

/// All data, for ten minutes; without what tells when the add was made, where there is such a part.
fn proposed(queue: &str, parts: &Parts) -> DeduplicationRule {
    let is_stamped = parts.named().any(|(_, part)| part.tells_time());
    let same: Vec<Arc<str>> = proposed_parts(parts).into_iter().map(Into::into).collect();
    DeduplicationRule {
        queue: queue.into(),
        same: Some(same).filter(|same| is_stamped && !same.is_empty()),
        ttl: Some(Millis(600_000)),
        extend: false,
        replace: false,
        mark: false,
    }
}

/// Parts that every add has, but for those that tell when it was made. Of very many, those that tell the most adds apart.
pub fn proposed_parts(parts: &Parts) -> Vec<&str> {
    let is_proposed = |part: &Part| !part.tells_time() && part.adds >= parts.adds();
    let mut same: Vec<_> = parts.named().filter(|(_, part)| is_proposed(part)).collect();
    same.sort_by_key(|(_, part)| Reverse(part.distinct()));
    same.into_iter().take(RULE_PARTS_MAX).map(|(name, _)| name).collect()
}

fn judged(adds: &[Added], rule: &DeduplicationRule) -> (Vec<Judged>, Guessed) {
    let waited = median(adds.iter().filter_map(|add| Some(add.life?.started?.since(add.at))));
    let lasted = median(adds.iter().filter_map(|add| Some(add.life?.ended?.since(add.at))));
    let after = |at: Timestamp, time: Option<Millis>| Some(at.plus(time.unwrap_or_default()));
    let judged = adds.iter().map(|add| Judged {
        at: add.at,
        key: rule_key(rule, &add.spec.name, add.data.as_deref()).ok(),
        life: add.life.unwrap_or_else(|| Life { started: after(add.at, waited), ended: after(add.at, lasted) }),
    });
    let gone = adds.iter().filter(|add| add.life.is_none()).count() as u64;
    (judged.collect(), Guessed { adds: gone, lasted })
}

fn median(times: impl Iterator<Item = Millis>) -> Option<Millis> {
    let mut times: Vec<Millis> = times.collect();
    let middle = times.len() / 2;
    (!times.is_empty()).then(|| *times.select_nth_unstable(middle).1)
}

fn grouped(told: &[Told], parts: &Parts) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    let mut group_of = Vec::with_capacity(told.len());
    for (add, told) in told.iter().enumerate() {
        let group = match *told {
            Told::Created | Told::Moved(_) => {
                groups.push(Group::default());
                groups.len() - 1
            }
            Told::Returned(owner) | Told::Extended(owner) | Told::Replaced(owner) => {
                let group: usize = group_of[owner];
                groups[group].other_data += u64::from(parts.differ(add, owner));
                group
            }
        };
        groups[group].adds.push(add);
        group_of.push(group);
    }
    groups
}
