//! Playground limits.

use onceover_views::api::scenario::Scenario;
use std::ops::RangeInclusive;

/// More lanes do not fit side by side in the UI.
pub const LANES_MAX: usize = 3;
/// Adds per run. This also bounds the size of each lane's timeline.
pub const ADDS_MAX: usize = 200;
/// Adds in the history of a key.
pub const HISTORY_ADDS_MAX: usize = 2_000;
/// Adds and job steps in a recording.
pub const RECORDED_STEPS_MAX: usize = 8_000;
/// The longest recording, and its longest TTL, delay and run time: 45 days.
pub const RECORDED_MS_MAX: u32 = 45 * 86_400_000;
/// Log lines per run. The oldest are dropped.
pub const LINES_MAX: usize = 600;
/// Maximum simulated duration of a run.
pub const LENGTH_MS_MAX: u32 = 600_000;
/// The longest delay or TTL.
const DELAY_OR_TTL_MS_MAX: u32 = 3_600_000;
/// A shorter job would be invisible on the timeline.
pub const WORK_MS_MIN: u32 = 10;
/// Allowed lock durations.
pub const LEASE_MS: RangeInclusive<u32> = 1_000..=600_000;
pub const KEY_CHARS_MAX: usize = 256;
pub const TITLE_CHARS_MAX: usize = 80;
/// Lines in a scenario's description.
pub const TEXT_LINES_MAX: usize = 5;
pub const TEXT_CHARS_MAX: usize = 400;
pub const PAYLOAD_CHARS_MAX: usize = 24;
/// Size limit of a scenario file, large enough for any valid scenario.
pub const FILE_BYTES_MAX: usize = 1 << 20;
/// How long a run that outgrows its scenario continues after the last change to a job.
pub const END_MARGIN_MS: i64 = 300;

/// The limits that are higher for a recording.
#[derive(Clone, Copy)]
pub struct Limits {
    pub steps: usize,
    /// Applies to the run and to each job.
    pub length_ms: u32,
    pub delay_or_ttl_ms: u32,
}

impl Limits {
    pub fn of(scenario: &Scenario) -> Limits {
        match scenario.recording {
            Some(_) => {
                Limits { steps: RECORDED_STEPS_MAX, length_ms: RECORDED_MS_MAX, delay_or_ttl_ms: RECORDED_MS_MAX }
            }
            None => Limits { steps: ADDS_MAX, length_ms: LENGTH_MS_MAX, delay_or_ttl_ms: DELAY_OR_TTL_MS_MAX },
        }
    }
}
