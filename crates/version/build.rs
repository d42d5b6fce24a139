//! Passes the commit to `lib.rs` if the source is a git clone.
//!
//! This crate is kept small because every commit recompiles it.

use std::process::Command;

/// This folder's path in the repository, as git prints it before the commit.
const CRATE_PATH: &str = "crates/version/\n";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // A different path means that the source was unpacked inside another project's clone.
    let Some(commit) = git(&["rev-parse", "--show-prefix", "--short", "HEAD"]) else { return };
    let Some(commit) = commit.strip_prefix(CRATE_PATH) else { return };
    println!("cargo::rustc-env=ONCEOVER_COMMIT={}", commit.trim());
    if let Some(log) = git(&["rev-parse", "--git-path", "logs/HEAD"]) {
        println!("cargo::rerun-if-changed={}", log.trim());
    }
}

/// Returns git's output, or `None` if git is missing or fails.
fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git").args(args).output().ok().filter(|output| output.status.success())?;
    String::from_utf8(output.stdout).ok()
}
