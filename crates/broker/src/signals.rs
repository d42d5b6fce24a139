//! Signal handling for a program that hosts a broker or makes a change.
//!
//! Ctrl-C, logout, `kill` and closing the terminal would normally end the process immediately. Catching them lets the host stop the broker
//! gracefully, so that active jobs do not lose an attempt.

use std::io;

/// What a signal requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignalAction {
    /// Shut down gracefully.
    Shutdown,
    /// Reload files. By convention, this is the meaning of SIGHUP for a service without a terminal.
    Reload,
}

/// A signal that ends a process by default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopSignal {
    HangUp,
    Interrupt,
    Terminate,
}

impl StopSignal {
    /// Returns the exit code with which a shell reports the signal.
    #[must_use]
    pub fn exit_code(self) -> u8 {
        match self {
            StopSignal::HangUp => 129,
            StopSignal::Interrupt => 130,
            StopSignal::Terminate => 143,
        }
    }
}

/// Receives the signals that arrive after its creation.
#[cfg(unix)]
#[derive(Debug)]
pub struct Signals {
    interrupt: tokio::signal::unix::Signal,
    terminate: tokio::signal::unix::Signal,
    /// `None` if the program was started to outlive its terminal, as with `nohup`.
    hang_up: Option<tokio::signal::unix::Signal>,
    has_terminal: bool,
    /// Caught only so that it does not end the process. A write past the file size limit then fails, and is handled like a full disk.
    _file_too_large: tokio::signal::unix::Signal,
}

/// The same number on Linux and macOS; tokio has no name for it.
#[cfg(unix)]
const SIGXFSZ: i32 = 25;

#[cfg(unix)]
impl Signals {
    /// Installs the handlers, so that the signals no longer end the process. Call this inside a tokio runtime, and before opening the
    /// database, so that no signal is missed.
    ///
    /// # Errors
    /// A handler cannot be installed.
    pub fn listen() -> io::Result<Signals> {
        use tokio::signal::unix::{SignalKind, signal};
        Ok(Signals {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up: if outlives_terminal() { None } else { Some(signal(SignalKind::hangup())?) },
            has_terminal: std::fs::File::open("/dev/tty").is_ok(),
            _file_too_large: signal(SignalKind::from_raw(SIGXFSZ))?,
        })
    }

    /// Waits for the next signal, and returns what it means for a broker.
    pub async fn next(&mut self) -> SignalAction {
        match self.receive().await {
            StopSignal::HangUp if !self.has_terminal => SignalAction::Reload,
            _ => SignalAction::Shutdown,
        }
    }

    /// Waits for the next signal.
    pub async fn receive(&mut self) -> StopSignal {
        let Signals { interrupt, terminate, hang_up, .. } = self;
        let hung_up = async {
            match hang_up {
                Some(signal) => signal.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = interrupt.recv() => StopSignal::Interrupt,
            _ = terminate.recv() => StopSignal::Terminate,
            _ = hung_up => StopSignal::HangUp,
        }
    }
}

/// Returns whether SIGHUP is ignored, as under `nohup`. Installing a handler would undo that. Detectable only on Linux.
#[cfg(unix)]
#[must_use]
pub fn outlives_terminal() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // A bit for each signal; SIGHUP is the first.
    ignored.and_then(|bits| u64::from_str_radix(bits.trim(), 16).ok()).is_some_and(|bits| bits & 1 == 1)
}

/// Receives the Windows equivalents: Ctrl-C, Ctrl-Break, console close, logoff and shutdown.
#[cfg(windows)]
#[derive(Debug)]
pub struct Signals {
    interrupt: tokio::signal::windows::CtrlC,
    stop: tokio::signal::windows::CtrlBreak,
    close: tokio::signal::windows::CtrlClose,
    log_off: tokio::signal::windows::CtrlLogoff,
    shut_down: tokio::signal::windows::CtrlShutdown,
}

#[cfg(windows)]
impl Signals {
    /// Installs the handlers, so that the events no longer end the process.
    ///
    /// # Errors
    /// A handler cannot be installed.
    pub fn listen() -> io::Result<Signals> {
        use tokio::signal::windows::{ctrl_break, ctrl_c, ctrl_close, ctrl_logoff, ctrl_shutdown};
        let (interrupt, stop) = (ctrl_c()?, ctrl_break()?);
        Ok(Signals { interrupt, stop, close: ctrl_close()?, log_off: ctrl_logoff()?, shut_down: ctrl_shutdown()? })
    }

    /// Waits for the next event, and returns what it means for a broker.
    pub async fn next(&mut self) -> SignalAction {
        self.receive().await;
        SignalAction::Shutdown
    }

    /// Waits for the next event.
    pub async fn receive(&mut self) -> StopSignal {
        tokio::select! {
            _ = self.interrupt.recv() => StopSignal::Interrupt,
            _ = self.stop.recv() => StopSignal::Interrupt,
            _ = self.close.recv() => StopSignal::HangUp,
            _ = self.log_off.recv() => StopSignal::Terminate,
            _ = self.shut_down.recv() => StopSignal::Terminate,
        }
    }
}
