//! The queue properties that Bull stores differently.

use crate::layout::flavor;
use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::value::number;
use onceover_backend::{Error, Queue, System};
use redis::Pipeline;

/// Corrects the Bull queues among queues that were read as BullMQ's.
pub async fn complete_queues(conn: &Connection, queues: &mut [Queue]) -> Result<(), Error> {
    let mut bull_queues = Vec::new();
    for queue in queues {
        if flavor::of(conn, &Keyspace::from(&queue.name)).await? == Flavor::Bull {
            bull_queues.push(queue);
        }
    }
    for batch in bull_queues.chunks_mut(BATCH_SIZE) {
        let mut commands = Pipeline::new();
        for queue in batch.iter() {
            // Only this key decides where Bull puts a job. `queue.empty()` deletes it and leaves the flag in `meta`.
            commands.cmd("EXISTS").arg(Keyspace::from(&queue.name).key("meta-paused"));
        }
        for (queue, exists) in batch.iter_mut().zip(conn.query(&commands).await?) {
            queue.is_paused = Some(number(&exists) == Some(1));
            queue.stranded *= u64::from(queue.is_paused == Some(false));
            queue.written_by = Some(System::Bull.name().to_owned());
        }
    }
    Ok(())
}
