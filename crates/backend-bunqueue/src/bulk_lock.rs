//! Lets only one of a client's connections to bunqueue run a bulk request at a time.
//!
//! On PostgreSQL, each command of a pipeline and each job of a page is a database operation. By default, the server fails the requests of
//! all its clients beyond 144 operations. It runs at most 50 commands of one connection at once, but starts all operations of a page.

use serde_json::Value;
use std::sync::Arc;
use tokio::sync::{Mutex, MutexGuard};

/// Smaller requests do not wait, so that a change follows its check without delay.
const SMALL_OPERATIONS_MAX: usize = 8;

/// Clones share the lock. Hold it for one round trip, and never while waiting for the rate limit, which is per connection.
#[derive(Clone, Default)]
pub(crate) struct BulkLock(Arc<Mutex<()>>);

impl BulkLock {
    pub async fn for_pipeline(&self, commands: usize) -> Option<MutexGuard<'_, ()>> {
        if commands > SMALL_OPERATIONS_MAX { Some(self.0.lock().await) } else { None }
    }

    pub async fn for_request(&self, request: &Value) -> Option<MutexGuard<'_, ()>> {
        let jobs = request["limit"].as_u64().filter(|_| request["cmd"] == "GetJobs")?;
        self.for_pipeline(jobs as usize).await
    }
}
