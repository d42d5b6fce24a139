//! Finds out whether duplicates renew a key whose owner was removed, by reading the key again after the next one.

use crate::keys::duplicates::History;
use crate::keys::owners::{self, KeyRef};
use crate::layout::waiting::WaitingJobs;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use onceover_backend::{Error, Key, RENEWAL_MIN_MS};
use std::time::Duration;
use tokio::time::Instant;

/// The longest wait for a key's next duplicate. An open connection detects slower renewals as they happen.
const WAIT_MAX_MS: i64 = 2_000;

/// Returns when to read a key again, or `None` if it is not in doubt or no duplicate is expected soon.
pub fn recheck_at(history: &History, key: &Key) -> Option<Instant> {
    let wait_ms = 2 * history.suspect_interval(key)?.max(RENEWAL_MIN_MS);
    let is_ongoing = key.read_at - key.duplicates?.last_at? <= wait_ms;
    (is_ongoing && wait_ms <= WAIT_MAX_MS).then(|| Instant::now() + Duration::from_millis(wait_ms.unsigned_abs()))
}

/// Reads keys again at a time from [`recheck_at`], and returns those that are still held.
pub async fn recheck(conn: &Connection, keys: &[Key], at: Instant) -> Result<Vec<Key>, Error> {
    tokio::time::sleep_until(at).await;
    let refs: Vec<KeyRef> =
        keys.iter().map(|key| KeyRef { keyspace: Keyspace::from(&key.queue), key: key.key.clone() }).collect();
    let mut fresh = owners::read(conn, &mut WaitingJobs::default(), &refs).await?;
    for key in &mut fresh {
        if let Some(before) = keys.iter().find(|before| before.key == key.key && before.queue == key.queue) {
            key.inherit(before);
        }
    }
    Ok(fresh)
}
