//! Watches a server closely: `MONITOR` shows every command with its client as it is carried out.
//!
//! It can halve what a busy server does, so it ends as soon as nobody asks. Its connection is read at all times by a thread: Redis
//! keeps without limit what a slow reader has not taken.

use crate::budget::Room;
use crate::decide::Told;
use crate::link::{Again, Link, locked};
use crate::names::Names;
use crate::sent::{Event, Found, Reader, Sent};
use onceover_backend::{Decision, Error, ErrorKind, format_bytes};
use redis::{Connection, RedisResult, Value};
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// It ends when nobody has asked for so long.
const UNASKED_MAX: Duration = Duration::from_secs(5);
/// A server that tells more in a second is too busy to be watched.
const BYTES_PER_S_MAX: usize = 20_000_000;
/// Adds that are remembered until their events are read.
const ADDS_MAX: usize = 20_000;
/// Bytes of their names, keys and data.
const ADD_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Free memory that Redis needs. It buffers a copy of every command for us, and counts that against `maxmemory`.
const FREE_BYTES_MIN: u64 = 64 * 1024 * 1024;
/// How often it is looked whether the lines of a moment have come, and how long between.
const LOOKS_MAX: usize = 200;
const LOOK_EVERY: Duration = Duration::from_millis(2);

/// One server that is watched.
pub struct Monitor {
    /// Where it is asked for everything else.
    link: Link,
    shared: Arc<Mutex<Shared>>,
}

/// What the thread has read.
struct Shared {
    /// All adds up to this moment are here.
    until: i64,
    adds: HashMap<(Names, Event), VecDeque<Sent>>,
    count: usize,
    bytes: usize,
    asked: Instant,
    /// How it ended.
    end: Option<Result<(), Error>>,
}

impl Monitor {
    /// Begins to watch. Whether that is allowed shows with the first question.
    pub fn new(link: &Link) -> Monitor {
        let (count, asked) = (0, Instant::now());
        let shared = Arc::new(Mutex::new(Shared { until: 0, adds: HashMap::new(), count, bytes: 0, asked, end: None }));
        let (own, at, thread) = (Link::new(link.address.clone()), link.address.clone(), Arc::clone(&shared));
        tokio::spawn(async move {
            let (watched, database) = (Arc::clone(&thread), at.database());
            let ended = match check_room(&own).await {
                Ok(()) => own.with(Again::No, move |connection| watch(connection, database, &watched)).await,
                Err(failure) => Err(failure),
            };
            let busy =
                || Error::new(ErrorKind::Other, format!("Live capture stopped because {at} has too much traffic."));
            locked(&thread).end.get_or_insert(ended.and_then(|calm| if calm { Ok(()) } else { Err(busy()) }));
        });
        Monitor { link: link.clone(), shared }
    }

    /// Whether it watched this server, be it over or not.
    pub fn is_of(&self, link: &Link) -> bool {
        self.link.is_same(link)
    }

    /// Whether it does so still, or has something to say about why not.
    pub fn watches(&self, link: &Link) -> bool {
        self.is_of(link) && !matches!(locked(&self.shared).end, Some(Ok(())))
    }

    /// Adds to what the events of a queue tell how the programs sent it.
    pub async fn explain(&self, names: &Names, told: Vec<Told>) -> Result<Vec<Told>, Error> {
        if let Err(failure) = check_room(&self.link).await {
            locked(&self.shared).end = Some(Ok(()));
            return Err(failure);
        }
        let newest = told.last().map_or(0, |told| i64::try_from(told.id.0).unwrap_or(i64::MAX));
        for _ in 0..LOOKS_MAX {
            if locked(&self.shared).is_up_to(newest)? {
                break;
            }
            // The next line is this question.
            crate::now(&self.link).await?;
            tokio::time::sleep(LOOK_EVERY).await;
        }
        let mut shared = locked(&self.shared);
        Ok(told.into_iter().flat_map(|told| shared.explain(names, told)).collect())
    }
}

/// Checks that Redis has enough free memory for the output of `MONITOR`.
async fn check_room(link: &Link) -> Result<(), Error> {
    let needed = format_bytes(FREE_BYTES_MIN);
    let reason = match link.room().await? {
        Room::Free(free) if free < FREE_BYTES_MIN => {
            format!("Redis has only {}. Free some memory or raise maxmemory.", format_bytes(free))
        }
        Room::Unknown => "Redis does not report how much it has. Grant +info.".to_owned(),
        Room::Free(_) | Room::Unlimited => return Ok(()),
    };
    Err(Error::new(ErrorKind::TooLarge, format!("Live capture (MONITOR) needs {needed} of free memory, but {reason}")))
}

/// Reads until nobody asks any more. Says whether the server was calm enough.
fn watch(connection: &mut Connection, database: i64, shared: &Mutex<Shared>) -> RedisResult<bool> {
    redis::cmd("MONITOR").exec(connection)?;
    let (mut reader, mut began, mut bytes) = (Reader::new(database), Instant::now(), 0);
    loop {
        let line = match connection.recv_response() {
            Ok(Value::SimpleString(line)) => line,
            Ok(_) => continue,
            // Not even our own questions came.
            Err(error) if error.is_timeout() => return Ok(true),
            Err(error) => return Err(error),
        };
        if began.elapsed() >= Duration::from_secs(1) {
            (began, bytes) = (Instant::now(), 0);
        }
        bytes += line.len();
        if bytes > BYTES_PER_S_MAX {
            return Ok(false);
        }
        let Some((at, found)) = reader.take(&line) else { continue };
        let mut shared = locked(shared);
        if shared.end.is_some() || shared.asked.elapsed() > UNASKED_MAX {
            return Ok(true);
        }
        shared.until = at;
        if let Some(found) = found {
            shared.keep(found);
        }
    }
}

impl Shared {
    /// Whether all adds before the end of a moment are here.
    fn is_up_to(&mut self, moment: i64) -> Result<bool, Error> {
        self.asked = Instant::now();
        // A failure is told once. Then it is over, and somebody may try anew.
        match self.end.take() {
            None => Ok(self.until > moment),
            Some(ended) => {
                self.end = Some(Ok(()));
                ended.map(|()| true)
            }
        }
    }

    fn keep(&mut self, Found { names, event, sent }: Found) {
        if self.count >= ADDS_MAX || self.bytes >= ADD_BYTES_MAX {
            self.adds.clear();
            (self.count, self.bytes) = (0, 0);
        }
        self.count += 1;
        self.bytes += bytes_of(&sent);
        self.adds.entry((names, event)).or_default().push_back(sent);
    }

    fn take(&mut self, names: &Names, event: Event) -> Option<Sent> {
        let at = (names.clone(), event);
        let adds = self.adds.get_mut(&at)?;
        let sent = adds.pop_front();
        if adds.is_empty() {
            self.adds.remove(&at);
        }
        self.count -= usize::from(sent.is_some());
        self.bytes -= sent.as_ref().map_or(0, bytes_of);
        sent
    }

    /// An event that stands for several adds, of which it tells only how many, becomes one for each that was seen.
    fn explain(&mut self, names: &Names, told: Told) -> Vec<Told> {
        if told.sent.is_some() {
            return vec![told];
        }
        if told.decision != Decision::Unknown {
            return vec![Told { sent: self.take(names, told.event()), ..told }];
        }
        let seen: Vec<Sent> = (0..told.count).map_while(|_| self.take(names, Event::Silent)).collect();
        let rest = told.count - seen.len() as u64;
        let one = |sent: Sent| Told {
            decision: Decision::ExistingKey,
            count: 1,
            key: sent.key.clone(),
            sent: Some(sent),
            ..told.clone()
        };
        let mut all: Vec<Told> = seen.into_iter().map(one).collect();
        if rest > 0 {
            all.push(Told { count: rest, ..told });
        }
        all
    }
}

fn bytes_of(sent: &Sent) -> usize {
    let texts = [sent.name.as_deref(), sent.key.as_deref(), sent.data.as_ref().map(|data| data.known_text())];
    texts.into_iter().flatten().map(str::len).sum()
}
