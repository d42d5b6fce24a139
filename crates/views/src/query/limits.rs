//! The limits of this crate. Queries run on the core thread, so each one must be bounded.

use onceover_engine::time::Millis;
use std::time::Duration;

/// Rows per page. Keeps the time that a page blocks the core short.
pub const PAGE_ROWS_MAX: usize = 200;
/// Payload bytes searched per step (1 to 2ms).
pub const SEARCH_BYTES_MAX: usize = 4 * 1024 * 1024;
/// What reading a payload from the database costs a step, in addition to its size.
pub const STORED_READ_BYTES: usize = 4 * 1024;
/// Total time for a search. After this, the response reports how far the search got.
pub const SEARCH_TIME_MAX: Duration = Duration::from_millis(300);
/// Custom IDs scanned for one page of job IDs.
pub const JOB_ID_SCAN_MAX: usize = 10_000;
/// Keys checked per step of a full scan (2 to 3ms).
pub const KEY_STEP_MAX: usize = 10_000;
/// Add log entries checked per step of a search (1 to 2ms).
pub const LOG_STEP_MAX: usize = 10_000;
/// Most recent add log entries scanned for the adds of one key or job.
pub const LOG_SCAN_MAX: usize = 50_000;
/// Most recent adds shown for a key.
pub const KEY_ADDS_MAX: usize = 20;
/// Newest adds of a queue that `why` searches.
pub const WHY_ADDS_SCAN_MAX: usize = 10_000;
/// Time after which `why` stops searching the adds of a server.
pub const WHY_ADDS_TIME_MAX: Duration = Duration::from_secs(10);
/// Queues of a remote server in which the UI's search looks for a key or job ID. Each costs several requests.
pub const WHY_QUEUES_MAX: usize = 1_000;
/// Time after which that search stops, once it has checked [`WHY_QUEUES_MIN`] queues.
pub const WHY_SEARCH_TIME_MAX: Duration = Duration::from_secs(2);
pub const WHY_QUEUES_MIN: usize = 20;
/// Newest adds with the text, in all queues, that the search takes into account.
pub const WHY_KNOWN_ADDS_MAX: usize = 200;
/// Bytes of text shown for one payload.
pub const TEXT_BYTES_MAX: usize = 64 * 1024;
/// Characters in a row's payload preview.
pub const PREVIEW_CHARS_MAX: usize = 120;
/// Largest payload for which a row shows how a duplicate differs from the key's owner.
pub const COMPARED_BYTES_MAX: usize = 16 * 1024;
/// Problems shown in the client list.
pub const PROBLEMS_MAX: usize = 100;
/// Jobs per bulk action (1 to 2s of core time, split into batches).
pub const BULK_JOBS_MAX: usize = 10_000;
/// Plans that are kept for open previews, and their total number of jobs. The newest plan is always kept.
pub const STORED_PLANS_MAX: usize = 32;
pub const STORED_PLAN_JOBS_MAX: usize = 200_000;
/// Skipped jobs or keys listed in the result of a bulk action.
pub const SKIPPED_ROWS_MAX: usize = 100;
/// Jobs or keys shown in the preview of a bulk action.
pub const SAMPLE_ROWS: usize = 20;
/// Active jobs shown for a client.
pub const LEASES_SHOWN_MAX: usize = 100;
/// Keys per bulk action. Matches the number of released keys that the engine retains for undo.
pub const BULK_KEYS_MAX: usize = onceover_engine::model::limits::RELEASED_KEYS_MAX;
/// Rows in the list of key alerts.
pub const KEY_ALERT_ROWS_MAX: usize = 200;
/// Longest TTL that can be set manually, in milliseconds. Matches the limit for durations in an add.
pub const KEY_TTL_MS_MAX: i64 = Millis::YEAR.0;
/// Groups shown with a queue's limits.
pub const GROUPS_SHOWN_MAX: usize = 200;
/// Keys that are not stuck, cached per remote connection. Further keys are only counted.
pub const REMOTE_KEYS_MAX: usize = 200_000;
/// Stuck keys cached per remote connection. They have their own limit so that other keys cannot crowd them out.
pub const REMOTE_STUCK_KEYS_MAX: usize = 50_000;
/// Keys learned from adds after which a remote connection scans early, to drop those that have been freed since.
pub const REMOTE_UNSCANNED_KEYS_MAX: u64 = 10_000;
/// Adds cached per remote connection.
pub const REMOTE_ADDS_MAX: usize = 50_000;
/// Payload bytes cached per remote add. The job has the complete payload.
pub const REMOTE_ADD_BYTES_MAX: usize = 1_024;
/// Bytes of payload and of error message kept per job in a remote list.
pub const REMOTE_ROW_BYTES_MAX: usize = 1_024;
/// Jobs in a remote list that is sorted by reading all its rows.
pub const REMOTE_SHORT_LIST_MAX: usize = 500;
/// Timestamps that are read to sort a longer list. Beyond that, the order can be approximate.
pub const REMOTE_SORTED_JOBS_MAX: usize = 5_000;
/// Pairs of a queue and a state that such a list can be merged from. Each costs several round trips.
pub const REMOTE_SORTED_PARTS_MAX: usize = 60;
/// Keys or jobs refreshed or changed in one backend call.
pub const REMOTE_BATCH_SIZE: usize = 100;
/// Time spent polling a backend per request, so that the response is not delayed for long.
pub const REMOTE_POLL_TIME_MAX: Duration = Duration::from_millis(400);
/// Time after which the preview of a remote cleanup offers only the jobs that it has read so far.
pub const CLEAN_PREVIEW_TIME_MAX: Duration = Duration::from_secs(10);
/// Jobs shown for a local flow (2 to 3ms).
pub const FLOW_JOBS_MAX: usize = 5_000;
/// Jobs shown for a remote flow, where each job costs several requests.
pub const REMOTE_FLOW_JOBS_MAX: usize = 200;
/// Remote queues whose finished jobs are read for the combined history, largest first.
pub const REMOTE_HISTORY_QUEUES_MAX: usize = 25;
/// Completed jobs read across those queues. The same limit applies separately to failed jobs.
pub const REMOTE_HISTORY_JOBS_MAX: usize = 2_500;
