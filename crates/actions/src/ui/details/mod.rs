//! Answers the UI's questions about one key, job or add, for the local broker and for connections alike.

pub mod add;
pub mod job;
pub mod job_values;
pub mod key;
pub mod lifecycle;
pub mod why;

use crate::ui::RowSource;
use crate::why::server::Known;
use onceover_backend::{Add, Key, QueueName, async_trait};
use onceover_views::api::view::{ActionStatus, ApiError};

/// Finds the item that the UI names. All related items are read through the source's backend.
#[async_trait]
pub trait DetailSource: RowSource {
    /// Works like [`RowSource::job_id`] for a job whose queue may not have been listed yet.
    fn link_to_job(&self, queue: &QueueName, id: &str) -> String {
        self.queue_id(queue);
        self.job_id(queue, id)
    }

    /// Returns the backend's name for a queue that the UI refers to.
    fn queue_name(&self, id: &str) -> String;

    async fn read_job(&self, id: &str) -> Result<job::OpenedJob, ApiError>;

    /// Reads a key, or else a job ID with this text. With `is_job_id`, reads only the job ID.
    async fn read_key(&self, queue: &str, text: &str, is_job_id: bool) -> Result<Option<key::OpenedKey>, ApiError>;

    async fn read_add(&self, seq: u64) -> Result<add::OpenedAdd, ApiError>;

    /// Returns the add with this number in the UI's list. It has no job if another one is known to have taken that ID.
    async fn listed_add(&self, seq: u64) -> Result<Add, ApiError>;

    async fn known(&self, text: &str) -> Result<Known, ApiError>;

    /// Keeps a row that has just been read, if the server can forget the adds that it has blocked.
    fn remember(&self, _row: &Key) {}
}

/// Appends the statuses of the actions that `statuses` lacks.
fn with_others(mut statuses: Vec<ActionStatus>, mut others: Vec<ActionStatus>) -> Vec<ActionStatus> {
    others.retain(|other| statuses.iter().all(|status| status.action != other.action));
    statuses.extend(others);
    statuses
}
