//! Runs the command with this process's input and output.

use onceover_args::run::RunOptions;
use std::io;
use std::process::{Child, Command};

fn spawn(program: &str, options: &RunOptions, variables: &[(&str, String)]) -> io::Result<Child> {
    Command::new(program).args(&options.arguments).envs(variables.iter().cloned()).spawn()
}

/// Returns the command's exit code. As in a shell, a signal gives 128 plus its number.
#[cfg(unix)]
pub async fn run(options: &RunOptions, variables: &[(&str, String)]) -> io::Result<u8> {
    use rustix::process::{Pid, kill_process};
    use std::os::unix::process::ExitStatusExt;

    let mut signals = super::signals::Signals::listen()?;
    let mut child = spawn(&options.program, options, variables)?;
    loop {
        if let Some(status) = child.try_wait()? {
            let code = status.code().or(status.signal().map(|signal| 128 + signal));
            return Ok(code.and_then(|code| u8::try_from(code).ok()).unwrap_or(crate::FAILURE));
        }
        if let Some(signal) = signals.next().await {
            // The command may just have exited.
            let _ = kill_process(Pid::from_child(&child), signal);
        }
    }
}

/// Returns the command's exit code, or 1 if that is above 255.
#[cfg(windows)]
pub async fn run(options: &RunOptions, variables: &[(&str, String)]) -> io::Result<u8> {
    // The console sends Ctrl-C to the command too, so this process only has to survive it.
    let _interrupts = tokio::signal::windows::ctrl_c()?;
    let mut child = match spawn(&options.program, options, variables) {
        // npm and the programs that it installs are batch files.
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            spawn(&format!("{}.cmd", options.program), options, variables)?
        }
        child => child?,
    };
    let status = tokio::task::spawn_blocking(move || child.wait()).await??;
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(crate::FAILURE))
}
