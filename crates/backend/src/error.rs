//! Why a place did not do what it was asked.

/// A failure: a text for people, and a cause that code can act upon.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct Failure {
    /// Why it failed.
    pub cause: Cause,
    /// What happened and what helps: whole sentences, without a password.
    pub text: String,
}

/// Why something failed, told apart by what helps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// Nobody answers. It may come back by itself.
    Unreachable,
    /// A password is missing or wrong.
    Password,
    /// This user may not do it, or this server cannot.
    Forbidden,
    /// Onceover changes nothing in this place until its user allows changes.
    LookingOnly,
    /// What was asked for does not exist, fits several things, or is not valid, such as data that is no JSON.
    Name,
    /// The server cannot send or store a value of this size without risk, for example because it is low on memory.
    TooLarge,
    /// Something else.
    Other,
}

impl Failure {
    /// A failure with this text.
    pub fn new(cause: Cause, text: impl Into<String>) -> Failure {
        Failure { cause, text: text.into() }
    }
}
