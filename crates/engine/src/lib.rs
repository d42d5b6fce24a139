//! The queues, and nothing else: a pure state machine.
//!
//! It has no clock, no threads, no files, no sockets and no async. Time and commands go in; answers, events and changed rows
//! come out. The same inputs and seed give the same outputs, always.

pub mod api;
mod collections;
mod engine;
pub mod model;
mod rules;
mod state;
pub mod time;

pub use crate::rules::clock_step::{ClockStep, TooManyRuns};
pub use crate::rules::restore::Restoring;
pub use crate::state::{Engine, EngineConfig};

#[cfg(test)]
mod bounds_tests;
#[cfg(test)]
mod scenario_tests;
#[cfg(test)]
mod testing;
