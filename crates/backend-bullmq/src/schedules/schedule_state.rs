//! Decides whether a schedule is running, finished or stopped. Each of its jobs adds the next one when a worker takes it, so a schedule
//! runs only while the job for its next time is queued. Its entry in `repeat` remains either way.

use crate::keys::owners;
use crate::layout::fields::{self, Record, Selection};
use crate::layout::recent_events::{self, RecentEvents};
use crate::layout::waiting::WaitingJobs;
use crate::queues::runs;
use crate::schedules::schedule_successor::Successors;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{number, scored, text};
use onceover_backend::{Error, JobState, Key, Owner, Schedule, ScheduleState, StopCause};
use redis::{Pipeline, cmd};
use std::collections::BTreeSet;
use std::time::Duration;

/// Time between the two reads that confirm that a schedule is not running. Repeatable jobs advance their schedule just before they
/// add the job, so one read is not enough.
const CONFIRMATION_PAUSE: Duration = Duration::from_millis(100);
/// Colons in a schedule's ID that are tried as the end of its job name.
const COLONS_MAX: usize = 8;
/// The finished jobs in each state that are searched for the IDs of a stopped schedule.
const FINISHED_SAMPLES: usize = 500;
/// A delayed job's score is its time multiplied by this, plus a counter.
const DELAYED_SCALE: i64 = 4096;

/// A schedule, and what is known about its jobs.
pub struct Chain {
    pub schedule: Schedule,
    /// The IDs that its next job can have.
    ids: Vec<String>,
    /// Whether the job certainly has one of them. BullMQ can also derive the ID from the payload, or with another hash function.
    knows_id: bool,
    /// Whether the run limit has been reached; `None` if only the job's options have the limit.
    is_at_limit: Option<bool>,
    /// Whether the hash has job options, which only job schedulers store.
    has_template: bool,
    ends_at: Option<i64>,
}

impl Chain {
    /// `record` is the schedule's hash, which Bull and older versions of BullMQ do not have.
    pub fn new(schedule: Schedule, record: &Record, is_bull: bool) -> Chain {
        let (id, next_at) = (&schedule.id, schedule.next_at.unwrap_or_default());
        let amount = |name| record.text(name).and_then(|value| value.parse::<f64>().ok()).map(|value| value as i64);
        // Only job schedulers count their iterations.
        let is_plain = !record.is_empty() && (amount("ic").is_some() || id.matches(':').count() < 2);
        let names = if is_plain { vec![id.clone()] } else { hashed_names(id) };
        // Without a hash, the end date comes before the interval, or before the time zone and the pattern.
        let end_in_id = id.rsplit(':').nth(if is_bull && schedule.pattern.is_none() { 1 } else { 2 });
        Chain {
            ids: names.iter().map(|name| format!("repeat:{name}:{next_at}")).collect(),
            knows_id: is_plain || (is_bull && id.matches(':').count() <= COLONS_MAX),
            has_template: record.get("opts").is_some(),
            // Workers also count the runs of a repeatable job, but its hash has no limit.
            is_at_limit: amount("ic")
                .filter(|_| !is_digest(id))
                .map(|count| amount("limit").is_some_and(|limit| count >= limit)),
            ends_at: amount("endDate").or_else(|| end_in_id.filter(|_| record.is_empty())?.parse().ok()),
            schedule,
        }
    }

    /// Returns whether no run follows the one at `next_at` because of the end date. `None` if that depends on the cron pattern.
    fn is_at_end(&self, now: i64) -> Option<bool> {
        let Some(ends_at) = self.ends_at else { return Some(false) };
        let following =
            self.schedule.next_at.zip(self.schedule.every_ms).map(|(at, every)| at.saturating_add_unsigned(every));
        if ends_at < now { Some(true) } else { following.map(|following| following > ends_at) }
    }

    /// Returns the state of a schedule whose next job does not exist. `has_run` is `None` if the events do not show whether it ran.
    fn without_job(&self, has_run: Option<bool>, now: i64) -> ScheduleState {
        let next_at = self.schedule.next_at;
        if next_at > Some(now) && self.ends_at.is_none_or(|end| Some(end) >= next_at) {
            return ScheduleState::Stopped(StopCause::Missing);
        }
        match (self.is_at_limit, self.is_at_end(now), has_run) {
            (Some(true), _, _) | (_, Some(true), _) => ScheduleState::Finished,
            // A repeatable job with a custom key looks like a scheduler without a template.
            (Some(false), Some(false), _) if self.has_template || has_run != Some(true) => {
                ScheduleState::Stopped(StopCause::Missing)
            }
            (Some(false), Some(false), _) => ScheduleState::Unknown,
            (_, _, Some(true)) => ScheduleState::Finished,
            (_, _, Some(false)) => ScheduleState::Stopped(StopCause::Missing),
            (_, _, None) => ScheduleState::Unknown,
        }
    }

    /// Returns whether the events show that the next job was started, or `None` if they start too late.
    fn has_run(&self, events: &RecentEvents) -> Option<bool> {
        if events.entries.iter().any(|entry| self.is_run(entry)) {
            return Some(true);
        }
        (self.knows_id && events.covers(self.schedule.next_at?)).then_some(false)
    }

    fn is_run(&self, entry: &Entry) -> bool {
        matches!(&entry.kind, EventKind::Active { job } | EventKind::Finished { job, .. } if self.ids.contains(job))
    }

    /// Returns the state of a schedule whose next job exists but is not queued.
    fn with_job(&self, job: &Owner, options: &serde_json::Value, now: i64) -> ScheduleState {
        let repeat = &options["repeat"];
        let is_last = repeat["limit"].as_f64().is_some_and(|limit| repeat["count"].as_f64() >= Some(limit));
        match job.state {
            JobState::InNoList if self.ends_at.is_none_or(|end| end >= now) => {
                ScheduleState::Stopped(StopCause::Unlisted(job.id.clone()))
            }
            // A job that ran and added no other is what a cron pattern leaves before its end date.
            _ if is_last || self.is_at_limit == Some(true) || self.is_at_end(now) != Some(false) => {
                ScheduleState::Finished
            }
            _ => ScheduleState::Stopped(StopCause::NotContinued(job.id.clone())),
        }
    }
}

/// Returns whether an ID is the MD5 digest that BullMQ gives a repeatable job.
pub fn is_digest(id: &str) -> bool {
    id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns the hashes that Bull or BullMQ can have derived from an ID that starts with `NAME:JOB_ID:`. Both parts can contain colons.
pub fn hashed_names(id: &str) -> Vec<String> {
    let namespace = format!("{:x}", md5::compute(id));
    let hash = |start: &str| format!("{:x}", md5::compute([start, &namespace].concat()));
    let mut names = Vec::new();
    // The end date and the interval follow, with or without a time zone in between.
    for start in [3, 4].into_iter().filter_map(|parts| id.rsplitn(parts, ':').nth(parts - 1)) {
        for (colon, _) in start.match_indices(':').take(COLONS_MAX) {
            let joined = [&start[..colon], &start[colon + 1..]].concat();
            names.extend([hash(&format!("{joined}:")), hash(&joined)]);
        }
    }
    names
}

/// Sets the state of each schedule.
pub async fn judge(
    conn: &Connection,
    keyspace: &Keyspace,
    waiting: &mut WaitingJobs,
    chains: &mut [Chain],
) -> Result<(), Error> {
    let (mut suspects, mut jobs): (Vec<&mut Chain>, Vec<Key>) = (chains.iter_mut().collect(), Vec::new());
    let mut existing = Vec::new();
    for pause in [Duration::ZERO, CONFIRMATION_PAUSE] {
        tokio::time::sleep(pause).await;
        existing = existing_ids(conn, keyspace, &suspects).await?;
        jobs = owners::read_job_ids(conn, waiting, keyspace, &existing).await?;
        for chain in &mut suspects {
            let queued = next_job(chain, &jobs).filter(|job| job.state.is_unfinished());
            chain.schedule.next_job = queued.map(|job| job.id.clone());
        }
        suspects.retain(|chain| chain.schedule.next_job.is_none());
        if suspects.is_empty() {
            return Ok(());
        }
    }
    let now = crate::now(conn).await?;
    let mut successors = Successors::new(keyspace);
    for chain in suspects {
        let job = next_job(chain, &jobs);
        if may_be_running(conn, keyspace, chain, job.is_some(), now).await? {
            continue;
        }
        let next_at = chain.schedule.next_at.unwrap_or_default();
        let events = recent_events::read(conn, keyspace, |entry| chain.is_run(entry) || entry.at() < next_at).await?;
        let state = match job {
            Some(job) => {
                let selection = Selection { values: &["opts"], ..Selection::default() };
                let record = fields::read(conn, &[keyspace.key(&job.id)], selection).await?.pop().unwrap_or_default();
                chain.with_job(job, &record.text("opts").and_then(|json| json.parse().ok()).unwrap_or_default(), now)
            }
            // A worker has run the empty remains of a deleted job, which add no other.
            None if chain.ids.iter().any(|id| existing.contains(id)) => chain.without_job(Some(false), now),
            None => {
                let has_run = chain.has_run(&events);
                let is_unclear = has_run == Some(true) && may_be_trimmed(conn, keyspace, next_at).await?;
                chain.without_job(has_run.filter(|_| !is_unclear), now)
            }
        };
        let may_have_successor =
            state.is_troubled() && !matches!(state, ScheduleState::Stopped(StopCause::Unlisted(_)));
        let successor = if may_have_successor {
            successors.find(conn, waiting, &chain.schedule, &events, now).await?
        } else {
            None
        };
        chain.schedule.state = successor.unwrap_or(state);
        if let ScheduleState::Stopped(StopCause::Missing | StopCause::NotContinued(_)) = chain.schedule.state {
            let taken = taken_ids(conn, keyspace, chain, now).await?;
            if !taken.is_empty() {
                chain.schedule.state = ScheduleState::Stopped(StopCause::Taken(taken));
            }
        }
    }
    Ok(())
}

/// Returns the recently finished jobs whose time has not come. Adding the schedule again would reach their IDs, and stop there.
async fn taken_ids(conn: &Connection, keyspace: &Keyspace, chain: &Chain, now: i64) -> Result<Vec<String>, Error> {
    let mut ids = BTreeSet::new();
    for set in ["completed", "failed"] {
        ids.extend(
            runs::newest(conn, &keyspace.key(set), FINISHED_SAMPLES, i64::MIN).await?.into_iter().map(|(_, id)| id),
        );
    }
    let is_own = |start: &str| chain.ids.iter().any(|own| own.rsplit_once(':').is_some_and(|(own, _)| own == start));
    ids.retain(|id| {
        id.rsplit_once(':').is_some_and(|(start, at)| is_own(start) && at.parse::<i64>().is_ok_and(|at| at > now))
    });
    Ok(ids.into_iter().collect())
}

/// Returns whether the retention options of later jobs can have removed a job that ran at this time. Otherwise its own options did, so
/// it was not the empty remains of a deleted job.
async fn may_be_trimmed(conn: &Connection, keyspace: &Keyspace, ran_at: i64) -> Result<bool, Error> {
    let oldest =
        conn.try_query_one(cmd("ZRANGE").arg(keyspace.key("completed")).arg(0).arg(0).arg("WITHSCORES")).await?;
    Ok(scored(&oldest).first().is_some_and(|(finished_at, _)| *finished_at >= ran_at))
}

fn next_job<'a>(chain: &Chain, jobs: &'a [Key]) -> Option<&'a Owner> {
    let found = jobs.iter().filter(|job| chain.ids.contains(&job.key)).filter_map(|job| job.owner.as_ref());
    found.max_by_key(|job| job.state.is_unfinished())
}

/// Narrows the possible IDs down with one cheap command each.
async fn existing_ids(conn: &Connection, keyspace: &Keyspace, chains: &[&mut Chain]) -> Result<Vec<String>, Error> {
    let (ids, mut commands) = (chains.iter().flat_map(|chain| &chain.ids), Pipeline::new());
    ids.clone().for_each(|id| _ = commands.cmd("EXISTS").arg(keyspace.key(id)));
    let responses = if commands.is_empty() { Vec::new() } else { conn.query(&commands).await? };
    Ok(ids.zip(responses).filter(|(_, exists)| number(exists) == Some(1)).map(|(id, _)| id.clone()).collect())
}

/// Returns whether the schedule has advanced since it was read, or a queued job with an unknown ID can be its next one.
async fn may_be_running(
    conn: &Connection,
    keyspace: &Keyspace,
    chain: &Chain,
    has_job: bool,
    now: i64,
) -> Result<bool, Error> {
    let (next_at, mut commands) = (chain.schedule.next_at.unwrap_or_default(), Pipeline::new());
    if !chain.knows_id && !has_job {
        let first = next_at.saturating_mul(DELAYED_SCALE);
        commands.cmd("ZCOUNT").arg(keyspace.key("delayed")).arg(first).arg(first.saturating_add(DELAYED_SCALE - 1));
        let ready = [("ZCARD", "prioritized"), ("LLEN", "wait"), ("LLEN", "paused"), ("LLEN", "active")];
        for (command, name) in ready.into_iter().filter(|_| next_at <= now) {
            commands.cmd(command).arg(keyspace.key(name));
        }
    }
    commands.cmd("ZSCORE").arg(keyspace.key("repeat")).arg(&chain.schedule.id);
    let mut responses = conn.try_query(&commands).await?;
    let score = responses.pop().as_ref().and_then(text).and_then(|score| score.parse::<f64>().ok());
    Ok(score.map(|score| score as i64) != Some(next_at) || responses.iter().any(|count| number(count) != Some(0)))
}
