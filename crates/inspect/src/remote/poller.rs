//! Reads a place part by part: what is new, then older adds and all keys by turns. Goes on where it was after a failure.

use crate::query::limits::{REMOTE_BATCH_SIZE, REMOTE_POLL_TIME_MAX};
use crate::remote::connection::Connection;
use onceover_backend::{
    Add, AddsMode, Backend, Capability, Error, ErrorKind, Key, Page, Pages, Queue, QueueName, Verdict,
};
use std::time::{Duration, Instant};

/// All keys are looked at again so long after a pass has ended: it asks something of a server with millions of names.
const PASS_EVERY: Duration = Duration::from_secs(600);
/// Stuck keys are read again so often: the window speaks of them until they are mended.
const STUCK_EVERY: Duration = Duration::from_secs(5);
/// Numbers of some queues are read so often.
const COUNT_EVERY: Duration = Duration::from_secs(1);
/// So many parts of queues and of older adds are read before all keys: the first ones have the large queues.
const OTHERS_FIRST: u32 = 4;
/// Queues whose numbers are read in one look.
const QUEUES_AT_ONCE: usize = 10;
/// When to look again, in ms: while there is more to read, when all is read, and when only a person can help.
const AGAIN_MS: u32 = 20;
const CALM_MS: u32 = 1_000;
const HELPLESS_MS: u32 = 5_000;

type Open<T> = Option<Box<dyn Pages<T>>>;

/// What is being read, and when it is due again.
#[derive(Default)]
pub struct Poller {
    began: bool,
    new: Open<Add>,
    old: Open<Add>,
    closely: Open<Add>,
    keys: Open<Key>,
    queues: Open<Queue>,
    /// Parts of `queues` and `old` that were read.
    others: u32,
    pass_ended: Option<Instant>,
    stuck_read: Option<Instant>,
    counted: Option<Instant>,
    /// The queue that was read last.
    queue_read: Option<QueueName>,
}

impl Poller {
    /// Reads for a moment. Answers when to go on, in ms.
    pub async fn go_on(&mut self, at: &Connection) -> u32 {
        match self.read(at).await {
            Ok(()) if self.is_busy() => AGAIN_MS,
            Ok(()) => CALM_MS,
            Err(failure) => {
                let helpless = failure.kind != ErrorKind::Unreachable;
                if is_away(&failure) {
                    // It may come back with other data.
                    self.renew_pass();
                }
                at.cache().failed(failure);
                if helpless { HELPLESS_MS } else { CALM_MS }
            }
        }
    }

    /// Has all keys looked at again, without waiting until that is due.
    pub fn renew_pass(&mut self) {
        self.pass_ended = None;
    }

    fn is_busy(&self) -> bool {
        self.old.is_some() || self.keys.is_some() || self.queues.is_some()
    }

    async fn read(&mut self, at: &Connection) -> Result<(), Error> {
        let began = Instant::now();
        let now = at.backend.now().await?;
        at.cache().heard(now);
        self.begin(at);
        if let Some(part) = part(&mut self.new).await? {
            at.cache().take_adds(part.rows, false);
        }
        self.watch_closely(at).await?;
        self.see_to_stuck(at).await?;
        self.count(at).await?;
        while self.is_busy() && began.elapsed() < REMOTE_POLL_TIME_MAX {
            self.read_keys(at).await?;
            if self.keys.is_none() || self.others < OTHERS_FIRST {
                self.read_others(at).await?;
            }
        }
        Ok(())
    }

    async fn read_others(&mut self, at: &Connection) -> Result<(), Error> {
        self.others = self.others.saturating_add(1);
        if let Some(part) = part(&mut self.queues).await? {
            at.cache().take_queues(part.rows);
        }
        if let Some(part) = part(&mut self.old).await? {
            let mut known = at.cache();
            known.take_adds(part.rows, true);
            if known.log.is_full() {
                self.old = None;
            }
        }
        Ok(())
    }

    /// Opens what is due.
    fn begin(&mut self, at: &Connection) {
        if !self.began {
            self.began = true;
            let tells = |feature| at.backend.capabilities().supports(feature);
            self.new = tells(Capability::LiveAdds).then(|| at.backend.adds(None, AddsMode::Live));
            self.old = tells(Capability::PastAdds).then(|| at.backend.adds(None, AddsMode::Past));
            self.queues = Some(at.backend.queues());
        }
        if self.keys.is_none() && self.pass_ended.is_none_or(|ended| ended.elapsed() >= PASS_EVERY) {
            at.cache().begin_pass();
            self.keys = Some(at.backend.keys(None));
            self.pass_ended = None;
        }
    }

    /// Reads once more what came, with all that programs sent. What is open costs the place, even if nobody reads it.
    async fn watch_closely(&mut self, at: &Connection) -> Result<(), Error> {
        if at.cache().closely_left().is_none() {
            self.closely = None;
            return Ok(());
        }
        let adds = self.closely.get_or_insert_with(|| at.backend.adds(None, AddsMode::Capture));
        match adds.next().await {
            Ok(part) => at.cache().take_adds(part.map(|part| part.rows).unwrap_or_default(), false),
            Err(failure) if is_away(&failure) => return Err(failure),
            Err(failure) => {
                let mut known = at.cache();
                (known.closely_until, known.closely_trouble) = (None, Some(failure.message));
                known.revision += 1;
            }
        }
        Ok(())
    }

    async fn read_keys(&mut self, at: &Connection) -> Result<(), Error> {
        let Some(keys) = &mut self.keys else { return Ok(()) };
        let note = match keys.next().await {
            Ok(Some(part)) => {
                at.cache().take_keys(part);
                return Ok(());
            }
            Ok(None) => {
                let is_empty = at.cache().keys.is_empty();
                if is_empty { Some(at.backend.explain_empty(None).await?) } else { None }
            }
            // Nothing that comes back by itself, such as a right that is missing.
            Err(failure) if !is_away(&failure) => Some(failure.message),
            Err(failure) => return Err(failure),
        };
        at.cache().end_pass(note);
        (self.keys, self.pass_ended) = (None, Some(Instant::now()));
        Ok(())
    }

    async fn see_to_stuck(&mut self, at: &Connection) -> Result<(), Error> {
        if self.stuck_read.is_some_and(|read| read.elapsed() < STUCK_EVERY) {
            return Ok(());
        }
        self.stuck_read = Some(Instant::now());
        let stuck: Vec<Key> = {
            let known = at.cache();
            // Those first that were not read for the longest time.
            let mut stuck: Vec<_> = known.keys.values().filter(|held| held.key.verdict() == Verdict::Stuck).collect();
            stuck.sort_unstable_by_key(|held| held.read_at);
            stuck.into_iter().take(REMOTE_BATCH_SIZE).map(|held| held.key.clone()).collect()
        };
        at.renew(stuck).await?;
        at.cache().look_for_alarms();
        Ok(())
    }

    /// Reads the numbers of some queues, in turn.
    async fn count(&mut self, at: &Connection) -> Result<(), Error> {
        if self.counted.is_some_and(|counted| counted.elapsed() < COUNT_EVERY) {
            return Ok(());
        }
        self.counted = Some(Instant::now());
        let due: Vec<QueueName> = {
            let known = at.cache();
            let behind = known.queues.keys().filter(|queue| self.queue_read.as_ref().is_none_or(|last| *queue > last));
            behind.take(QUEUES_AT_ONCE).cloned().collect()
        };
        for queue in &due {
            match at.backend.queue(&queue.to_string()).await {
                Ok(row) => at.cache().take_queues(vec![row]),
                Err(failure) if failure.kind == ErrorKind::InvalidInput => at.cache().lose_queue(queue),
                Err(failure) if is_away(&failure) => return Err(failure),
                Err(_) => {}
            }
        }
        // Behind the last one it begins anew.
        self.queue_read = due.into_iter().last();
        Ok(())
    }
}

/// Whether nothing else will be answered either.
pub fn is_away(failure: &Error) -> bool {
    matches!(failure.kind, ErrorKind::Unreachable | ErrorKind::Unauthenticated)
}

/// The next part of what is open, which is closed at its end or when it is refused.
async fn part<T>(open: &mut Open<T>) -> Result<Option<Page<T>>, Error> {
    let Some(parts) = open else { return Ok(None) };
    match parts.next().await {
        Ok(Some(part)) => Ok(Some(part)),
        Err(failure) if is_away(&failure) => Err(failure),
        Ok(None) | Err(_) => {
            *open = None;
            Ok(None)
        }
    }
}
