//! Places elsewhere: queue systems that belong to somebody else, asked through `onceover-place`.
//!
//! A place answers the requests of the window with the views that the own broker has, so that no list knows where it is. What
//! was read stays here (`known`), and windows are answered from it. Nothing runs by itself: a place is read a little further each
//! time a window asks it to, so one that nobody looks at is left alone.

mod adds;
mod alarms;
mod attached;
mod changes;
mod flow;
mod history;
mod job;
mod jobs;
mod keys;
mod known;
mod log;
mod names;
mod places;
mod queues;
mod reading;
mod release;

pub use places::{Opener, Places, parse_address};

#[cfg(test)]
mod testing;
