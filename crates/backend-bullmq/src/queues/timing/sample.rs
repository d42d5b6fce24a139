//! Reads the jobs at the ends of a queue's lists.

use crate::layout::state::DELAYED_SCALE;
use crate::queues::counts::{Reading, is_marker};
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, number, scored, text};
use onceover_backend::{Error, JobState, SampledJob, SampledState, Timing};
use redis::{Cmd, Pipeline, Value, cmd};

const FIELDS: [&str; 8] =
    ["timestamp", "delay", "processedOn", "priority", "stc", "stalledCounter", "ats", "attemptsMade"];
/// The collections of ready jobs, in the order in which workers take them.
pub const READY_LISTS: [&str; 3] = ["wait", "paused", "prioritized"];

/// A few jobs of one queue.
#[derive(Default)]
pub struct Sample {
    /// In the order in which they run.
    pub jobs: Vec<SampledJob>,
    /// The IDs that have no job.
    pub gone: Vec<String>,
    /// The waiting jobs that have been attempted, but have no start time. A manual retry deletes that time.
    pub retried: Vec<String>,
}

impl Sample {
    /// Returns the IDs that have no job, or no lock although they are active.
    pub fn suspects(&self) -> Vec<String> {
        let mut ids = self.gone.clone();
        for job in &self.jobs {
            if job.state == SampledState::Abandoned {
                ids.push(job.id.clone());
            }
        }
        ids
    }

    pub fn has_running_job(&self) -> bool {
        self.jobs.iter().any(|job| job.state == SampledState::Active)
    }

    pub fn oldest_waiting(&self) -> Option<&SampledJob> {
        self.jobs.iter().filter(|job| job.state == SampledState::Waiting).min_by_key(|job| job.ready_at)
    }
}

/// What a command reads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    /// The IDs in a list, whose last entry runs first.
    Listed(SampledState),
    /// The IDs in the sorted set of prioritized jobs.
    Prioritized,
    FirstDelayed,
    OverdueCount,
    LastCompleted,
    LastFailed,
    AddCount,
}

/// A job to read, and the index of its queue.
pub struct Target {
    pub index: usize,
    pub id: String,
    pub state: SampledState,
}

/// Resets each queue's [`Timing`] to what its collections show, and returns the jobs at their ends.
pub async fn read_ends(conn: &Connection, readings: &mut [&mut Reading]) -> Result<Vec<Sample>, Error> {
    let mut commands = Pipeline::new();
    let mut parts = Vec::new();
    for (index, reading) in readings.iter_mut().enumerate() {
        reading.queue.timing = Timing::default();
        for (part, command) in commands_for(reading) {
            commands.add_command(command);
            parts.push((index, part));
        }
    }
    let mut targets = Vec::new();
    for ((index, part), response) in parts.into_iter().zip(query(conn, &commands).await?) {
        let Reading { queue, at, .. } = &mut *readings[index];
        let stored: u64 = queue.counts.values().sum();
        let timing = &mut queue.timing;
        let score = || scored(&response).pop().map(|(score, _)| score);
        let mut ids = job_ids(&response);
        match part {
            Part::OverdueCount => timing.overdue = number(&response).map_or(0, i64::unsigned_abs),
            Part::AddCount => {
                timing.has_never_run = number(&response).is_some_and(|adds| adds.unsigned_abs() <= stored)
            }
            _ if matches!(response, Value::ServerError(_)) => timing.is_incomplete = true,
            Part::FirstDelayed => timing.first_due_at = score().map(|score| score / DELAYED_SCALE as i64),
            Part::LastCompleted => {
                timing.completed_at = score();
                timing.moved_at = timing.moved_at.max(score());
            }
            Part::LastFailed => timing.moved_at = timing.moved_at.max(score()),
            // The list has been emptied since it was counted.
            _ if list(&response).is_empty() => timing.moved_at = Some(*at),
            Part::Listed(state) => targets.extend(ids.drain(..).rev().map(|id| Target { index, id, state })),
            Part::Prioritized => {
                targets.extend(ids.drain(..).map(|id| Target { index, id, state: SampledState::Waiting }))
            }
        }
    }
    read_jobs(conn, readings, targets).await
}

pub fn job_ids(response: &Value) -> Vec<String> {
    list(response).iter().filter_map(text).filter(|id| !is_marker(id)).collect()
}

/// Returns the commands in the order in which the jobs that they list will run.
fn commands_for(reading: &Reading) -> Vec<(Part, Cmd)> {
    let queue = &reading.queue;
    let keyspace = Keyspace::from(&queue.name);
    let mut commands = Vec::new();
    let mut push = |part, command, name: &str, args: &[&str]| {
        commands.push((part, cmd(command).arg(keyspace.key(name)).arg(args).clone()));
    };
    for name in ["active"].into_iter().chain(READY_LISTS) {
        let size = reading.size_of(name);
        let (part, command, count, first, last) = match name {
            "prioritized" => (Part::Prioritized, "ZRANGE", 2, ["0", "1"], ["-1", "-1"]),
            // A stalling job keeps changing its place among the active ones.
            "active" => (Part::Listed(SampledState::Active), "LRANGE", 10, ["-10", "-1"], ["0", "0"]),
            // The next entry can be a marker.
            _ => (Part::Listed(SampledState::Waiting), "LRANGE", 2, ["-2", "-1"], ["0", "0"]),
        };
        if size > 0 {
            push(part, command, name, &first);
        }
        if size > count {
            push(part, command, name, &last);
        }
    }
    if reading.size_of("delayed") > 0 {
        let now = reading.at.saturating_mul(DELAYED_SCALE as i64).to_string();
        push(Part::FirstDelayed, "ZRANGE", "delayed", &["0", "0", "WITHSCORES"]);
        push(Part::OverdueCount, "ZCOUNT", "delayed", &["0", &now]);
    }
    if queue.waiting() + queue.count(JobState::Delayed) + queue.count(JobState::Active) > 0 {
        for (part, name) in [(Part::LastCompleted, "completed"), (Part::LastFailed, "failed")] {
            if reading.size_of(name) > 0 {
                push(part, "ZRANGE", name, &["-1", "-1", "WITHSCORES"]);
            }
        }
    }
    let has_started_jobs = ["active", "completed", "failed"].iter().any(|name| reading.size_of(name) > 0);
    if queue.waiting() + queue.count(JobState::Delayed) > 0 && !has_started_jobs {
        push(Part::AddCount, "GET", "id", &[]);
    }
    commands
}

/// Returns one sample for each queue, with its targets in their order.
pub async fn read_jobs(
    conn: &Connection,
    readings: &mut [&mut Reading],
    targets: Vec<Target>,
) -> Result<Vec<Sample>, Error> {
    let mut commands = Pipeline::new();
    for target in &targets {
        let keyspace = Keyspace::from(&readings[target.index].queue.name);
        commands.cmd("HMGET").arg(keyspace.key(&target.id)).arg(&FIELDS);
        if target.state == SampledState::Active {
            commands.cmd("EXISTS").arg(keyspace.lock_key(&target.id));
        }
    }
    let mut responses = query(conn, &commands).await?.into_iter();
    let mut samples: Vec<Sample> = readings.iter().map(|_| Sample::default()).collect();
    for Target { index, id, mut state } in targets {
        let fields = responses.next().unwrap_or_default();
        if state == SampledState::Active && responses.next().as_ref().and_then(number) == Some(0) {
            state = SampledState::Abandoned;
        }
        let reading = &mut *readings[index];
        match parse_job(reading, &id, state, &fields) {
            Some(job) => {
                let [.., started, made] = parse_fields(&fields);
                let is_attempted = started.max(made) > Some(0);
                reading.queue.timing.has_never_run &= !is_attempted && job.started_at.is_none();
                samples[index].retried.extend((is_attempted && job.started_at.is_none()).then_some(id));
                samples[index].jobs.push(job);
            }
            None if state == SampledState::Finished => {}
            None if list(&fields).first() == Some(&Value::Nil) => samples[index].gone.push(id),
            None => reading.queue.timing.is_incomplete = true,
        }
    }
    Ok(samples)
}

fn parse_fields(fields: &Value) -> [Option<i64>; FIELDS.len()] {
    std::array::from_fn(|index| Some(text(list(fields).get(index)?)?.parse::<f64>().ok()? as i64))
}

/// Returns `None` if the job has no times.
fn parse_job(reading: &Reading, id: &str, mut state: SampledState, fields: &Value) -> Option<SampledJob> {
    let [added_at, delay, mut started_at, priority, stalls, old_stalls, ..] = parse_fields(fields);
    let added_at = added_at?;
    // A job that was promoted early may still have its delay.
    let due_at = delay.map(|delay| added_at.saturating_add(delay)).filter(|at| *at <= reading.at);
    let mut ready_at = due_at.unwrap_or(added_at);
    match state {
        SampledState::Waiting => ready_at = ready_at.max(started_at.unwrap_or(ready_at)),
        // Bull's worker takes a job before it locks the job and records the start.
        _ if started_at.is_none() && reading.queue.workers != Some(0) => {
            started_at = Some(reading.at);
            state = if state == SampledState::Abandoned { SampledState::Active } else { state };
        }
        _ => started_at = started_at.or(Some(ready_at)),
    }
    Some(SampledJob {
        id: id.to_owned(),
        state,
        added_at,
        ready_at,
        started_at,
        stalls: stalls.or(old_stalls).map_or(0, i64::unsigned_abs),
        priority: priority.unwrap_or(0),
        ..SampledJob::default()
    })
}

pub async fn query(conn: &Connection, commands: &Pipeline) -> Result<Vec<Value>, Error> {
    if commands.is_empty() { Ok(Vec::new()) } else { conn.try_query(commands).await }
}
