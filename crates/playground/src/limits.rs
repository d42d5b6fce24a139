//! Playground limits.

use std::ops::RangeInclusive;
use std::time::Duration;

/// More lanes do not fit side by side in the UI.
pub const LANES_MAX: usize = 3;
/// Adds per run. This also bounds the size of each lane's timeline.
pub const ADDS_MAX: usize = 200;
/// Log lines per run. The oldest are dropped.
pub const LINES_MAX: usize = 600;
/// Maximum simulated duration of a run.
pub const LENGTH_MS_MAX: u32 = 600_000;
/// Allowed delays and TTLs.
pub const DELAY_OR_TTL_MS: RangeInclusive<u32> = 0..=3_600_000;
/// Allowed job run times. A shorter job would be invisible on the timeline.
pub const WORK_MS: RangeInclusive<u32> = 10..=600_000;
/// Allowed lock durations.
pub const LEASE_MS: RangeInclusive<u32> = 1_000..=600_000;
pub const KEY_CHARS_MAX: usize = 256;
pub const TITLE_CHARS_MAX: usize = 80;
/// Lines in a scenario's description.
pub const TEXT_LINES_MAX: usize = 5;
pub const TEXT_CHARS_MAX: usize = 400;
pub const PAYLOAD_CHARS_MAX: usize = 24;
/// Size limit of a scenario file, large enough for any valid scenario.
pub const FILE_BYTES_MAX: usize = 256 * 1024;
/// Allowed multiples of real time.
pub const SPEEDS: [u32; 3] = [1, 2, 5];
/// A manual run with no pending events pauses this long after its last event.
pub const AUTO_PAUSE_MS: i64 = 2_000;
/// The most real time that one poll accounts for, so that a run stops advancing when the UI stops polling.
pub const POLL_GAP_MAX: Duration = Duration::from_secs(2);
/// How far a single step may advance, so that an hour-long TTL does not stretch a timeline of seconds.
pub const STEP_MS_MAX: i64 = 60_000;
/// Concurrent sessions. The least recently polled session is evicted first.
pub const SESSIONS_MAX: usize = 8;
/// A session expires after this long without a poll.
pub const SESSION_IDLE_MAX: Duration = Duration::from_secs(15 * 60);
pub const SESSION_NAME_MAX: usize = 64;
