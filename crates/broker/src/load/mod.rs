//! Runs, which send one add many times from the composer.

pub mod run;
