//! The saved copies of removed jobs, in one SQLite file that all of a user's processes share (docs/removed-jobs.md).

mod archive;
mod database;
mod erase;
mod returned;
mod rows;
mod server;
mod unconfirmed;
mod unsaved;

pub use archive::{Archive, Receipt, ReleasedKey};
pub use database::{SavedJobs, VARIABLE};
pub use erase::Erased;
pub use returned::Returned;
pub use rows::{SavedJob, SavedQueue, Selection};
pub use server::ServerKey;
