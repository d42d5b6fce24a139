//! Schedule commands.

use crate::model::job_spec::Payload;
use crate::model::schedule::ScheduleSpec;
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq)]
pub enum ScheduleCommand {
    /// `Cron`
    Save(Box<SaveSchedule>),
    /// `CronGet`
    Get {
        /// The schedule's name.
        name: Arc<str>,
    },
    /// `CronList`
    List,
    /// `CronDelete`
    Delete {
        /// The schedule's name.
        name: Arc<str>,
    },
    /// Deletes a schedule, unless it has been edited since it was read.
    DeleteUnchanged { rule: Arc<ScheduleSpec>, data: Option<Payload> },
    /// The UI's Run now action. The extra run is not counted and does not move the next run.
    RunNow {
        /// The schedule's name.
        name: Arc<str>,
        /// See [`AddNotes::may_delete`](crate::model::add_notes::AddNotes::may_delete).
        may_delete: Option<Vec<String>>,
    },
}

/// `Cron`: creates a schedule, or updates the schedule with the same name.
#[derive(Clone, Debug, PartialEq)]
pub struct SaveSchedule {
    pub rule: Arc<ScheduleSpec>,
    /// The payload of each job.
    pub data: Option<Payload>,
    /// Whether the first run is due immediately. Applies only to a new schedule.
    pub immediately: bool,
    /// Whether the request explicitly set `preventOverlap: true`. If so, an update removes the schedule's job if it is still queued.
    pub removes_queued_job: bool,
}
