//! Reads the evidence of a queue's progress. The jobs at the ends of its lists usually suffice, and an empty list costs nothing.

mod departure;
mod history;
mod order;
mod progress;
mod sample;
mod stalls;

pub use history::is_retained;

use crate::queues::counts::Reading;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use onceover_backend::{Error, SampledState};
use sample::Sample;

/// Sets each queue's [`Timing`](onceover_backend::Timing).
pub async fn read(conn: &Connection, mut readings: Vec<&mut Reading>) -> Result<(), Error> {
    for batch in readings.chunks_mut(BATCH_SIZE) {
        let samples = sample::read_ends(conn, batch).await?;
        for (reading, sample) in batch.iter_mut().zip(samples) {
            let mut sample = confirm(conn, reading, sample).await?;
            if reading.queue.is_paused != Some(true) {
                history::complete(conn, reading, &mut sample).await?;
                order::complete(conn, reading, &mut sample).await?;
                progress::complete(conn, reading, &mut sample).await?;
                stalls::complete(conn, reading, &mut sample).await?;
                departure::complete(conn, reading, &sample).await?;
            }
            let timing = &mut reading.queue.timing;
            timing.record(&sample.jobs);
            timing.gone = sample.gone.pop();
        }
    }
    Ok(())
}

/// Reads a queue again if a job lacks its hash or its lock, because a job that finishes between two commands looks the same.
async fn confirm(conn: &Connection, reading: &mut Reading, first: Sample) -> Result<Sample, Error> {
    if first.suspects().is_empty() {
        return Ok(first);
    }
    let mut second = sample::read_ends(conn, &mut [&mut *reading]).await?.pop().unwrap_or_default();
    let known = first.suspects();
    if second.suspects() != known {
        reading.queue.timing.moved_at = Some(reading.at);
    }
    second.gone.retain(|id| known.contains(id));
    for job in &mut second.jobs {
        if job.state == SampledState::Abandoned && !known.contains(&job.id) {
            job.state = SampledState::Active;
        }
    }
    Ok(second)
}
