//! Says what became of an add's work.

use crate::text::words::short_id;
use onceover_backend::ReplayFlow;
use onceover_backend::status::{AddStatus, Cause, NewerWork, StatusReport};
use onceover_engine::model::ids::JobId;

fn job_name(id: Option<&str>, unnamed: &str) -> String {
    id.map_or_else(|| unnamed.to_owned(), |id| format!("job {}", short_id(&JobId::parse(id))))
}

fn newer_name(newer: &NewerWork) -> String {
    job_name(newer.job.as_deref(), "a deferred add")
}

/// Returns plain text that replaces the decision as an add's heading, if the decision alone would mislead.
pub fn heading(report: &StatusReport) -> Option<String> {
    let heading = match (report.status, report.cause?, &report.newer) {
        (AddStatus::Superseded | AddStatus::Unknown, Cause::Replaced, Some(newer)) => {
            format!("Replaced by {}", newer_name(newer))
        }
        (AddStatus::Superseded, _, Some(newer)) => format!("Superseded by {}", newer_name(newer)),
        (AddStatus::NotRun, Cause::Replaced, _) => "Replaced before it ran".to_owned(),
        (AddStatus::NotRun, Cause::Removed, _) => "Removed before it ran".to_owned(),
        _ => return None,
    };
    Some(heading.replace('`', ""))
}

/// Explains a status, without naming it.
pub fn sentence(report: &StatusReport) -> String {
    let job = job_name(report.job.as_deref(), "a job");
    let subject = if report.replay.is_some() { "The replay" } else { "This payload" };
    let text = match (report.status, &report.newer) {
        (AddStatus::Completed, _) => return format!("{subject} ran as {job}."),
        (AddStatus::Pending, _) if report.job.is_none() => {
            return format!("{subject} is deferred until the key's job finishes.");
        }
        (AddStatus::Pending, _) => return format!("{subject} is queued or running as {job}."),
        (AddStatus::Failed, _) => return format!("This payload failed permanently in {job}."),
        (AddStatus::Repeated, _) => format!("An equal payload had already started as {job}."),
        (AddStatus::Superseded, Some(newer)) => {
            let verb = if newer.is_pending { "is pending" } else { "has completed" };
            return format!("This payload never ran, but a newer one {verb} as {}.", newer_name(newer));
        }
        (AddStatus::Superseded | AddStatus::NotRun, _) => "Nothing newer took its place.".to_owned(),
        (AddStatus::Unknown, _) => "The records do not show what became of this payload.".to_owned(),
    };
    match report.cause {
        Some(Cause::StuckKey) => format!("{text} A stuck key dropped the add."),
        Some(Cause::Throttled) => format!("{text} A throttle dropped the add on purpose."),
        _ => text,
    }
}

/// Warns before the replay of an older payload. `deletes_work` means that the replay replaces that newer work.
pub fn older_payload_warning(newer: &NewerWork, deletes_work: bool) -> String {
    let job = newer_name(newer);
    match (deletes_work, newer.is_pending) {
        (true, true) => format!("This older payload will replace the newer one of {job}."),
        (false, true) => format!("A newer add is pending as {job}, so this older one may run after it."),
        (_, false) => format!("A newer add has completed as {job}, so this older one would run after it."),
    }
}

/// Works like [`older_payload_warning`], for a replay that is predicted to create no job.
pub fn duplicate_replay_warning(newer: &NewerWork) -> String {
    let job = newer_name(newer);
    format!(
        "If the key or ID becomes free before you confirm, this older payload may run after the newer one of {job}."
    )
}

/// Says why a replay is not needed, if the same work is done or under way.
pub fn redundant_replay_note(report: &StatusReport) -> Option<String> {
    let job = job_name(report.job.as_deref(), "a deferred add");
    match report.status {
        AddStatus::Completed => Some(format!("The work of this add has already completed as {job}.")),
        AddStatus::Pending => Some(format!("The work of this add is already pending as {job}.")),
        _ => None,
    }
}

/// Works like [`redundant_replay_note`], for a flow.
pub fn redundant_flow_note(flow: &ReplayFlow) -> Option<String> {
    let root = flow.adds.get(flow.root())?.request.status.as_deref()?;
    let job = job_name(root.job.as_deref(), "another job");
    match root.status {
        AddStatus::Completed => Some(format!("The flow's root has already completed as {job}.")),
        AddStatus::Pending => Some(format!("The flow's root is already pending as {job}.")),
        _ => None,
    }
}
