//! Drains and obliterates queues and deletes schedules, for BullMQ and Bull on the local server. See `scripts/purge.lua`.

use crate::changes::change::outcome;
use crate::changes::control;
use crate::changes::script::{self, source};
use crate::layout::flavor::{self, marked_base};
use crate::layout::scan::Scanner;
use crate::layout::ties;
use crate::schedules::schedule_state::hashed_names;
use crate::transport::keyspace::{Flavor, Keyspace, escape_glob};
use crate::transport::servers::Servers;
use crate::transport::value::{list, number, text};
use onceover_backend::{Error, ErrorKind, Job, JobState, ListedJob, ListedSchedule, Outcome, Purge, QueueName};
use redis::{Value, cmd};
use std::collections::HashSet;

/// Jobs that one script reads. Other clients wait meanwhile.
const PAGE_JOBS: usize = 200;
const DRAINED: [(&str, JobState); 4] = [
    ("delayed", JobState::Delayed),
    ("prioritized", JobState::Prioritized),
    ("wait", JobState::Waiting),
    ("paused", JobState::Waiting),
];
const NOT_DRAINED: [(&str, JobState); 4] = [
    ("active", JobState::Active),
    ("waiting-children", JobState::WaitingChildren),
    // An ID that is in both sets counts as failed, so that its job is saved.
    ("failed", JobState::Failed),
    ("completed", JobState::Completed),
];

/// Returns the jobs and schedules that a purge selects.
pub async fn targets(
    servers: &Servers,
    queue: &QueueName,
    purge: Purge,
) -> Result<(Vec<ListedJob>, Vec<ListedSchedule>), Error> {
    if let Purge::Clean(_) = purge {
        return Err(Error::new(ErrorKind::Forbidden, "BullMQ and Bull queues are cleaned by their oldest jobs."));
    }
    let (mut jobs, mut seen) = (Vec::new(), HashSet::new());
    for (name, state) in DRAINED.into_iter().chain(NOT_DRAINED.into_iter().filter(|_| purge != Purge::Drain)) {
        for first in (0..).step_by(PAGE_JOBS) {
            let (first, last) = (format!("{first}"), format!("{}", first + PAGE_JOBS - 1));
            let page = step(servers, queue, &["list", purge.into(), name, &first, &last]).await?;
            // A list that changes while it is read can return a job twice.
            jobs.extend(
                list(&page).iter().filter_map(|row| parse(row, state)).filter(|job| seen.insert(job.id.clone())),
            );
            if list(&page).len() < PAGE_JOBS {
                break;
            }
        }
    }
    if purge == Purge::Drain {
        return Ok((jobs, Vec::new()));
    }
    let keyspace = Keyspace::from(queue);
    let conn = servers.for_queue(&keyspace).await?;
    let ids = conn.query_one(cmd("ZRANGE").arg(keyspace.key("repeat")).arg(0).arg(-1)).await?;
    let ids: Vec<String> = list(&ids).iter().filter_map(text).collect();
    let mut schedules = Vec::new();
    for page in ids.chunks(PAGE_JOBS) {
        schedules.extend(listed_schedules(servers, queue, page).await?);
    }
    Ok((jobs, schedules))
}

/// Omits the schedules that do not exist.
pub async fn listed_schedules(
    servers: &Servers,
    queue: &QueueName,
    ids: &[String],
) -> Result<Vec<ListedSchedule>, Error> {
    let names = |id: &String| serde_json::json!([vec![id.clone()], hashed_names(id)].concat()).to_string();
    let names: Vec<String> = ids.iter().map(names).collect();
    let mut args = vec!["schedule_versions", ""];
    args.extend(names.iter().map(String::as_str));
    let versions = step(servers, queue, &args).await?;
    let mut schedules = Vec::new();
    for (id, version) in ids.iter().zip(list(&versions)) {
        if let Some(version) = text(version) {
            schedules.push(ListedSchedule { id: id.clone(), version });
        }
    }
    Ok(schedules)
}

fn parse(row: &Value, state: JobState) -> Option<ListedJob> {
    let [id, version, key, deferred, needed, parent, schedule, group, children] = list(row) else { return None };
    let is_set = |flag: &Value| number(flag) == Some(1);
    let [holds_key, has_deferred_add, is_needed] = [key, deferred, needed].map(is_set);
    let id = text(id)?;
    let is_tied = ties::links(&id, state, [parent, schedule, group].map(is_set), is_set(children)).tie().is_some();
    Some(ListedJob {
        id,
        state,
        version: text(version)?,
        holds_key,
        has_deferred_add,
        repeats: false,
        is_needed,
        is_tied,
    })
}

pub async fn remove_jobs(
    servers: &Servers,
    queue: &QueueName,
    purge: Purge,
    jobs: &[ListedJob],
) -> Result<Vec<Outcome>, Error> {
    let mut args: Vec<&str> = vec!["remove", purge.into()];
    args.extend(jobs.iter().flat_map(|job| [&*job.id, job.state.as_str(), &*job.version]));
    Ok(list(&step(servers, queue, &args).await?).iter().map(outcome).collect())
}

pub async fn delete_schedule(
    servers: &Servers,
    queue: &QueueName,
    schedule: &ListedSchedule,
    next_runs: &[Job],
) -> Result<Option<Outcome>, Error> {
    let library = if control::connect(servers, queue).await?.2 == Flavor::Bull { "bull" } else { "bullmq" };
    let names = hashed_names(&schedule.id);
    let mut copies = serde_json::json!({});
    for job in next_runs {
        copies[&job.id] = job.copied.as_ref().map_or("", |copied| &copied.job).into();
    }
    let copies = copies.to_string();
    let mut args = vec!["schedule", library, &copies, &schedule.version, &schedule.id];
    args.extend(names.iter().map(String::as_str));
    let response = step(servers, queue, &args).await?;
    Ok((text(&response).as_deref() != Some("changed")).then(|| outcome(&response)))
}

pub async fn delete_queue(servers: &Servers, queue: &QueueName, purge: Purge) -> Result<Outcome, Error> {
    let keyspace = Keyspace::from(queue);
    let conn = servers.for_queue(&keyspace).await?;
    let mut scanner = Scanner::new(conn.clone(), format!("{}:d[en]:*", escape_glob(keyspace.base())));
    let mut keys: Vec<String> = Vec::new();
    while let Some(found) = scanner.next().await? {
        keys.extend(found);
    }
    // All Redis keys of a queue named `mail:de` look like deduplication keys of `mail`.
    let bases: Vec<&str> = keys.iter().filter_map(|key| marked_base(key)).collect();
    let others: Vec<String> = flavor::queues(&conn, &bases).await?.iter().map(|other| other.key("")).collect();
    let mut args: Vec<&str> = vec!["finish", purge.into()];
    args.extend(keys.iter().map(String::as_str).filter(|key| !others.iter().any(|other| key.starts_with(other))));
    Ok(outcome(&step(servers, queue, &args).await?))
}

async fn step(servers: &Servers, queue: &QueueName, args: &[&str]) -> Result<Value, Error> {
    let keyspace = Keyspace::from(queue);
    script::run(&servers.for_queue(&keyspace).await?, source!("purge.lua"), &[keyspace.key("")], args).await
}
