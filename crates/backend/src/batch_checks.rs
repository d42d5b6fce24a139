//! Lets a batch of single adds share the checks of their server and queue, which would otherwise take most of their round trips.

use crate::{BoxFuture, Result};
use std::any::Any;
use std::cell::RefCell;
use std::collections::HashMap;

tokio::task_local! {
    static RESULTS: RefCell<HashMap<String, Box<dyn Any + Send>>>;
}

/// Runs `work`, which plans or sends up to [`BATCH_SIZE`](crate::budget::BATCH_SIZE) adds and never waits for the user.
pub fn in_batch<'a, T>(work: impl Future<Output = T> + Send + 'a) -> BoxFuture<'a, T> {
    Box::pin(RESULTS.scope(RefCell::default(), work))
}

/// Runs `check`, unless a check with this name has succeeded in the enclosing [`in_batch`] call. The name must identify the server.
/// Never use it for a job, a key or a queue's rule, because they decide what an add deletes.
pub fn once_per_batch<'a, T: Clone + Send + 'static>(
    name: String,
    check: impl Future<Output = Result<T>> + Send + 'a,
) -> BoxFuture<'a, Result<T>> {
    Box::pin(async move {
        let known = RESULTS.try_with(|results| results.borrow().get(&name)?.downcast_ref::<T>().cloned());
        if let Ok(Some(value)) = known {
            return Ok(value);
        }
        let value = check.await?;
        let _ = RESULTS.try_with(|results| results.borrow_mut().insert(name, Box::new(value.clone())));
        Ok(value)
    })
}

/// Makes the next check with this name run again, because the batch itself can change its result.
pub fn forget(name: &str) {
    let _ = RESULTS.try_with(|results| results.borrow_mut().remove(name));
}
