//! What the sample application needs from a broker, besides ordinary commands.

use crate::core::message::Message;
use crate::{BrokerDown, BrokerHandle};

impl BrokerHandle {
    /// Removes the sample application's adds from the log, and its counts from the history.
    ///
    /// # Errors
    /// The broker has stopped.
    pub fn forget_samples(&self) -> Result<(), BrokerDown> {
        self.0.inbox.send(Message::ForgetSamples).map_err(|_| self.down())
    }

    /// Starts a task on the broker's runtime.
    pub fn start_task(&self, task: impl Future<Output = ()> + Send + 'static) -> tokio::task::JoinHandle<()> {
        self.0.runtime.spawn(task)
    }
}
