//! Describes what has happened to an add's job and key since the add.

use onceover_broker::CoreView;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::FreedBy;
use onceover_explain::text::words::short_id;

/// Returns `None` if nothing has changed.
pub fn changes(core: &CoreView<'_>, record: &AddRecord) -> Option<String> {
    job_change(core, record).into_iter().chain(key_change(core, record)).reduce(|job, key| format!("{job} {key}"))
}

fn job_change(core: &CoreView<'_>, record: &AddRecord) -> Option<String> {
    let decision = &record.decision;
    let then = match decision.owner.as_ref().filter(|owner| Some(owner.generation) == decision.generation) {
        Some(owner) => owner.state,
        None => Some(record.add.spec.initial_state()),
    };
    let now = core.engine.job_by_generation(decision.generation?).map(|job| job.state_name(core.now));
    (now != then).then(|| match now {
        None => "The job no longer exists.".to_owned(),
        Some(state @ (JobState::Completed | JobState::Failed)) => format!("The job has since {}.", state.as_str()),
        Some(JobState::WaitingChildren) => "The job is now waiting for children.".to_owned(),
        Some(state) => format!("The job is now {}.", state.as_str()),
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
