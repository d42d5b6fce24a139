//! Finds when the active jobs last reported their progress.

use super::sample::{Sample, query};
use crate::layout::recent_events;
use crate::queues::counts::Reading;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use crate::transport::value::number;
use onceover_backend::{Error, Progress, SampledState};
use redis::Pipeline;

/// Most jobs end sooner than this, in ms, and cost no further read.
const RUN_TIME_MIN: i64 = 1_000;

pub async fn complete(conn: &Connection, reading: &Reading, sample: &mut Sample) -> Result<(), Error> {
    let keyspace = Keyspace::from(&reading.queue.name);
    let mut commands = Pipeline::new();
    let mut jobs = Vec::new();
    for job in &mut sample.jobs {
        if matches!(job.state, SampledState::Active | SampledState::Abandoned)
            && job.started_at < Some(reading.at - RUN_TIME_MIN)
            && !conn.is_denied("HSTRLEN")
        {
            commands.cmd("HSTRLEN").arg(keyspace.key(&job.id)).arg("progress");
            jobs.push(job);
        }
    }
    let sizes = query(conn, &commands).await?;
    for (job, _) in jobs.into_iter().zip(sizes).filter(|(_, size)| number(size) > Some(0)) {
        let started_at = job.started_at.unwrap_or(reading.at);
        let is_report = |entry: &Entry| matches!(&entry.kind, EventKind::Progress { job: id } if *id == job.id);
        let events = recent_events::read(conn, &keyspace, |entry| is_report(entry) || entry.at() < started_at).await?;
        job.progress = match events.entries.iter().rfind(|entry| is_report(entry)) {
            Some(report) if report.at() >= started_at => Progress::At(report.at()),
            _ if events.covers(started_at) => Progress::None,
            _ => Progress::Untimed,
        };
    }
    Ok(())
}
