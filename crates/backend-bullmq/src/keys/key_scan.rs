//! Lists deduplication keys: first those that recently deduplicated an add, then the rest from one full `SCAN`. Pages of job IDs
//! come in between.

use crate::keys::event_scan::EventScan;
use crate::keys::owners::{KeyRef, read};
use crate::layout::flavor::{self, marked_base};
use crate::layout::forbidden::ForbiddenQueues;
use crate::layout::scan::{Scanner, are_queues, key_count, sample_queues};
use crate::layout::unreadable::SkippedKeys;
use crate::layout::waiting::WaitingJobs;
use crate::queues::queue_list;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::events::{STREAMS_PER_BATCH, whole_streams};
use crate::transport::keyspace::{DEFAULT_PREFIX, Keyspace, escape_glob, parse_dedup_key};
use crate::transport::mistyped::is_queue_key;
use crate::transport::servers::Servers;
use onceover_backend::{Error, JobIdScope, Key, Omission, Page, Pages, async_trait};
use std::collections::{HashMap, HashSet, VecDeque};
use std::hash::{BuildHasher, RandomState};

/// Maximum number of `SCAN` calls between progress reports.
const SCANS_PER_PAGE: usize = 100;
/// Matches Redis keys that contain `:de:` or `:dn:` or end in `:meta` or `:id`, and a few others.
const KEYS_AND_QUEUES: &str = "*:[dmi][end]*";

/// Pages through the deduplication keys of all queues, or of one.
pub struct KeyScan {
    servers: Servers,
    /// The queue name as the user typed it, with or without a prefix.
    queue: Option<String>,
    /// Servers that remain to be scanned, or `None` before the first step.
    pending: Option<VecDeque<Connection>>,
    scanner: Option<Scanner>,
    /// Whether a queue exists, for each base checked so far.
    queues: HashMap<String, bool>,
    /// Hashes of the keys found so far. `SCAN` can return a key more than once.
    reported: HashSet<u64>,
    hasher: RandomState,
    waiting: WaitingJobs,
    found: Vec<KeyRef>,
    /// Keys whose queue does not exist. They are read last, when all queues are known.
    leftovers: Vec<KeyRef>,
    events: EventScan,
    /// Whether the next page is one of job IDs, if there are any.
    is_job_ids_turn: bool,
    skipped: SkippedKeys,
    forbidden: ForbiddenQueues,
    scanned: u64,
    total: Option<u64>,
}

impl KeyScan {
    pub fn new(servers: Servers, queue: Option<&str>, scope: JobIdScope) -> KeyScan {
        KeyScan {
            servers,
            queue: queue.map(str::to_owned),
            pending: None,
            scanner: None,
            queues: HashMap::new(),
            reported: HashSet::new(),
            hasher: RandomState::new(),
            waiting: WaitingJobs::default(),
            found: Vec::new(),
            leftovers: Vec::new(),
            events: EventScan::new(scope),
            is_job_ids_turn: false,
            skipped: SkippedKeys::default(),
            forbidden: ForbiddenQueues::default(),
            scanned: 0,
            total: None,
        }
    }

    async fn step(&mut self) -> Result<Option<Page<Key>>, Error> {
        if self.pending.is_none() {
            self.start().await?;
        }
        if self.scanner.is_none() {
            let Some(conn) = self.pending.as_mut().and_then(VecDeque::pop_front) else { return Ok(None) };
            let queues = self.initial_queues(&conn).await;
            self.scanner = Some(Scanner::new(conn, self.pattern()));
            self.add_queues(queues?).await?;
            return self.read_page().await;
        }
        if std::mem::take(&mut self.is_job_ids_turn)
            && let Some(scanner) = &self.scanner
            && let Some(rows) = self.events.next_job_ids(&scanner.conn, &mut self.waiting).await?
        {
            return Ok(Some(Page { rows, scanned: self.scanned + scanner.scanned, total: self.total }));
        }
        for _ in 0..SCANS_PER_PAGE {
            let Some(scanner) = &mut self.scanner else { break };
            match scanner.next().await? {
                Some(redis_keys) => self.collect_keys(redis_keys).await?,
                None if !self.leftovers.is_empty() => self.collect_leftovers(),
                None if self.found.is_empty() => {
                    if let Some(rows) = self.events.finish(&scanner.conn, &mut self.waiting).await? {
                        return Ok(Some(Page { rows, scanned: self.scanned + scanner.scanned, total: self.total }));
                    }
                    (self.scanner, self.scanned) = (None, self.scanned + scanner.scanned);
                    return Ok(Some(Page { rows: Vec::new(), scanned: self.scanned, total: self.total }));
                }
                None => break,
            }
            if self.found.len() >= BATCH_SIZE {
                break;
            }
        }
        self.read_page().await
    }

    /// Reads the keys found since the last page.
    async fn read_page(&mut self) -> Result<Option<Page<Key>>, Error> {
        let Some(scanner) = &self.scanner else { return Ok(None) };
        let rows = read(&scanner.conn, &mut self.waiting, &self.found).await?;
        let rows = self.events.complete(&scanner.conn, rows).await?;
        self.found.clear();
        self.is_job_ids_turn = true;
        Ok(Some(Page { rows, scanned: self.scanned + scanner.scanned, total: self.total }))
    }

    async fn start(&mut self) -> Result<(), Error> {
        if let Some(queue) = self.queue.as_mut().filter(|queue| queue.contains(':'))
            && let Some((_, keyspace)) = queue_list::find_exact(&self.servers, queue).await?
        {
            *queue = keyspace.base().to_owned();
        }
        let conns = match &self.queue {
            Some(queue) if queue.contains(':') => vec![self.servers.for_queue(&Keyspace::new(queue)).await?],
            _ => self.servers.all().await?,
        };
        let mut total = Some(0);
        for conn in &conns {
            total = total.zip(key_count(conn).await?).map(|(total, count)| total + count);
        }
        (self.total, self.pending) = (total, Some(conns.into()));
        Ok(())
    }

    fn pattern(&self) -> String {
        match &self.queue {
            // Other prefixes are included to detect a misconfigured `keyPrefix`.
            Some(queue) => format!("*:{}:[dmi][end]*", escape_glob(queue.rsplit(':').next().unwrap_or(queue))),
            None => KEYS_AND_QUEUES.to_owned(),
        }
    }

    /// Returns the bases of the queues that can be found without a full scan.
    async fn initial_queues(&self, conn: &Connection) -> Result<Vec<String>, Error> {
        let found = match &self.queue {
            Some(queue) => {
                let found = queue_list::find_exact(&self.servers, queue).await?;
                found.filter(|(server, _)| server.is_same(conn)).map(|(_, keyspace)| keyspace).into_iter().collect()
            }
            None => sample_queues(conn).await?,
        };
        Ok(found.iter().map(|keyspace| keyspace.base().to_owned()).collect())
    }

    /// Returns whether a base matches the queue filter.
    fn matches_filter(&self, base: &str) -> bool {
        match &self.queue {
            Some(queue) if queue.contains(':') => base == queue,
            Some(queue) => base.rsplit(':').next() == Some(queue),
            None => true,
        }
    }

    /// Registers new queues, and collects the keys that deduplicated their most recent adds.
    async fn add_queues(&mut self, queues: Vec<String>) -> Result<(), Error> {
        let Some(conn) = self.scanner.as_ref().map(|scanner| scanner.conn.clone()) else { return Ok(()) };
        let queues: Vec<Keyspace> = queues.iter().map(|base| flavor::keyspace(&conn, base)).collect();
        for batch in queues.chunks(STREAMS_PER_BATCH) {
            let pages = whole_streams(&conn, &batch.iter().collect::<Vec<_>>()).await?;
            for (keyspace, page) in batch.iter().zip(pages) {
                for key in self.events.add_queue(&conn, keyspace, page).await? {
                    self.add_key(keyspace, &key);
                }
                self.queues.insert(keyspace.base().to_owned(), true);
            }
        }
        Ok(())
    }

    /// Collects the new deduplication keys from one `SCAN` response.
    async fn collect_keys(&mut self, redis_keys: Vec<String>) -> Result<(), Error> {
        let Some(conn) = self.scanner.as_ref().map(|scanner| scanner.conn.clone()) else { return Ok(()) };
        let undecodable =
            self.scanner.as_mut().map(|scanner| std::mem::take(&mut scanner.undecodable)).unwrap_or_default();
        let lossy: Vec<String> = undecodable.iter().map(|key| String::from_utf8_lossy(key).into_owned()).collect();
        let unknown: HashSet<&str> = redis_keys
            .iter()
            .chain(&lossy)
            .flat_map(|redis_key| parse_dedup_key(redis_key).map(|(base, _)| base).chain(marked_base(redis_key)))
            .filter(|base| self.matches_filter(base) && !self.queues.contains_key(*base))
            .collect();
        let unknown: Vec<&str> = unknown.into_iter().collect();
        let exists = are_queues(&conn, &unknown, &mut self.forbidden).await?;
        let (queues, others): (Vec<_>, Vec<_>) = unknown.into_iter().zip(exists).partition(|(_, exists)| *exists);
        self.queues.extend(others.into_iter().map(|(base, _)| (base.to_owned(), false)));
        self.add_queues(queues.into_iter().map(|(base, _)| base.to_owned()).collect()).await?;
        for redis_key in &redis_keys {
            let is_queue = |(base, _): &(&str, &str)| self.queues.get(*base) == Some(&true);
            let Some((base, key)) = parse_dedup_key(redis_key).filter(is_queue).last() else {
                self.skipped.record_foreign(redis_key);
                self.forbidden.record(redis_key);
                self.leftovers.extend(self.as_leftover(redis_key));
                continue;
            };
            // The counter of a queue named `mail:de` looks like the deduplication key `id` of the queue `mail`.
            let (parent, name) = redis_key.rsplit_once(':').unwrap_or_default();
            if is_queue_key(name) && are_queues(&conn, &[parent], &mut self.forbidden).await? == [true] {
                continue;
            }
            self.add_key(&flavor::keyspace(&conn, base), key);
        }
        self.skipped.record_undecodable(&undecodable, |base| self.queues.get(base) == Some(&true));
        Ok(())
    }

    /// Recognizes a key that has outlived `obliterate()`. Under an unknown prefix, it could belong to any application.
    fn as_leftover(&self, redis_key: &str) -> Option<KeyRef> {
        let (base, key) = parse_dedup_key(redis_key).next()?;
        let keyspace = Keyspace::new(base);
        let is_named = self.queue.as_deref() == Some(base);
        let is_known = base.rsplit_once(':')?.0 == DEFAULT_PREFIX || (is_named && keyspace.has_library_prefix());
        (is_known && self.matches_filter(base) && !self.forbidden.contains(base) && !is_queue_key(key))
            .then(|| KeyRef { keyspace, key: key.to_owned() })
    }

    /// Collects a batch of leftovers, except for those that a misconfigured `keyPrefix` has separated from their queue.
    fn collect_leftovers(&mut self) {
        for KeyRef { keyspace, key } in self.leftovers.split_off(self.leftovers.len().saturating_sub(BATCH_SIZE)) {
            if !self.queues.iter().any(|(base, is_queue)| *is_queue && base.ends_with(keyspace.base())) {
                self.add_key(&keyspace, &key);
            }
        }
    }

    /// Restarts the scan after an error, because cursors are invalid after a failover or restart. Keys that were
    /// already returned are not repeated.
    fn restart(&mut self) {
        for key_ref in std::mem::take(&mut self.found) {
            self.reported.remove(&self.hasher.hash_one((&key_ref.keyspace, key_ref.key.as_str())));
        }
        self.queues.clear();
        self.leftovers.clear();
        self.events.restart();
        self.skipped.restart();
        self.forbidden = ForbiddenQueues::default();
        (self.pending, self.scanner, self.scanned) = (None, None, 0);
    }

    fn add_key(&mut self, keyspace: &Keyspace, key: &str) {
        if self.reported.insert(self.hasher.hash_one((keyspace, key))) {
            self.found.push(KeyRef { keyspace: keyspace.clone(), key: key.to_owned() });
        }
    }
}

#[async_trait]
impl Pages<Key> for KeyScan {
    async fn next(&mut self) -> Result<Option<Page<Key>>, Error> {
        let page = self.step().await;
        if page.is_err() {
            self.restart();
        }
        page
    }

    fn omissions(&self) -> Vec<Omission> {
        self.events.omissions().chain(self.skipped.omissions(&self.queues)).chain(self.forbidden.omission()).collect()
    }
}
