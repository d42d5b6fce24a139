//! Polls a server incrementally: new adds first, then older adds and the key scan in turns. Resumes after an error.

use crate::query::limits::{REMOTE_BATCH_SIZE, REMOTE_POLL_TIME_MAX};
use crate::remote::connection::Connection;
use crate::remote::omissions::Source;
use onceover_backend::{Add, AddsMode, Backend, Capability, Error, ErrorKind, Key, Page, Pages, Queue, QueueName};
use std::time::{Duration, Instant};

/// Pause between key scans, which are expensive on a server with millions of keys.
const SCAN_INTERVAL: Duration = Duration::from_secs(600);
/// Stuck keys are reread often, because the UI shows an alert until they are released.
const STUCK_KEYS_INTERVAL: Duration = Duration::from_secs(5);
const JOB_COUNTS_INTERVAL: Duration = Duration::from_secs(1);
/// Pages of queues and past adds that are read during the key scan. The first pages have the large queues.
const EARLY_PAGES: u32 = 4;
const QUEUES_PER_POLL: usize = 10;
/// Poll intervals, in ms: with more to read, with nothing to read, and after an error that only the user can fix.
const BUSY_MS: u32 = 20;
const IDLE_MS: u32 = 1_000;
const BLOCKED_MS: u32 = 5_000;

type Cursor<T> = Option<Box<dyn Pages<T>>>;

/// The open cursors, and when each periodic task last ran.
#[derive(Default)]
pub struct Poller {
    is_started: bool,
    live_adds: Cursor<Add>,
    past_adds: Cursor<Add>,
    capture: Cursor<Add>,
    keys: Cursor<Key>,
    queues: Cursor<Queue>,
    /// Pages read so far from `queues` and `past_adds`.
    other_pages: u32,
    scan_finished_at: Option<Instant>,
    stuck_read_at: Option<Instant>,
    counted_at: Option<Instant>,
    last_queue: Option<QueueName>,
}

impl Poller {
    /// Reads for a limited time, and returns the delay until the next poll in ms.
    pub async fn poll(&mut self, connection: &Connection) -> u32 {
        match self.read(connection).await {
            Ok(()) if self.is_busy() => BUSY_MS,
            Ok(()) => IDLE_MS,
            Err(error) => {
                let needs_user = error.kind != ErrorKind::Unreachable;
                if is_disconnected(&error) {
                    // The server may come back with different data.
                    self.schedule_scan();
                }
                connection.cache().record_error(error);
                if needs_user { BLOCKED_MS } else { IDLE_MS }
            }
        }
    }

    /// Makes a key scan due now.
    pub fn schedule_scan(&mut self) {
        self.scan_finished_at = None;
    }

    fn is_busy(&self) -> bool {
        self.past_adds.is_some() || self.keys.is_some() || self.queues.is_some()
    }

    async fn read(&mut self, connection: &Connection) -> Result<(), Error> {
        let started = Instant::now();
        let now = connection.backend.now().await?;
        connection.cache().record_response(now);
        self.begin(connection);
        if let Some(page) = next_page(connection, Source::LiveAdds, &mut self.live_adds).await? {
            connection.cache().insert_adds(page.rows, false);
        }
        self.read_capture(connection).await?;
        self.refresh_stuck_keys(connection).await?;
        self.refresh_counts(connection).await?;
        while self.is_busy() && started.elapsed() < REMOTE_POLL_TIME_MAX {
            self.read_keys(connection).await?;
            if self.keys.is_none() || self.other_pages < EARLY_PAGES {
                self.read_queues_and_past_adds(connection).await?;
            }
        }
        Ok(())
    }

    async fn read_queues_and_past_adds(&mut self, connection: &Connection) -> Result<(), Error> {
        self.other_pages = self.other_pages.saturating_add(1);
        if let Some(page) = next_page(connection, Source::Queues, &mut self.queues).await? {
            connection.cache().insert_queues(page.rows);
        }
        if let Some(page) = next_page(connection, Source::PastAdds, &mut self.past_adds).await? {
            let mut cache = connection.cache();
            cache.insert_adds(page.rows, true);
            if cache.log.is_full() {
                self.past_adds = None;
            }
        }
        Ok(())
    }

    /// Opens the cursors on the first poll, and starts a key scan if one is due.
    fn begin(&mut self, connection: &Connection) {
        if !self.is_started {
            self.is_started = true;
            let supports = |capability| connection.backend.capabilities().supports(capability);
            self.live_adds = supports(Capability::LiveAdds).then(|| connection.backend.adds(None, AddsMode::Live));
            self.past_adds = supports(Capability::PastAdds).then(|| connection.backend.adds(None, AddsMode::Past));
            self.queues = Some(connection.backend.queues());
        }
        let is_due = self.scan_finished_at.is_none_or(|finished| finished.elapsed() >= SCAN_INTERVAL);
        if self.keys.is_none() && (is_due || connection.cache().needs_scan()) {
            connection.cache().begin_scan();
            self.keys = Some(connection.backend.keys(None));
            self.scan_finished_at = None;
        }
    }

    /// Reads captured adds. Closes the capture once it has expired, because it loads the server even when it is not read.
    async fn read_capture(&mut self, connection: &Connection) -> Result<(), Error> {
        if connection.cache().capture_remaining().is_none() {
            self.capture = None;
            return Ok(());
        }
        let adds = self.capture.get_or_insert_with(|| connection.backend.adds(None, AddsMode::Capture));
        match adds.next().await {
            Ok(page) => connection.cache().insert_adds(page.map(|page| page.rows).unwrap_or_default(), false),
            Err(error) if is_disconnected(&error) => return Err(error),
            Err(error) => {
                let mut cache = connection.cache();
                (cache.capture_until, cache.capture_error) = (None, Some(error.message));
                cache.revision += 1;
            }
        }
        Ok(())
    }

    async fn read_keys(&mut self, connection: &Connection) -> Result<(), Error> {
        let Some(keys) = &mut self.keys else { return Ok(()) };
        let note = match keys.next().await {
            Ok(Some(page)) => {
                connection.cache().insert_keys(page);
                return Ok(());
            }
            Ok(None) => {
                connection.cache().record_omissions(Source::Keys, keys.omissions());
                let is_empty = connection.cache().keys.is_empty();
                if is_empty { Some(connection.backend.explain_empty(None).await?) } else { None }
            }
            // A retry would not help, for example with a missing permission.
            Err(error) if !is_disconnected(&error) => {
                connection.cache().record_omissions(Source::Keys, vec![Source::Keys.failure(error.clone())]);
                Some(error.message)
            }
            Err(error) => return Err(error),
        };
        connection.cache().end_scan(note);
        (self.keys, self.scan_finished_at) = (None, Some(Instant::now()));
        Ok(())
    }

    async fn refresh_stuck_keys(&mut self, connection: &Connection) -> Result<(), Error> {
        if self.stuck_read_at.is_some_and(|read| read.elapsed() < STUCK_KEYS_INTERVAL) {
            return Ok(());
        }
        self.stuck_read_at = Some(Instant::now());
        let stuck: Vec<Key> = {
            let cache = connection.cache();
            // Least recently read first.
            let mut stuck: Vec<_> = cache.keys.values().filter(|held| held.key.is_stuck()).collect();
            stuck.sort_unstable_by_key(|held| held.read_at);
            stuck.into_iter().take(REMOTE_BATCH_SIZE).map(|held| held.key.clone()).collect()
        };
        connection.refresh_keys(stuck).await?;
        connection.cache().update_alerts();
        Ok(())
    }

    /// Refreshes the job counts of the next few queues.
    async fn refresh_counts(&mut self, connection: &Connection) -> Result<(), Error> {
        if self.counted_at.is_some_and(|counted| counted.elapsed() < JOB_COUNTS_INTERVAL) {
            return Ok(());
        }
        self.counted_at = Some(Instant::now());
        let due: Vec<QueueName> = {
            let cache = connection.cache();
            let remaining =
                cache.queues.keys().filter(|queue| self.last_queue.as_ref().is_none_or(|last| *queue > last));
            remaining.take(QUEUES_PER_POLL).cloned().collect()
        };
        for queue in &due {
            match connection.backend.queue(&queue.to_string()).await {
                Ok(row) => connection.cache().insert_queues(vec![row]),
                Err(error) if error.kind == ErrorKind::InvalidInput => connection.cache().remove_queue(queue),
                Err(error) if is_disconnected(&error) => return Err(error),
                Err(_) => {}
            }
        }
        // After the last queue, `due` is empty and the rotation restarts.
        self.last_queue = due.into_iter().last();
        Ok(())
    }
}

/// Returns whether every other request would fail too.
pub fn is_disconnected(error: &Error) -> bool {
    matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated)
}

/// Reads the next page, and records what the list lacks. Closes the cursor at its end, or if the server refuses the request.
async fn next_page<T>(
    connection: &Connection,
    source: Source,
    cursor: &mut Cursor<T>,
) -> Result<Option<Page<T>>, Error> {
    let Some(pages) = cursor else { return Ok(None) };
    let (page, failure) = match pages.next().await {
        Ok(page) => (page, None),
        Err(error) if is_disconnected(&error) => return Err(error),
        Err(error) => (None, Some(source.failure(error))),
    };
    connection.cache().record_omissions(source, pages.omissions().into_iter().chain(failure).collect());
    if page.is_none() {
        *cursor = None;
    }
    Ok(page)
}
