//! Describes what has happened to an add's job and key since the add.

use crate::text::queue_health::PAUSED;
use crate::text::record::end_sentence;
use onceover_backend::JobState;
use onceover_backend::record::JobEnd;

/// What is known now. Job IDs are already formatted.
#[derive(Default)]
pub struct Since {
    /// `None` if the add names no job.
    pub state: Option<JobState>,
    /// The job's state at the time of the add, if it was recorded.
    pub earlier_state: Option<JobState>,
    /// How the job that the add created has ended.
    pub end: Option<JobEnd>,
    pub is_id_reused: bool,
    pub is_paused: bool,
    pub deferral: Option<Deferral>,
    /// `None` if the same job still holds the key, or if there is no key.
    pub key: Option<KeyChange>,
}

/// What has become of a deferred add.
pub enum Deferral {
    /// Nothing yet. This is the job that the add waits for.
    Behind(String),
    Overwritten,
    Became(String),
}

pub enum KeyChange {
    HeldBy(String),
    Expired,
    Released,
    /// The cause is unknown.
    Free,
}

impl Since {
    /// Returns `None` if nothing has changed and the job is not held up by a pause.
    pub fn describe(&self) -> Option<String> {
        let job = match &self.deferral {
            Some(Deferral::Overwritten) => return Some("A later add overwrote this one, so it never ran.".to_owned()),
            Some(Deferral::Became(id)) => return Some(format!("This add later became job {id}.")),
            Some(Deferral::Behind(id)) => format!("Job {id}"),
            None => "The job".to_owned(),
        };
        let mut sentences = Vec::from_iter(self.job_change(&job));
        match &self.key {
            _ if self.is_id_reused => sentences.push("A later add reused its ID.".to_owned()),
            Some(KeyChange::HeldBy(id)) => sentences.push(format!("The key is now held by job {id}.")),
            Some(KeyChange::Expired) => sentences.push("The key has since expired.".to_owned()),
            Some(KeyChange::Released) => sentences.push("The key has since been released.".to_owned()),
            Some(KeyChange::Free) => sentences.push("The key is no longer held.".to_owned()),
            None => {}
        }
        if self.is_paused && matches!(self.state, Some(JobState::Waiting | JobState::Prioritized | JobState::Delayed)) {
            sentences.insert(0, PAUSED.to_owned());
        }
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    fn job_change(&self, job: &str) -> Option<String> {
        if let Some(end) = self.end.as_ref().filter(|end| end.is_removed) {
            return Some(end_sentence(end));
        }
        if self.state == self.earlier_state {
            return None;
        }
        Some(match self.state? {
            JobState::Gone => format!("{job} no longer exists."),
            state @ (JobState::Completed | JobState::Failed) if self.earlier_state.is_some() => {
                format!("{job} has since {state}.")
            }
            state @ (JobState::Completed | JobState::Failed) => format!("{job} has {state}."),
            JobState::WaitingChildren => format!("{job} is now waiting for children."),
            JobState::OtherJob | JobState::InNoList => format!("{job} has no state."),
            state => format!("{job} is now {state}."),
        })
    }
}
