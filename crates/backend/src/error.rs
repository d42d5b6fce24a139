//! The error type of all backends.

/// The result of a request to a backend.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failed request, with a message for users and a kind for code.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    pub kind: ErrorKind,
    /// The cause and the fix, in complete sentences. Never contains a password.
    pub message: String,
    /// The input that has to change: an add's option by its name in the protocol, or [`SENTINEL_PASSWORD`](Error::SENTINEL_PASSWORD).
    pub field: Option<&'static str>,
}

/// The category of an [`Error`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The server did not respond. A later retry may succeed.
    Unreachable,
    /// A change was sent, but the server did not confirm it. It may have been applied, so it must not be repeated automatically.
    Unconfirmed,
    /// The address leads to another server than it did when the backend was opened.
    ServerChanged,
    /// The user interrupted a change before it was complete.
    Interrupted,
    /// A password is missing or wrong.
    Unauthenticated,
    /// The user lacks a permission, or the server does not support the request.
    Forbidden,
    /// The credentials allow only reading, or write access has not been granted; see [`Guarded::set_write_access`](crate::Guarded::set_write_access).
    ReadOnly,
    /// An argument is invalid, is ambiguous, or names something that does not exist.
    InvalidInput,
    /// The server cannot send or store a value of this size without risk, for example because it is low on memory.
    TooLarge,
    /// Any other error.
    Other,
}

/// The protocol's rejection of a queue name. Its wording must match bunqueue's, which does not say what is allowed.
const INVALID_QUEUE_NAME: &str = "Queue name contains invalid characters";

/// Adds the missing advice to a broker's rejection. The protocol has no error codes, so `reason` must be the broker's own text,
/// which names the job first if the add was part of a batch.
#[must_use]
pub fn explain_rejection(reason: &str) -> String {
    let in_batch = reason.strip_prefix("jobs[").and_then(|rest| rest.split_once("]: "));
    match in_batch.map_or(reason, |(_, cause)| cause) {
        INVALID_QUEUE_NAME => format!("{reason}. Use only A-Z, a-z, 0-9 and `_ - . :`."),
        _ => reason.to_owned(),
    }
}

impl Error {
    pub const SENTINEL_PASSWORD: &str = "sentinelPassword";

    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Error {
        Error { kind, message: message.into(), field: None }
    }

    /// Returns the error for an invalid option of an add.
    pub fn invalid(field: &'static str, message: impl Into<String>) -> Error {
        Error { field: Some(field), ..Error::new(ErrorKind::InvalidInput, message) }
    }

    /// Returns whether the message could quote a payload or a secret.
    pub fn may_quote_input(&self) -> bool {
        matches!(self.kind, ErrorKind::InvalidInput | ErrorKind::Other)
    }

    /// Returns the error for a Sentinel password that is missing or wrong.
    pub fn sentinel_login(message: impl Into<String>) -> Error {
        Error { field: Some(Error::SENTINEL_PASSWORD), ..Error::new(ErrorKind::Unauthenticated, message) }
    }

    /// Returns the error for a change that was sent to `server` and got no response.
    pub fn unconfirmed(server: &impl std::fmt::Display) -> Error {
        let message = format!("The connection to {server} was lost or timed out before the server responded.");
        Error::new(ErrorKind::Unconfirmed, message)
    }
}
