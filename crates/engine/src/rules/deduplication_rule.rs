//! Queue rules that deduplicate adds that have no key of their own (docs/dedup.md, "Rules").
//!
//! The key is computed outside the engine, because that requires parsing the payload. Here it acts as an ordinary key, except that it never
//! causes an error, because clients are unaware of the rule.

use crate::api::command::{Command, RuleCommand};
use crate::api::effects::{AddRecord, Effects, Output};
use crate::api::rejection::Rejection;
use crate::api::reply::{Reply, RuleReply};
use crate::model::deduplication_rule::{DeduplicationRule, is_rule_key};
use crate::model::ids::{EntryId, Origin};
use crate::model::job::Job;
use crate::model::job_spec::Add;
use crate::model::job_state::JobState;
use crate::model::key::{DecisionCode, DedupWindow, FreedBy};
use crate::model::limits::{DRY_RUN_KEYS_MAX, PAGE_SCAN_MAX};
use crate::state::Engine;
use crate::state::chunked::ChunkedWork;
use crate::state::dry_run_keys::DryRunKey;
use crate::time::Timestamp;
use std::sync::Arc;

impl Engine {
    /// Returns all rules, sorted by queue name.
    pub fn rules(&self) -> Vec<Arc<DeduplicationRule>> {
        let mut rules: Vec<_> = self.queues.iter().filter_map(|queue| queue.settings.rule.clone()).collect();
        rules.sort_unstable_by(|one, other| one.queue.cmp(&other.queue));
        rules
    }

    #[must_use]
    pub fn rule_of(&self, queue: &str) -> Option<Arc<DeduplicationRule>> {
        self.queues.find(queue)?.settings.rule.clone()
    }

    /// Counts the rule keys among up to [`PAGE_SCAN_MAX`] of a queue's keys, starting at `from`. Also returns where to continue.
    pub fn count_rule_keys(&self, queue: &str, from: EntryId) -> (u64, Option<EntryId>) {
        let Some(queue) = self.queues.find(queue) else { return (0, None) };
        let mut entries = queue.keys.slice(queue.keys.rank(&from)..queue.keys.len());
        let keys = entries.by_ref().take(PAGE_SCAN_MAX).filter_map(|entry| self.keys.get(*entry));
        (keys.filter(|entry| is_rule_key(&entry.key)).count() as u64, entries.next().copied())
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
                let before = self.replace_rule(&rule.queue, Some(Arc::clone(&rule)), effects);
                let keys_stay = before.is_some_and(|before| before.keeps_keys_under(&rule));
                let (queue, response) = (Arc::clone(&rule.queue), Reply::Rule(RuleReply::One(Some(rule))));
                if keys_stay { Ok(Some(response)) } else { self.free_rule_keys(now, origin, queue, response, effects) }
            }
            RuleCommand::Remove { queue } => {
                let has_rule = self.rule_of(&queue).is_some();
                if has_rule {
                    self.replace_rule(&queue, None, effects);
                }
                self.free_rule_keys(now, origin, queue, Reply::Removed(has_rule), effects)
            }
        }
    }

    fn replace_rule(
        &mut self,
        queue: &Arc<str>,
        rule: Option<Arc<DeduplicationRule>>,
        effects: &mut Effects,
    ) -> Option<Arc<DeduplicationRule>> {
        let id = self.ensure_registered(queue);
        self.dirty.queue(queue);
        self.dry_run_keys.remove_queue(id);
        effects.outputs.push(Output::RuleChanged(Arc::clone(queue)));
        std::mem::replace(&mut self.queues.get_mut(id).settings.rule, rule)
    }

    /// Releases a rule's keys in chunks, because their number is unbounded. Keys registered meanwhile belong to a newer rule and stay.
    fn free_rule_keys(
        &mut self,
        now: Timestamp,
        origin: Origin,
        queue: Arc<str>,
        response: Reply,
        effects: &mut Effects,
    ) -> Result<Option<Reply>, Rejection> {
        let work = ChunkedWork::FreeKeysOfRule { queue, next: EntryId(0), end: EntryId(self.next), response };
        self.begin(now, origin, work, effects).transpose()
    }

    /// Releases one chunk of a rule's keys, starting at `next`. Returns true once no keys before `end` remain to be checked.
    pub(crate) fn free_some_rule_keys(
        &mut self,
        now: Timestamp,
        queue: &str,
        next: &mut EntryId,
        end: EntryId,
        effects: &mut Effects,
    ) -> bool {
        let Some(queue) = self.queues.find(queue) else { return true };
        let (first, max) = (queue.keys.rank(next), self.chunked.max_jobs);
        let chunk: Vec<EntryId> =
            queue.keys.slice(first..first.saturating_add(max)).copied().take_while(|entry| *entry < end).collect();
        for entry in &chunk {
            *next = EntryId(entry.0 + 1);
            if self.keys.get(*entry).is_some_and(|entry| is_rule_key(&entry.key)) {
                self.free_key(*entry, FreedBy::RuleRemoved, now);
                effects.bulk_jobs_changed += 1;
            }
        }
        chunk.len() < max
    }

    /// Applies adds whose keys were generated by the rule `source_rule`. If that rule has since been removed or now compares different fields,
    /// the keys are ignored.
    pub(crate) fn add_with_rule(
        &mut self,
        now: Timestamp,
        origin: Origin,
        source_rule: &DeduplicationRule,
        mut adds: Command,
        effects: &mut Effects,
    ) -> Result<Option<Reply>, Rejection> {
        let rule = self.rule_of(&source_rule.queue).filter(|rule| rule.fields == source_rule.fields);
        if let Some(rule) = rule.as_ref().filter(|rule| !rule.dry_run) {
            adds.adds_mut().iter_mut().for_each(|add| rule.apply_options(add));
            return self.dispatch(now, origin, adds, effects);
        }
        let take_key = |add: &mut Add| add.dedup_key.take_if(|key| is_rule_key(key));
        let keys: Vec<Option<Arc<str>>> = adds.adds_mut().iter_mut().map(take_key).collect();
        let first = effects.adds.len();
        let reply = self.dispatch(now, origin, adds, effects);
        if let Some(rule) = rule {
            for (key, record) in keys.into_iter().zip(&mut effects.adds[first..]) {
                key.into_iter().for_each(|key| self.record_dry_run(&rule, key, record));
            }
        }
        reply
    }

    /// Records in the add log what a dry-run rule would have done with an add that created a job.
    fn record_dry_run(&mut self, rule: &DeduplicationRule, key: Arc<str>, record: &mut AddRecord) {
        let decision = &mut record.decision;
        let Some((owner, owner_id)) = decision.generation.zip(decision.job.clone()) else { return };
        let Some(queue) = self.queues.find(&rule.queue).map(|queue| queue.id) else { return };
        let (now, key) = (record.at, (queue, key));
        let new = DryRunKey { owner, owner_id, expires_at: rule.ttl.map(|ttl| now.plus(ttl)) };
        let Some(held) = self.dry_run_keys.get(&key).filter(|entry| self.would_hold(entry, now)).cloned() else {
            if self.dry_run_keys.len() >= DRY_RUN_KEYS_MAX {
                self.dry_run_keys.clear();
            }
            return self.dry_run_keys.set(key, new);
        };
        let owner = self.observe_owner(now, held.owner, &held.owner_id);
        let is_pending = owner.state.is_some_and(|state| state.is_live() && state != JobState::Active);
        if !rule.replace || is_pending {
            decision.code = DecisionCode::CreatedMarked;
            decision.owner = Some(owner);
        }
        if rule.replace {
            self.dry_run_keys.set(key, new);
        } else if rule.extend {
            self.dry_run_keys.set(key, DryRunKey { expires_at: new.expires_at, ..held });
        }
    }

    /// Returns whether the key would still be held, by the same conditions as `valid_key`.
    fn would_hold(&self, entry: &DryRunKey, now: Timestamp) -> bool {
        let owner_lives = || self.jobs.get(entry.owner).is_some_and(Job::is_live);
        match entry.expires_at {
            Some(end) => !end.is_due(now) && (self.config.dedup_window == DedupWindow::Ttl || owner_lives()),
            None => owner_lives(),
        }
    }
}

#[cfg(test)]
#[path = "deduplication_rule_tests.rs"]
mod deduplication_rule_tests;
