//! Erases all local BullMQ and Bull queues.

use crate::connection::Connection;
use onceover_backend::{Purge, QueueName};
use onceover_views::api::view::ApiError;

impl Connection {
    /// Deletes all cached queues with whatever they contain, and returns their number.
    pub async fn erase_queues(&self) -> Result<u64, ApiError> {
        let queues: Vec<QueueName> = self.cache().queues.keys().cloned().collect();
        for queue in &queues {
            let plan = self.backend.plan_purge(queue.clone(), Purge::Erase).await?;
            self.backend.purge(plan).await?.jobs.error.map_or(Ok(()), Err)?;
        }
        Ok(queues.len() as u64)
    }
}
