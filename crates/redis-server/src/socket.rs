//! Moves the bytes of one connection. All connections run on one thread, and share the server without locks.

use crate::limits::READ_AHEAD_BYTES;
use crate::{ClientId, DataVersion, Entrance, Host, Progress, Server};
use hashbrown::HashMap;
use onceover_broker::common::client::Client;
use std::cell::{Cell, RefCell};
use std::io::{self, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until};

const READ_BYTES: usize = 16 << 10;
/// How long a closing connection may take to read its last replies.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Shared<H> {
    pub(crate) host: Rc<H>,
    pub(crate) server: RefCell<Server>,
    pub(crate) sockets: RefCell<HashMap<ClientId, Rc<Notify>>>,
    /// Wakes the task that commits.
    pub(crate) changed: Notify,
    pub(crate) stored_version: watch::Receiver<DataVersion>,
    pub(crate) loaded_version: Cell<DataVersion>,
    /// A command has panicked, so the data in memory may be inconsistent and must not be committed.
    pub(crate) has_panicked: Cell<bool>,
}

impl<H: Host> Shared<H> {
    pub(crate) fn is_replaced(&self) -> bool {
        *self.stored_version.borrow() != self.loaded_version.get()
    }

    /// Wakes the tasks that have something to do.
    pub(crate) fn wake(&self) {
        let (mut server, sockets) = (self.server.borrow_mut(), self.sockets.borrow());
        server.wake(|id| sockets.get(&id).into_iter().for_each(|wake| wake.notify_one()));
        if server.needs_commit() || self.has_panicked.get() || self.is_replaced() {
            self.changed.notify_one();
        }
    }

    /// Returns the time, and lets the server follow a clock step before any key expires.
    pub(crate) fn read_clock(&self, server: &mut Server) -> i64 {
        loop {
            let (skipped, now) = (self.host.skipped(), self.host.now());
            let Some(skipped) = skipped else { return now };
            if self.host.skipped() == Some(skipped) {
                server.set_clock(now, skipped);
                return now;
            }
        }
    }

    fn process(&self, id: ClientId) -> Progress {
        let mut server = self.server.borrow_mut();
        if self.has_panicked.get() {
            return Progress::Paused;
        }
        if self.is_replaced() {
            server.suspend();
        }
        let process = || {
            let now = self.read_clock(&mut server);
            server.process(id, now)
        };
        catch_unwind(AssertUnwindSafe(process)).unwrap_or_else(|_| {
            self.has_panicked.set(true);
            Progress::Paused
        })
    }
}

/// Serves a client that has already sent `received`.
pub(crate) async fn serve<H: Host>(
    shared: Rc<Shared<H>>,
    mut stream: TcpStream,
    entrance: Entrance,
    identity: Option<Arc<Client>>,
    received: Vec<u8>,
) {
    let (address, woken) =
        (stream.peer_addr().map(|peer| peer.to_string()).unwrap_or_default(), Rc::new(Notify::new()));
    let id = shared.server.borrow_mut().connect_through(entrance, identity, address, shared.host.now());
    shared.server.borrow_mut().receive(id, &received);
    drop(received);
    shared.sockets.borrow_mut().insert(id, Rc::clone(&woken));
    if let Err(error) = exchange(&shared, id, &mut stream, &woken).await {
        tracing::debug!(%error, "Redis connection lost");
    }
    shared.sockets.borrow_mut().remove(&id);
    shared.server.borrow_mut().disconnect(id);
    shared.wake();
}

async fn exchange<H: Host>(shared: &Shared<H>, id: ClientId, stream: &mut TcpStream, woken: &Notify) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut reader, writer) = stream.split();
    let (mut buffer, mut timer, mut has_ended) = (vec![0; READ_BYTES], Timer::default(), false);
    let mut has_backlog = false;
    loop {
        let progress = shared.process(id);
        let (can_send, wants_input) = {
            let mut server = shared.server.borrow_mut();
            let ignore_full = |error: io::Error| if error.kind() == ErrorKind::WouldBlock { Ok(0) } else { Err(error) };
            server.send(id, |bytes| writer.try_write(bytes).or_else(ignore_full))?;
            match progress {
                Progress::Closing if !server.has_output(id) => return Ok(()),
                Progress::NeedsInput | Progress::Blocked { .. } if has_ended => {
                    server.hang_up(id);
                    continue;
                }
                _ => (server.can_send(id), progress == Progress::NeedsInput || server.input_len(id) < READ_AHEAD_BYTES),
            }
        };
        shared.wake();
        // Yielding lets a commit start, so that the client handles the first replies while the rest of its backlog runs.
        if std::mem::take(&mut has_backlog) || progress == Progress::Yielded {
            tokio::task::yield_now().await;
            continue;
        }
        let deadline = timer.deadline(progress);
        tokio::select! {
            count = reader.read(&mut buffer), if wants_input && !has_ended => match count? {
                0 => has_ended = true,
                count => {
                    shared.server.borrow_mut().receive(id, &buffer[..count]);
                    has_backlog = count == READ_BYTES;
                }
            },
            ready = writer.writable(), if can_send => ready?,
            () = woken.notified() => {}
            () = async { sleep_until(deadline.unwrap_or_else(Instant::now)).await }, if deadline.is_some() => {
                if progress == Progress::Closing {
                    return Err(ErrorKind::TimedOut.into());
                }
                shared.server.borrow_mut().time_out(id);
            }
        }
    }
}

/// Remembers when the current wait began.
#[derive(Default)]
struct Timer(Option<(Progress, Instant)>);

impl Timer {
    fn deadline(&mut self, progress: Progress) -> Option<Instant> {
        let timeout = match progress {
            Progress::Blocked { timeout, .. } => timeout?,
            Progress::Closing => CLOSE_TIMEOUT,
            Progress::NeedsInput | Progress::Yielded | Progress::Paused => return None,
        };
        self.0.take_if(|(timed, _)| *timed != progress);
        self.0.get_or_insert_with(|| (progress, Instant::now())).1.checked_add(timeout)
    }
}
