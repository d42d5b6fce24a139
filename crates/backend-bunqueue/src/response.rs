//! Classifies error responses. bunqueue's protocol has no error codes and fixes the wording, so this module matches the text.

use crate::rate_limit;
use onceover_backend::{Error, ErrorKind, explain_rejection};
use serde_json::Value;

/// The rejections that depend on the server's other jobs, each with its advice.
const ADD_REJECTIONS: [(&str, &str); 3] = [
    (" still has unresolved dependency consumers", "Try again once the jobs that depend on that ID have started."),
    (" because live jobs depend on it", "Try again once that job has finished."),
    (" has reached its maximum size of ", "Try again once one of the group's jobs has started."),
];

/// A successful response, or the server's rejection of that one command.
pub type Response = Result<Value, Rejection>;

/// An error response that concerns only its own command. Converts to an [`Error`] with [`ErrorKind::Other`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// The server's error message.
    pub reason: String,
}

impl Rejection {
    /// Returns whether the job or schedule that the command names does not exist.
    pub fn is_not_found(&self) -> bool {
        matches!(&*self.reason, "Job not found" | "Cron job not found")
    }

    /// Returns the command's name if the server does not have it.
    pub(crate) fn unknown_command(&self) -> Option<&str> {
        self.reason.strip_prefix("Unknown command: ")
    }

    /// Returns whether `Cancel` found no job that it could remove.
    pub(crate) fn is_not_cancelable(&self) -> bool {
        self.reason == "Job not found or cannot be cancelled" || self.reason.starts_with("Job cannot be cancelled: ")
    }

    /// Returns whether an add with `extend` reset the key's TTL and was then rejected.
    pub fn is_extended(&self) -> bool {
        self.reason.contains("(extended TTL)")
    }

    /// Returns whether bunqueue's database has failed, possibly after it committed the change.
    pub(crate) fn is_storage_error(&self) -> bool {
        self.reason == "Internal server error"
    }

    /// Converts the rejection of an add. If the cause is the add itself, the error is [`ErrorKind::InvalidInput`], so that a bulk change
    /// continues with the next one.
    pub(crate) fn into_add_error(self) -> Error {
        let reason = &self.reason;
        let message = if self.is_extended() {
            "The add was rejected, because the job that holds the key is not waiting or delayed. The key's TTL was reset."
                .to_owned()
        } else if let Some((_, advice)) = ADD_REJECTIONS.iter().find(|(text, _)| reason.contains(text)) {
            format!("The broker rejected the add: {reason}. {advice}")
        } else {
            return self.into_write_error();
        };
        Error::new(ErrorKind::InvalidInput, message)
    }

    /// Converts the rejection of a change.
    pub(crate) fn into_write_error(self) -> Error {
        if !self.is_storage_error() {
            return self.into();
        }
        let message = "The broker reported an internal server error, which usually comes from its database.";
        Error::new(ErrorKind::Unconfirmed, message)
    }

    /// Returns whether `mayDelete` has stopped an add or a removal.
    pub fn is_unexpected_deletion(&self) -> bool {
        use onceover_engine::api::rejection::Rejection::{UnexpectedDeletion, UnexpectedRemoval};
        self.reason == UnexpectedDeletion.to_string() || self.reason == UnexpectedRemoval.to_string()
    }
}

impl From<Rejection> for Error {
    fn from(rejection: Rejection) -> Error {
        if let Some(command) = rejection.unknown_command() {
            let message = format!(
                "The server is too old for this request, which needs the command {command}. Upgrade the server."
            );
            return Error::new(ErrorKind::Other, message);
        }
        Error::new(ErrorKind::Other, format!("The broker returned an error: {}", explain_rejection(&rejection.reason)))
    }
}

/// Fails if the server's database has failed. Onceover has then rolled the change back, but on bunqueue its outcome is unknown.
pub(crate) fn check_stored(response: Response) -> Result<Response, Error> {
    match response {
        Err(rejection) if rejection.is_storage_error() => Err(rejection.into_write_error()),
        Err(rejection) if rejection.reason.starts_with("Storage error: ") => {
            Err(Error { kind: ErrorKind::Forbidden, ..rejection.into() })
        }
        response => Ok(response),
    }
}

pub fn is_rate_limited(response: &Value) -> bool {
    response["error"] == "Rate limit exceeded"
}

fn is_read_only(response: &Value) -> bool {
    // Onceover 0.3.0 and earlier send no code, so only their text identifies the error.
    const RELEASED: [&str; 2] = ["This broker's HTTP API is read-only", "This broker's HTTP interface is read-only"];
    response["code"] == "readOnly" || RELEASED.iter().any(|text| response["error"] == *text)
}

/// Separates the errors that concern the connection (token, permissions, rate limit) from the rejection of one command.
pub fn classify(response: Value) -> Result<Response, Error> {
    let (kind, message) = match response["error"].as_str() {
        _ if response["ok"] == true => return Ok(Ok(response)),
        _ if is_rate_limited(&response) => return Err(rate_limit::error()),
        Some("Not authenticated") => {
            (ErrorKind::Unauthenticated, "The broker requires a token. Set AUTH_TOKENS to the broker's token.")
        }
        Some("Invalid token") => {
            (ErrorKind::Unauthenticated, "Invalid token. Check the token in the address or in AUTH_TOKENS.")
        }
        Some("Unauthorized") => (
            ErrorKind::Unauthenticated,
            "The token in this link is no longer valid. Copy the link from onceoverd again.",
        ),
        _ if is_read_only(&response) => (
            ErrorKind::ReadOnly,
            "This link is read-only. To make changes, use the read-write link printed at startup.",
        ),
        reason => return Ok(Err(Rejection { reason: reason.unwrap_or("no reason given").to_owned() })),
    };
    Err(Error::new(kind, message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn separates_connection_errors_from_rejections() {
        let error = |reason: &str| classify(json!({ "ok": false, "error": reason }));
        assert_eq!(error("Not authenticated").unwrap_err().kind, ErrorKind::Unauthenticated);
        let coded = classify(json!({ "ok": false, "error": "Any text", "code": "readOnly" }));
        assert_eq!(coded.unwrap_err().kind, ErrorKind::ReadOnly);
        assert_eq!(error("This broker's HTTP API is read-only").unwrap_err().kind, ErrorKind::ReadOnly);
        assert_eq!(error("Rate limit exceeded").unwrap_err(), rate_limit::error());
        assert!(error("The database is read-only").unwrap().is_err());
        assert!(error("Job not found").unwrap().unwrap_err().is_not_found());
        let rejection = error("Job not found or not delayed").unwrap().unwrap_err();
        assert!(!rejection.is_not_found());
        assert_eq!(Error::from(rejection).message, "The broker returned an error: Job not found or not delayed");
    }
}
