//! The engine's limits and the reasons for them.

use crate::time::Millis;

/// Timeline entries per job, including its creation. Later entries are dropped.
pub const TIMELINE_MAX: usize = 20;
/// Log lines per job. The oldest lines are dropped.
pub const LOGS_MAX: usize = 100;
/// Failed attempts recorded per job. Only the newest are kept, so that a job with 1,000 attempts still has a small row.
pub const FAILED_ATTEMPTS_MAX: usize = 100;
/// Stack trace lines accepted in one `FAIL`.
pub const STACK_LINES_MAX: usize = 100;
/// Bytes kept of an error, a log line or a progress message. Longer text is truncated instead of rejected, so that its length never
/// fails a `FAIL` or a job. A job has at most a few hundred such texts, and they are rewritten whenever it changes.
pub const TEXT_BYTES_MAX: usize = 16 * 1024;
/// Bytes kept of a stack trace line. Longer lines are truncated.
pub const STACK_LINE_BYTES_MAX: usize = 4 * 1024;
/// Stack trace lines kept if the job sets no limit.
pub const STACK_TRACE_LIMIT_DEFAULT: u32 = 10;
/// Parked requests per connection, so that one client cannot exhaust memory with waiting requests.
pub const PARKED_PER_CONN_MAX: usize = 1_000;
/// Distinct group limits that a queue's workers may use at once. The engine maintains a separate list for each.
pub const GROUP_LIMITS_MAX: usize = 16;
/// Group limits that no pull has used for this long are dropped.
pub const GROUP_LIMITS_IDLE: Millis = Millis(60_000);
/// Distinct group options among a queue's parked pulls. All of them are checked when a job arrives.
pub const PARKED_GROUP_OPTIONS_MAX: usize = 1_000;
/// Released keys that are remembered to explain the next add.
pub const FREED_KEYS_MAX: usize = 1_000;
/// Manually released keys that Undo can restore. This is as many as one bulk action releases.
pub const RELEASED_KEYS_MAX: usize = 10_000;
/// Keys tracked for dry-run rules. When the limit is reached, all of them are cleared.
pub const DRY_RUN_KEYS_MAX: usize = 100_000;
/// IDs of completed and removed jobs that still satisfy a later `dependsOn`.
pub const COMPLETED_IDS_MAX: usize = 50_000;
/// Jobs or keys in one response. Collecting them blocks the core for a few milliseconds. Clients page through more with `offset` and
/// `limit`, usually 1,000 at a time. A longer job list is rejected instead of truncated, because clients treat a short page as the last
/// one.
pub const RESPONSE_RECORDS_MAX: usize = 10_000;
/// Bytes of payloads and results in one response. Clients do not accept frames larger than 64 MiB.
pub const RESPONSE_BYTES_MAX: usize = 60 * 1024 * 1024;
/// Payload bytes in one `PULLB` response. Beyond this, it returns fewer jobs than requested, but always at least one.
pub const DELIVERY_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Children that can be linked to one parent, equal to the size limit of a flow. Each child makes linking the next one slower.
pub const CHILDREN_MAX: usize = 10_000;
/// Jobs scanned for one UI page before it returns a cursor. The scan blocks the core for about 2ms.
pub const PAGE_SCAN_MAX: usize = 10_000;
/// Generations reserved in one write, so that no number is assigned twice, even after a crash.
pub const RESERVE_STEP: u64 = 10_000;
/// The interval between checks for expired locks and stalls. Clients expect this interval.
pub const SWEEP_INTERVAL: Millis = Millis(5_000);
/// Jobs in one chunk of a bulk command, such as a command on a whole queue. The broker uses smaller chunks while others are waiting.
pub const CHUNK_JOBS_MAX: usize = 1_000;
/// In-memory payload bytes that count as one extra job in a chunk. Freeing their database pages takes as long as changing a job.
pub const CHUNK_BYTES_PER_JOB: usize = 20 * 1024;
/// Jobs in an `ACKB` that always complete in one step, regardless of the chunk size. Larger batches may be chunked.
pub const UNCHUNKED_ACKS_MAX: usize = 100;
/// Checks of active jobs, for an expired lock or an `ACKB` token, that take as long as changing one job.
pub const CHECKED_PER_JOB: usize = 10;
/// Jobs that one `Clean` removes. The limit exists because the response lists their IDs.
pub const CLEANED_MAX: usize = 100_000;
/// Longest wait before a retry, jitter included, unless the job sets `backoff.maxDelay`.
pub const BACKOFF_MAX: Millis = Millis(3_600_000);
/// Maximum jitter in either direction for a fixed backoff. Jitter keeps jobs from all being retried at the same time.
pub const BACKOFF_SPREAD_MAX: Millis = Millis(60_000);
/// A worker that has not been seen for this long is listed as stale.
pub const WORKER_STALE_AFTER: Millis = Millis(30_000);
/// A worker that has had no free slot for this long is reported as overloaded.
pub const WORKER_OVERLOADED_AFTER: Millis = Millis(30_000);
/// A worker that has not been seen for this long is no longer listed.
pub const WORKER_EXPIRES_AFTER: Millis = Millis(90_000);
/// Registered workers. This is as many as one response can list.
pub const WORKERS_MAX: usize = 10_000;
/// Combined bytes of a worker's ID, name, hostname and queue names.
pub const WORKER_BYTES_MAX: usize = 16 * 1024;
/// Timed-out deliveries per job whose late results are still recognized.
pub const TIMED_OUT_TOKENS_MAX: usize = 20;
/// Highest priority of a job without a group. The lowest is its negation.
pub const PRIORITY_MAX: i64 = i32::MAX as i64;
/// Maximum attempts of a job. This value means "retry forever".
pub const ATTEMPTS_MAX: i64 = i32::MAX as i64;
/// Longest delay, timeout or TTL of a job: half the range of a JavaScript `Date`, so that adding it to a timestamp gives a valid date.
pub const DURATION_MAX: Millis = Millis(4_320_000_000_000_000);
/// Highest priority value of a job in a group. The lowest is 0.
pub const GROUP_PRIORITY_MAX: i64 = 2_097_151;
/// Schedules in the broker. This is as many as one response can list.
pub const SCHEDULES_MAX: usize = 10_000;
/// Specs cached per queue for later jobs to share. This covers the number of job types in a typical queue.
pub const SHARED_SPECS_MAX: usize = 8;
/// Schedule runs in one clock step. All clients wait for the step, and each run can create a job.
pub const CLOCK_STEP_RUNS_MAX: u64 = 1_000_000;
