//! Serves the findings to Prometheus. Each scrape reads what has changed, so they stay current while no window is open.

use crate::Inspector;
use onceover_backend::budget::time_limit;
use onceover_backend::{BoxFuture, Instant};
use onceover_monitoring::alerts::metrics::status;
use onceover_views::api::view::ApiError;
use std::time::Duration;

/// Prometheus gives up after 10s by default.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(4);
/// How long one scrape keeps reading a large server after it has been answered.
const READ_TIME_MAX: Duration = Duration::from_secs(60);
const WINDOW: &str = "metrics";

impl Inspector {
    /// Returns the gauges for the findings of the server that the program was started for, or else of the local broker.
    ///
    /// # Errors
    /// The broker has stopped.
    pub fn findings_metrics(&self) -> BoxFuture<'_, Result<String, ApiError>> {
        Box::pin(async move {
            if self.connections().has_home() {
                return Ok(self.home_metrics().await);
            }
            self.alerts.metrics(self.local_server()?, &self.health).await
        })
    }

    /// Returns whether the server that the program was started for responds.
    pub fn is_home_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let connections = self.connections().for_window(WINDOW);
            matches!(
                tokio::time::timeout(time_limit(RESPONSE_TIME_MAX), connections.responding_home()).await,
                Ok(Ok(_))
            )
        })
    }

    /// Returns the gauges for that server's findings.
    pub fn home_metrics(&self) -> BoxFuture<'_, String> {
        Box::pin(async move {
            let deadline = Instant::now() + time_limit(RESPONSE_TIME_MAX);
            let connections = self.connections().for_window(WINDOW);
            let Ok(Ok(connection)) = tokio::time::timeout_at(deadline, connections.responding_home()).await else {
                return status(false, false);
            };
            connection.use_tracker(&self.alerts.remote);
            let polled = std::sync::Arc::clone(&connection);
            // Canceling a poll would restart the key scan.
            let reading = tokio::spawn(async move { polled.catch_up(READ_TIME_MAX).await });
            let _ = tokio::time::timeout_at(deadline, reading).await;
            connection.metrics()
        })
    }
}
