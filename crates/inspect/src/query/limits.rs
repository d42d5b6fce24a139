//! Every bound of this crate, with its reason. Questions run on the core thread, so each is bounded.

use onceover_engine::time::Millis;
use std::time::Duration;

/// Rows of one page, so that a page is a short pause for the core.
pub const PAGE_ROWS_MAX: usize = 200;
/// Bytes of payloads searched for free words in one go: a millisecond or two.
pub const SEARCH_BYTES_MAX: usize = 4 * 1024 * 1024;
/// How long a search goes on, in steps between which clients are served. After that it says how far it looked.
pub const SEARCH_TIME_MAX: Duration = Duration::from_millis(300);
/// Custom ids checked for one page of the list of ids.
pub const JOB_ID_SCAN_MAX: usize = 10_000;
/// Keys checked in one step of a pass over all: two milliseconds or three.
pub const KEY_STEP_MAX: usize = 10_000;
/// Entries of the log checked in one step of a search: a millisecond or two.
pub const LOG_STEP_MAX: usize = 10_000;
/// Newest entries of the log checked for the adds of one key or job.
pub const LOG_SCAN_MAX: usize = 50_000;
/// Newest adds shown with a key.
pub const KEY_ADDS_MAX: usize = 20;
/// Adds shown in a job's timeline.
pub const JOB_ADDS_MAX: usize = 100;
/// Bytes of text shown of one payload.
pub const TEXT_BYTES_MAX: usize = 64 * 1024;
/// Characters of a payload in a row.
pub const PREVIEW_CHARS_MAX: usize = 120;
/// Bytes of an absorbed add's data that are compared with its owner's for a row.
pub const COMPARED_BYTES_MAX: usize = 16 * 1024;
/// Problems shown with the clients.
pub const PROBLEMS_MAX: usize = 100;
/// Jobs that one action on many takes: a second or two of the core's time, in parts.
pub const BULK_JOBS_MAX: usize = 10_000;
/// Commands of such an action that are sent together, so that they share a commit.
pub const BULK_AT_ONCE: usize = 500;
/// Jobs or keys that an action on many names as left alone.
pub const SKIPPED_ROWS_MAX: usize = 100;
/// Jobs shown before an action on many.
pub const SAMPLE_ROWS: usize = 5;
/// Children or dependencies shown with a job.
pub const RELATIVES_SHOWN_MAX: usize = 100;
/// Jobs shown with the client program that runs them.
pub const LEASES_SHOWN_MAX: usize = 100;
/// Keys that one action on many takes; the engine remembers as many for the undo.
pub const BULK_KEYS_MAX: usize = onceover_engine::model::limits::RELEASED_KEYS_MAX;
/// Keys in the list of what needs attention.
pub const ATTENTION_ROWS_MAX: usize = 200;
/// Longest window that can be set by hand, in ms: as long as any duration of an add.
pub const WINDOW_MS_MAX: i64 = Millis::YEAR.0;
/// Groups of a queue shown with its limits.
pub const GROUPS_SHOWN_MAX: usize = 200;
/// Keys of a place elsewhere that are remembered: some 60 MB. Stuck ones are remembered beyond that.
pub const REMOTE_KEYS_MAX: usize = 200_000;
/// Adds of a place elsewhere that are remembered.
pub const REMOTE_ADDS_MAX: usize = 50_000;
/// Bytes of data that are remembered of each; the job has all of it.
pub const REMOTE_ADD_BYTES_MAX: usize = 1_024;
/// Bytes of data and of the error that are kept of each job in a list.
pub const REMOTE_ROW_BYTES_MAX: usize = 1_024;
/// Keys that a place reads anew or changes in one go.
pub const REMOTE_BATCH_SIZE: usize = 100;
/// So long a place is read for one request, so that its answer is never far.
pub const REMOTE_POLL_TIME_MAX: Duration = Duration::from_millis(400);
/// Jobs shown of a flow: two milliseconds or three.
pub const FLOW_JOBS_MAX: usize = 5_000;
/// The same at a place elsewhere, where each is a few questions.
pub const REMOTE_FLOW_JOBS_MAX: usize = 200;
/// Queues of a place elsewhere whose ended jobs are read for the history of all, the largest first.
pub const REMOTE_HISTORY_QUEUES_MAX: usize = 25;
/// Completed jobs that are read of them together, and as many failed ones.
pub const REMOTE_HISTORY_JOBS_MAX: usize = 2_500;
