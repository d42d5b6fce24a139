//! Polls a server incrementally: new adds and changed queues first, then older adds and the key scan in turns. Resumes after an
//! error.

use crate::cached_key::CachedKey;
use crate::connection::Connection;
use crate::omissions::Source;
use onceover_backend::{Add, AddsMode, Backend, BoxFuture, Error, ErrorKind, Instant, Key, Page, Pages, QueueUpdate};
use onceover_views::query::limits::{REMOTE_BATCH_SIZE, REMOTE_POLL_TIME_MAX};
use std::time::Duration;

/// The longest and the shortest pause between key scans, which are expensive on a server with millions of keys.
const SCAN_INTERVAL_MAX: Duration = Duration::from_secs(600);
const SCAN_INTERVAL_MIN: Duration = Duration::from_secs(5);
/// The pause after a key scan as a multiple of its duration: if many keys are outdated or the scan failed, and after other changes.
const URGENT_SCAN_FACTOR: u32 = 10;
const ROUTINE_SCAN_FACTOR: u32 = 100;
/// Stuck keys are checked often, because the UI shows an alert until they are released.
const KEY_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How often the queues are checked, and how often once nothing has changed for `QUIET_AFTER`. Adds are checked on every poll.
const QUEUE_CHECK_INTERVAL: Duration = Duration::from_millis(900);
const QUIET_QUEUE_CHECK_INTERVAL: Duration = Duration::from_millis(4_500);
const QUIET_AFTER: Duration = Duration::from_secs(10);
const CLOCK_INTERVAL: Duration = Duration::from_secs(30);
/// Pause before a list is read again after the server refused it.
const RETRY_INTERVAL: Duration = Duration::from_secs(3);
/// Pages of past adds that are read during the key scan. The first pages have the large queues.
const EARLY_PAGES: u32 = 4;
/// Poll intervals, in ms: with more to read, with nothing to read, and after an error that only the user can fix.
pub const BUSY_MS: u32 = 20;
const IDLE_MS: u32 = 1_000;
const BLOCKED_MS: u32 = 5_000;

/// A list that is being read.
struct Cursor<T> {
    /// `None` before the list is opened and after its end.
    pages: Option<Box<dyn Pages<T>>>,
    /// When the server refused the last request.
    refused_at: Option<Instant>,
}

impl<T> Default for Cursor<T> {
    fn default() -> Cursor<T> {
        Cursor { pages: None, refused_at: None }
    }
}

impl<T> Cursor<T> {
    fn is_ready(&self) -> bool {
        self.pages.is_some() && is_due(self.refused_at, RETRY_INTERVAL)
    }

    /// Reads the next page, and records what the list lacks. A request that the server refuses is repeated later.
    async fn next(&mut self, connection: &Connection, source: Source) -> Result<Option<Page<T>>, Error> {
        let is_ready = self.is_ready();
        let Some(pages) = self.pages.as_mut().filter(|_| is_ready) else { return Ok(None) };
        let (page, failure) = match pages.next().await {
            Ok(page) => (page, None),
            Err(error) if is_disconnected(&error) => return Err(error),
            Err(error) => (None, Some(source.failure(error))),
        };
        self.refused_at = failure.is_some().then(Instant::now);
        connection.cache().record_omissions(source, pages.omissions().into_iter().chain(failure).collect());
        if page.is_none() && self.refused_at.is_none() {
            self.pages = None;
        }
        Ok(page)
    }
}

/// A key scan that has ended.
struct LastScan {
    started_at: Instant,
    finished_at: Instant,
    has_failed: bool,
}

/// The open cursors, and when each periodic task last ran.
#[derive(Default)]
pub struct Poller {
    is_started: bool,
    live_adds: Cursor<Add>,
    past_adds: Cursor<Add>,
    /// Pages read so far from `past_adds`.
    past_pages: u32,
    capture: Option<Box<dyn Pages<Add>>>,
    queues: Cursor<QueueUpdate>,
    /// Whether `queues` has reported every queue once.
    has_all_queues: bool,
    keys: Option<Box<dyn Pages<Key>>>,
    scan_started_at: Option<Instant>,
    last_scan: Option<LastScan>,
    clock_read_at: Option<Instant>,
    queues_checked_at: Option<Instant>,
    keys_checked_at: Option<Instant>,
    /// The number of stuck keys checked so far, for taking turns.
    stuck_checked: usize,
}

impl Poller {
    /// Reads for a limited time, and returns the delay until the next poll in ms.
    pub fn poll<'a>(&'a mut self, connection: &'a Connection) -> BoxFuture<'a, u32> {
        Box::pin(async move {
            let result = self.read(connection).await;
            connection.cache().record_poll(result.is_ok() && self.sees_changes());
            connection.cache().first_read.record_poll(result.is_ok() && self.is_busy());
            match result {
                Ok(()) if self.is_busy() => BUSY_MS,
                Ok(()) => IDLE_MS,
                Err(error) => {
                    let needs_user = !matches!(error.kind, ErrorKind::Unreachable | ErrorKind::ServerChanged);
                    if is_disconnected(&error) {
                        // The server may come back with different data.
                        self.schedule_scan();
                        connection.cache().activity.invalidate();
                    }
                    connection.cache().record_error(error);
                    if needs_user { BLOCKED_MS } else { IDLE_MS }
                }
            }
        })
    }

    /// Makes a key scan and a check of the queues due now.
    pub fn schedule_scan(&mut self) {
        (self.last_scan, self.queues_checked_at) = (None, None);
    }

    /// Returns whether the last checks would have found any change to a queue.
    fn sees_changes(&self) -> bool {
        self.has_all_queues && self.queues.refused_at.or(self.live_adds.refused_at).is_none()
    }

    fn is_busy(&self) -> bool {
        self.past_adds.is_ready() || self.keys.is_some() || (!self.has_all_queues && self.queues.is_ready())
    }

    async fn read(&mut self, connection: &Connection) -> Result<(), Error> {
        let started = Instant::now();
        // While new adds are being read, those requests show whether the server responds.
        let has_outage = connection.cache().has_failed();
        if has_outage || !self.live_adds.is_ready() || is_due(self.clock_read_at, CLOCK_INTERVAL) {
            let now = connection.backend.now().await?;
            connection.cache().record_response(now);
            self.clock_read_at = Some(Instant::now());
        }
        self.open_adds(connection);
        if let Some(page) = self.live_adds.next(connection, Source::LiveAdds).await? {
            let mut cache = connection.cache();
            page.rows.iter().for_each(|add| cache.activity.record_change(&add.queue));
            cache.insert_adds(page.rows, false);
        }
        self.read_capture(connection).await?;
        self.check_queues(connection).await?;
        connection.cache().record_poll(self.sees_changes());
        self.check_keys(connection).await?;
        self.begin_scan(connection);
        // Each poll makes some progress, however long the checks took.
        while self.keys.is_some() || self.past_adds.is_ready() {
            self.read_keys(connection).await?;
            if self.keys.is_none() || self.past_pages < EARLY_PAGES {
                self.read_past_adds(connection).await?;
            }
            if started.elapsed() >= REMOTE_POLL_TIME_MAX {
                break;
            }
        }
        if !self.is_busy() && self.has_all_queues && connection.refresh_findings().await? {
            connection.check_alerts(true);
        }
        Ok(())
    }

    fn open_adds(&mut self, connection: &Connection) {
        if !self.is_started {
            self.is_started = true;
            let open = |mode: AddsMode| {
                connection
                    .backend
                    .capabilities()
                    .supports(mode.capability())
                    .then(|| connection.backend.adds(None, mode))
            };
            (self.live_adds.pages, self.past_adds.pages) = (open(AddsMode::Live), open(AddsMode::Past));
        }
    }

    async fn read_past_adds(&mut self, connection: &Connection) -> Result<(), Error> {
        self.past_pages = self.past_pages.saturating_add(1);
        if let Some(page) = self.past_adds.next(connection, Source::PastAdds).await? {
            let mut cache = connection.cache();
            cache.insert_adds(page.rows, true);
            if cache.log.is_full() {
                self.past_adds.pages = None;
            }
        }
        Ok(())
    }

    /// Reads the queues that are new or have changed.
    async fn check_queues(&mut self, connection: &Connection) -> Result<(), Error> {
        let is_quiet = {
            let activity = &connection.cache().activity;
            activity.is_watching_all() && is_due(activity.news_at, QUIET_AFTER)
        };
        let interval = if is_quiet { QUIET_QUEUE_CHECK_INTERVAL } else { QUEUE_CHECK_INTERVAL };
        if self.has_all_queues && !is_due(self.queues_checked_at, interval) {
            return Ok(());
        }
        let had_all_queues = self.has_all_queues;
        self.queues.pages.get_or_insert_with(|| connection.backend.watch_queues());
        if let Some(page) = self.queues.next(connection, Source::Queues).await? {
            connection.cache().apply_updates(page.rows, !self.has_all_queues);
            self.has_all_queues |= page.total.is_some();
        }
        self.has_all_queues |= self.queues.pages.is_none();
        self.queues_checked_at = Some(Instant::now());
        if self.has_all_queues != had_all_queues {
            // Keys that were read before their queue was first reported could have changed unnoticed.
            self.keys_checked_at = None;
            connection.record_all_queues();
        }
        Ok(())
    }

    /// Starts a key scan if one is due. Changes make it due early, but only so early that scanning takes little of the time.
    fn begin_scan(&mut self, connection: &Connection) {
        let mut cache = connection.cache();
        let is_due = self.last_scan.as_ref().is_none_or(|scan| {
            let (took, is_later) = (scan.finished_at - scan.started_at, |at| at > Some(scan.started_at));
            let pause = match cache.activity.news_at {
                _ if scan.has_failed => (took * URGENT_SCAN_FACTOR).max(RETRY_INTERVAL),
                _ if is_later(cache.activity.keys_outdated_at) => took * URGENT_SCAN_FACTOR,
                news_at if is_later(news_at) => (took * ROUTINE_SCAN_FACTOR).max(SCAN_INTERVAL_MIN),
                _ => SCAN_INTERVAL_MAX,
            };
            scan.finished_at.elapsed() >= pause.min(SCAN_INTERVAL_MAX)
        });
        if self.keys.is_none() && (is_due || cache.needs_scan()) {
            cache.begin_scan();
            (self.keys, self.scan_started_at) = (Some(connection.backend.keys(None)), Some(Instant::now()));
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
                if is_empty { connection.backend.explain_empty(None).await.map(Some) } else { Ok(None) }
            }
            Err(error) => Err(error),
        };
        let has_failed = note.is_err();
        let note = match note {
            Ok(note) => note,
            Err(error) if is_disconnected(&error) => return Err(error),
            // An immediate retry would not help, for example with a missing permission.
            Err(error) => {
                connection.cache().record_omissions(Source::Keys, vec![Source::Keys.failure(error.clone())]);
                Some(error.message)
            }
        };
        if !has_failed && self.last_scan.is_none() {
            // The keys have been read either way, so a failed sample only loses its note.
            connection.read_other_libraries().await.ok();
        }
        connection.cache().end_scan(note);
        connection.refresh_alerts();
        let finished_at = Instant::now();
        let started_at = self.scan_started_at.unwrap_or(finished_at);
        (self.keys, self.last_scan) = (None, Some(LastScan { started_at, finished_at, has_failed }));
        Ok(())
    }

    /// Rereads the stuck and the visible keys that have changed.
    async fn check_keys(&mut self, connection: &Connection) -> Result<(), Error> {
        if !is_due(self.keys_checked_at, KEY_CHECK_INTERVAL) {
            return Ok(());
        }
        self.keys_checked_at = Some(Instant::now());
        let (mut outdated, unchanged): (Vec<Key>, Vec<Key>) = {
            let cache = connection.cache();
            let is_unchanged = |held: &&CachedKey| cache.activity.is_key_unchanged(held);
            let mut stuck: Vec<&CachedKey> = cache.keys.values().filter(|held| held.is_stuck()).collect();
            let first = self.stuck_checked % stuck.len().max(1);
            stuck.rotate_left(first);
            stuck.truncate(REMOTE_BATCH_SIZE);
            self.stuck_checked = first + stuck.len();
            let (mut unchanged, outdated): (Vec<&CachedKey>, Vec<&CachedKey>) =
                stuck.into_iter().partition(is_unchanged);
            // The UI's own requests reread the visible keys of queues that have changed.
            let visible = cache.activity.visible_keys.iter().filter_map(|name| cache.keys.get(name));
            unchanged.extend(visible.filter(is_unchanged));
            unchanged.sort_unstable_by_key(|held| held.id);
            unchanged.dedup_by_key(|held| held.id);
            let keys = |held: Vec<&CachedKey>| held.into_iter().map(|held| held.key().into_owned()).collect();
            (keys(outdated), keys(unchanged))
        };
        if !unchanged.is_empty() {
            let has_changed = connection.backend.probe_keys(&unchanged).await?;
            outdated.extend(
                unchanged.into_iter().zip(has_changed).filter(|(_, has_changed)| *has_changed).map(|(key, _)| key),
            );
        }
        connection.refresh_keys(outdated).await?;
        connection.check_schedules().await?;
        connection.check_alerts(self.has_all_queues);
        Ok(())
    }
}

/// Returns whether a task that last ran at `last` should run again.
fn is_due(last: Option<Instant>, interval: Duration) -> bool {
    last.is_none_or(|last| last.elapsed() >= interval)
}

/// Returns whether every other request would fail too.
pub fn is_disconnected(error: &Error) -> bool {
    matches!(error.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated | ErrorKind::ServerChanged)
}
