//! Records what each add of BullMQ or Bull requested, and what its script decided.
//!
//! An add is recognized by its arguments. Its decision comes from comparing a few keys before and after the script, so it does
//! not depend on events, which some duplicates do not write. Recording never changes what a script does.

mod decision;
mod log;
mod request;

pub(crate) use decision::{PendingAdd, scheduled_add};
pub(crate) use log::{AddLog, Direction, Record};
