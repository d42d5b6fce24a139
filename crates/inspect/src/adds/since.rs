//! Describes what has happened to an add's job and key since the add.

use onceover_broker::CoreView;
use onceover_broker::observe::add_log::AddSource;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job::StoredState;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, Outcome};
use onceover_explain::text::decision::{OVERWRITTEN, became};
use onceover_explain::text::queue_health::PAUSED;
use onceover_explain::text::record::end_sentence;
use onceover_explain::text::words::short_id;

/// Returns `None` if nothing has changed and the job is not held up by a pause.
pub fn changes(core: &CoreView<'_>, seq: u64, record: &AddRecord) -> Option<String> {
    deferred_outcome(core, seq, record).or_else(|| {
        let sentences = [job_change(core, seq, record), key_change(core, record), pause(core, record)];
        sentences.into_iter().flatten().reduce(|text, next| format!("{text} {next}"))
    })
}

fn is_deferred(record: &AddRecord) -> bool {
    matches!(record.decision.code, DecisionCode::NextHeld | DecisionCode::NextUpdated)
}

/// Says what became of a deferred add, if the log shows it.
fn deferred_outcome(core: &CoreView<'_>, seq: u64, record: &AddRecord) -> Option<String> {
    let key = record.add.dedup_key.as_deref().filter(|_| is_deferred(record))?;
    let next = core.add_log.after(seq).find_map(|entry| {
        let later = entry
            .decided()
            .filter(|later| entry.key() == Some(key) && later.add.spec.queue == record.add.spec.queue)?;
        let is_resent = matches!(entry.source, AddSource::Broker)
            && later.add.spec.dedup.keep_last
            && later.add.data == record.add.data;
        (is_resent || is_deferred(later)).then_some(&later.decision)
    })?;
    if next.code == DecisionCode::NextUpdated && next.generation == record.decision.generation {
        return Some(OVERWRITTEN.to_owned());
    }
    next.job.as_ref().filter(|_| next.code.outcome() == Outcome::Created).map(|id| became(&short_id(id)))
}

fn pause(core: &CoreView<'_>, record: &AddRecord) -> Option<String> {
    let job =
        core.engine.job_by_generation(record.decision.generation?).filter(|job| job.state == StoredState::Queued)?;
    core.engine.queues().iter().any(|queue| queue.paused && queue.name == job.spec.queue).then(|| PAUSED.to_owned())
}

fn job_change(core: &CoreView<'_>, seq: u64, record: &AddRecord) -> Option<String> {
    let end = core.add_log.get(seq).and_then(|entry| entry.record.as_ref()?.end());
    if let Some(end) = end.filter(|end| end.is_removed) {
        return Some(end_sentence(&end));
    }
    let decision = &record.decision;
    let then = match decision.owner.as_ref().filter(|owner| Some(owner.generation) == decision.generation) {
        Some(owner) => owner.state,
        None => Some(record.add.spec.initial_state()),
    };
    let now = core.engine.job_by_generation(decision.generation?).map(|job| job.state_name(core.now));
    let job = decision.job.as_ref().filter(|_| is_deferred(record));
    let job = job.map_or_else(|| "The job".to_owned(), |id| format!("Job {}", short_id(id)));
    (now != then).then(|| match now {
        None => format!("{job} no longer exists."),
        Some(state @ (JobState::Completed | JobState::Failed)) => format!("{job} has since {}.", state.as_str()),
        Some(JobState::WaitingChildren) => format!("{job} is now waiting for children."),
        Some(state) => format!("{job} is now {}.", state.as_str()),
    })
}

fn key_change(core: &CoreView<'_>, record: &AddRecord) -> Option<String> {
    let (queue, key, then) = (&record.add.spec.queue, record.add.dedup_key.as_deref()?, record.key_after.as_ref()?);
    if let Some(entry) = core.engine.key(queue, key, core.now) {
        return (entry.owner != then.owner)
            .then(|| format!("The key is now held by job {}.", short_id(&entry.owner_id)));
    }
    let freed = core.engine.freed(queue, key).filter(|freed| freed.owner == then.owner);
    let text = match freed.map(|freed| freed.by) {
        Some(FreedBy::TtlExpired) => "The key has since expired.",
        Some(_) => "The key has since been released.",
        None => "The key is no longer held.",
    };
    Some(text.to_owned())
}
