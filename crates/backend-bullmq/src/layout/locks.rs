//! Finds the active jobs whose lock has expired.

use crate::layout::state;
use crate::transport::atomic;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, number};
use onceover_backend::{Error, Job, JobState};
use redis::Pipeline;

/// Returns whether the job should have a lock. Bull makes a job active just before it locks and starts it.
pub fn is_expected(job: &Job) -> bool {
    job.state == JobState::Active && job.started_at.is_some()
}

/// Sets [`Job::is_abandoned`] in one batch of rows.
pub async fn mark_abandoned(conn: &Connection, keyspace: &Keyspace, jobs: &mut [Job]) -> Result<(), Error> {
    let active: Vec<&mut Job> = jobs.iter_mut().filter(|job| is_expected(job)).collect();
    if active.is_empty() {
        return Ok(());
    }
    let mut commands = Pipeline::new();
    for job in &active {
        commands.cmd("EXISTS").arg(keyspace.lock_key(&job.id));
    }
    let locks = conn.query(&commands).await?;
    let mut unlocked = Vec::new();
    for (job, lock) in active.into_iter().zip(&locks) {
        if number(lock) == Some(0) && job.finished_at.is_none() {
            unlocked.push(job);
        }
    }
    if unlocked.is_empty() {
        return Ok(());
    }
    // A job that has just finished has no lock either, so its state and its lock are read together.
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    for job in &unlocked {
        state::push_commands(&mut commands, keyspace, &job.id);
    }
    commands.cmd("EXEC");
    let responses = atomic::query(conn, &commands).await?;
    let responses = responses.last().map_or(&[][..], list);
    let statuses = responses.chunks((responses.len() / unlocked.len()).max(1)).map(state::parse);
    for (job, status) in unlocked.into_iter().zip(statuses) {
        job.is_abandoned = status.state == Some(JobState::Active) && !status.is_locked;
    }
    Ok(())
}
