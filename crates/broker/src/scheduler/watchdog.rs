//! Logs what the core waits for if it stops running turns. The watchdog has its own thread, because any other may be the one that is stuck.

use crate::common::long_wait::{CHECK_INTERVAL, LongWait};
use crate::scheduler::mailbox::Mailbox;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;

/// Watches the core until the returned sender is dropped.
pub fn start(mailbox: Arc<Mailbox>) -> mpsc::Sender<()> {
    let (sender, stop) = mpsc::channel();
    let watch = move || {
        let mut wait = LongWait::default();
        while stop.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            if wait.check(Some(mailbox.core_turns())) {
                tracing::warn!(waits_for = mailbox.obstacle(), "the broker has been blocked for 30s");
            }
        }
    };
    if let Err(error) = thread::Builder::new().name("onceover-watch".to_owned()).spawn(watch) {
        tracing::warn!(%error, "cannot start the watchdog; a blocked broker will not be logged");
    }
    sender
}
