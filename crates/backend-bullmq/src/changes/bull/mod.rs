//! The changes to queues of Bull 3 and 4, BullMQ's predecessor. Most reads are shared, and the others are in files named `bull_*`.
//!
//! Bull has no event stream and records no version. It keeps prioritized jobs in the waiting list, and marks a paused queue
//! with `meta-paused`. Where Bull 3 and 4 disagree, changes follow Bull 4, whose data Bull 3 workers also process.

mod add;
mod change;
mod control;
mod script;

pub use add::{DEFAULT_NAME, add, check_add};
pub use change::{remove_jobs, requeue, run_job};
pub use control::set_paused;
