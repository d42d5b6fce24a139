//! Decides which signals to pass on to the command.
//!
//! Ctrl-C reaches the whole process group, and many programs skip their cleanup if they get it twice. A signal does not say where it
//! was sent, so an idle process in the same group serves as a witness: if the signal has ended it, the command has the signal too.

use super::ECHO_TIME;
use onceover_broker::signals::outlives_terminal;
use rustix::process::Signal;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Stdio};
use std::task::{Context, Poll};
use std::time::Instant;
use tokio::signal::unix::{self, SignalKind};

pub struct Signals {
    streams: Vec<(Signal, unix::Signal)>,
    /// `None` on a system without a shell.
    witness: Option<Child>,
    last_to_group: Option<(Signal, Instant)>,
}

impl Signals {
    pub fn listen() -> io::Result<Signals> {
        let mut streams = Vec::new();
        for signal in [Signal::INT, Signal::TERM, Signal::HUP, Signal::QUIT, Signal::USR1, Signal::USR2, Signal::CHILD]
        {
            if signal != Signal::HUP || !outlives_terminal() {
                streams.push((signal, unix::signal(SignalKind::from_raw(signal.as_raw()))?));
            }
        }
        Ok(Signals { streams, witness: start_witness(), last_to_group: None })
    }

    /// Waits for a signal or the exit of a child. Returns the signal if the command has not received it.
    pub async fn next(&mut self) -> Option<Signal> {
        let signal = std::future::poll_fn(|context| self.poll(context)).await;
        if signal == Signal::CHILD {
            return None;
        }
        // `wait` closes the witness's input, which ends it normally unless a signal is pending.
        let status = std::mem::replace(&mut self.witness, start_witness()).and_then(|mut witness| witness.wait().ok());
        if status.and_then(|status| status.signal()) == Some(signal.as_raw()) {
            self.last_to_group = Some((signal, Instant::now()));
        }
        let has_received = self.last_to_group.is_some_and(|(last, at)| last == signal && at.elapsed() < ECHO_TIME);
        (!has_received).then_some(signal)
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Signal> {
        for (signal, stream) in &mut self.streams {
            if stream.poll_recv(context).is_ready() {
                return Poll::Ready(*signal);
            }
        }
        Poll::Pending
    }
}

impl Drop for Signals {
    fn drop(&mut self) {
        if let Some(witness) = &mut self.witness {
            let _ = witness.wait();
        }
    }
}

fn start_witness() -> Option<Child> {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", "ulimit -c 0; exec cat"]).env_clear();
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
}
