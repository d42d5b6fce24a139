//! Decides when the cached view of the Redis databases is updated.
//!
//! A request or an alert check first reads what has been committed since the last update, so an idle server is never read. Only while
//! heavy traffic continues are large updates spaced out, so that they take little time from clients.

use super::LocalServer;
use crate::query::core_access::{broker_error, read_core};
use onceover_backend::{BoxFuture, Instant, QueueSystem, sleep};
use onceover_backend_view::{LocalChanges, LocalReader};
use onceover_broker::CoreView;
use onceover_connect::ServerUrl;
use onceover_redis_server::{DatabaseReport, Server};
use onceover_views::api::view::{ApiError, ApiErrorCode};
use onceover_views::query::limits::REMOTE_POLL_TIME_MAX;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::Duration;

/// An update that reads more rows than this is followed by a pause for each of them.
const CHEAP_ROWS: usize = 200;
const PAUSE_PER_ROW: Duration = Duration::from_millis(2);
/// Traffic is measured for this long.
const TRAFFIC_TIME: Duration = Duration::from_millis(50);
/// With at most this many commits in that time, clients have no need of the server's spare time.
const LIGHT_COMMITS: u64 = 10;
/// A database with at most this many Redis keys is scanned at once, even during traffic.
const SMALL_DATABASE_KEYS: usize = 2_000;
/// A request waits for the whole scan of a quiet database with at most this many Redis keys.
const AWAITED_SCAN_KEYS: usize = 50_000;
/// The pause before unfinished work continues without a request: usually, and during heavy traffic.
const QUIET_RETRY: Duration = Duration::from_millis(10);
const BUSY_RETRY: Duration = Duration::from_secs(1);
/// During heavy traffic, a large scan pauses for this multiple of the time that its last page took.
const SCAN_PAUSE_FACTOR: u32 = 100;

/// Identifies the state that an update has read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Version {
    data: u64,
    changes: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Traffic {
    None,
    Light,
    Heavy,
}

#[derive(Default)]
pub(super) struct Readers {
    databases: BTreeMap<u8, Reader>,
    run_id: u64,
    updated_at: Option<Instant>,
    paused_until: Option<Instant>,
    is_retry_scheduled: bool,
}

struct Reader {
    reader: LocalReader,
    /// The newest entry of the add log that has been counted.
    seq: u64,
    key_count: usize,
    scan_paused_until: Instant,
}

impl LocalServer {
    /// Makes the next request read the databases, even during a pause.
    pub(crate) fn invalidate(&self) {
        self.published().version = None;
    }

    fn version(&self) -> Version {
        Version { data: *self.broker().data_version().borrow(), changes: self.redis().change_count() }
    }

    /// Fails only if the broker has stopped. Other errors are published.
    pub(super) async fn catch_up(&self) -> Result<(), ApiError> {
        let (broker, version) = (self.broker(), self.version());
        let (seen, is_requested) = {
            let published = self.published();
            (published.version, !published.requested.is_empty())
        };
        if seen != Some(version) {
            let has_data = |core: &CoreView<'_>| core.storage.has_keyspace().unwrap_or(true);
            if is_requested || self.redis().status().is_running || read_core(broker, has_data).await? {
                // The task outlives a canceled request, which would otherwise lose the changes that it has taken.
                broker
                    .spawn(self.clone().update(Instant::now()))
                    .await
                    .map_err(|error| broker_error(broker, &error))?;
            } else {
                let mut published = self.published();
                (published.version, published.error) = (Some(version), None);
            }
        }
        let databases = self.published().databases.clone();
        if databases.values().filter(|connection| connection.advance_to(broker.now().0)).count() > 0 {
            broker.notify_external_change();
        }
        Ok(())
    }

    fn update(self, requested_at: Instant) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let readers = &mut *self.0.readers.lock().await;
            if readers.updated_at > Some(requested_at) {
                return;
            }
            let may_wait = self.published().version.is_some_and(|seen| seen.data == self.version().data);
            if may_wait && readers.paused_until > Some(Instant::now()) && self.traffic().await == Traffic::Heavy {
                return self.retry_after(readers, BUSY_RETRY);
            }
            readers.updated_at = Some(Instant::now());
            let (version, requested) = (self.version(), self.published().requested.len());
            let mut result = self.read(readers).await;
            if result.is_err() && self.redis().status().is_running {
                // A reset or a restore closes the connections.
                readers.databases.clear();
                result = self.read(readers).await;
            }
            let error = result
                .err()
                .map(|error| ApiError::new(ApiErrorCode::Internal, format!("Cannot read the BullMQ queues: {error}")));
            if error.is_some() {
                readers.databases.clear();
            }
            let is_final = error.is_none() || !self.redis().status().is_running;
            let connections = readers
                .databases
                .iter()
                .map(|(&database, open)| (QueueSystem::BullMq { database }, open.reader.connection.clone()));
            let mut published = self.published();
            published.version = (is_final && published.requested.len() == requested).then_some(version);
            (published.databases, published.error) = (connections.collect(), error);
        })
    }

    async fn traffic(&self) -> Traffic {
        let before = self.version();
        sleep(TRAFFIC_TIME).await;
        let after = self.version();
        match after.changes.wrapping_sub(before.changes) {
            _ if after == before => Traffic::None,
            0..=LIGHT_COMMITS => Traffic::Light,
            _ => Traffic::Heavy,
        }
    }

    fn retry_after(&self, readers: &mut Readers, pause: Duration) {
        if std::mem::replace(&mut readers.is_retry_scheduled, true) {
            return;
        }
        let server = self.clone();
        tokio::spawn(async move {
            sleep(pause).await;
            server.0.readers.lock().await.is_retry_scheduled = false;
            server.clone().update(Instant::now()).await;
            server.broker().notify_external_change();
        });
    }

    async fn read(&self, readers: &mut Readers) -> Result<(), ApiError> {
        self.start_redis().await?;
        let report =
            self.redis().call(Server::take_report).await.ok_or_else(|| internal("the Redis server has stopped."))?;
        if std::mem::replace(&mut readers.run_id, report.run_id) != report.run_id {
            readers.databases.clear();
        }
        self.published().unsupported = report.unsupported;
        let mut rows = 0;
        for DatabaseReport { number, may_have_queues, key_count, mut changed } in report.databases {
            let is_wanted = may_have_queues || key_count > 0 || self.published().requested.contains(&number);
            let open = match readers.databases.entry(number) {
                Entry::Occupied(open) => open.into_mut(),
                Entry::Vacant(place) if is_wanted => {
                    changed = None;
                    place.insert(Reader {
                        reader: self.connect(number).await?,
                        seq: 0,
                        key_count,
                        scan_paused_until: Instant::now(),
                    })
                }
                Entry::Vacant(_) => continue,
            };
            let after = open.seq;
            let (seq, changes) = read_core(self.broker(), move |core| new_adds(core, number, after)).await?;
            (open.seq, open.key_count) = (seq, key_count);
            open.reader.find_other_libraries(changed.as_deref(), key_count).await?;
            rows += open.reader.update(LocalChanges { names: changed, ..changes }).await?;
        }
        let mut retry = None;
        for open in readers.databases.values_mut().filter(|open| open.reader.is_scan_pending()) {
            rows += open.key_count.min(SMALL_DATABASE_KEYS);
            retry = retry.max(self.scan(open).await?);
        }
        readers.paused_until = (rows > CHEAP_ROWS).then(|| Instant::now() + PAUSE_PER_ROW * rows as u32);
        retry.into_iter().for_each(|pause| self.retry_after(readers, pause));
        Ok(())
    }

    /// Continues a scan of all keys. Returns the pause before the rest, if any remains.
    async fn scan(&self, open: &mut Reader) -> Result<Option<Duration>, ApiError> {
        let started = Instant::now();
        let mut quiet_version = None;
        // Measuring takes longer than reading a page, so light traffic is measured once for each call.
        let mut is_light = false;
        let mut is_awaited = open.key_count <= AWAITED_SCAN_KEYS;
        while open.reader.is_scan_pending() {
            if !is_light && open.key_count > SMALL_DATABASE_KEYS && quiet_version != Some(self.version()) {
                match self.traffic().await {
                    Traffic::None => {
                        quiet_version = Some(self.version());
                        open.reader.drop_outdated_scan();
                    }
                    Traffic::Light => {
                        is_awaited = false;
                        is_light = true;
                    }
                    Traffic::Heavy => {
                        let now = Instant::now();
                        if open.scan_paused_until <= now {
                            open.reader.scan_page().await?;
                            open.scan_paused_until = now + now.elapsed() * SCAN_PAUSE_FACTOR;
                        }
                        return Ok(Some(BUSY_RETRY));
                    }
                }
            }
            open.reader.scan_page().await?;
            if !is_awaited && started.elapsed() > REMOTE_POLL_TIME_MAX {
                return Ok(Some(QUIET_RETRY));
            }
        }
        Ok(None)
    }

    /// Starts the Redis server, unless it is running.
    ///
    /// # Errors
    /// Its data cannot be loaded, or the broker has stopped.
    pub async fn start_redis(&self) -> Result<(), ApiError> {
        let redis = self.redis().clone();
        if redis.status().is_running {
            return Ok(());
        }
        self.broker().run_blocking(move || redis.start()).await.map_err(internal)?.map_err(internal)
    }

    async fn connect(&self, database: u8) -> Result<LocalReader, ApiError> {
        let (address, password) = self.redis().internal_login().map_err(internal)?;
        let url = ServerUrl::parse(&format!("redis://{address}/{database}")).map_err(internal)?;
        let backend = onceover_connect::open_local(&url.or_password(Some(password.to_string()))).await?;
        Ok(LocalReader::new(self.broker().clone(), database, backend.in_local_database(database)))
    }
}

/// Returns the newest sequence number, and a database's adds after `after`.
fn new_adds(core: &CoreView<'_>, database: u8, after: u64) -> (u64, LocalChanges) {
    let log = core.add_log;
    let adds =
        log.after(after).filter_map(|entry| entry.scripted()).filter(|add| add.database == database).cloned().collect();
    (
        log.newest_seq(),
        LocalChanges { names: None, adds, logged_since: log.after(0).next().map_or(i64::MAX, |entry| entry.at().0) },
    )
}

fn internal(error: impl ToString) -> ApiError {
    ApiError::new(ApiErrorCode::Internal, error.to_string())
}
