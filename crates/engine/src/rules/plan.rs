//! Decides what an add will do, without changing anything (docs/dedup.md, "How the broker handles an add"). The response, the add log, the
//! explanation and the UI's dry run all come from the same `Plan`.

use crate::api::effects::{AddFacts, AddRecord, Decision};
use crate::api::rejection::{FlowRejection, Rejection};
use crate::model::deduplication_rule::is_rule_key;
use crate::model::ids::{EntryId, Generation, JobId, Origin, QueueId};
use crate::model::job::{Job, StoredState};
use crate::model::job_spec::{Add, Payload, Repeat};
use crate::model::job_state::JobState;
use crate::model::key::{DecisionCode, DedupPolicy, KeyEntry, ObservedKey, ObservedOwner};
use crate::model::schedule::Timing;
use crate::rules::custom_id::IdDecision;
use crate::rules::dedup::{DedupDecision, OwnerState, decide};
use crate::state::Engine;
use crate::state::completed_ids::Completed;
use crate::state::queue::finished_at;
use crate::time::{Millis, Timestamp};
use std::collections::BTreeSet;
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) action: Action,
    pub(crate) decision: Decision,
    pub(crate) key_before: Option<ObservedKey>,
    /// The target queue, or `None` if it does not exist yet.
    pub(crate) queue: Option<QueueId>,
}

/// The change that implements a decision.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    /// Return the unfinished job that has the ID.
    ReturnJob(Generation),
    /// Return the key's owner, which may have been removed.
    ReturnOwner(EntryId),
    /// Reset the TTL, then return the owner.
    Extend { entry: EntryId, ttl: Millis, until: Timestamp },
    /// Reset the TTL, then reject the add.
    RejectAndExtend { entry: EntryId, ttl: Millis, until: Timestamp },
    /// Reject the add and change nothing.
    RejectDependents(EntryId),
    /// Defer the add until the active owner finishes.
    Defer { owner: Generation, entry: EntryId },
    /// Remove `replaced` and `retired`, then create a job.
    Create { replaced: Option<Generation>, retired: Option<Generation> },
}

impl Action {
    /// Returns the key's entry if the action leaves the key with its current owner.
    pub(crate) fn held(self) -> Option<EntryId> {
        match self {
            Action::ReturnOwner(entry) | Action::RejectDependents(entry) => Some(entry),
            Action::Extend { entry, .. } | Action::RejectAndExtend { entry, .. } | Action::Defer { entry, .. } => {
                Some(entry)
            }
            Action::ReturnJob(_) | Action::Create { .. } => None,
        }
    }
}

impl Engine {
    /// Hashes a payload, to detect duplicates with a different payload.
    pub(crate) fn fingerprint(&self, data: Option<&Payload>) -> u64 {
        (self.config.fingerprint)(data.map_or(&[], |bytes| &**bytes))
    }

    /// Returns the record that an add would produce now, including a rejection, without applying it. The record omits the new job and the
    /// key's resulting state.
    pub fn dry_run(&self, now: Timestamp, add: &Add) -> AddRecord {
        let plan = self.check_add(now, add, None).and_then(|()| self.plan(now, add));
        let (decision, key_before) = match plan {
            Ok(plan) => (plan.decision, plan.key_before),
            Err(reason) => (rejected(&reason), self.entry_of(add).map(ObservedKey::from)),
        };
        let (add, at, origin) = (add.clone(), now, Origin::Internal);
        AddRecord { at, origin, add, bulk: None, replay_of: None, decision, key_before, key_after: None }
    }

    /// Returns the protocol's name for the option that would get an add rejected now.
    pub fn invalid_option(&self, now: Timestamp, add: &Add) -> Option<&'static str> {
        match self.check_add(now, add, None).err()? {
            Rejection::DependencyNotFound(_) | Rejection::DependsOnItself(_) => Some("dependsOn"),
            Rejection::RepeatPattern(_) => Some("repeat"),
            Rejection::RepeatEnded => Some("repeat.endDate"),
            Rejection::Flow(_) => Some("parentId"),
            _ => None,
        }
    }

    /// Checks that the add's dependencies, parent and time zone exist.
    pub(crate) fn check_add(
        &self,
        now: Timestamp,
        add: &Add,
        batch: Option<&BTreeSet<&JobId>>,
    ) -> Result<(), Rejection> {
        let Some(rare) = &add.spec.rare else { return Ok(()) };
        if let Some(repeat) = &rare.repeat {
            self.check_repeat(now, repeat)?;
        }
        for id in &rare.depends_on {
            if add.custom_id.as_ref() == Some(id) {
                return Err(Rejection::DependsOnItself(id.clone()));
            }
            if !self.is_known_id(id) && !batch.is_some_and(|named| named.contains(id)) {
                return Err(Rejection::DependencyNotFound(id.clone()));
            }
        }
        Ok(self.check_parent(add)?)
    }

    fn check_repeat(&self, now: Timestamp, repeat: &Repeat) -> Result<(), Rejection> {
        if let Timing::Calendar(pattern) = &repeat.timing {
            pattern.check(&self.config.zones).map_err(Rejection::RepeatPattern)?;
        }
        repeat.first(now, &self.config.zones).map(drop).ok_or(Rejection::RepeatEnded)
    }

    /// Detects a dependency cycle among the adds, and reports it at the first add that has dependencies. An add whose ID belongs to an
    /// unfinished job is ignored, because it creates no job.
    pub(crate) fn find_cycle(&self, adds: &[Add]) -> Option<(usize, Rejection)> {
        let edges = |add: &'_ Add| -> bool {
            let is_new = |id| !self.jobs.by_id(id).is_some_and(Job::is_live);
            add.custom_id.as_ref().is_some_and(is_new)
                && add.spec.rare.as_ref().is_some_and(|rare| !rare.depends_on.is_empty())
        };
        let first = adds.iter().position(edges)?;
        let jobs: Vec<(&JobId, &[JobId])> = adds
            .iter()
            .filter(|add| edges(add))
            .filter_map(|add| Some((add.custom_id.as_ref()?, &add.spec.rare.as_ref()?.depends_on[..])))
            .collect();
        self.would_form_cycle(&jobs).then(|| (first, FlowRejection::Cycle.into()))
    }

    /// Runs steps 2 to 4 of docs/dedup.md, "How the broker handles an add".
    pub(crate) fn plan(&self, now: Timestamp, add: &Add) -> Result<Plan, Rejection> {
        let plan = self.plan_by_id_and_key(now, add)?;
        let is_new = matches!(plan.action, Action::Create { .. });
        match is_new.then(|| self.find_cycle(std::slice::from_ref(add))).flatten() {
            Some((_, reason)) => Err(reason),
            None => Ok(plan),
        }
    }

    fn plan_by_id_and_key(&self, now: Timestamp, add: &Add) -> Result<Plan, Rejection> {
        let queue = self.queues.find(&add.spec.queue).map(|queue| queue.id);
        let id = self.decide_id(add.custom_id.as_ref())?;
        if let IdDecision::Live(job) = id {
            return Ok(Plan { queue, ..self.plan_duplicate_id(now, add, job) });
        }
        let retired = match id {
            IdDecision::Retire(job) => Some(job),
            IdDecision::Free | IdDecision::Live(_) => None,
        };
        let entry = queue.zip(add.dedup_key.as_ref()).and_then(|(queue, key)| self.valid_key(queue, key, now));
        let Some(entry) = entry else {
            self.check_group(add, None)?;
            let decision = self.plan_free_key(now, queue, add);
            let again = add.custom_id.as_ref().filter(|_| decision.code == DecisionCode::Created);
            let decision = match again.and_then(|id| self.observe_finished(now, id)) {
                Some(before) => Decision { owner: Some(before), ..blank(DecisionCode::CreatedAgain) },
                None => decision,
            };
            let action = Action::Create { replaced: None, retired };
            return Ok(Plan { action, decision, key_before: None, queue });
        };
        let owner_state = match self.jobs.get(entry.owner) {
            Some(job) if job.state == StoredState::Active => OwnerState::Active,
            Some(job) if job.is_live() => OwnerState::Pending,
            Some(_) | None => OwnerState::Finished,
        };
        let tied = Engine::is_linked_to(add, &entry.owner_id) || self.dependents.contains_key(&entry.owner_id);
        let redefines = add.spec.rare.is_some() && self.redefines_series(add, entry);
        let policy = if redefines { DedupPolicy::Replace } else { DedupPolicy::of(&add.spec.dedup) };
        let mut verdict = decide(Some(owner_state), policy, tied, now);
        if let Some(rules) = self.imitated_rules() {
            let state = self.jobs.get(entry.owner).map(|job| self.reported_state(job, now));
            verdict = rules.decide(state, policy, now).unwrap_or(verdict);
        }
        let plan = self.plan_held_key(now, add, entry, verdict, retired);
        if let Action::Create { replaced, .. } = plan.action {
            self.check_group(add, replaced)?;
        }
        Ok(plan)
    }

    /// Rejects an add to a full group, unless it replaces one of that group's queued jobs.
    fn check_group(&self, add: &Add, replaced: Option<Generation>) -> Result<(), Rejection> {
        let Some(group) = add.spec.rare.as_ref().and_then(|rare| rare.group.as_ref()) else { return Ok(()) };
        let Some((max, queue)) = group.max_size.zip(self.queues.find(&add.spec.queue)) else { return Ok(()) };
        let is_member = |job: &Job| job.state == StoredState::Queued && job.group() == Some(&group.id);
        let frees_slot = replaced.is_some_and(|owner| is_member(self.job(owner)));
        match queue.group_size(&group.id) - u64::from(frees_slot) < max {
            true => Ok(()),
            false => Err(Rejection::GroupFull(group.id.clone(), max)),
        }
    }

    fn plan_duplicate_id(&self, now: Timestamp, add: &Add, job: Generation) -> Plan {
        let found = self.job(job);
        let home = &self.queues.get(found.queue).name;
        let other_queue = (*home != add.spec.queue).then(|| home.clone());
        let code = if other_queue.is_some() { DecisionCode::ExistingElsewhere } else { DecisionCode::ExistingJobId };
        let facts = AddFacts {
            data_differs: found.fingerprint != self.fingerprint(add.data.as_ref()),
            ignored_fields_differ: false,
            options_dropped: add.spec.has_options_missing_from(&found.spec, now.since(found.created_at)),
            key_not_taken: add.dedup_key.is_some() && found.dedup_key.as_deref() != add.dedup_key.as_deref(),
            job_id_not_used: false,
        };
        let decision = Decision {
            job: Some(found.id.clone()),
            generation: Some(job),
            owner: Some(self.observe_owner(now, job, &found.id)),
            other_queue,
            facts,
            ..blank(code)
        };
        Plan { action: Action::ReturnJob(job), decision, key_before: None, queue: None }
    }

    fn plan_free_key(&self, now: Timestamp, queue: Option<QueueId>, add: &Add) -> Decision {
        let freed = queue.zip(add.dedup_key.as_ref()).and_then(|(queue, key)| self.keys.freed(queue, key));
        let Some(freed) = freed else { return blank(DecisionCode::Created) };
        let twin = self.jobs.get(freed.owner).filter(|job| job.is_live());
        Decision {
            owner: twin.map(|job| self.observe_owner(now, job.generation, &job.id)),
            freed: Some(Box::new(freed.into())),
            ..blank(if twin.is_some() { DecisionCode::CreatedTwin } else { DecisionCode::CreatedFreed })
        }
    }

    /// Turns the decision for a held key into an action and the facts for its explanation.
    pub(super) fn plan_held_key(
        &self,
        now: Timestamp,
        add: &Add,
        entry: &KeyEntry,
        verdict: DedupDecision,
        retired: Option<Generation>,
    ) -> Plan {
        let held = entry.entry;
        let owner = self.observe_owner(now, entry.owner, &entry.owner_id);
        let ttl = add.spec.dedup.ttl.unwrap_or_default();
        let create = |replaced| Action::Create { replaced, retired };
        let (action, code) = match verdict {
            DedupDecision::Admit | DedupDecision::TransferFromFinished => (create(None), DecisionCode::Created),
            DedupDecision::ReturnOwner => (Action::ReturnOwner(held), self.deduplicated_code(add, entry)),
            DedupDecision::ExtendOwner { until } => {
                (Action::Extend { entry: held, ttl, until }, DecisionCode::Extended)
            }
            // Clients are unaware of rules, so a rule must never cause an error.
            DedupDecision::RejectAndExtend { until } if is_rule_key(&entry.key) => {
                (Action::Extend { entry: held, ttl, until }, DecisionCode::Extended)
            }
            DedupDecision::RejectDependents if is_rule_key(&entry.key) => (create(None), DecisionCode::CreatedTwin),
            DedupDecision::RejectAndExtend { until } => {
                (Action::RejectAndExtend { entry: held, ttl, until }, DecisionCode::RejectedExtend)
            }
            DedupDecision::ReplaceOwner => (create(Some(entry.owner)), DecisionCode::Replaced),
            DedupDecision::TransferFromActive => (create(None), DecisionCode::Moved),
            DedupDecision::Defer => {
                let holds = self.job(entry.owner).rare().is_some_and(|rare| rare.deferred_add.is_some());
                let code = if holds { DecisionCode::NextUpdated } else { DecisionCode::NextHeld };
                (Action::Defer { owner: entry.owner, entry: held }, code)
            }
            DedupDecision::RejectDependents => (Action::RejectDependents(held), DecisionCode::RejectedDependents),
        };
        let rejection = match action {
            Action::RejectAndExtend { .. } => Some(Rejection::DuplicateExtended.to_string()),
            Action::RejectDependents(_) => Some(Rejection::CannotReplace(entry.owner_id.clone()).to_string()),
            _ => None,
        };
        let returns = matches!(action, Action::ReturnOwner(_) | Action::Extend { .. });
        let returned = if returns { self.jobs.get(entry.owner) } else { None };
        // Equal hash keys imply equal payloads, even if they are encoded differently.
        let other_data = |job: &Job| !entry.from_hash && job.fingerprint != self.fingerprint(add.data.as_ref());
        let differs = returned.is_some_and(other_data);
        // A rule's key is made of the fields that it compares, so any difference is in the others.
        let ignored_fields_differ = differs && is_rule_key(&entry.key);
        let facts = AddFacts {
            data_differs: differs && !ignored_fields_differ,
            ignored_fields_differ,
            options_dropped: returned
                .is_some_and(|job| add.spec.has_options_missing_from(&job.spec, now.since(job.created_at))),
            key_not_taken: false,
            job_id_not_used: returns && add.custom_id.is_some(),
        };
        let job = (returns || matches!(action, Action::Defer { .. })).then(|| entry.owner_id.clone());
        let generation = job.is_some().then_some(entry.owner);
        let decision = Decision { job, generation, owner: Some(owner), rejection, facts, ..blank(code) };
        Plan { action, decision, key_before: Some(entry.into()), queue: Some(entry.queue) }
    }

    fn deduplicated_code(&self, add: &Add, entry: &KeyEntry) -> DecisionCode {
        let extend_ignored = add.spec.dedup.extend && !add.spec.dedup.replace;
        match extend_ignored {
            true => DecisionCode::ExtendedNoTtl,
            false if entry.from_hash => DecisionCode::ExistingHash,
            false => DecisionCode::ExistingKey,
        }
    }

    pub(crate) fn entry_of(&self, add: &Add) -> Option<&KeyEntry> {
        let queue = self.queues.find(&add.spec.queue)?;
        self.keys.find(queue.id, add.dedup_key.as_ref()?)
    }

    pub(crate) fn observe_owner(&self, now: Timestamp, generation: Generation, id: &JobId) -> ObservedOwner {
        let job = self.jobs.get(generation);
        let state: Option<JobState> = job.map(|job| self.reported_state(job, now));
        let ended_at = job.filter(|job| !job.is_live()).map(finished_at);
        ObservedOwner {
            generation,
            id: id.clone(),
            state,
            attempts: job.map_or(0, |job| job.attempts),
            finished_at: ended_at,
        }
    }

    /// Describes the finished job that last had this ID, if it is still known.
    fn observe_finished(&self, now: Timestamp, id: &JobId) -> Option<ObservedOwner> {
        if let Some(job) = self.jobs.by_id(id) {
            return Some(self.observe_owner(now, job.generation, id));
        }
        let Completed { generation, at } = self.completed_ids.get(id)?;
        Some(ObservedOwner {
            finished_at: at,
            state: Some(JobState::Completed),
            ..self.observe_owner(now, generation, id)
        })
    }
}

/// Creates a decision with only a code.
pub(crate) fn blank(code: DecisionCode) -> Decision {
    Decision {
        code,
        job: None,
        generation: None,
        owner: None,
        other_queue: None,
        freed: None,
        rejection: None,
        deferred_behind: None,
        facts: AddFacts::default(),
    }
}

pub(crate) fn rejected(reason: &Rejection) -> Decision {
    let code = match reason {
        Rejection::GroupFull(..) => DecisionCode::RejectedLimit,
        _ => DecisionCode::RejectedInvalid,
    };
    Decision { rejection: Some(reason.to_string()), ..blank(code) }
}
