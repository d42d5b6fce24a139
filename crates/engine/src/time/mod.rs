//! Wall-clock timestamps and durations, both in whole milliseconds.
//!
//! The engine never reads a clock, so every timestamp is passed in. Timestamps use the wall clock because TTLs outlive the process.

pub mod calendar;

use serde::{Deserialize, Serialize};

/// Milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Timestamp(pub i64);

/// A duration in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Millis(pub i64);

impl Millis {
    /// 365 days.
    pub const YEAR: Millis = Millis(365 * 86_400_000);
}

impl Timestamp {
    /// Adds a duration, saturating on overflow.
    pub fn plus(self, by: Millis) -> Timestamp {
        Timestamp(self.0.saturating_add(by.0))
    }

    /// Subtracts a duration, saturating on overflow.
    pub fn minus(self, by: Millis) -> Timestamp {
        Timestamp(self.0.saturating_sub(by.0))
    }

    /// Returns the time since `earlier`, which is negative if `earlier` is in fact later.
    pub fn since(self, earlier: Timestamp) -> Millis {
        Millis(self.0.saturating_sub(earlier.0))
    }

    /// Returns whether this deadline has been reached. All deadlines use the same rule: `self <= now`.
    pub fn is_due(self, now: Timestamp) -> bool {
        self <= now
    }
}
