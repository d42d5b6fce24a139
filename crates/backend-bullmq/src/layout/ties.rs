//! Decides whether a stored job belongs to a flow, a schedule or a group.
//!
//! A job's options do not show that. A detached child keeps `parent`, BullMQ 6 ignores `repeat`, and only BullMQ Pro applies `group`.

use crate::transport::keyspace::is_scheduled;
use onceover_backend::{JobLinks, JobState};

/// The fields of a job's hash that name its parent, its schedule and its group.
pub const FIELDS: [&str; 3] = ["parentKey", "rjk", "gid"];

/// Returns the links that [`JobLinks::tie`] needs. `has_field` follows the order of [`FIELDS`].
pub fn links(id: &str, state: JobState, has_field: [bool; 3], has_children: bool) -> JobLinks {
    let [has_parent, has_schedule, is_in_group] = has_field;
    JobLinks {
        is_in_flow: has_parent || has_children || state == JobState::WaitingChildren,
        owns_children: has_children,
        is_scheduled: has_schedule || is_scheduled(id),
        is_in_group,
        ..JobLinks::of_state(state)
    }
}
