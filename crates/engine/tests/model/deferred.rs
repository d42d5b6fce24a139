//! Deferred adds in the naive model (docs/dedup.md, "Deferred adds").

use crate::adds::KeyDecision;
use crate::coverage::cover;
use crate::naive::{Code, Entry, Id, Model, Sent, Spec, State};
use std::rc::Rc;

impl Model {
    /// Applies a deferred `keepLastIfActive` add as an ordinary add. The contract does not cover dependencies that were removed after the
    /// add was accepted, so the job waits for them like any job whose dependency is removed.
    pub fn admit_deferred(&mut self, spec: &Rc<Spec>, sent: Sent) {
        let is_free = |id: Id| match self.by_id(id) {
            Some(twin) => !self.jobs[twin].is_live(),
            None => !(self.completed_ids.contains(&id) && self.waits_for(id)),
        };
        let id = spec.id.filter(|id| is_free(*id));
        if id != spec.id {
            cover("stored add", "follows without its jobId");
        }
        let spec = Rc::new(Spec { id, ..(**spec).clone() });
        if let Some(owner) = self.owner_with_newer_work(&spec, sent) {
            cover("stored add", "keeps newer work");
            let code = if spec.step.extend && !spec.step.replace { Code::NoTtl } else { Code::SameKey };
            self.decide(code, Some(owner));
            self.responses.push((spec.step.label, owner));
            return;
        }
        let before = self.jobs.len();
        // There is no client to respond to.
        let _ = self.admit(&spec);
        if let Some(created) = self.jobs.get_mut(before) {
            created.sent = sent;
        }
        for (deferred, at) in self.jobs.iter_mut().filter_map(|job| job.deferred_add.as_mut()) {
            if Rc::ptr_eq(deferred, &spec) {
                *at = sent;
            }
        }
        cover("stored add", if self.jobs.len() > before { "follows" } else { "meets another owner" });
    }

    /// Returns the key's owner, if a deferred add would replace it or its deferred add although those were sent later.
    fn owner_with_newer_work(&mut self, spec: &Rc<Spec>, sent: Sent) -> Option<Id> {
        let entry = self.valid(spec.step.queue, spec.step.key?)?;
        let Entry { owner, owner_id, .. } = self.entries[entry];
        let defers_newer = self.jobs[owner].deferred_add.as_ref().is_some_and(|(_, other)| *other > sent);
        if self.jobs[owner].state == State::Active {
            return defers_newer.then_some(owner_id);
        }
        let is_replaced = matches!(self.decide_key(spec, entry), KeyDecision::Replace)
            && self.has_room(spec, Some(owner)).is_ok()
            && !self.forms_cycle(std::slice::from_ref(spec));
        (is_replaced && (defers_newer || self.jobs[owner].sent > sent)).then_some(owner_id)
    }
}
