//! Commands about schedules.

use crate::model::job_spec::Payload;
use crate::model::schedule::Rule;
use std::sync::Arc;

/// What can be asked about schedules.
#[derive(Clone, Debug, PartialEq)]
pub enum ScheduleCommand {
    /// Cron.
    Save(Box<SaveSchedule>),
    /// CronGet.
    Get {
        /// The schedule.
        name: Arc<str>,
    },
    /// CronList.
    List,
    /// CronDelete.
    Delete {
        /// The schedule.
        name: Arc<str>,
    },
    /// Deletes a schedule that has moved to another server, unless it has been edited since it was copied.
    RemoveMoved { rule: Arc<Rule>, data: Option<Payload> },
    /// The app's Run now: one more firing, which neither counts nor moves the next one.
    RunNow {
        /// The schedule.
        name: Arc<str>,
    },
}

/// Cron: creates a schedule or changes the one of that name.
#[derive(Clone, Debug, PartialEq)]
pub struct SaveSchedule {
    /// The request.
    pub rule: Arc<Rule>,
    /// The payload of each job.
    pub data: Option<Payload>,
    /// The first run is now; only of a new schedule.
    pub immediately: bool,
    /// `preventOverlap: true` was requested in words: a change takes the job back that still waits.
    pub takes_back: bool,
}
