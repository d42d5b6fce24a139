//! Runs a command only if a condition holds.

use crate::common::error::BrokerDown;
use crate::core::message::Message;
use crate::handle::BrokerHandle;
use crate::observe::core_view::CoreView;
use onceover_engine::api::command::Command;
use onceover_engine::api::rejection::Rejection;
use onceover_engine::api::reply::Reply;
use std::panic::{AssertUnwindSafe, catch_unwind};
use tokio::sync::oneshot;

impl BrokerHandle {
    /// Works like [`BrokerHandle::execute`], but returns `None` if `condition` is false. No other command runs between the two.
    /// `condition` must be fast, and must read only the engine.
    ///
    /// # Errors
    /// See [`BrokerHandle::execute`].
    pub async fn execute_if(
        &self,
        command: Command,
        condition: impl Fn(&CoreView<'_>) -> bool + Send + 'static,
    ) -> Result<Option<Reply>, BrokerDown> {
        let (respond_to, responded) = oneshot::channel();
        // A condition is read-only, so its panic must not stop the broker.
        let condition = move |core: &CoreView<'_>| catch_unwind(AssertUnwindSafe(|| condition(core))).unwrap_or(false);
        let message =
            Message::Execute { command: self.with_keys(command), condition: Some(Box::new(condition)), respond_to };
        Ok(match self.sent(message, responded).await.reply? {
            Reply::Rejected(Rejection::UnexpectedRemoval) => None,
            reply => Some(reply),
        })
    }
}
