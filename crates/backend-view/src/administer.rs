//! The changes that only local BullMQ and Bull queues need: erasing all queues, and deleting a schedule.

use crate::connection::Connection;
use onceover_actions::saved::text::forecast;
use onceover_actions::ui::RowSource;
use onceover_actions::ui::queues::queue_gone;
use onceover_backend::{self as backend, DeleteSchedule, Purge, QueueName};
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{ApiError, RefusalCode};
use onceover_views::text::words::code;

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

    /// Says what happens to a schedule's jobs if the schedule is deleted.
    pub async fn describe_schedule_deletion(&self, queue: &str, id: &str) -> Result<String, ApiError> {
        let jobs = match self.find_queue(queue).await? {
            Some(found) => self.backend.schedule_deletions(&found.name, id).await?,
            None => Vec::new(),
        };
        let kept = "Jobs that are already due will be kept";
        Ok(match forecast(&self.backend, &jobs).await {
            Some(copies) => format!("{kept}, but the job of the next run will be deleted. {}", copies.text),
            None => format!("{kept}."),
        })
    }

    pub async fn delete_schedule(&self, queue: &str, id: &str) -> Outcome {
        let Some(found) = self.find_queue(queue).await? else { return Ok(queue_gone(queue)) };
        let plan = self.backend.plan(DeleteSchedule { queue: found.name, id: id.to_owned() });
        Ok(match self.backend.delete_schedule(plan).await? {
            backend::Outcome::Applied => {
                done(format!("Deleted schedule {}. Jobs that were already due were kept.", code(id)))
            }
            _ => refused(RefusalCode::Gone, format!("Schedule {} no longer exists.", code(id))),
        })
    }
}
