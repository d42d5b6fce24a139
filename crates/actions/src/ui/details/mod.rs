//! Answers the UI's questions about one key, job or add, for the local broker and for connections alike.

pub mod why;

use crate::ui::RowSource;
use crate::why::server::Known;
use onceover_backend::{Key, QueueName, async_trait};
use onceover_explain::api::view::ApiError;

/// Finds the item that the UI names. All related items are read through the source's backend.
#[async_trait]
pub trait DetailSource: RowSource {
    /// Returns the backend's name for a queue that the UI refers to.
    fn queue_name(&self, id: &str) -> String;

    async fn known(&self, text: &str) -> Result<Known, ApiError>;

    /// Keeps a row that has just been read, if the server can forget the adds that it has blocked.
    fn remember(&self, _row: &Key) {}
}
