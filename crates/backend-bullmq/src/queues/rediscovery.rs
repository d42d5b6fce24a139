//! Keeps discovering queues for readers that never end. BullMQ has no index of queues, so the scan is repeated: soon if the
//! number of Redis keys has changed, and less often the more it costs.

use crate::queues::discovery::Discovery;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use onceover_backend::Error;
use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Time spent scanning per call. The first scan competes with the first key scan.
const FIRST_SCAN_STEP: Duration = Duration::from_millis(40);
const RESCAN_STEP: Duration = Duration::from_millis(200);
/// How often the number of Redis keys is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// The pause after a scan for each command that it took: if the number of keys has changed, is unknown, or is the same.
const PAUSE_IF_CHANGED: Duration = Duration::from_millis(200);
const PAUSE_IF_UNKNOWN: Duration = Duration::from_secs(1);
const PAUSE_IF_SAME: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// Queues of one server that have just been found.
pub struct Found {
    pub conn: Connection,
    pub queues: Vec<Keyspace>,
    /// Whether an earlier, complete scan did not find them.
    pub is_new: bool,
}

/// Finds every queue once, including those that are created later.
pub struct Rediscovery {
    pub discovery: Discovery,
    /// The caller removes each item once it has handled it, so that an error loses none.
    pub found: VecDeque<Found>,
    /// Whether a scan has been completed.
    pub has_scanned: bool,
    /// When the last scan ended, and when the number of keys was last checked. `None` during a scan.
    waiting: Option<(Instant, Instant)>,
}

impl Rediscovery {
    pub fn new(discovery: Discovery) -> Rediscovery {
        Rediscovery { discovery, found: VecDeque::new(), has_scanned: false, waiting: None }
    }

    /// Scans for a short time if a scan is in progress or due.
    pub async fn advance(&mut self) -> Result<(), Error> {
        if self.is_due().await? {
            self.discovery.rescan();
            self.waiting = None;
        }
        let (started, step) = (Instant::now(), if self.has_scanned { RESCAN_STEP } else { FIRST_SCAN_STEP });
        while self.waiting.is_none() && started.elapsed() < step {
            match self.discovery.next().await? {
                Some((_, queues)) if queues.is_empty() => {}
                Some((conn, queues)) => self.found.push_back(Found { conn, queues, is_new: self.has_scanned }),
                None => (self.has_scanned, self.waiting) = (true, Some((Instant::now(), Instant::now()))),
            }
        }
        Ok(())
    }

    async fn is_due(&mut self) -> Result<bool, Error> {
        let Some((ended_at, checked_at)) = self.waiting.filter(|_| !self.discovery.is_for_one_queue()) else {
            return Ok(false);
        };
        let commands = self.discovery.commands;
        let has_paused = |pause: Duration| ended_at.elapsed() >= pause.saturating_mul(commands).min(PAUSE_MAX);
        if checked_at.elapsed() < CHECK_INTERVAL || !has_paused(PAUSE_IF_CHANGED) {
            return Ok(false);
        }
        if self.discovery.total.is_none() {
            return Ok(has_paused(PAUSE_IF_UNKNOWN));
        }
        let is_due = has_paused(PAUSE_IF_SAME) || self.discovery.count_keys().await? != self.discovery.total;
        self.waiting = Some((ended_at, Instant::now()));
        Ok(is_due)
    }
}
