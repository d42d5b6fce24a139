//! Reads what ties jobs to workers, flows, schedules and groups. The scripts check the same links again when they make a change.

use crate::jobs::bull_links;
use crate::jobs::parents::{self, Parent, is_unfinished};
use crate::keys::libraries::Version;
use crate::layout::fields::{self, Selection};
use crate::layout::job_id;
use crate::layout::{flavor, job_key, ties};
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::servers::Servers;
use crate::transport::value::{list, number, text};
use onceover_backend::scripted::loose_number;
use onceover_backend::{Consequence, Error, Job, JobAction, JobChange, JobLinks, JobState};
use redis::{Pipeline, Value, cmd};

/// The suffixes of the Redis keys in which a parent lists its children.
pub const CHILD_KEYS: [&str; 4] = ["dependencies", "processed", "failed", "unsuccessful"];
/// The failed children that are read for each parent. A parent with more is never retried together with all of them.
const FAILED_CHILDREN_MAX: isize = 200;

/// Returns the links of each job.
pub async fn read(servers: &Servers, jobs: &[Job], actions: &[JobAction]) -> Result<Vec<JobLinks>, Error> {
    // No flow or schedule needs a completed job, and only one with a key can have a deferred add.
    if actions == [JobAction::Clean] && jobs.iter().all(|job| job.state == JobState::Completed && job.key.is_none()) {
        return Ok(vec![JobLinks::of_state(JobState::Completed); jobs.len()]);
    }
    let mut links = Vec::with_capacity(jobs.len());
    for same_queue in jobs.chunk_by(|a, b| a.queue == b.queue) {
        let keyspace = Keyspace::from(&same_queue[0].queue);
        let conn = servers.for_queue(&keyspace).await?;
        if flavor::of(&conn, &keyspace).await? == Flavor::Bull {
            for batch in same_queue.chunks(BATCH_SIZE) {
                let found = read_batch(&conn, &keyspace, batch, actions).await?;
                links.extend(batch.iter().zip(found).map(|(job, links)| bull_links::complete_links(job, links)));
            }
            continue;
        }
        let mut unsupported = Vec::new();
        if actions.contains(&JobAction::Replay) {
            let reason = Version::read(&conn, &keyspace).await?.add_refusal();
            unsupported.extend(reason.map(|reason| (JobAction::Replay, reason)));
        }
        for batch in same_queue.chunks(BATCH_SIZE) {
            let found = read_batch(&conn, &keyspace, batch, actions).await?;
            links.extend(found.into_iter().map(|links| JobLinks { unsupported: unsupported.clone(), ..links }));
        }
    }
    Ok(links)
}

async fn read_batch(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    actions: &[JobAction],
) -> Result<Vec<JobLinks>, Error> {
    let mut commands = Pipeline::new();
    for job in jobs {
        commands.cmd("HMGET").arg(keyspace.key(&job.id)).arg(&ties::FIELDS).arg(&["parent", "stc", "stalledCounter"]);
        commands.cmd("EXISTS").arg(keyspace.lock_key(&job.id));
        commands.cmd("EXISTS").arg(&CHILD_KEYS.map(|suffix| keyspace.key(&format!("{}:{suffix}", job.id))));
    }
    let responses = conn.query(&commands).await?;
    let (mut links, mut follow_ups) = (Vec::with_capacity(jobs.len()), Pipeline::new());
    for (job, responses) in jobs.iter().zip(responses.chunks(3)) {
        let field = |index: usize| list(&responses[0]).get(index).and_then(text);
        let parent = Parent::resolve(conn, field(0), field(3)).await?;
        let schedule = field(1);
        let has_children = number(&responses[2]) > Some(0);
        if let Some(parent) = &parent {
            follow_ups.cmd("SISMEMBER").arg(format!("{}:dependencies", parent.hash)).arg(keyspace.key(&job.id));
        }
        if let Some(schedule) = &schedule {
            follow_ups.cmd("ZSCORE").arg(keyspace.key("repeat")).arg(schedule);
        }

        let has_field = [0, 1, 2].map(|index| field(index).is_some());
        // The reads that follow supply the remaining links.
        let found = JobLinks {
            is_locked: number(&responses[1]) == Some(1),
            consequences: Vec::from_iter(stall_consequence(job, field(4).or_else(|| field(5)))),
            ..ties::links(&job.id, job.state, has_field, has_children)
        };
        links.push((found, parent, schedule));
    }
    let parents: Vec<Option<Parent>> = links.iter().map(|(_, parent, _)| parent.clone()).collect();
    let responses = if follow_ups.is_empty() { Vec::new() } else { conn.try_query(&follow_ups).await? };
    let mut responses = responses.into_iter();
    let complete = |(job, (mut links, parent, schedule)): (&Job, (JobLinks, Option<Parent>, Option<String>))| {
        if parent.is_some() {
            // A user who may not read the parent cannot rule out that it waits.
            let is_member = responses.next().as_ref().and_then(number);
            links.is_awaited = is_member.map_or(job.state != JobState::Completed, |is_member| is_member == 1);
        }
        if schedule.is_some() {
            let next_at = text(&conn.check(responses.next().unwrap_or_default())?);
            links.is_next_run = next_at.is_some_and(|next_at| job.id.ends_with(&format!(":{next_at}")));
        }
        Ok(links)
    };
    let links = jobs.iter().zip(links).map(complete).collect::<Result<_, Error>>()?;
    read_for_actions(conn, keyspace, jobs, actions, &parents, links).await
}

/// Adds the links that only some actions depend on.
async fn read_for_actions(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    actions: &[JobAction],
    parents: &[Option<Parent>],
    mut links: Vec<JobLinks>,
) -> Result<Vec<JobLinks>, Error> {
    let is_retry = actions.contains(&JobAction::Change(JobChange::Retry));
    if is_retry {
        read_failed_children(conn, keyspace, jobs, &mut links).await?;
        parents::read_retry_consequences(conn, keyspace, jobs, parents, &mut links).await?;
    }
    if is_retry || actions.iter().any(|action| action.is_removal()) {
        read_key_consequences(conn, keyspace, jobs, &mut links).await?;
    }
    // The options can be large, and a list of the actions that a job allows does not need them.
    if actions == [JobAction::Replay] {
        read_add_options(conn, keyspace, jobs, &mut links).await?;
    }
    if actions == [JobAction::Change(JobChange::Promote)] {
        read_replaceable(conn, keyspace, jobs, &mut links).await?;
        read_unfinished_children(conn, keyspace, jobs, &mut links).await?;
    }
    Ok(links)
}

/// Finds delayed jobs with children. A flow whose root repeats a job's ID gives its children to that job.
async fn read_unfinished_children(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    links: &mut [JobLinks],
) -> Result<(), Error> {
    for (job, links) in jobs.iter().zip(links).filter(|(_, links)| links.owns_children) {
        let exists = conn.query_one(cmd("EXISTS").arg(keyspace.key(&format!("{}:dependencies", job.id)))).await?;
        links.consequences.extend((number(&exists) == Some(1)).then_some(Consequence::RunsBeforeChildren));
    }
    Ok(())
}

fn stall_consequence(job: &Job, stalls: Option<String>) -> Option<Consequence> {
    if job.state == JobState::Active {
        return Some(Consequence::MayStillRun);
    }
    (job.state == JobState::Failed && stalls.is_some_and(|stalls| stalls != "0"))
        .then_some(Consequence::MayHaveSucceeded)
}

/// Reads the delays that the jobs were added with, and whether their IDs were generated.
async fn read_add_options(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    links: &mut [JobLinks],
) -> Result<(), Error> {
    let hashes: Vec<String> = jobs.iter().map(|job| keyspace.key(&job.id)).collect();
    let records = fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await?;
    for (((job, links), mut record), hash) in jobs.iter().zip(links).zip(records).zip(&hashes) {
        record.load(conn, hash, "opts", "the job's options").await?;
        let options: serde_json::Value = record.text("opts").and_then(|text| text.parse().ok()).unwrap_or_default();
        links.delay_ms = loose_number(&options["delay"]).unwrap_or(0.0) as u64;
        links.has_generated_id = options.is_object().then(|| job_id::is_from_counter(&job.id, &options["jobId"]));
    }
    Ok(())
}

/// Finds the delayed jobs that hold a key with `replace`.
async fn read_replaceable(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    links: &mut [JobLinks],
) -> Result<(), Error> {
    let mut owners = Pipeline::new();
    let mut hashes = Vec::new();
    let mut keyed = Vec::new();
    for (job, links) in jobs.iter().zip(links) {
        let Some(key) = &job.key else { continue };
        owners.cmd("MGET").arg(keyspace.dedup_key(key));
        hashes.push(keyspace.key(&job.id));
        keyed.push((job, links));
    }
    let owners = query_if_any(conn, &owners).await?;
    let records = fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await?;
    for (((job, links), owner), record) in keyed.into_iter().zip(owners).zip(records) {
        let options: serde_json::Value = record.text("opts").and_then(|text| text.parse().ok()).unwrap_or_default();
        if options["de"]["replace"] == true && list(&owner).first().and_then(text).as_ref() == Some(&job.id) {
            links.consequences.push(Consequence::EndsReplacing);
        }
    }
    Ok(())
}

async fn read_failed_children(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    links: &mut [JobLinks],
) -> Result<(), Error> {
    let parents: Vec<_> = jobs.iter().zip(links).filter(|(_, links)| links.owns_children).collect();
    let mut commands = Pipeline::new();
    for (job, _) in &parents {
        commands
            .cmd("ZRANGE")
            .arg(keyspace.key(&format!("{}:unsuccessful", job.id)))
            .arg(0)
            .arg(FAILED_CHILDREN_MAX - 1);
    }
    for ((_, links), children) in parents.into_iter().zip(query_if_any(conn, &commands).await?) {
        let hashes: Vec<String> = list(&children).iter().filter_map(text).collect();
        let children = job_key::resolve(conn, &hashes).await?;
        links.failed_children =
            children.into_iter().map(|child| (child.keyspace.base().to_owned(), child.id)).collect();
    }
    Ok(())
}

/// Finds the jobs that own a key with a deferred add, and those whose key another unfinished job holds. Unlike the search in `twins`, this
/// is cheap enough to repeat for each batch of a change.
async fn read_key_consequences(
    conn: &Connection,
    keyspace: &Keyspace,
    jobs: &[Job],
    links: &mut [JobLinks],
) -> Result<(), Error> {
    let keyed: Vec<_> =
        jobs.iter().zip(links).filter_map(|(job, links)| Some((job, job.key.as_ref()?, links))).collect();
    let mut commands = Pipeline::new();
    for (_, key, _) in &keyed {
        commands.cmd("MGET").arg(keyspace.dedup_key(key)).cmd("EXISTS").arg(keyspace.deferred_key(key));
    }
    let (responses, mut owners, mut twins) = (query_if_any(conn, &commands).await?, Pipeline::new(), Vec::new());
    for ((job, key, links), responses) in keyed.into_iter().zip(responses.chunks(2)) {
        match list(&responses[0]).first().and_then(text) {
            Some(owner) if owner != job.id && !job.state.is_unfinished() => {
                owners.cmd("HMGET").arg(keyspace.key(&owner)).arg(&["timestamp", "finishedOn", "deid"]);
                twins.push((links, key, Consequence::RunsTwice { key: key.clone(), other_job: owner }));
            }
            Some(owner) if owner == job.id && number(&responses[1]) == Some(1) => {
                links.consequences.push(Consequence::DeletesDeferredAdd);
            }
            _ => {}
        }
    }
    for ((links, key, runs_twice), owner) in twins.into_iter().zip(query_if_any(conn, &owners).await?) {
        // A job without the key may have reused the owner's ID.
        let has_key = list(&owner).get(2).and_then(text).as_ref() == Some(key);
        links.consequences.extend((has_key && is_unfinished(&owner)).then_some(runs_twice));
    }
    Ok(())
}

async fn query_if_any(conn: &Connection, commands: &Pipeline) -> Result<Vec<Value>, Error> {
    if commands.is_empty() { Ok(Vec::new()) } else { conn.query(commands).await }
}
