//! Reads the version, latency and number of queues of an open connection.

use onceover_backend::{Backend, BoxFuture, Result, System};
use std::time::{Duration, Instant};
use tokio::time::timeout;

/// What a server holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Survey {
    /// [`System::Bull`] if all queues that were found are Bull queues.
    pub system: System,
    /// The product and its version, such as `Redis 7.2.4`. `None` if the server does not report a version.
    pub version: Option<String>,
    /// The number of queues that were found.
    pub queues: u64,
    /// Whether those are all queues.
    pub is_complete: bool,
    /// The duration of one round trip.
    pub latency: Duration,
    /// Why a Redis server has no queues, for example a wrong database number.
    pub empty_reason: Option<String>,
}

/// Measures the latency, and counts queues for at most `time_limit`.
pub fn survey(backend: &dyn Backend, time_limit: Duration) -> BoxFuture<'_, Result<Survey>> {
    Box::pin(async move {
        let start = Instant::now();
        backend.now().await?;
        let latency = start.elapsed();
        let (mut pages, mut queues, mut bull_queues) = (backend.queues(), 0, 0);
        let count = async {
            while let Some(page) = pages.next().await? {
                queues += page.rows.len() as u64;
                let libraries = page.rows.iter().filter_map(|queue| queue.written_by.as_deref());
                bull_queues += libraries.filter(|name| *name == System::Bull.name()).count() as u64;
            }
            Result::<()>::Ok(())
        };
        let is_complete = timeout(time_limit, count).await.ok().transpose()?.is_some() && pages.omissions().is_empty();
        let empty_reason = if queues == 0 && is_complete && backend.system() == System::BullMq {
            timeout(time_limit, backend.explain_empty(None)).await.ok().transpose()?
        } else {
            None
        };
        Ok(Survey {
            system: if queues > 0 && bull_queues == queues { System::Bull } else { backend.system() },
            version: backend.version().map(str::to_owned),
            queues,
            is_complete,
            latency,
            empty_reason,
        })
    })
}
