//! Rules by which queues find repeats among adds that bring no key of their own (docs/dedup.md, "Rules").
//!
//! The key of an add is made outside, since it takes a look into the data. Here it is an ordinary key, but that nobody gets an
//! error because of it: the programs know nothing of the rule.

use crate::api::command::{Command, RuleCommand};
use crate::api::effects::{AddRecord, Effects, Output};
use crate::api::rejection::Rejection;
use crate::api::reply::{Reply, RuleReply};
use crate::model::deduplication_rule::{DeduplicationRule, is_key_of_rule};
use crate::model::ids::{EntryId, Origin};
use crate::model::job::Job;
use crate::model::job_spec::Add;
use crate::model::job_state::JobState;
use crate::model::key::{DecisionCode, DedupWindow, FreedBy};
use crate::model::limits::MARKS_MAX;
use crate::state::Engine;
use crate::state::chunked::ChunkedWork;
use crate::state::marks::Mark;
use crate::time::Timestamp;
use std::sync::Arc;

impl Engine {
    /// The rules of all queues, by queue.
    pub fn rules(&self) -> Vec<Arc<DeduplicationRule>> {
        let mut rules: Vec<_> = self.queues.iter().filter_map(|queue| queue.settings.rule.clone()).collect();
        rules.sort_unstable_by(|one, other| one.queue.cmp(&other.queue));
        rules
    }

    /// The rule of one queue.
    #[must_use]
    pub fn rule_of(&self, queue: &str) -> Option<Arc<DeduplicationRule>> {
        self.queues.find(queue)?.settings.rule.clone()
    }

    pub(crate) fn dispatch_rule(
        &mut self,
        now: Timestamp,
        origin: Origin,
        request: RuleCommand,
        effects: &mut Effects,
    ) -> Result<Option<Reply>, Rejection> {
        match request {
            RuleCommand::Get { queue } => Ok(Some(Reply::Rule(RuleReply::One(self.rule_of(&queue))))),
            RuleCommand::List => Ok(Some(Reply::Rule(RuleReply::All(self.rules())))),
            RuleCommand::Set(rule) => {
                let before = self.exchange_rule(&rule.queue, Some(Arc::clone(&rule)), effects);
                let keys_stay = before.is_some_and(|before| before.same == rule.same) && !rule.mark;
                let (queue, answer) = (Arc::clone(&rule.queue), Reply::Rule(RuleReply::One(Some(rule))));
                if keys_stay { Ok(Some(answer)) } else { self.free_keys_of_rule(now, origin, queue, answer, effects) }
            }
            RuleCommand::Remove { queue } => {
                let has_rule = self.rule_of(&queue).is_some();
                if has_rule {
                    self.exchange_rule(&queue, None, effects);
                }
                self.free_keys_of_rule(now, origin, queue, Reply::Removed(has_rule), effects)
            }
        }
    }

    fn exchange_rule(
        &mut self,
        queue: &Arc<str>,
        rule: Option<Arc<DeduplicationRule>>,
        effects: &mut Effects,
    ) -> Option<Arc<DeduplicationRule>> {
        let id = self.ensure_registered(queue);
        self.dirty.queue(queue);
        self.marks.forget(id);
        effects.outputs.push(Output::RuleChanged(Arc::clone(queue)));
        std::mem::replace(&mut self.queues.get_mut(id).settings.rule, rule)
    }

    /// There may be any number of keys, so it is done in chunks. Those that are taken meanwhile are another rule's.
    fn free_keys_of_rule(
        &mut self,
        now: Timestamp,
        origin: Origin,
        queue: Arc<str>,
        answer: Reply,
        effects: &mut Effects,
    ) -> Result<Option<Reply>, Rejection> {
        let work = ChunkedWork::FreeKeysOfRule { queue, next: EntryId(0), end: EntryId(self.next), answer };
        self.begin(now, origin, work, effects).transpose()
    }

    /// Looks at some keys from `next` on. Whether those were the last before `end`.
    pub(crate) fn free_some_keys_of_rule(
        &mut self,
        now: Timestamp,
        queue: &str,
        next: &mut EntryId,
        end: EntryId,
        effects: &mut Effects,
    ) -> bool {
        let Some(queue) = self.queues.find(queue) else { return true };
        let (first, most) = (queue.keys.rank(next), self.chunked.most);
        let part: Vec<EntryId> =
            queue.keys.slice(first..first.saturating_add(most)).copied().take_while(|entry| *entry < end).collect();
        for entry in &part {
            *next = EntryId(entry.0 + 1);
            if self.keys.get(*entry).is_some_and(|entry| is_key_of_rule(&entry.key)) {
                self.free_key(*entry, FreedBy::RuleStopped, now);
                effects.handled += 1;
            }
        }
        part.len() < most
    }

    /// Adds that have the keys of the rule `made_by`. It may have been changed or stopped since they were read; keys of a rule
    /// that found other repeats mean nothing.
    pub(crate) fn add_under_rule(
        &mut self,
        now: Timestamp,
        origin: Origin,
        made_by: &DeduplicationRule,
        mut adds: Command,
        effects: &mut Effects,
    ) -> Result<Option<Reply>, Rejection> {
        let rule = self.rule_of(&made_by.queue).filter(|rule| rule.same == made_by.same);
        if let Some(rule) = rule.as_ref().filter(|rule| !rule.mark) {
            adds.adds_mut().iter_mut().for_each(|add| rule.ask(add));
            return self.dispatch(now, origin, adds, effects);
        }
        let take_key = |add: &mut Add| add.dedup_key.take_if(|key| is_key_of_rule(key));
        let keys: Vec<Option<Arc<str>>> = adds.adds_mut().iter_mut().map(take_key).collect();
        let first = effects.adds.len();
        let reply = self.dispatch(now, origin, adds, effects);
        if let Some(rule) = rule {
            for (key, record) in keys.into_iter().zip(&mut effects.adds[first..]) {
                key.into_iter().for_each(|key| self.mark(&rule, key, record));
            }
        }
        reply
    }

    /// Notes in the log of adds what the rule would have done with an add that has made a job.
    fn mark(&mut self, rule: &DeduplicationRule, key: Arc<str>, record: &mut AddRecord) {
        let decision = &mut record.decision;
        let Some((owner, owner_id)) = decision.job_key.zip(decision.job.clone()) else { return };
        let Some(queue) = self.queues.find(&rule.queue).map(|queue| queue.id) else { return };
        let (now, key) = (record.at, (queue, key));
        let new = Mark { owner, owner_id, end: rule.ttl.map(|ttl| now.plus(ttl)) };
        let Some(held) = self.marks.get(&key).filter(|mark| self.would_hold(mark, now)).cloned() else {
            if self.marks.len() >= MARKS_MAX {
                self.marks.clear();
            }
            return self.marks.set(key, new);
        };
        let owner = self.seen(now, held.owner, &held.owner_id);
        let is_pending = owner.state.is_some_and(|state| state.is_live() && state != JobState::Active);
        if !rule.replace || is_pending {
            decision.code = DecisionCode::CreatedMarked;
            decision.owner = Some(owner);
        }
        if rule.replace {
            self.marks.set(key, new);
        } else if rule.extend {
            self.marks.set(key, Mark { end: new.end, ..held });
        }
    }

    /// As `valid_key` says of a key that is held.
    fn would_hold(&self, mark: &Mark, now: Timestamp) -> bool {
        let owner_lives = || self.jobs.get(mark.owner).is_some_and(Job::is_live);
        match mark.end {
            Some(end) => !end.is_due(now) && (self.config.dedup_window == DedupWindow::Ttl || owner_lives()),
            None => owner_lives(),
        }
    }
}

#[cfg(test)]
#[path = "deduplication_rule_tests.rs"]
mod deduplication_rule_tests;
