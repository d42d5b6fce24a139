//! Reads what has happened to a bunqueue add's job and key since the add.

use onceover_broker::CoreView;
use onceover_broker::observe::add_log::AddSource;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::key::{DecisionCode, FreedBy, Outcome};
use onceover_explain::text::decision::{Deferral, KeyChange, Since};
use onceover_explain::text::words::{backend_state, short_id};

pub fn changes(core: &CoreView<'_>, seq: u64, record: &AddRecord) -> Since {
    let decision = &record.decision;
    let earlier_state = match &decision.owner {
        Some(owner) if Some(owner.generation) == decision.generation => owner.state,
        _ => Some(record.add.spec.initial_state()),
    };
    let job = decision.generation.map(|job| core.engine.job_by_generation(job));
    let queue = job.flatten().map(|job| &job.spec.queue);
    Since {
        state: job.map(|job| backend_state(job.map(|job| job.state_name(core.now)))),
        earlier_state: Some(backend_state(earlier_state)),
        end: core.add_log.get(seq).and_then(|entry| entry.record.as_ref()?.end()),
        is_id_reused: false,
        is_paused: core.engine.queues().iter().any(|other| other.paused && Some(&other.name) == queue),
        deferral: deferral(core, seq, record),
        key: key_change(core, record),
    }
}

fn is_deferred(record: &AddRecord) -> bool {
    matches!(record.decision.code, DecisionCode::NextHeld | DecisionCode::NextUpdated)
}

fn deferral(core: &CoreView<'_>, seq: u64, record: &AddRecord) -> Option<Deferral> {
    if !is_deferred(record) {
        return None;
    }
    let key = record.add.dedup_key.as_deref()?;
    let next = core.add_log.after(seq).find_map(|entry| {
        let later = entry
            .decided()
            .filter(|later| entry.key() == Some(key) && later.add.spec.queue == record.add.spec.queue)?;
        let is_resent = matches!(entry.source, AddSource::Broker)
            && later.add.spec.dedup.keep_last
            && later.add.data == record.add.data;
        (is_resent || is_deferred(later)).then_some(&later.decision)
    });
    Some(match next {
        Some(next) if next.code == DecisionCode::NextUpdated && next.generation == record.decision.generation => {
            Deferral::Overwritten
        }
        Some(next) if next.code.outcome() == Outcome::Created => Deferral::Became(short_id(next.job.as_ref()?)),
        _ => Deferral::Behind(short_id(record.decision.job.as_ref()?)),
    })
}

fn key_change(core: &CoreView<'_>, record: &AddRecord) -> Option<KeyChange> {
    let queue = &record.add.spec.queue;
    let key = record.add.dedup_key.as_deref()?;
    let owner = record.key_after.as_ref()?.owner;
    if let Some(entry) = core.engine.key(queue, key, core.now) {
        return (entry.owner != owner).then(|| KeyChange::HeldBy(short_id(&entry.owner_id)));
    }
    let freed = core.engine.freed(queue, key).filter(|freed| freed.owner == owner);
    Some(match freed.map(|freed| freed.by) {
        Some(FreedBy::TtlExpired) => KeyChange::Expired,
        Some(_) => KeyChange::Released,
        None => KeyChange::Free,
    })
}
