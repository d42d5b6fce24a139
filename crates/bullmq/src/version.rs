//! The version of the library that last opened a queue. `scripts/layout.lua` interprets it the same way.

use crate::connection::Connection;
use crate::keyspace::Keyspace;
use crate::value::{list, text};
use onceover_backend::Error;
use redis::Pipeline;

/// BullMQ for Node.js has recorded its version since 4.18. A lower number comes from a port to another language.
const FIRST_RECORDED_MAJOR: u64 = 4;

/// A version of BullMQ for Node.js. An unknown version compares as the oldest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Version(Option<(u64, u64, u64)>);

impl Version {
    pub async fn read(conn: &Connection, keyspace: &Keyspace) -> Result<Version, Error> {
        let mut command = Pipeline::new();
        command.cmd("HMGET").arg(keyspace.key("meta")).arg("version");
        let responses = conn.query(&command).await?;
        Ok(Version::parse(responses.first().and_then(|response| text(list(response).first()?)).as_deref()))
    }

    /// Parses the `version` field of a queue's `meta` hash, such as `bullmq:5.81.6`. Other libraries have their own
    /// numbers, so their version is unknown: `bullmq-pro:7.46.0` is built on BullMQ 5.
    pub fn parse(field: Option<&str>) -> Version {
        let digits = |part: &str| part.split(|other: char| !other.is_ascii_digit()).next()?.parse().ok();
        let numbers = field.and_then(|field| {
            let mut parts = field.strip_prefix("bullmq:")?.split('.').map(digits);
            Some((parts.next()??, parts.next()??, parts.next()??))
        });
        Version(numbers.filter(|(major, _, _)| *major >= FIRST_RECORDED_MAJOR))
    }

    /// Returns whether an add takes over a key that has no TTL and whose owner is gone.
    pub fn frees_orphaned_keys(self) -> bool {
        self.0 >= Some((6, 3, 7))
    }

    /// Versions before 6 also write `debounced` events, and ignore `reschedule`.
    pub fn is_before_v6(self) -> bool {
        self.0 < Some((6, 0, 0))
    }

    /// Returns why no job can be added to the queue.
    pub fn add_refusal(self) -> Option<&'static str> {
        let reason =
            "This queue was last used by BullMQ 4, whose workers would be slow to pick up a job added from here.";
        self.0.is_some_and(|(major, _, _)| major < 5).then_some(reason)
    }
}
