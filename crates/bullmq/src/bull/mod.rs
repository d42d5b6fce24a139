//! What differs for Bull 3 and 4, BullMQ's predecessor. Jobs, counts, logs, metrics and `debounce` keys have BullMQ's layout
//! and are read by the same code.
//!
//! Bull has no event stream and records no version. It keeps prioritized jobs in the waiting list, and marks a paused queue
//! with `meta-paused`. Where Bull 3 and 4 disagree, changes follow Bull 4, whose data Bull 3 workers also process.

mod add;
mod adds;
mod change;
mod control;
mod detect;
mod job_ids;
mod memory;
mod queues;
mod schedules;
mod script;
mod subscription;

pub use add::{DEFAULT_NAME, add, check_add};
pub use adds::AddsWithBull;
pub use change::{complete_links, remove_jobs, requeue, run_job};
pub use control::set_paused;
pub use detect::{Candidate, has_workers, is_bull_options, newest_jobs, recognize};
pub use job_ids::KeysWithJobIds;
pub use memory::Memory;
pub use queues::complete_queues;
pub use schedules::parse_schedule;
