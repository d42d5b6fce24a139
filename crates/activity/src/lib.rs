//! The activity log: a record of every change that a user makes through Onceover, on any server
//! (docs/monitoring.md, "Activity log").
//!
//! All of a user's processes share one file. A change is recorded as unconfirmed before it is sent, and again with its outcome, so a
//! process that is killed in between still leaves an entry. A log that cannot be written never fails a change.
//!
//! ```
//! use onceover_activity::{ActivityLog, Change, Ending, Outcome, Server};
//!
//! let log = ActivityLog::default();
//! let recording = log.record(Server::remote("redis://db:6379"), Change::set_paused("emails", true));
//! recording.start();
//! recording.finish(Ending::new(Outcome::Done));
//! assert_eq!(log.entries()?[0].summary, "Paused queue `emails`");
//! # Ok::<(), String>(())
//! ```

mod change;
mod entry;
mod file;
mod lines;
mod location;
mod log;
mod recording;
pub mod saved;

pub use change::{Change, Verb, quoted};
pub use entry::{Entry, Server};
pub use location::{Location, VARIABLE};
pub use log::ActivityLog;
pub use onceover_backend::activity::{Ending, Outcome, Source};
pub use recording::Recording;

#[cfg(test)]
mod log_tests;
