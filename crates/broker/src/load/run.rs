//! Sends one add many times over in-process client connections, so the adds race and are decided and logged like any client's.
//!
//! Only one run is active at a time. It belongs to the broker, so it continues if the UI that started it closes.

use crate::common::client::RunTag;
use crate::net::listener::{Listener, admit_run};
use bytes::BytesMut;
use onceover_backend::BoxFuture;
use onceover_wire::frame::write_frame;
use onceover_wire::json::to_json_value;
use parking_lot::{Mutex, MutexGuard};
use serde_json::Value;
use std::io;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The allowed number of adds in a run.
pub const RUN_TIMES: RangeInclusive<u32> = 1..=1_000;
/// The allowed number of connections.
pub const RUN_CONNECTIONS: RangeInclusive<u32> = 1..=16;
/// The longest allowed interval between two adds.
pub const RUN_GAP_MAX: Duration = Duration::from_secs(60);

/// The parameters of a run.
#[derive(Clone, Debug)]
pub struct RunPlan {
    /// A PUSH command as MessagePack.
    pub command: Vec<u8>,
    /// The number of adds, within [`RUN_TIMES`].
    pub times: u32,
    /// The interval between two adds, across all connections.
    pub gap: Duration,
    /// Within [`RUN_CONNECTIONS`].
    pub connections: u32,
    /// The sequence number of the logged add that the run replays, if any.
    pub origin: Option<u64>,
}

/// Saves the jobs that a run's adds replace.
pub trait RunSaver: Send + Sync {
    /// Sends one add. Returns its response, and a warning if the add deleted a job that has no copy.
    fn save_and_send<'a>(
        &'a self,
        command: &'a [u8],
        connection: &'a RunConnection,
    ) -> BoxFuture<'a, io::Result<(Value, Option<String>)>>;
}

/// One of a run's client connections.
pub struct RunConnection(tokio::sync::Mutex<DuplexStream>);

impl RunConnection {
    /// Sends a command without its length prefix, and returns the response.
    ///
    /// # Errors
    /// The broker has closed the connection.
    pub async fn call(&self, command: &[u8]) -> io::Result<Value> {
        let mut frame = BytesMut::new();
        write_frame(&mut frame, |out| out.extend_from_slice(command));
        let mut stream = self.0.lock().await;
        stream.write_all(&frame).await?;
        let mut response = vec![0; stream.read_u32().await? as usize];
        stream.read_exact(&mut response).await?;
        Ok(to_json_value(&response))
    }
}

/// Whether a run is still sending, or how it finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunState {
    Running,
    /// Every add got a response.
    Done,
    /// The user stopped the run before all adds were sent.
    Stopped,
    /// Connections were lost before all adds were sent.
    Failed,
}

/// A snapshot of a run's progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunStats {
    pub tag: RunTag,
    /// The planned number of adds.
    pub times: u32,
    pub connections: u32,
    pub created: u32,
    pub replaced: u32,
    pub deduplicated: u32,
    pub rejected: u32,
    /// Stops increasing when the run finishes.
    pub elapsed: Duration,
    pub state: RunState,
    /// Why a connection was lost or a replaced job was not saved, or otherwise the error of the first rejected add.
    pub error: Option<String>,
}

impl RunStats {
    /// Returns the number of adds that got a response.
    #[must_use]
    pub fn responses(&self) -> u32 {
        self.created + self.replaced + self.deduplicated + self.rejected
    }
}

/// Why a run did not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StartRunError {
    #[error("Run {0} is still sending. Stop it, or wait for it to finish.")]
    Busy(u64),
    #[error("The broker is not accepting client connections, so nothing was sent.")]
    NotListening,
}

/// Holds a broker's most recent run.
#[derive(Default)]
pub struct Runs {
    last: Mutex<Option<Arc<Run>>>,
}

impl Runs {
    /// Returns the progress of the most recent run.
    #[must_use]
    pub fn stats(&self) -> Option<RunStats> {
        self.last().as_ref().map(|run| run.stats())
    }

    /// Stops a run. Returns false if no active run has this ID.
    pub fn stop(&self, id: u64) -> bool {
        let last = self.last().clone();
        let Some(run) = last.filter(|run| run.tag.run == id && run.is_running()) else { return false };
        // Unlike `send`, this stores the value even if no connection is waiting.
        run.stop.send_replace(true);
        true
    }

    fn begin(&self, plan: &RunPlan) -> Result<Arc<Run>, StartRunError> {
        let mut last = self.last();
        if let Some(running) = last.as_ref().filter(|run| run.is_running()) {
            return Err(StartRunError::Busy(running.tag.run));
        }
        let number = last.as_ref().map_or(1, |run| run.tag.run + 1);
        let run = Arc::new(Run::new(plan, number));
        *last = Some(Arc::clone(&run));
        Ok(run)
    }

    fn last(&self) -> MutexGuard<'_, Option<Arc<Run>>> {
        self.last.lock()
    }
}

/// The result of one add.
enum AddOutcome {
    Created,
    Replaced,
    Deduplicated,
    Rejected(String),
}

struct Run {
    tag: RunTag,
    times: u32,
    gap: Duration,
    connections: u32,
    started: Instant,
    /// The index of the next add. Can exceed `times`, because each connection increments it once more before it exits.
    next_index: AtomicU32,
    stop: watch::Sender<bool>,
    tally: Mutex<Tally>,
}

#[derive(Default)]
struct Tally {
    created: u32,
    replaced: u32,
    deduplicated: u32,
    rejected: u32,
    error: Option<String>,
    /// Set when the run finishes.
    elapsed: Option<Duration>,
}

impl Run {
    fn new(plan: &RunPlan, number: u64) -> Run {
        Run {
            tag: RunTag { run: number, origin: plan.origin },
            times: plan.times,
            gap: plan.gap,
            connections: plan.connections,
            started: Instant::now(),
            next_index: AtomicU32::new(0),
            stop: watch::channel(false).0,
            tally: Mutex::default(),
        }
    }

    /// Waits until the next add is due. Returns false if none is left or the run was stopped.
    async fn wait_for_next(&self) -> bool {
        let mut stop = self.stop.subscribe();
        let index = self.next_index.fetch_add(1, Ordering::Relaxed);
        if index >= self.times {
            return false;
        }
        let due = tokio::time::Instant::from_std(self.started + self.gap * index);
        tokio::select! {
            biased;
            // The sender lives as long as the run.
            _ = stop.wait_for(|stopped| *stopped) => false,
            () = tokio::time::sleep_until(due) => true,
        }
    }

    fn record(&self, outcome: AddOutcome) {
        let mut tally = self.tally();
        match outcome {
            AddOutcome::Created => tally.created += 1,
            AddOutcome::Replaced => tally.replaced += 1,
            AddOutcome::Deduplicated => tally.deduplicated += 1,
            AddOutcome::Rejected(text) => {
                tally.rejected += 1;
                tally.error.get_or_insert(text);
            }
        }
    }

    fn record_error(&self, message: String) {
        self.tally().error = Some(message);
    }

    fn is_running(&self) -> bool {
        self.tally().elapsed.is_none()
    }

    fn stats(&self) -> RunStats {
        let tally = self.tally();
        let mut stats = RunStats {
            tag: self.tag,
            times: self.times,
            connections: self.connections,
            created: tally.created,
            replaced: tally.replaced,
            deduplicated: tally.deduplicated,
            rejected: tally.rejected,
            elapsed: tally.elapsed.unwrap_or_else(|| self.started.elapsed()),
            state: RunState::Running,
            error: tally.error.clone(),
        };
        stats.state = match tally.elapsed {
            None => RunState::Running,
            Some(_) if stats.responses() == self.times => RunState::Done,
            Some(_) if *self.stop.borrow() => RunState::Stopped,
            Some(_) => RunState::Failed,
        };
        stats
    }

    fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock()
    }
}

/// Starts a run. Must be called inside a tokio runtime.
pub(crate) fn start(
    runs: &Runs,
    listener: &Arc<Listener>,
    plan: RunPlan,
    saver: Arc<dyn RunSaver>,
) -> Result<RunTag, StartRunError> {
    let run = runs.begin(&plan)?;
    let (tag, listener) = (run.tag, Arc::clone(listener));
    tokio::spawn(async move {
        let command: Arc<[u8]> = plan.command.into();
        let mut connections = JoinSet::new();
        for _ in 0..plan.connections.min(plan.times) {
            let (listener, run, command) = (Arc::clone(&listener), Arc::clone(&run), Arc::clone(&command));
            let saver = Arc::clone(&saver);
            connections.spawn(async move {
                if let Err(error) = send_adds(&listener, &run, &command, &*saver).await {
                    run.record_error(format!("Connection lost: {error}."));
                }
            });
        }
        while connections.join_next().await.is_some() {}
        let elapsed = run.started.elapsed();
        run.tally().elapsed = Some(elapsed);
    });
    Ok(tag)
}

/// Opens one connection and sends adds until none is left, each after the response to the previous one.
async fn send_adds(listener: &Listener, run: &Run, command: &[u8], saver: &dyn RunSaver) -> io::Result<()> {
    let at_limit = || io::Error::other(format!("Too many connections (max {})", listener.config.conns_max));
    let connection = RunConnection(admit_run(listener, run.tag).ok_or_else(at_limit)?.into());
    while run.wait_for_next().await {
        let (response, warning) = saver.save_and_send(command, &connection).await?;
        if let Some(warning) = warning {
            run.record_error(warning);
        }
        run.record(classify(&response));
    }
    Ok(())
}

fn classify(response: &Value) -> AddOutcome {
    if response["ok"] != true {
        AddOutcome::Rejected(response["error"].as_str().unwrap_or("The response has no error message.").to_owned())
    } else if response.get("duplicate").is_some() {
        AddOutcome::Deduplicated
    } else if response.get("replaced").is_some() {
        AddOutcome::Replaced
    } else {
        AddOutcome::Created
    }
}

#[cfg(test)]
#[path = "run_tests.rs"]
mod run_tests;
