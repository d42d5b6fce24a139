//! Logs what the hook of `onceoverd run` reports: the callers of adds, and the adds that threw in their client.

use crate::add_log::scripted::{CommonFields, LateCallSite, ScriptedAdd};
use crate::add_log::{AddEntry, AddLog, AddSource, InvalidEntry, LoggedAdd};
use onceover_backend::{Content, QueueIdentity, QueueSystem};
use onceover_engine::model::call_site::CallSite;
use onceover_engine::model::key::DecisionCode;
use std::sync::Arc;

/// The newest entries that are searched for the add of a late call site. Other clients can log adds in between.
const LATE_ENTRIES_MAX: usize = 10_000;

impl AddEntry {
    #[inline]
    #[must_use]
    pub fn call_site(&self) -> Option<&Arc<CallSite>> {
        match &self.add {
            LoggedAdd::Decided(record) => {
                let site = record.add.notes.as_ref()?.call_site.as_ref()?;
                // A replay copies the notes of its original, but the program did not make it.
                (record.replay_of.is_none() && !matches!(self.source, AddSource::App)).then_some(site)
            }
            LoggedAdd::Invalid(rejected) => rejected.add.call_site.as_ref(),
            LoggedAdd::Scripted(add) => add.call_site.as_ref(),
        }
    }
}

impl AddLog {
    /// Gives a new duplicate the callers of the add whose job it has met, which may be evicted sooner.
    #[cold]
    pub(super) fn link_first_callers(&self, entry: &mut AddEntry) {
        let Some(first) = self.first_add(entry).and_then(AddEntry::call_site) else { return };
        let site = match &mut entry.add {
            LoggedAdd::Decided(record) => &mut Arc::make_mut(record.add.notes.get_or_insert_default()).call_site,
            LoggedAdd::Scripted(add) => &mut Arc::make_mut(add).call_site,
            LoggedAdd::Invalid(_) => return,
        };
        if let Some(site) = site {
            Arc::make_mut(site).first_callers.clone_from(&first.callers);
        }
    }

    /// Gives an add the callers that were sent after it, and passes them on to the duplicates that have met its job since.
    pub(crate) fn record_call_site(&mut self, LateCallSite { peer, added_at, mut site }: LateCallSite) {
        let is_from_peer = |entry: &&AddEntry| entry.scripted().is_some_and(|add| add.peer == Some(peer));
        let Some(entry) = self.iter().take(LATE_ENTRIES_MAX).find(is_from_peer) else { return };
        if entry.call_site().is_some() || entry.scripted().is_none_or(|add| add.at != added_at) {
            return;
        }
        let mut changed = Vec::new();
        for later in self.after(entry.seq) {
            if let Some(own) = later.call_site()
                && self.first_add(later).is_some_and(|first| first.seq == entry.seq)
            {
                changed
                    .push((later.seq, Arc::new(CallSite { first_callers: site.callers.clone(), ..(**own).clone() })));
            }
        }
        if let Some(first) = self.first_add(entry).filter(|first| first.seq < entry.seq).and_then(AddEntry::call_site) {
            Arc::make_mut(&mut site).first_callers.clone_from(&first.callers);
        }
        changed.push((entry.seq, site));
        for (seq, site) in changed {
            self.plain.set_call_site(seq, &site);
            self.keyed.set_call_site(seq, &site);
        }
        self.changes += 1;
        self.evict();
    }

    fn first_add(&self, entry: &AddEntry) -> Option<&AddEntry> {
        if entry.has_created_job() && entry.code() != Some(DecisionCode::Replaced) {
            return None;
        }
        if let Some(add) = entry.scripted() {
            return self.scripted_creator(&add.queue, add.replaced_job.as_ref().or(add.job.as_ref())?);
        }
        let decision = &entry.decided()?.decision;
        self.creator(decision.owner.as_ref().map(|owner| owner.generation).or(decision.generation)?)
    }
}

impl InvalidEntry {
    /// Files an add that threw in its client under the library that its queue's local ID names.
    pub(crate) fn into_logged(mut self) -> LoggedAdd {
        let Some(error) = self.add.call_site.as_ref().and_then(|site| site.error.as_ref()) else {
            return LoggedAdd::Invalid(Box::new(self));
        };
        self.text = format!("The client threw an error and sent nothing: \"{error}\".");
        let queue = QueueIdentity::parse(self.add.queue.as_deref().unwrap_or_default());
        let QueueSystem::BullMq { database } = queue.system else { return LoggedAdd::Invalid(Box::new(self)) };
        LoggedAdd::Scripted(Arc::new(ScriptedAdd {
            at: self.at,
            key: self.add.key.map(Into::into),
            custom_id: self.add.custom_id.map(Into::into),
            common: Arc::new(CommonFields {
                database,
                queue: queue.local_id().into(),
                decision: Some(DecisionCode::RejectedInvalid),
                name: self.add.name.map(|name| Arc::new(Content::Loaded(name))),
                error: Some(self.text.into()),
                call_site: self.add.call_site,
                ..CommonFields::default()
            }),
            ..ScriptedAdd::default()
        }))
    }
}
