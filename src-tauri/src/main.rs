//! The `onceover` executable. The code is in the library so that tests can run it without a display.

use std::process::ExitCode;

fn main() -> ExitCode {
    onceover_window::run()
}
