//! The queue engine, implemented as a pure state machine.
//!
//! The engine has no clock, threads, files, sockets or async code. Its inputs are time and commands, and its outputs are replies,
//! events and changed rows. The same inputs and seed always produce the same outputs.

pub mod api;
mod collections;
mod engine;
pub mod model;
mod rules;
mod state;
pub mod time;

pub use crate::rules::clock_step::{ClockStep, TooManyRuns};
pub use crate::rules::dedup::DedupDecision;
pub use crate::rules::deferred::DeferredLoss;
pub use crate::rules::restore::EngineLoader;
pub use crate::state::{Engine, EngineConfig};

#[cfg(test)]
mod bounds_tests;
#[cfg(test)]
mod scenario_tests;
#[cfg(test)]
mod testing;
