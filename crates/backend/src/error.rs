//! Why a place did not do what it was asked.

/// The result of a request to a backend.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure: a text for people, and a cause that code can act upon.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// Why it failed.
    pub kind: ErrorKind,
    /// What happened and what helps: whole sentences, without a password.
    pub message: String,
}

/// Why something failed, told apart by what helps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// Nobody answers. It may come back by itself.
    Unreachable,
    /// A password is missing or wrong.
    Unauthenticated,
    /// This user may not do it, or this server cannot.
    Forbidden,
    /// Onceover changes nothing in this place until its user allows changes.
    ReadOnly,
    /// What was asked for does not exist, fits several things, or is not valid, such as data that is no JSON.
    InvalidInput,
    /// The server cannot send or store a value of this size without risk, for example because it is low on memory.
    TooLarge,
    /// Something else.
    Other,
}

impl Error {
    /// A failure with this text.
    pub fn new(cause: ErrorKind, text: impl Into<String>) -> Error {
        Error { kind: cause, message: text.into() }
    }
}
