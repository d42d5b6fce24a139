//! The error for a rate limit that does not lift.
//!
//! By default, bunqueue accepts 10,000 requests per connection in a sliding window of one minute. It does not execute or count a
//! request that it refuses, and it does not say when to retry.

use onceover_backend::budget::RATE_LIMIT_WAIT;
use onceover_backend::{Error, ErrorKind};

/// Returns the error for a rate limit that did not lift.
pub fn error() -> Error {
    let message = format!(
        "The server's rate limit refused all requests for {}s. Try again later, or raise RATE_LIMIT_MAX_REQUESTS on the server.",
        RATE_LIMIT_WAIT.as_secs()
    );
    Error::new(ErrorKind::Unreachable, message)
}
