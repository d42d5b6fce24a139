//! Adds and keys in the naive model, following docs/dedup.md rule by rule.

use crate::adding::AddStep;
use crate::commands::{REPEAT_EVERY, RULE_KEY};
use crate::coverage::cover;
use crate::flows::Parent;
use crate::naive::{Code, Decided, Entry, Generation, Id, Job, Model, Rejection, Response, Spec, State};
use std::rc::Rc;

pub struct Admitted {
    id: Id,
    duplicate: Option<&'static str>,
    replaced: Option<Id>,
}

/// The outcome of looking up an add's custom ID.
enum IdDecision {
    /// The ID is available. A finished job that has it will be removed.
    Free(Option<Generation>),
    Decided(Result<Admitted, Rejection>),
}

impl Model {
    pub fn push(&mut self, spec: &Rc<Spec>) -> Response {
        if let Some(reason) = self.invalid_reference(spec, &[]) {
            self.decide(Code::Invalid, None);
            return Response::Rejected(reason);
        }
        match self.admit(spec) {
            Ok(Admitted { id, duplicate, replaced }) => Response::Added { id, duplicate, replaced },
            Err(reason) => Response::Rejected(reason),
        }
    }

    /// Handles PUSHB. Validates all adds first. If an add is rejected after that, the adds before it are kept.
    pub fn bulk(&mut self, specs: &[Rc<Spec>]) -> Response {
        let ids: Vec<Id> = specs.iter().filter_map(|spec| spec.id).collect();
        for (at, spec) in specs.iter().enumerate() {
            if let Some(reason) = self.invalid_reference(spec, &ids) {
                cover("bulk", "refused as a whole");
                self.decide(Code::Invalid, None);
                return Response::Rejected(Rejection::InBatch(at, Box::new(reason)));
            }
        }
        if self.forms_cycle(specs) {
            let at = specs.iter().position(|spec| self.may_be_waited_for(spec)).expect("a circle has jobs");
            self.decide(Code::Invalid, None);
            return Response::Rejected(Rejection::InBatch(at, Box::new(Rejection::Cycle)));
        }
        let mut responses = Vec::new();
        for spec in specs {
            // An earlier add in the batch may have changed the parent.
            let joins = self.check_parent(spec);
            if joins.is_err() {
                self.decide(Code::Invalid, None);
            }
            match joins.and_then(|()| self.admit(spec)) {
                Ok(admitted) => responses.push(admitted.id),
                Err(reason) => {
                    if !responses.is_empty() {
                        cover("bulk", "accepted prefix");
                    }
                    return Response::Rejected(reason);
                }
            }
        }
        Response::AddedBulk(responses)
    }

    /// Finds an unknown dependency, or a parent that cannot be joined.
    fn invalid_reference(&self, spec: &Spec, batch: &[Id]) -> Option<Rejection> {
        let is_known = |id: Id| self.by_id(id).is_some() || self.completed_ids.contains(&id) || batch.contains(&id);
        let unknown = spec.after.iter().find(|id| !is_known(**id)).map(|id| Rejection::Dependency(*id));
        unknown.or_else(|| self.check_parent(spec).err())
    }

    pub fn decide(&mut self, code: Code, id: Option<Id>) {
        self.decided.push(Decided { code, id, created: None });
    }

    /// Checks an add's custom ID against existing jobs.
    fn decide_id(&mut self, spec: &Spec) -> IdDecision {
        let Some(id) = spec.id else { return IdDecision::Free(None) };
        let twin = self.by_id(id);
        if let Some(twin) = twin.filter(|twin| self.jobs[*twin].is_live()) {
            cover("jobId", "live");
            let here = self.jobs[twin].spec.step.queue == spec.step.queue;
            if !here {
                cover("jobId", "live in another queue");
            }
            self.decide(if here { Code::SameJobId } else { Code::OtherQueue }, Some(id));
            self.responses.push((spec.step.label, id));
            return IdDecision::Decided(Ok(Admitted { id, duplicate: Some("jobId"), replaced: None }));
        }
        if twin.is_none() && self.completed_ids.contains(&id) && self.waits_for(id) {
            cover("jobId", "has consumers");
            self.decide(Code::Invalid, None);
            return IdDecision::Decided(Err(Rejection::Consumers(id)));
        }
        IdDecision::Free(twin)
    }

    /// Adds the job for a schedule's run. Returns the coverage label to use if no job was created.
    pub fn admit_scheduled(&mut self, spec: &Rc<Spec>) -> &'static str {
        match self.admit(spec) {
            Ok(_) => "meets an owner",
            Err(_) => "is refused",
        }
    }

    pub fn admit(&mut self, spec: &Rc<Spec>) -> Result<Admitted, Rejection> {
        let queue = spec.step.queue;
        let retired = match self.decide_id(spec) {
            IdDecision::Free(retired) => retired,
            IdDecision::Decided(outcome) => return outcome,
        };
        let mut replaced = None;
        let mut code = Code::New;
        let entry = spec.step.key.and_then(|key| self.valid(queue, key));
        if let Some(entry) = entry {
            let decision = self.decide_key(spec, entry);
            let is_new = matches!(decision, KeyDecision::Replace | KeyDecision::Supersede | KeyDecision::Take);
            let replaced_owner = matches!(decision, KeyDecision::Replace).then(|| self.entries[entry].owner);
            if is_new && let Err(reason) = self.has_room(spec, replaced_owner) {
                self.decide(Code::Invalid, None);
                return Err(reason);
            }
            if is_new && self.forms_cycle(std::slice::from_ref(spec)) {
                return self.reject_cycle();
            }
            match decision {
                KeyDecision::Respond(code, rule) => {
                    if retired.is_some() {
                        cover("jobId", "not retired, its key is held");
                    }
                    let id = self.entries[entry].owner_id;
                    self.decide(code, Some(id));
                    self.responses.push((spec.step.label, id));
                    return Ok(Admitted { id, duplicate: Some(rule), replaced: None });
                }
                KeyDecision::Reject(code, reason) => {
                    self.decide(code, None);
                    return Err(reason);
                }
                KeyDecision::Replace => {
                    let Entry { owner, owner_id, .. } = self.entries[entry];
                    self.remove_job(owner);
                    replaced = Some(owner_id);
                    code = Code::Replaced;
                }
                KeyDecision::Supersede => code = Code::Moved,
                KeyDecision::Take => {}
            }
        }
        if entry.is_none()
            && let Err(reason) = self.has_room(spec, None)
        {
            self.decide(Code::Invalid, None);
            return Err(reason);
        }
        if entry.is_none() && self.forms_cycle(std::slice::from_ref(spec)) {
            return self.reject_cycle();
        }
        if let Some(retired) = retired {
            cover("jobId", "retired");
            self.jobs[retired].state = State::Gone;
            self.jobs[retired].deferred_add = None;
        }
        let created = self.insert(spec);
        self.take_key(created);
        self.link_new_job(created);
        let id = self.jobs[created].id;
        self.decided.push(Decided { code, id: Some(id), created: Some(created) });
        Ok(Admitted { id, duplicate: None, replaced })
    }

    /// Applies the add's strategy to the key's owner. Also extends the TTL or defers the add.
    pub fn decide_key(&mut self, spec: &Rc<Spec>, entry: usize) -> KeyDecision {
        let step = &spec.step;
        let Entry { owner, owner_id, .. } = self.entries[entry];
        let owner_state = self.jobs[owner].state;
        let is_active = owner_state == State::Active;
        let is_live = self.jobs[owner].is_live();
        let is_tied = self.waits_for(owner_id) || Model::is_linked_to(spec, owner_id);
        self.cover_decision(step, owner, is_tied);
        if step.keep && is_active {
            let sent = (self.jobs.len(), step.label);
            let had = self.jobs[owner].deferred_add.replace((spec.clone(), sent)).is_some();
            self.entries[entry].expires_at = None;
            return KeyDecision::Respond(if had { Code::Updated } else { Code::Held }, "keepLast");
        }
        if step.replace {
            return match (is_live, is_tied) {
                (false, _) => KeyDecision::Take,
                (true, true) if step.key == Some(RULE_KEY) => KeyDecision::Take,
                (true, true) => KeyDecision::Reject(Code::RejectedDependents, Rejection::Replace(owner_id)),
                (true, false) if is_active => KeyDecision::Supersede,
                (true, false) => KeyDecision::Replace,
            };
        }
        match step.ttl {
            Some(ttl) if step.extend && ttl > 0 && !step.keep => {
                self.entries[entry].expires_at = Some(self.now + ttl);
                if is_live && !is_active || step.key == Some(RULE_KEY) {
                    KeyDecision::Respond(Code::Extended, "extend")
                } else {
                    KeyDecision::Reject(Code::RejectedExtend, Rejection::Extend)
                }
            }
            _ if step.extend => KeyDecision::Respond(Code::NoTtl, "default"),
            _ => KeyDecision::Respond(Code::SameKey, "default"),
        }
    }

    fn cover_decision(&self, step: &AddStep, owner: Generation, is_tied: bool) {
        let strategy = match step {
            AddStep { keep: true, replace, .. } => {
                if *replace {
                    "keep and replace"
                } else {
                    "keep"
                }
            }
            AddStep { replace: true, .. } => "replace",
            AddStep { extend: true, ttl: Some(1..), .. } => "extend",
            _ => "default",
        };
        let job = &self.jobs[owner];
        let owner_state = match job.state {
            State::Queued if job.attempts > 0 => "retrying",
            State::Queued => "queued",
            State::Blocked if job.parked => "parked",
            State::Blocked => "blocked",
            State::Active => "active",
            State::Completed => "completed",
            State::Failed => "failed",
            State::Gone => "gone",
        };
        cover(strategy, owner_state);
        if is_tied && job.is_live() {
            cover(strategy, "tied");
        }
        if self.by_id(job.id).is_some_and(|other| other != owner) {
            cover(strategy, "id reused");
        }
    }

    /// Returns whether a job that is blocked by dependencies lists this ID among them.
    pub fn waits_for(&self, id: Id) -> bool {
        let is_waiting = |job: &Job| job.state == State::Blocked && !job.unresolved.is_empty();
        self.jobs.iter().any(|job| is_waiting(job) && job.depends_on.contains(&id))
    }

    fn reject_cycle(&mut self) -> Result<Admitted, Rejection> {
        cover("dependencies", "in a circle");
        self.decide(Code::Invalid, None);
        Err(Rejection::Cycle)
    }

    fn may_be_waited_for(&self, spec: &Spec) -> bool {
        let is_live = |id| self.by_id(id).is_some_and(|at| self.jobs[at].is_live());
        spec.id.is_some_and(|id| !is_live(id)) && !spec.after.is_empty()
    }

    /// Returns all jobs that wait for `id`, directly or transitively.
    pub fn waiting_on(&self, id: Id) -> Vec<Id> {
        let mut found: Vec<Id> = Vec::new();
        let mut next = vec![id];
        while let Some(id) = next.pop() {
            for job in self.jobs.iter().filter(|job| job.state == State::Blocked && job.unresolved.contains(&id)) {
                if !found.contains(&job.id) {
                    found.push(job.id);
                    next.push(job.id);
                }
            }
        }
        found
    }

    /// Returns whether the new jobs would form a cycle, among themselves or with jobs that already wait for them.
    pub fn forms_cycle(&self, specs: &[Rc<Spec>]) -> bool {
        let mut left: Vec<&Rc<Spec>> = specs.iter().filter(|spec| self.may_be_waited_for(spec)).collect();
        let stands_for =
            |id: &Id, other: &Spec| other.id.is_some_and(|other| other == *id || self.waiting_on(other).contains(id));
        while let Some(at) =
            left.iter().position(|spec| !spec.after.iter().any(|id| left.iter().any(|other| stands_for(id, other))))
        {
            left.remove(at);
        }
        !left.is_empty()
    }

    pub fn insert(&mut self, spec: &Rc<Spec>) -> Generation {
        let generation = self.jobs.len();
        let id = spec.id.unwrap_or(Id::Generated(generation));
        let is_done = |id: &Id| match self.by_id(*id) {
            Some(job) => self.jobs[job].state == State::Completed,
            None => self.completed_ids.contains(id),
        };
        let unresolved: Vec<Id> = spec.after.iter().copied().filter(|id| !is_done(id)).collect();
        self.completed_ids.retain(|gone| *gone != id);
        self.jobs.push(Job {
            id,
            state: if unresolved.is_empty() { State::Queued } else { State::Blocked },
            priority: spec.step.priority,
            created_at: self.now,
            run_at: self.now + spec.step.delay,
            started_at: 0,
            heartbeat_at: self.now,
            finished_at: 0,
            attempts: 0,
            stalls: 0,
            unresolved,
            parent: spec.parent,
            children: spec.children.clone(),
            depends_on: spec.after.clone(),
            outcomes: Vec::new(),
            has_result: false,
            remove_when_linked: false,
            is_ready_in_group: false,
            parked: false,
            retried: 0,
            retry_at: None,
            expires_at: None,
            deferred_add: None,
            sent: (self.jobs.len(), u32::MAX),
            delivery: None,
            late: None,
            timed_out: Vec::new(),
            occurrence: 0,
            spec: spec.clone(),
        });
        self.touch(generation);
        self.retain_child_results(generation);
        generation
    }

    /// Makes the job the owner of its key, with a full TTL.
    pub fn take_key(&mut self, owner: Generation) {
        let spec = self.jobs[owner].spec.clone();
        let Some(key) = spec.step.key else { return };
        let queue = spec.step.queue;
        self.entries.retain(|entry| entry.queue != queue || entry.key != key);
        let expires_at = spec.step.ttl.filter(|_| !spec.step.keep).map(|ttl| self.now + ttl);
        self.entries.push(Entry { queue, key, owner, owner_id: self.jobs[owner].id, expires_at });
    }

    /// Removes a job, with its deferred add and any key that it still owns.
    pub fn remove_job(&mut self, generation: Generation) {
        self.entries.retain(|entry| entry.owner != generation);
        let job = &mut self.jobs[generation];
        job.state = State::Gone;
        job.delivery = None;
        job.deferred_add = None;
        self.touch(generation);
    }

    /// Finishes a job: releases its key unless a TTL keeps it held, then applies its deferred add.
    pub fn finished(&mut self, generation: Generation, state: State, remove: bool) {
        let keeps_ttl_key = !self.until_done && self.jobs[generation].deferred_add.is_none();
        if let Some(entry) = self.entries.iter().find(|entry| entry.owner == generation) {
            let is_open = keeps_ttl_key && entry.expires_at.is_some_and(|end| self.now < end);
            cover("end", if is_open { "window stays" } else { "key released" });
        }
        self.entries.retain(|entry| entry.owner != generation || keeps_ttl_key && entry.expires_at.is_some());
        let now = self.now;
        let is_pending = self.jobs[generation].parent == Some(Parent::Pending);
        let (replaced_owner, remove) = (remove && is_pending, remove && !is_pending);
        let job = &mut self.jobs[generation];
        job.remove_when_linked = replaced_owner;
        job.unresolved.clear();
        job.parked = false;
        // Jobs whose label is a multiple of four complete without a result.
        job.has_result = state == State::Completed && !job.spec.step.label.is_multiple_of(4);
        job.state = state;
        job.finished_at = now;
        job.delivery = None;
        job.late = None;
        self.touch(generation);
        if state == State::Failed {
            self.set_dead_letter_times(generation);
        }
        let job = &mut self.jobs[generation];
        let (id, next) = (job.id, job.deferred_add.take());
        if state == State::Completed {
            self.release_dependents(generation);
        } else {
            self.will_report_to_parent(generation);
        }
        if let Some((next, sent)) = next {
            self.admit_deferred(&next, sent);
        }
        if remove {
            self.jobs[generation].state = State::Gone;
            if state == State::Completed {
                self.completed_ids.push(id);
            }
        }
        if state == State::Completed {
            self.repeat(generation);
        }
        self.evict(state, generation);
    }

    /// Removes the oldest finished jobs above the retention limit. Keys with a TTL stay held.
    fn evict(&mut self, state: State, ended: Generation) {
        if state == State::Failed {
            return self.evict_dead(self.jobs[ended].spec.step.queue);
        }
        let completed = |at: &Generation| self.jobs[*at].state == State::Completed;
        let mut kept: Vec<Generation> = (0..self.jobs.len()).filter(completed).collect();
        kept.sort_by_key(|at| (self.jobs[*at].finished_at, *at));
        for at in kept.iter().take(kept.len().saturating_sub(self.retain)) {
            self.forget(*at);
        }
    }

    /// Adds a repeating job's next run. As with a retry, it takes the key with a full TTL unless another unfinished job owns it.
    fn repeat(&mut self, generation: Generation) {
        let Job { spec, occurrence, .. } = self.jobs[generation].clone();
        if spec.step.repeat.is_none_or(|limit| occurrence >= limit) {
            return;
        }
        let step = AddStep { delay: REPEAT_EVERY, ..spec.step.clone() };
        let created = self.insert(&Rc::new(Spec::plain(step)));
        self.jobs[created].occurrence = occurrence + 1;
        if self.is_taken(created) {
            cover("next occurrence", "leaves the key");
        } else {
            cover("next occurrence", "takes the key");
            self.take_key(created);
        }
        let id = Some(self.jobs[created].id);
        self.decided.push(Decided { code: Code::New, id, created: Some(created) });
    }

    /// Returns whether another unfinished job owns the key that this job requested.
    pub fn is_taken(&self, at: Generation) -> bool {
        let step = &self.jobs[at].spec.step;
        let entry = step.key.and_then(|key| self.valid(step.queue, key)).map(|entry| &self.entries[entry]);
        entry.is_some_and(|entry| entry.owner != at && self.jobs[entry.owner].is_live())
    }
}

/// The decision for an add whose key is held.
pub enum KeyDecision {
    /// Return the owner's ID, with the name of the strategy.
    Respond(Code, &'static str),
    Reject(Code, Rejection),
    /// Remove the owner and give the key to the new job.
    Replace,
    /// Transfer the key to the new job. The active owner keeps running.
    Supersede,
    /// Transfer the key to the new job without removing anything.
    Take,
}
