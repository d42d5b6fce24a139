//! Waits for a server's rate limit.
//!
//! By default, bunqueue accepts 10,000 requests per connection in a sliding window of one minute. It does not execute or count a
//! request that it refuses, and it does not say when to retry.

use onceover_backend::{Error, ErrorKind};
use std::time::Duration;

/// Longer than bunqueue's default window.
const MAX_WAIT: Duration = Duration::from_secs(90);
const FIRST_DELAY: Duration = Duration::from_millis(50);
const MAX_DELAY: Duration = Duration::from_millis(500);

/// Returns the error for a rate limit that did not lift.
pub fn error() -> Error {
    let message = format!(
        "The server's rate limit refused all requests for {}s. Try again later, or raise RATE_LIMIT_MAX_REQUESTS on the server.",
        MAX_WAIT.as_secs()
    );
    Error::new(ErrorKind::Unreachable, message)
}

/// Growing delays between the retries of a request.
#[derive(Default)]
pub struct Backoff {
    waited: Duration,
}

impl Backoff {
    /// Sleeps until the next retry. Returns false when it is time to give up.
    pub async fn wait(&mut self) -> bool {
        if self.waited >= MAX_WAIT {
            return false;
        }
        let delay = self.waited.clamp(FIRST_DELAY, MAX_DELAY);
        tokio::time::sleep(delay).await;
        self.waited += delay;
        true
    }
}
