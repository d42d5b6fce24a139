//! The add path (docs/dedup.md, "How the broker handles an add"): plans an add (`plan.rs`) and applies the plan in one atomic step.

use crate::api::effects::{AddRecord, Decision, Effects, Output};
use crate::api::event::{Event, EventKind};
use crate::api::rejection::Rejection;
use crate::api::reply::{Added, Reply};
use crate::model::ids::{EntryId, Generation, JobId, KeyText, Origin, QueueId};
use crate::model::job::{Blob, Extra, Job, StoredState};
use crate::model::job_spec::Add;
use crate::model::key::{DecisionCode, LastAdd, ObservedKey, Outcome};
use crate::rules::notify::notify_waiting;
use crate::rules::plan::{Action, Plan, blank, rejected};
use crate::state::Engine;
use crate::time::Timestamp;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The origin of an add, for the add log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Source {
    pub(crate) origin: Origin,
    pub(crate) bulk: Option<(u32, u32)>,
    pub(crate) replay_of: Option<u64>,
}

/// The jobs to remove before a new job is created.
struct JobsToRemove {
    replaced: Option<Generation>,
    retired: Option<Generation>,
}

impl Engine {
    pub(crate) fn push(
        &mut self,
        now: Timestamp,
        origin: Origin,
        mut add: Add,
        replay_of: Option<u64>,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        // An add whose condition fails is withdrawn, so it is not logged as work that did not run.
        if let Some(may_delete) = add.take_may_delete() {
            self.check_deletions(now, &add, &may_delete)?;
        }
        let source = Source { origin, bulk: None, replay_of };
        self.check_add(now, &add, None)
            .inspect_err(|reason| self.log_rejected(now, source, &add, reason, effects))
            .and_then(|()| self.admit(now, source, add, effects))
            .map(Reply::Added)
    }

    /// Handles PUSHB. Validates all adds before storing any, then applies them in order. The first rejection ends the batch, but earlier
    /// adds are kept.
    pub(crate) fn push_bulk(
        &mut self,
        now: Timestamp,
        origin: Origin,
        adds: Vec<Add>,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        let of = u32::try_from(adds.len()).unwrap_or(u32::MAX);
        let source = |at: usize| Source { origin, bulk: Some((at as u32 + 1, of)), replay_of: None };
        let named: BTreeSet<&JobId> = adds.iter().filter_map(|add| add.custom_id.as_ref()).collect();
        for (at, add) in adds.iter().enumerate() {
            self.check_add(now, add, Some(&named)).map_err(|reason| {
                let reason = Rejection::InBatch(at, Box::new(reason));
                self.log_rejected(now, source(at), add, &reason, effects);
                reason
            })?;
        }
        if let Some((at, reason)) = self.find_cycle(&adds) {
            let reason = Rejection::InBatch(at, Box::new(reason));
            self.log_rejected(now, source(at), &adds[at], &reason, effects);
            return Err(reason);
        }
        effects.bulk_jobs_changed += adds.len();
        let mut added = Vec::with_capacity(adds.len());
        for (at, add) in adds.into_iter().enumerate() {
            // An earlier add in the batch may have removed the parent or made this add part of a dependency cycle.
            self.check_parent(&add)
                .map_err(Rejection::from)
                .inspect_err(|reason| self.log_rejected(now, source(at), &add, reason, effects))?;
            added.push(self.admit(now, source(at), add, effects)?);
        }
        Ok(Reply::AddedBulk(added))
    }

    fn admit(&mut self, now: Timestamp, source: Source, add: Add, effects: &mut Effects) -> Result<Added, Rejection> {
        let plan = self.plan(now, &add);
        self.admit_planned(now, source, add, plan, effects)
    }

    pub(super) fn admit_planned(
        &mut self,
        now: Timestamp,
        source: Source,
        add: Add,
        plan: Result<Plan, Rejection>,
        effects: &mut Effects,
    ) -> Result<Added, Rejection> {
        effects.durable |= add.spec.durable;
        let plan = plan.inspect_err(|reason| self.log_rejected(now, source, &add, reason, effects))?;
        let Plan { action, mut decision, key_before, queue } = plan;
        let queue = queue.unwrap_or_else(|| self.queues.ensure(&add.spec.queue));
        let outcome = self.apply_plan_action(now, queue, &add, action, &mut decision, effects);
        if decision.code.outcome() == Outcome::Deduplicated {
            self.register(queue);
            self.totals.deduplicated += 1;
            self.queues.get_mut(queue).totals.deduplicated += 1;
        }
        let taken = |job: Generation| self.keys.get(job.first_entry()).filter(|entry| entry.owner == job);
        let known = match action {
            Action::Create { .. } if add.dedup_key.is_none() => None,
            Action::Create { .. } => decision.generation.and_then(taken),
            _ => action.held().and_then(|entry| self.keys.get(entry)),
        };
        let found = || self.keys.find(queue, add.dedup_key.as_ref()?);
        let entry = known.or_else(found).map(|entry| entry.entry);
        if let Some(entry) = entry {
            self.count_add(now, source.origin, entry, &decision);
        }
        let key_after = entry.and_then(|entry| self.keys.get(entry)).map(ObservedKey::from);
        let Source { origin, bulk, replay_of } = source;
        let add = self.with_shared_spec(Some(queue), add);
        let record = AddRecord { at: now, origin, add, bulk, replay_of, decision, key_before, key_after };
        effects.adds.push(effects.spare_records.boxed(record));
        outcome
    }

    fn apply_plan_action(
        &mut self,
        now: Timestamp,
        queue: QueueId,
        add: &Add,
        action: Action,
        decision: &mut Decision,
        effects: &mut Effects,
    ) -> Result<Added, Rejection> {
        let owner = |engine: &Engine, entry| {
            let entry = engine.keys.get(entry).expect("a planned entry is held");
            (entry.owner, entry.owner_id.clone())
        };
        match action {
            Action::ReturnJob(job) => {
                let id = self.job(job).id.clone();
                Ok(self.deduplicated(now, add, (job, id), "jobId", effects))
            }
            Action::ReturnOwner(entry) => {
                let owner = owner(self, entry);
                Ok(self.deduplicated(now, add, owner, "default", effects))
            }
            Action::Extend { entry, ttl, until } => {
                self.set_key_ttl(entry, Some(ttl), Some(until));
                let owner = owner(self, entry);
                Ok(self.deduplicated(now, add, owner, "extend", effects))
            }
            Action::RejectAndExtend { entry, ttl, until } => {
                self.set_key_ttl(entry, Some(ttl), Some(until));
                Err(Rejection::DuplicateExtended)
            }
            Action::RejectDependents(entry) => Err(Rejection::CannotReplace(owner(self, entry).1)),
            Action::Defer { owner, entry } => {
                self.set_key_ttl(entry, None, None);
                let order = self.next_number();
                self.job_mut(owner).set_deferred_add(add.clone(), order);
                self.dirty.job(owner);
                let id = self.job(owner).id.clone();
                Ok(self.deduplicated(now, add, (owner, id), "keepLast", effects))
            }
            Action::Create { replaced, retired } => {
                let before = JobsToRemove { replaced, retired };
                Ok(self.create(now, queue, add, before, decision, effects))
            }
        }
    }

    /// Runs the last step of docs/dedup.md, "How the broker handles an add": removes old jobs, inserts the new one and assigns the key.
    fn create(
        &mut self,
        now: Timestamp,
        queue: QueueId,
        add: &Add,
        JobsToRemove { replaced, retired }: JobsToRemove,
        decision: &mut Decision,
        effects: &mut Effects,
    ) -> Added {
        let (mut replaced_id, mut inherited) = (None, None);
        if let Some(owner) = replaced {
            inherited = self.inherited_window(owner, &add.spec.dedup);
            replaced_id = Some(self.remove_replaced(now, owner, effects));
        }
        if let Some(before) = retired {
            self.remove_job(before, None, now);
        }
        if let Some(before) = add.custom_id.as_ref().and_then(|id| self.completed_ids.remove(id)) {
            self.dirty.completed_id_deleted(before);
        }
        let generation = self.insert_job(now, queue, add, None);
        self.register_key(generation, now);
        if let Some(window) = inherited
            && let Some(entry) = self.owned_key(self.job(generation))
        {
            self.set_key_ttl(entry.entry, window.ttl(), window.end());
        }
        let id = self.record_new_job(now, generation, decision, effects);
        notify_waiting(now, self.job(generation), effects);
        self.link_new_job(generation, now);
        Added { id, duplicate: None, replaced: replaced_id }
    }

    /// Counts a new job, records it in the decision and emits its event.
    pub(crate) fn record_new_job(
        &mut self,
        now: Timestamp,
        generation: Generation,
        decision: &mut Decision,
        effects: &mut Effects,
    ) -> JobId {
        let job = self.job(generation);
        let (id, queue) = (job.id.clone(), job.queue);
        decision.job = Some(id.clone());
        decision.generation = Some(generation);
        self.totals.pushed += 1;
        self.queues.get_mut(queue).totals.pushed += 1;
        self.emit(effects, queue, Some(&id), now, EventKind::Pushed);
        id
    }

    /// Removes a pending owner with its custom ID and dependencies. The key stays for the job that replaces it.
    fn remove_replaced(&mut self, now: Timestamp, owner: Generation, effects: &mut Effects) -> JobId {
        let job = self.job(owner);
        let (id, queue, prev) = (job.id.clone(), job.queue, job.state_name(now));
        self.remove_job(owner, None, now);
        self.emit(effects, queue, Some(&id), now, EventKind::Removed { prev });
        id
    }

    /// Inserts a new job. `planned` is an ID that the client supplied without making it a custom ID.
    pub(crate) fn insert_job(
        &mut self,
        now: Timestamp,
        queue: QueueId,
        add: &Add,
        planned: Option<JobId>,
    ) -> Generation {
        self.register(queue);
        let spec = self.queues.get_mut(queue).intern_spec(&add.spec);
        let generation = Generation(self.next_number());
        let id = planned.or_else(|| add.custom_id.clone()).unwrap_or_else(|| self.new_id(now));
        let rare = add.spec.rare.as_deref();
        let created_at = rare.and_then(|rare| rare.timestamp).unwrap_or(now);
        let depends_on = rare.map_or(&[][..], |rare| &rare.depends_on);
        let waits_for = self.to_wait_for(depends_on, |id| self.has_completed(id));
        let state = if waits_for.is_empty() { StoredState::Queued } else { StoredState::Blocked };
        let mut job = Job {
            generation,
            id,
            queue,
            spec,
            dedup_key: add.dedup_key.as_deref().map(KeyText::from),
            has_custom_id: add.custom_id.is_some(),
            state,
            ready: false,
            data: Blob::from(add.data.clone()),
            fingerprint: self.fingerprint(add.data.as_ref()),
            priority: add.spec.priority,
            lifo: add.spec.lifo,
            created_at,
            run_at: self.first_run_at(now, created_at, add),
            started_at: None,
            completed_at: None,
            last_heartbeat: created_at,
            attempts: 0,
            stall_count: 0,
            edits: 0,
            progress: 0.0,
            result: Blob::Absent,
            delivery: None,
            has_state_row: false,
            extra: Extra::default(),
        };
        if !waits_for.is_empty() {
            job.rare_mut().unresolved = waits_for;
        }
        let admitted = job.state_name(now);
        if admitted != job.spec.initial_state() {
            job.rare_mut().initial_state = Some(admitted);
        }
        self.dirty.job_created(generation);
        self.jobs.insert(job);
        self.enter(generation, now);
        self.retain_child_results(generation);
        generation
    }

    /// Returns when a new job is due. A client clock that is ahead adds no delay, and a repeating job waits for its first occurrence.
    fn first_run_at(&self, now: Timestamp, created_at: Timestamp, add: &Add) -> Timestamp {
        let run_at = created_at.min(now).plus(add.spec.delay);
        let repeat = add.spec.rare.as_ref().and_then(|rare| rare.repeat.as_ref()).filter(|repeat| repeat.count == 0);
        let first = repeat.and_then(|repeat| repeat.first(now, &self.config.zones));
        first.map_or(run_at, |first| first.max(run_at))
    }

    /// Generates an ID that is not in use, even as a custom ID.
    fn new_id(&mut self, now: Timestamp) -> JobId {
        loop {
            let id = self.ids.job_id(now);
            if !self.is_known_id(&id) {
                return id;
            }
        }
    }

    /// Adds the job for a schedule's run.
    pub(crate) fn admit_scheduled(
        &mut self,
        now: Timestamp,
        origin: Origin,
        add: Add,
        effects: &mut Effects,
    ) -> Result<Added, Rejection> {
        self.admit(now, Source { origin, bulk: None, replay_of: None }, add, effects)
    }

    /// Adds the next run of a repeating job. The run takes over the key even if the previous run's TTL has not expired, unless another
    /// unfinished job now owns the key.
    pub(crate) fn admit_repeat(&mut self, now: Timestamp, add: &Add, effects: &mut Effects) -> Generation {
        let mut decision = blank(DecisionCode::Created);
        let key_before = self.entry_of(add).map(ObservedKey::from);
        let queue = self.queues.ensure(&add.spec.queue);
        let generation = self.insert_job(now, queue, add, None);
        self.reclaim_key(generation, now);
        self.record_new_job(now, generation, &mut decision, effects);
        let key_after = self.entry_of(add).map(ObservedKey::from);
        let add = self.with_shared_spec(Some(queue), add.clone());
        let (origin, bulk, replay_of) = (Origin::Internal, None, None);
        let record = AddRecord { at: now, origin, add, bulk, replay_of, decision, key_before, key_after };
        effects.adds.push(Box::new(record));
        generation
    }

    /// Builds the response to a deduplicated add and emits its event in the returned job's queue. That job may have been removed, and its
    /// ID reused.
    fn deduplicated(
        &self,
        now: Timestamp,
        add: &Add,
        (job, id): (Generation, JobId),
        strategy: &'static str,
        effects: &mut Effects,
    ) -> Added {
        if effects.omits_duplicate_events && !effects.notices_enabled {
            return Added { id, duplicate: Some(strategy), replaced: None };
        }
        let found = self.jobs.get(job).or_else(|| self.jobs.by_id(&id));
        let home = found.map(|job| self.queues.get(job.queue).name.clone());
        let key = match strategy {
            "jobId" => None,
            _ => add.dedup_key.clone(),
        };
        let queue = home.unwrap_or_else(|| add.spec.queue.clone());
        if effects.notices_enabled && strategy != "jobId" {
            let fields = [("queue", (&queue).into()), ("jobId", (&id).into()), ("strategy", strategy.into())];
            effects.notify(now, "job:deduplicated", fields);
        }
        let kind = EventKind::Duplicated { key, strategy };
        effects.outputs.push(Output::Event(Event { queue, job: Some(id.clone()), at: now, kind }));
        Added { id, duplicate: Some(strategy), replaced: None }
    }

    /// Updates the key's counters for the UI.
    fn count_add(&mut self, now: Timestamp, origin: Origin, entry: EntryId, decision: &Decision) {
        if matches!(decision.code, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere) {
            return;
        }
        let conn = match origin {
            Origin::Client { conn, .. } => conn.0,
            Origin::Inspector { .. } | Origin::Internal => 0,
        };
        let Decision { code, facts, .. } = decision;
        // Reuse of a job ID is irrelevant to the key.
        let code = if *code == DecisionCode::CreatedAgain { &DecisionCode::Created } else { code };
        let deduplicated = code.outcome() == Outcome::Deduplicated;
        let extended = matches!(code, DecisionCode::Extended | DecisionCode::RejectedExtend);
        if extended
            && let Some(owner) = decision.owner.as_ref().filter(|job| job.state.is_none() || job.finished_at.is_some())
        {
            self.record_renewal_after_finish(entry, owner, now);
        }
        self.count_for_key(entry, now, |stats| {
            stats.deduplicated += u64::from(deduplicated);
            stats.data_differs += u64::from(facts.data_differs);
            stats.extended += u64::from(extended);
            stats.last = Some(LastAdd { decision: *code, at: now, conn });
        });
    }

    pub(crate) fn log_rejected(
        &self,
        now: Timestamp,
        source: Source,
        add: &Add,
        reason: &Rejection,
        effects: &mut Effects,
    ) {
        let Source { origin, bulk, replay_of } = source;
        let decision = rejected(reason);
        let key = self.entry_of(add).map(ObservedKey::from);
        let (key_before, key_after) = (key.clone(), key);
        let add = self.with_shared_spec(self.queues.find(&add.spec.queue).map(|queue| queue.id), add.clone());
        let record = AddRecord { at: now, origin, add, bulk, replay_of, decision, key_before, key_after };
        effects.adds.push(Box::new(record));
    }

    /// Prepares an add for the add log by sharing its spec with existing jobs, if possible.
    fn with_shared_spec(&self, queue: Option<QueueId>, mut add: Add) -> Add {
        let known = queue.and_then(|queue| self.queues.get(queue).known_spec(&add.spec));
        if let Some(known) = known.filter(|known| !Arc::ptr_eq(known, &add.spec)) {
            add.spec = Arc::clone(known);
        }
        add
    }
}

#[cfg(test)]
#[path = "admit_tests.rs"]
mod admit_tests;
