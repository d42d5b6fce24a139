//! The alert file, which has the alert log, the mutes and the queue samples of the local broker and of remote servers.
//!
//! It is separate from the broker's database because several processes can use it at once, with or without a broker. It is opened for
//! each operation, so it can be deleted at any time, and it is created by the first write.

mod file;
mod samples;

pub use file::{ALERTS_MAX, AlertFile, AlertFileError, LoggedAlert, Mute, MuteScope};
pub use samples::{FinishedJobs, Sample, Samples};

pub(crate) use file::delete_local_samples;

#[cfg(test)]
mod alerts_tests;
