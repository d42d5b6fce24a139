//! The result of an action on one or more keys or jobs.

use onceover_activity::Ending;
use onceover_backend::{Error, ErrorKind, Outcome};
use onceover_views::text::words::plural;

/// What happened to each target of an action. An error or an unknown outcome stops the action, and the remaining targets are in no
/// list.
#[derive(Debug)]
pub struct Report<T> {
    /// The targets that were changed.
    pub applied: Vec<T>,
    /// The targets that were certainly not changed.
    pub skipped: Vec<(T, SkipReason)>,
    /// The targets that may have been changed, each with the cause of the doubt.
    pub unknown: Vec<(T, String)>,
    /// The error that stopped the action early.
    pub error: Option<Error>,
}

/// Why a target was not changed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SkipReason {
    /// The target changed after it was read.
    Stale,
    /// The change is not allowed, for this reason.
    Refused(String),
}

/// Why an action on a single target did not succeed. Each variant displays as complete sentences.
#[derive(Debug, thiserror::Error)]
pub enum ActionError {
    /// Nothing was changed.
    #[error("{0}")]
    Refused(String),
    /// The change may have been applied.
    #[error("{0}")]
    Unknown(String),
    /// A request to the backend failed.
    #[error("{0}")]
    Backend(Error),
}

impl<T: Clone> Report<T> {
    pub fn empty() -> Report<T> {
        Report { applied: Vec::new(), skipped: Vec::new(), unknown: Vec::new(), error: None }
    }

    /// Records a backend's response to one batch, and returns whether the action should continue.
    pub fn record(&mut self, batch: &[T], response: Result<Vec<Outcome>, Error>) -> bool {
        match response {
            Ok(outcomes) => {
                batch.iter().cloned().zip(outcomes).for_each(|(target, outcome)| self.record_one(target, outcome))
            }
            Err(error) => self.error = Some(error),
        }
        !self.has_failed()
    }

    pub(super) fn record_one(&mut self, target: T, outcome: Outcome) {
        match outcome {
            Outcome::Applied => self.applied.push(target),
            Outcome::Stale => self.skipped.push((target, SkipReason::Stale)),
            Outcome::Refused(reason) => self.skipped.push((target, SkipReason::Refused(reason))),
            Outcome::Unknown(cause) => self.unknown.push((target, cause)),
            Outcome::Failed(error) if error.kind == ErrorKind::Unconfirmed => {}
            Outcome::Failed(error) => self.error = Some(error),
        }
    }

    /// Returns whether the action was stopped by an error or left an outcome unknown.
    pub fn has_failed(&self) -> bool {
        self.error.is_some() || !self.unknown.is_empty()
    }

    /// Returns what the activity log records. `was_narrowed` means that targets were skipped before the action began.
    pub fn ending(&self, was_narrowed: bool) -> Ending {
        let is_incomplete = was_narrowed || self.error.is_some() || !self.skipped.is_empty();
        let is_unconfirmed = self.error.as_ref().is_some_and(|error| error.kind == ErrorKind::Unconfirmed);
        Ending::of_items(self.applied.len() as u64, is_incomplete, is_unconfirmed || !self.unknown.is_empty())
    }

    /// Returns a sentence, with a leading space, that counts the unknown outcomes. It is empty if there are none.
    pub fn unknown_note(&self, noun: &str) -> String {
        match self.unknown.first() {
            Some((_, cause)) => {
                let targets = plural(self.unknown.len() as u64, noun);
                format!(" The change may have been applied to {targets}, and any others were not attempted. {cause}")
            }
            None => String::new(),
        }
    }

    /// Converts the report of an action on one target. `noun` is "key" or "job".
    ///
    /// # Errors
    /// The change was not applied, or may not have been.
    pub fn into_result(mut self, noun: &str) -> Result<(), ActionError> {
        if let Some(error) = self.error {
            Err(error.into())
        } else if let Some((_, cause)) = self.unknown.pop() {
            Err(Error::new(ErrorKind::Unconfirmed, cause).into())
        } else if self.applied.is_empty() {
            let reason = self.skipped.pop().map_or(SkipReason::Stale, |(_, reason)| reason);
            Err(ActionError::Refused(format!("Nothing was changed. {}", reason.message(noun))))
        } else {
            Ok(())
        }
    }
}

/// Returns a sentence, with a leading space, about the error that stopped an action.
pub(super) fn stop_note(error: &Error) -> String {
    match error.kind {
        ErrorKind::Interrupted => format!(" {error} The remaining jobs were not changed."),
        _ => format!(" Stopped after an error: {error}"),
    }
}

impl SkipReason {
    /// Returns the reason as a sentence. `noun` is "key" or "job".
    pub fn message(&self, noun: &str) -> String {
        match self {
            SkipReason::Stale => format!("The {noun} changed after it was loaded."),
            SkipReason::Refused(reason) => reason.clone(),
        }
    }
}

impl From<Error> for ActionError {
    fn from(error: Error) -> ActionError {
        match error.kind {
            ErrorKind::Unconfirmed => {
                ActionError::Unknown(format!("The change may have been applied. {error} Check before you repeat it."))
            }
            ErrorKind::ServerChanged => {
                ActionError::Backend(Error::new(error.kind, format!("Nothing was changed. {error}")))
            }
            _ => ActionError::Backend(error),
        }
    }
}
