//! Commands for the groups of a queue.

use crate::model::settings::Rate;
use crate::time::Millis;
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq)]
pub enum GroupCommand {
    /// `GetGroupsJobsCount`
    TotalJobCount { queue: Arc<str> },
    /// A command for a single group.
    Single { queue: Arc<str>, group: Arc<str>, action: GroupAction },
}

/// A query or change for one group, with the name of its wire command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupAction {
    /// `GetGroupJobsCount`
    JobsCount,
    /// `GetGroupActiveCount`
    ActiveCount,
    /// `SetGroupRateLimit`
    SetRate(Rate),
    /// `GetGroupRateLimit`
    Rate,
    /// `RemoveGroupRateLimit`
    RemoveRate,
    /// `GetGroupRateLimitTtl`. The TTL is 0 until the given number of jobs have started in the rate window.
    RateTtl(Option<u64>),
    /// `SetGroupConcurrency`. The limit is at least 1.
    SetConcurrency(u64),
    /// `GetGroupConcurrency`
    Concurrency,
    /// `RemoveGroupConcurrency`
    RemoveConcurrency,
    /// `PauseGroup`
    Pause,
    /// `ResumeGroup`
    Resume,
    /// `IsGroupPaused`
    IsPaused,
    /// `RateLimitGroup`: delivers none of the group's jobs for this duration, which is at least 1ms.
    RateLimitFor(Millis),
}
