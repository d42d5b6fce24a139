//! Runs: one add sent many times from the app.

pub mod run;
