//! This crate has no code. Its manifest lists the dependency features that only dev-dependencies enable.
//!
//! Cargo merges the features of all selected packages, so `cargo build` and `cargo test` at the root share one build of each
//! dependency. Release builds select their packages with `--package` and do not get these features.

// Cargo warns about a dependency that is never named.
use {clap as _, tauri as _, tokio as _, tracing_subscriber as _};
