//! Records the change of one command or MCP tool call in the activity log.

use onceover_actions::queues::{clean_change, unreachable_note};
use onceover_activity::saved::Archive;
use onceover_activity::{ActivityLog, Change, Ending, Location, Outcome, Recording, Server, Source, Verb};
use onceover_args::client::ReplayOf;
use onceover_args::client::{Operation, RuleAction};
use onceover_backend::interrupt::{self, RunningChange};
use onceover_backend::{ChangeCounter, Error, ErrorKind, Guarded, JobChange, QueueName, Tally, WriteAccess};
use onceover_broker::common::config::data_file;
use onceover_broker::signals::{Signals, StopSignal};
use onceover_connect::ServerUrl;
use onceover_terminal as terminal;
use onceover_views::text::plan::joined;
use std::io;
use std::sync::{Arc, OnceLock};
use tokio::sync::mpsc;

const CHANGED: &str = "A key, job or rule was missing, had changed, or did not allow the change.";

/// Grants write access, and records whatever is done with it.
pub struct Recorder {
    recording: Arc<Recording>,
    counter: Arc<ChangeCounter>,
    /// Receives the signal handlers, which must be installed before the first change is sent.
    interrupt_watcher: Arc<OnceLock<mpsc::Sender<io::Result<Signals>>>>,
    /// The first signal that was received.
    signal: OnceLock<StopSignal>,
    /// Why the command refused its change without sending it.
    refusal: OnceLock<String>,
    /// Why selected jobs were not brought back.
    bring_back_error: OnceLock<Error>,
    /// The number of copies that were erased.
    erased: OnceLock<u64>,
    _running: RunningChange,
}

/// How the command or tool ended, apart from the changes that it sent.
pub enum Completion {
    /// It succeeded, or the user declined.
    Normal,
    /// It left out all or some of its targets.
    Skipped,
    /// A tool returned this message.
    Refused(String),
    Error(Error),
}

impl Recorder {
    pub async fn new(source: Source, address: &ServerUrl, change: Change, archive: &Arc<Archive>) -> Recorder {
        let env = |name: &str| std::env::var(name).ok();
        let database = match address.loopback_broker() {
            Some(socket) => onceover_maintenance::database_label(socket).await,
            None => None,
        };
        let server = Server {
            database: database.as_deref().and_then(|file| Server::local(file).database),
            ..Server::remote(address)
        };
        let fallback = data_file(&env).ok().flatten().or(database).filter(|file| file.exists());
        let log =
            ActivityLog::open(&Location::from_env(&env), fallback.as_deref(), source).with_warnings(terminal::warn);
        let recording = Arc::new(log.record(server, change).with_archive(archive));
        let interrupt_watcher = Arc::new(OnceLock::<mpsc::Sender<_>>::new());
        let (started, watcher) = (Arc::clone(&recording), Arc::clone(&interrupt_watcher));
        let counter = ChangeCounter::new(move |tally| {
            started.resolve_queue(|_| tally.queue.as_ref().map(QueueName::short));
            started.start();
            if let Some(Ok(watcher)) = watcher.get().map(mpsc::Sender::try_reserve) {
                watcher.send(Signals::listen());
            }
        });
        Recorder {
            recording,
            counter: Arc::new(counter),
            interrupt_watcher,
            signal: OnceLock::new(),
            refusal: OnceLock::new(),
            bring_back_error: OnceLock::new(),
            erased: OnceLock::new(),
            _running: RunningChange::start(),
        }
    }

    /// Makes a signal stop the change after its current step, so that the command can report what it has done. Returns the signal if the
    /// command must exit sooner: at a second Ctrl-C, or after a time limit for any other signal. Until the first change is sent, a
    /// signal ends the process as usual.
    pub async fn watch_interrupts(&self) -> StopSignal {
        let (watcher, mut handlers) = mpsc::channel(1);
        self.interrupt_watcher.get_or_init(|| watcher);
        let Some(Ok(mut signals)) = handlers.recv().await else { return std::future::pending().await };
        drop(handlers);
        let signal = signals.receive().await;
        self.signal.get_or_init(|| signal);
        interrupt::begin_exit();
        if signal == StopSignal::Interrupt {
            terminal::note("Stopping after the current step. Press Ctrl-C again to exit now.");
            if signals.receive().await == StopSignal::Interrupt {
                return signal;
            }
        } else {
            terminal::note("Stopping after the current step.");
        }
        // Ignores further signals, because `timeout` and a closing terminal send theirs twice.
        interrupt::wait_for_changes().await;
        signal
    }

    /// Returns the signal that has stopped the change before its end.
    pub fn interrupted_by(&self) -> Option<StopSignal> {
        let error = self.counter.tally().error?;
        self.signal.get().copied().filter(|_| error.kind == ErrorKind::Interrupted)
    }

    /// Records a command that was ended while a change was in flight, and returns the number of items that it certainly changed.
    pub fn abandon(&self) -> u64 {
        let applied = self.counter.tally().applied;
        let detail = format!("The command was interrupted after changing {applied}. More may have been changed.");
        self.recording.finish(Ending { is_detail_safe: true, ..Ending::of_items(applied, true, true).because(detail) });
        applied
    }

    /// Returns a handle that can make changes. This crate grants write access nowhere else.
    pub fn writable(&self, backend: &Guarded) -> Guarded {
        let writable = backend.counted(Arc::clone(&self.counter));
        writable.set_write_access(WriteAccess::Always);
        writable
    }

    /// Announces a change that does not go through a backend.
    pub fn start(&self) {
        self.recording.start();
    }

    /// Names the queue of a change that does not go through a backend.
    pub fn resolve_queue(&self, queue: &QueueName) {
        self.recording.resolve_queue(|_| Some(queue.short()));
    }

    /// Sets the reason for [`Completion::Skipped`] or [`Completion::Refused`]. It must not quote a payload.
    pub fn explain_refusal(&self, reason: &str) {
        self.refusal.get_or_init(|| reason.to_owned());
    }

    /// Records why jobs were not brought back. The backend sees neither skipped jobs nor errors of the file.
    pub fn record_bring_back(&self, sent: &onceover_actions::saved::Progress) {
        if let Some(error) = &sent.error {
            self.bring_back_error.get_or_init(|| error.clone());
        } else if let Some(message) = sent.omission_note() {
            self.bring_back_error.get_or_init(|| Error::new(ErrorKind::Forbidden, message));
        }
    }

    pub fn record_erased(&self, jobs: u64) {
        self.erased.get_or_init(|| jobs);
    }

    pub fn refuse_as_read_only(&self) {
        self.recording.finish(Ending::new(Outcome::ReadOnly));
    }

    /// Records the outcome. A command that was declined, or had nothing to do, leaves no entry.
    pub fn finish(&self, completion: Completion) {
        let mut tally = self.counter.tally();
        tally.applied += self.erased.get().unwrap_or(&0);
        if let Some(error) = self.bring_back_error.get().filter(|_| !tally.is_unconfirmed()) {
            tally.error = Some(error.clone());
        }
        self.recording.resolve_queue(|_| tally.queue.as_ref().map(QueueName::short));
        let refusal = tally.refusal.as_ref().or(self.refusal.get()).map_or(CHANGED, String::as_str);
        let error = match completion {
            Completion::Normal if !self.recording.is_started() && tally.error.is_none() => return,
            // Other usage errors are found before a recording exists. This one can quote a payload.
            Completion::Error(error) if error.field == Some(crate::search::FIELD) => return,
            Completion::Normal => None,
            // The entry counts them instead.
            Completion::Skipped if refusal == CHANGED && tally.skipped > 1 => None,
            Completion::Skipped if tally.skipped > 1 => {
                Some(Error::new(ErrorKind::Forbidden, format!("Skipped {}. First reason: {refusal}", tally.skipped)))
            }
            Completion::Skipped => Some(Error::new(ErrorKind::Forbidden, refusal)),
            Completion::Refused(_) if self.refusal.get().is_some() => Some(Error::new(ErrorKind::Forbidden, refusal)),
            Completion::Refused(message) => Some(Error::new(ErrorKind::Other, message)),
            Completion::Error(error) => Some(error),
        };
        // An add describes the whole change only if no step has failed.
        let add = tally.add.filter(|_| tally.error.is_none());
        self.recording.finish(ending(Tally { add, error: tally.error.clone().or(error), ..tally }));
    }
}

fn ending(tally: Tally) -> Ending {
    if let Some(add) = tally.add.as_ref().filter(|_| tally.applied == 1) {
        return Ending { changed: Some(1), ..Ending::of_add(add) };
    }
    let ending = Ending::of_items(tally.applied, tally.error.is_some() || tally.skipped > 0, tally.is_unconfirmed());
    let Some(error) = tally.error.clone() else {
        return match explain_skipped(&tally) {
            Some(reason) => ending.because(reason),
            None => ending,
        };
    };
    if error.kind == ErrorKind::ReadOnly && tally.applied == 0 {
        return Ending::new(Outcome::ReadOnly);
    }
    Ending { is_detail_safe: !error.may_quote_input(), ..ending.because(error) }
}

fn explain_skipped(tally: &Tally) -> Option<String> {
    let changed = tally.skipped - tally.unreachable;
    let cause = if tally.refusal.is_some() { "were refused, or had changed" } else { "had changed" };
    let changed = (changed > 0).then(|| format!("Skipped {changed} that {cause} since the preview."));
    let unreachable = (tally.unreachable > 0).then(|| unreachable_note(tally.unreachable));
    joined(changed.into_iter().chain(unreachable))
}

fn job_verb(change: JobChange) -> Verb {
    match change {
        JobChange::Retry => Verb::RETRY,
        JobChange::Promote => Verb::PROMOTE,
        JobChange::Remove => Verb::REMOVE,
        JobChange::Requeue => Verb::REQUEUE,
    }
}

/// Returns the change that a command makes, if it makes one.
pub fn describe(operation: &Operation) -> Option<Change> {
    Some(match operation {
        Operation::Keys(_)
        | Operation::Adds { .. }
        | Operation::Jobs(_)
        | Operation::Job { .. }
        | Operation::RemovedJob { .. }
        | Operation::Why(_)
        | Operation::Queues(_)
        | Operation::Check(_)
        | Operation::Rule { action: RuleAction::Show(_), .. }
        | Operation::Mcp { .. } => return None,
        Operation::Release(options) => Change::named(Verb::RELEASE, "key", &options.key).in_queue(&*options.queue),
        Operation::Change(options) => {
            let change = match (&options.id, &options.states[..]) {
                (Some(id), _) => Change::named(job_verb(options.change), "job", id),
                (None, [state]) => Change::many(job_verb(options.change), &format!("{} job", state.as_str())),
                (None, _) => Change::many(job_verb(options.change), "job"),
            };
            change.in_queue(&*options.queue)
        }
        Operation::Replay(options) => match &options.source {
            ReplayOf::Job(id) => Change::replay(Some(&options.queue), id),
            ReplayOf::Add(seq) => Change::replay_logged(Some(&options.queue), *seq),
        },
        Operation::BringBack(options) => {
            Change::bring_back(options.queue.as_deref()).with_target(options.id.as_ref().or(options.change.as_ref())?)
        }
        Operation::EraseSaved(options) => Change::erase_saved(options.queue.as_deref()),
        Operation::ReplayLocally(options) => {
            Change::replay_locally(&options.id, &options.source.to_string()).in_queue(&*options.queue)
        }
        Operation::Recover(options) => Change::replay_many(Some(&options.queue)),
        Operation::Add(options, _) => Change::add(&options.queue),
        Operation::SetPaused(options, is_paused) => Change::set_paused(&options.queue, *is_paused),
        Operation::Clean(options, clean) => clean_change(&options.queue, clean.state.as_str(), clean.older_than_ms),
        Operation::Rule { action: RuleAction::Set(rule), .. } => {
            Change::rule(rule["queue"].as_str().unwrap_or_default(), Some(rule["mark"] == true))
        }
        Operation::Rule { action: RuleAction::Remove(queue), .. } => Change::rule(queue, None),
    })
}
