//! Reads the job counts, settings and limits of queues.

use crate::layout::flavor;
use crate::queues::bull_queues;
use crate::queues::workers::Workers;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::probe;
use crate::transport::value::{list, number, text, time_ms};
use onceover_backend::{Error, JobState, Limits, Queue, RateLimit, RateWindow};
use redis::{Pipeline, Value};
use std::collections::BTreeMap;

/// The command and key that count the jobs in each state. A paused queue can keep its waiting jobs in `paused`.
const COUNTS: [(&str, &str, JobState); 8] = [
    ("LLEN", "active", JobState::Active),
    ("ZCARD", "prioritized", JobState::Prioritized),
    ("LLEN", "wait", JobState::Waiting),
    ("LLEN", "paused", JobState::Waiting),
    ("ZCARD", "delayed", JobState::Delayed),
    ("ZCARD", "waiting-children", JobState::WaitingChildren),
    ("ZCARD", "failed", JobState::Failed),
    ("ZCARD", "completed", JobState::Completed),
];
const PAUSED_LIST: usize = 3;
/// How long the timing of a queue is reused while its counts stay the same.
const TIMING_MAX_AGE_MS: i64 = 60_000;
/// The fields of the `meta` hash that are read.
const SETTINGS: [&str; 7] = ["paused", "version", "library", "concurrency", "max", "duration", "opts.maxLenEvents"];
/// `queue.rateLimit()` sets the limiter's count to this.
const MANUALLY_LIMITED: u64 = (1 << 53) - 1;

/// A queue, and the raw values from which it was built.
pub struct Reading {
    pub queue: Queue,
    /// The server's time before the read.
    pub at: i64,
    /// The server's time when the queue's timing was read.
    timed_at: i64,
    settings: Value,
    sizes: [u64; COUNTS.len()],
    /// Whether the `limiter` key exists; `None` if it was not read because no job is waiting.
    has_limiter: Option<bool>,
}

impl Reading {
    fn new(keyspace: &Keyspace, responses: &[Value], at: i64) -> Reading {
        let settings = responses[0].clone();
        let sizes = std::array::from_fn(|index| number(&responses[1 + index]).unwrap_or(0).unsigned_abs());
        let mut counts = BTreeMap::new();
        for ((_, _, state), size) in COUNTS.iter().zip(sizes) {
            *counts.entry(*state).or_insert(0) += size;
        }
        let amount = |name| setting(&settings, name).and_then(|value| parse_amount(&value));
        let rate = amount("max").zip(amount("duration")).map(|(max, duration_ms)| RateLimit { max, duration_ms });
        let version = setting(&settings, "version").or_else(|| setting(&settings, "library"));
        let is_paused = setting(&settings, "paused").is_some();
        let queue = Queue {
            name: keyspace.queue(),
            counts,
            is_paused: Some(is_paused),
            stranded: if is_paused { 0 } else { sizes[PAUSED_LIST] },
            chained_schedules: responses.last().and_then(number).map_or(0, i64::unsigned_abs),

            written_by: version.map(|version| version.replacen("bullmq:", "BullMQ ", 1)),
            limits: Limits { concurrency: amount("concurrency"), rate, window: None },
            ..Queue::default()
        };
        Reading { queue, at, timed_at: at, settings, sizes, has_limiter: None }
    }

    /// Takes the timing of an earlier reading, if that is recent and has the same counts. Returns whether it did.
    pub fn reuse_timing(&mut self, before: &Reading) -> bool {
        let is_current = self.sizes == before.sizes && (0..TIMING_MAX_AGE_MS).contains(&(self.at - before.timed_at));
        if is_current {
            (self.queue.timing, self.timed_at) = (before.queue.timing.clone(), before.timed_at);
        }
        is_current
    }

    /// Returns the number of entries in one of the queue's lists or sorted sets.
    pub fn size_of(&self, name: &str) -> u64 {
        COUNTS.iter().position(|(_, known, _)| *known == name).map_or(0, |index| self.sizes[index])
    }

    /// Returns whether the queue has neither settings nor jobs, so that it may no longer exist.
    pub fn is_blank(&self) -> bool {
        !self.has_settings() && self.sizes.iter().all(|size| *size == 0)
    }

    /// Returns whether the queue's stream keeps at least its newest event.
    pub fn keeps_events(&self) -> bool {
        setting(&self.settings, "opts.maxLenEvents").is_none_or(|max| max != "0")
    }

    /// Returns the names of the queue's Redis keys that were found to exist, or those that were found not to.
    pub fn key_names(&self, exist: bool) -> impl Iterator<Item = &'static str> {
        let collections = COUNTS.iter().zip(self.sizes).map(|((_, name, _), size)| (*name, Some(size > 0)));
        let others = [("meta", self.has_settings().then_some(true)), ("limiter", self.has_limiter)];
        collections.chain(others).filter(move |(_, exists)| *exists == Some(exist)).map(|(name, _)| name)
    }

    /// Returns whether the settings and the sizes of the collections that were not empty are still the same.
    pub async fn is_current(&self, conn: &Connection, keyspace: &Keyspace) -> Result<bool, Error> {
        let (mut commands, mut expected) = (Pipeline::new(), vec![self.settings.clone()]);
        commands.cmd("HMGET").arg(keyspace.key("meta")).arg(&SETTINGS);
        for ((command, name, _), size) in COUNTS.iter().zip(self.sizes).filter(|(_, size)| *size > 0) {
            commands.cmd(command).arg(keyspace.key(name));
            expected.push(Value::Int(size as i64));
        }
        Ok(conn.try_query(&commands).await? == expected)
    }

    fn has_settings(&self) -> bool {
        list(&self.settings).iter().any(|value| *value != Value::Nil)
    }

    fn may_have_markers(&self) -> bool {
        setting(&self.settings, "version").is_none_or(|version| version.starts_with("bullmq:4."))
    }

    fn has_waiting_jobs(&self) -> bool {
        self.key_names(true).any(|name| ["wait", "paused", "prioritized"].contains(&name))
    }
}

/// Reads queues of one server.
pub async fn read(conn: &Connection, queues: &[Keyspace], workers: &Workers) -> Result<Vec<Reading>, Error> {
    let mut readings = Vec::with_capacity(queues.len());
    for batch in queues.chunks(BATCH_SIZE) {
        let mut commands = Pipeline::new();
        commands.cmd("TIME");
        for keyspace in batch {
            commands.cmd("HMGET").arg(keyspace.key("meta")).arg(&SETTINGS);
            for (command, name, _) in COUNTS {
                commands.cmd(command).arg(keyspace.key(name));
            }
            commands.cmd("ZCARD").arg(keyspace.key("repeat"));
        }
        let responses = conn.query(&commands).await?;
        let Some((time, responses)) = responses.split_first() else { continue };
        let reading = |(keyspace, responses)| Reading::new(keyspace, responses, time_ms(time));
        let mut found: Vec<Reading> = batch.iter().zip(responses.chunks(COUNTS.len() + 2)).map(reading).collect();
        confirm_stranded(conn, batch, &mut found).await?;
        subtract_markers(conn, batch, &mut found).await?;
        read_limiters(conn, batch, &mut found).await?;
        readings.append(&mut found);
    }
    let mut queues: Vec<Queue> = readings.iter().map(|reading| reading.queue.clone()).collect();
    bull_queues::complete_queues(conn, &mut queues).await?;
    for (reading, queue) in readings.iter_mut().zip(queues) {
        reading.queue = Queue { workers: workers.of(&queue), worker_connections: workers.connections(&queue), ..queue };
    }
    Ok(readings)
}

/// Reads the flag and the list again, because a pause or resume between two commands looks the same.
async fn confirm_stranded(conn: &Connection, queues: &[Keyspace], readings: &mut [Reading]) -> Result<(), Error> {
    for (keyspace, reading) in queues.iter().zip(readings).filter(|(_, reading)| reading.queue.stranded > 0) {
        let mut commands = Pipeline::new();
        commands.cmd("HMGET").arg(keyspace.key("meta")).arg("paused").cmd("LLEN").arg(keyspace.key("paused"));
        let [flag, size] = &conn.query(&commands).await?[..] else { continue };
        let is_paused = list(flag).iter().any(|flag| *flag != Value::Nil);
        reading.queue.stranded = number(size).filter(|_| !is_paused).map_or(0, i64::unsigned_abs);
    }
    Ok(())
}

/// Subtracts markers from the number of waiting jobs.
async fn subtract_markers(conn: &Connection, queues: &[Keyspace], readings: &mut [Reading]) -> Result<(), Error> {
    let (mut commands, mut owners) = (Pipeline::new(), Vec::new());
    for (index, reading) in readings.iter().enumerate().filter(|(_, reading)| reading.may_have_markers()) {
        for name in reading.key_names(true).filter(|name| ["wait", "paused"].contains(name)) {
            commands.cmd("LRANGE").arg(queues[index].key(name)).arg(-1).arg(-1);
            owners.push(index);
        }
    }
    if owners.is_empty() {
        return Ok(());
    }
    for (index, next_job) in owners.into_iter().zip(conn.query(&commands).await?) {
        if list(&next_job).iter().filter_map(text).any(|id| is_marker(&id))
            && flavor::of(conn, &queues[index]).await? == Flavor::BullMq
        {
            readings[index].queue.counts.entry(JobState::Waiting).and_modify(|count| *count = count.saturating_sub(1));
        }
    }
    Ok(())
}

/// Reads the rate limiters of the queues with waiting jobs.
async fn read_limiters(conn: &Connection, queues: &[Keyspace], readings: &mut [Reading]) -> Result<(), Error> {
    let mut waiting: Vec<_> = queues.iter().zip(readings).filter(|(_, reading)| reading.has_waiting_jobs()).collect();
    let keys: Vec<String> = waiting.iter().map(|(keyspace, _)| keyspace.key("limiter")).collect();
    if probe::count_existing(conn, &keys).await? == Some(0) {
        waiting.iter_mut().for_each(|(_, reading)| reading.has_limiter = Some(false));
        return Ok(());
    }
    let mut commands = Pipeline::new();
    for key in &keys {
        commands.cmd("GET").arg(key).cmd("PTTL").arg(key);
    }
    for ((_, reading), responses) in waiting.into_iter().zip(conn.query(&commands).await?.chunks(2)) {
        let started = text(&responses[0]).and_then(|count| parse_amount(&count));
        let ttl = number(&responses[1]).filter(|ttl| *ttl > 0);
        reading.has_limiter = Some(started.is_some());
        let limits = &mut reading.queue.limits;
        limits.window = started.zip(ttl).and_then(|(started, ttl)| {
            // Without a global limit, only the workers know the maximum.
            let is_exhausted = started >= limits.rate.map_or(MANUALLY_LIMITED, |rate| rate.max);
            (is_exhausted || limits.rate.is_none()).then_some(RateWindow { ends_at: reading.at + ttl, is_exhausted })
        });
    }
    Ok(())
}

/// Returns whether an entry of a waiting list is not a job but a marker, with which BullMQ 4 wakes its workers.
pub fn is_marker(id: &str) -> bool {
    id.starts_with("0:")
}

fn setting(settings: &Value, name: &str) -> Option<String> {
    text(list(settings).get(SETTINGS.iter().position(|setting| *setting == name)?)?)
}

fn parse_amount(text: &str) -> Option<u64> {
    text.parse::<f64>().ok().map(|amount| amount.ceil() as u64)
}
