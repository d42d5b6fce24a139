//! The `onceover` executable. The code is in the library so that tests can run it without a display.

// Without this, Windows opens a console next to the app, and closing the console stops the broker.
#![cfg_attr(not(debug_assertions), windows_subsystem = "windows")]

use std::process::ExitCode;

fn main() -> ExitCode {
    onceover_window::run()
}
