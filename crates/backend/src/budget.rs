//! The byte, time and rate budgets that protect a server from us, and us from the server.
//!
//! [`Guarded`](crate::Guarded) enforces the budgets that are visible from outside a backend. A backend applies the others to each
//! round trip, with [`batches`] if the server reports sizes in advance and with [`PageSize`] if it does not.

use std::cell::Cell;
use std::sync::LazyLock;
use std::time::Duration;

/// Bytes that one round trip may carry, unless it carries a single larger value.
pub const ROUND_TRIP_BYTES: usize = 1024 * 1024;
/// Size above which lists report only the size and a preview of a value.
pub const LARGE_BYTES: usize = 64 * 1024;
/// How much of a large value is kept as its preview.
pub const PREVIEW_BYTES: usize = 1024;
/// Size above which a response with several rows is abandoned unread.
pub const PAGE_BYTES_MAX: usize = 2 * ROUND_TRIP_BYTES;
/// Keys or jobs that a backend is asked to change in one call.
pub const BATCH_SIZE: usize = 100;
/// The jobs that the local engine removes in one turn, as for a client's command.
pub const ENGINE_BATCH_SIZE: usize = 1_000;
/// The jobs of a purge on the local engine whose copies share one disk sync.
pub(crate) const ENGINE_PURGE_SIZE: usize = 4 * ENGINE_BATCH_SIZE;

/// Time for one round trip to Redis. Our commands take under a millisecond, but may wait behind other clients or a slow tunnel.
pub const REDIS_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for one round trip to a broker, which may be busy writing to disk.
pub const BROKER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a request waits for a rate limit to lift. bunqueue's default window is one minute.
pub const RATE_LIMIT_WAIT: Duration = Duration::from_secs(90);
/// Time for one call to a backend, which can take many round trips and wait for a rate limit more than once.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(300);
/// Time spent looking for a queue name under other prefixes, if the default prefix has it.
pub const PREFIX_SEARCH_TIME: Duration = Duration::from_secs(3);
/// Time spent looking for queues with a name similar to a misspelled one.
pub const SUGGESTION_TIME: Duration = Duration::from_secs(3);

/// Unfinished jobs that one search lists. See [`SearchBudget`](crate::SearchBudget).
pub const SEARCH_JOBS: usize = 200_000;
/// Bytes that a [`TwinSearch`](crate::TwinSearch) receives. A broker cannot list jobs without their payloads.
pub const TWIN_SEARCH_BYTES: usize = 256 * 1024 * 1024;
/// Time after which it sends no further request.
pub const TWIN_SEARCH_TIME: Duration = Duration::from_secs(30);
/// The same limits for a [`DeferredSearch`](crate::DeferredSearch). They are lower, because a long undo repeats that search.
pub const DEFERRED_SEARCH_BYTES: usize = 16 * 1024 * 1024;
pub const DEFERRED_SEARCH_TIME: Duration = Duration::from_secs(5);
/// The same limits for the failed jobs that a cleanup's preview reads.
pub const FAILED_SEARCH_BYTES: usize = 16 * 1024 * 1024;
pub const FAILED_SEARCH_TIME: Duration = Duration::from_secs(5);

const FIRST_DELAY: Duration = Duration::from_millis(50);
const MAX_DELAY: Duration = Duration::from_millis(500);
const PAGE_TARGET_BYTES: u64 = ROUND_TRIP_BYTES as u64 / 2;
const PAGE_GROWTH: u64 = 4;

/// Multiplies a time limit that can change an answer by `ONCEOVER_TEST_TIME_FACTOR`, so that tests pass on a busy machine.
#[must_use]
pub fn time_limit(limit: Duration) -> Duration {
    static FACTOR: LazyLock<u16> = LazyLock::new(|| {
        let text = std::env::var("ONCEOVER_TEST_TIME_FACTOR").unwrap_or_default();
        text.parse().unwrap_or(1)
    });
    limit * u32::from(*FACTOR).max(1)
}

tokio::task_local! {
    static RECEIVED_BYTES: Cell<usize>;
}

/// Runs `work`, and also returns the bytes that backends received for it.
pub async fn metered<T>(work: impl Future<Output = T>) -> (T, usize) {
    RECEIVED_BYTES.scope(Cell::new(0), async { (work.await, RECEIVED_BYTES.with(Cell::get)) }).await
}

/// Counts a response toward the enclosing [`metered`] call, if there is one. Each transport calls it.
pub fn record_received(bytes: usize) {
    let _ = RECEIVED_BYTES.try_with(|total| total.set(total.get() + bytes));
}

/// Splits items into batches of at most `rows` items and `budget` bytes. An item above the budget gets a batch of its own.
pub fn batches<T>(mut items: &[T], rows: usize, budget: usize, bytes: impl Fn(&T) -> usize) -> Vec<&[T]> {
    let mut batches = Vec::new();
    while !items.is_empty() {
        let mut total = 0;
        let fits = |item: &&T| {
            total += bytes(item);
            total <= budget
        };
        let (batch, rest) = items.split_at(items.iter().take(rows).take_while(fits).count().max(1));
        batches.push(batch);
        items = rest;
    }
    batches
}

/// The number of rows to request next from a server that limits pages only by rows. Starts at one, and grows only while responses
/// are small.
pub struct PageSize {
    rows: u64,
    max_rows: u64,
    /// Rows that are still to be requested one at a time.
    single_rows: u64,
}

impl PageSize {
    /// Creates a page size that never exceeds `max_rows`.
    pub fn new(max_rows: u64) -> PageSize {
        PageSize { rows: 1, max_rows, single_rows: 0 }
    }

    /// Returns the number of rows to request.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Starts with a page that covers `rows` rows, because they were small recently.
    pub fn expect_small(&mut self, rows: u64) {
        self.rows = (rows + 1).min(self.max_rows);
    }

    /// Requests the next `rows` rows one at a time, because some of them are large.
    pub fn slow_down(&mut self, rows: u64) {
        (self.rows, self.single_rows) = (1, self.single_rows.max(rows));
    }

    /// Sizes the next page, given that a request for `rows` rows returned `bytes` bytes.
    pub fn record(&mut self, rows: u64, bytes: usize) {
        self.single_rows = self.single_rows.saturating_sub(rows);
        let fitting = rows * PAGE_TARGET_BYTES / bytes.max(1) as u64;
        self.rows = if self.single_rows > 0 { 1 } else { fitting.min(rows * PAGE_GROWTH).clamp(1, self.max_rows) };
    }
}

/// Growing delays between the retries of a request that a rate limit refused.
#[derive(Default)]
pub struct Backoff {
    waited: Duration,
}

impl Backoff {
    /// Sleeps until the next retry. Returns false once [`RATE_LIMIT_WAIT`] has passed.
    pub async fn wait(&mut self) -> bool {
        if self.waited >= RATE_LIMIT_WAIT {
            return false;
        }
        let delay = self.waited.clamp(FIRST_DELAY, MAX_DELAY);
        tokio::time::sleep(delay).await;
        self.waited += delay;
        true
    }
}

#[cfg(test)]
#[path = "budget_tests.rs"]
mod budget_tests;
