//! A process's handle to the log.

use crate::lines::{self, Update};
use crate::{Change, Entry, Location, Recording, Server, Source, VARIABLE, file};
use onceover_backend::budget::time_limit;
use onceover_broker::DataLocation;
use parking_lot::Mutex;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Sender, SyncSender};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

/// How long a change waits for its entry. The file can hang, for example while a suspended process holds its lock.
const WRITE_WAIT: Duration = Duration::from_secs(2);
/// Entries that can wait for a file that hangs.
const QUEUED_MAX: usize = 256;

/// The activity log, as one front end writes it. Clones share the log. The default one is kept in memory.
#[derive(Clone, Default)]
pub struct ActivityLog {
    shared: Arc<Shared>,
    source: Source,
    warn: Option<fn(&str)>,
    /// Replaces [`WRITE_WAIT`].
    write_wait: Option<Duration>,
}

#[derive(Default)]
struct Shared {
    store: Store,
    /// Why the latest entry that was lost could not be written.
    error: Mutex<Option<String>>,
}

enum Store {
    Off,
    Memory(Mutex<String>),
    Files(Files),
}

impl Default for Store {
    fn default() -> Store {
        Store::Memory(Mutex::default())
    }
}

#[derive(Default)]
struct Files {
    paths: Vec<PathBuf>,
    /// The queue of the writer thread, which starts with the first entry.
    writer: OnceLock<SyncSender<Write>>,
    /// Set while the writer is behind, so that only one change waits for it.
    is_stalled: Arc<AtomicBool>,
    cache: Mutex<Option<(Version, Arc<[Entry]>)>>,
}

type Write = (Entry, Arc<OnceLock<u64>>, Sender<Result<(), String>>);
/// A file's path, size and modification time.
type Version = (PathBuf, u64, Option<SystemTime>);

impl ActivityLog {
    /// Opens the log of a program that runs a broker. An ephemeral broker writes no files, so its log stays in memory.
    pub fn for_broker(location: &Location, data: &DataLocation, source: Source) -> ActivityLog {
        match data {
            DataLocation::Memory if *location != Location::Off => ActivityLog::default().with_source(source),
            data => ActivityLog::open(location, Some(&data.file()), source),
        }
    }

    /// Opens the log without touching its file. The folder of `database` is used if the user's own folder cannot be written.
    pub fn open(location: &Location, database: Option<&Path>, source: Source) -> ActivityLog {
        let store = match location {
            Location::Off => Store::Off,
            _ => Store::Files(Files { paths: location.files(database), ..Files::default() }),
        };
        ActivityLog {
            shared: Arc::new(Shared { store, error: Mutex::default() }),
            source,
            warn: None,
            write_wait: None,
        }
    }

    /// Returns the same log for another front end.
    #[must_use]
    pub fn with_source(self, source: Source) -> ActivityLog {
        ActivityLog { source, ..self }
    }

    /// Reports write errors to `warn` instead of the program's log.
    #[must_use]
    pub fn with_warnings(self, warn: fn(&str)) -> ActivityLog {
        ActivityLog { warn: Some(warn), ..self }
    }

    #[cfg(test)]
    pub(crate) fn with_write_wait(self, wait: Duration) -> ActivityLog {
        ActivityLog { write_wait: Some(wait), ..self }
    }

    /// Prepares the entry of a change.
    pub fn record(&self, server: Server, change: Change) -> Recording {
        Recording::new(self.clone(), server, change)
    }

    /// Returns all entries, newest first.
    ///
    /// # Errors
    /// The file cannot be read. The error is a complete sentence.
    pub fn entries(&self) -> Result<Arc<[Entry]>, String> {
        match &self.shared.store {
            Store::Off => Ok(Arc::default()),
            Store::Memory(text) => Ok(lines::parse(&text.lock()).into()),
            Store::Files(files) => file::existing(&files.paths).map_or(Ok(Arc::default()), |path| {
                files.read(path).map_err(|error| format!("Cannot read the activity log {}: {error}.", path.display()))
            }),
        }
    }

    /// Explains why the log may lack entries.
    pub fn notice(&self) -> Option<String> {
        match &self.shared.store {
            Store::Off => Some(format!("The activity log is off. To turn it on, unset {VARIABLE}.")),
            Store::Memory(_) => {
                Some("This broker is ephemeral, so its activity log is kept only in memory.".to_owned())
            }
            Store::Files(_) => self.shared.error.lock().clone(),
        }
    }

    pub(crate) fn source(&self) -> Source {
        self.source
    }

    pub(crate) fn write(&self, entry: Entry, seq: Arc<OnceLock<u64>>) {
        match &self.shared.store {
            Store::Off => {}
            Store::Memory(text) => {
                let mut text = text.lock();
                match lines::add(&text, entry, &seq) {
                    Update::Append(line) => text.push_str(&line),
                    Update::Replace(new) => *text = new,
                }
            }
            Store::Files(files) => {
                let wait = self.write_wait.unwrap_or_else(|| time_limit(WRITE_WAIT));
                files.write(entry, seq, wait).unwrap_or_else(|cause| self.report(&cause));
            }
        }
    }

    /// Keeps an error for [`ActivityLog::notice`], and prints it unless it is a repetition.
    fn report(&self, cause: &str) {
        let message =
            format!("{cause} Changes may be missing from the log. Set {VARIABLE} to a writable file, or to off.");
        if self.shared.error.lock().replace(message.clone()).as_ref() != Some(&message) {
            self.warn.unwrap_or(|message| tracing::warn!("{message}"))(&message);
        }
    }
}

impl Files {
    fn write(&self, entry: Entry, seq: Arc<OnceLock<u64>>, wait: Duration) -> Result<(), String> {
        let stalled = || "Cannot write the activity log: its file is locked or does not respond.".to_owned();
        let (respond, response) = mpsc::channel();
        let was_stalled = self.is_stalled.load(Ordering::Relaxed);
        self.writer.get_or_init(|| self.start_writer()).try_send((entry, seq, respond)).map_err(|_| stalled())?;
        if was_stalled {
            return Err(stalled());
        }
        response.recv_timeout(wait).unwrap_or_else(|_| {
            self.is_stalled.store(true, Ordering::Relaxed);
            Err(stalled())
        })
    }

    /// Starts the thread that writes entries in order. It ends when the log is dropped.
    fn start_writer(&self) -> SyncSender<Write> {
        let (queue, writes) = mpsc::sync_channel::<Write>(QUEUED_MAX);
        let (paths, is_stalled) = (self.paths.clone(), Arc::clone(&self.is_stalled));
        // Without the thread, the queue is closed, which every write reports.
        let _ = std::thread::Builder::new().name("activity-log".to_owned()).spawn(move || {
            for (entry, seq, respond) in writes {
                let result = file::write(&paths, entry, &seq);
                is_stalled.store(false, Ordering::Relaxed);
                // The change may have stopped waiting.
                let _ = respond.send(result);
            }
        });
        queue
    }

    /// Parses the file only if it has changed, because the UI polls it.
    fn read(&self, path: &Path) -> std::io::Result<Arc<[Entry]>> {
        let mut file = File::open(path)?;
        let metadata = file.metadata()?;
        let version = (path.to_owned(), metadata.len(), metadata.modified().ok());
        let mut cache = self.cache.lock();
        if let Some((_, entries)) = cache.as_ref().filter(|(cached, _)| *cached == version) {
            return Ok(Arc::clone(entries));
        }
        let entries: Arc<[Entry]> = lines::parse(&file::read(&mut file)?).into();
        *cache = Some((version, Arc::clone(&entries)));
        Ok(entries)
    }
}
