//! Decides which messages form the next turn, and which thread runs it.

pub(crate) mod core_thread;
mod fair_queue;
pub(crate) mod inbox;
pub(crate) mod mailbox;
#[cfg(test)]
mod mailbox_tests;
mod split;
mod sync;
pub(crate) mod turn_runner;
pub(crate) mod watchdog;
