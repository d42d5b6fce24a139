//! Keeps the saved connections in `connections.json`, or in memory.
//!
//! Several processes may share the file, so it is read for each request, and changed under a lock.

use crate::saved::record::Record;
use onceover_broker::owner_only_options;
use onceover_views::api::view::{ApiError, ApiErrorCode};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

const FILE_NAME: &str = "connections.json";
const FORMAT_VERSION: u32 = 1;
const FILE_BYTES_MAX: u64 = 1024 * 1024;
const LOCK_ATTEMPTS: u32 = 200;
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(5);

#[derive(Default)]
pub struct Store {
    /// `None` keeps the connections in `memory`.
    path: Option<PathBuf>,
    memory: Mutex<Vec<Record>>,
    /// Set once a damaged file has been renamed.
    warning: Mutex<Option<String>>,
}

#[derive(Serialize, Deserialize)]
struct Contents {
    version: u32,
    connections: Vec<Record>,
}

/// The part of the file that all formats share.
#[derive(Deserialize)]
struct Header {
    version: u32,
}

enum ReadError {
    Damaged(String),
    /// The file may be intact, so it must be left alone.
    Unusable(ApiError),
}

impl Store {
    /// Creates nothing until a connection is saved.
    pub fn in_folder(folder: &Path) -> Store {
        Store { path: Some(folder.join(FILE_NAME)), ..Store::default() }
    }

    pub fn is_persistent(&self) -> bool {
        self.path.is_some()
    }

    pub fn warning(&self) -> Option<String> {
        self.warning.lock().clone()
    }

    pub fn list(&self) -> Result<Vec<Record>, ApiError> {
        let Some(path) = &self.path else { return Ok(self.memory.lock().clone()) };
        match read(path) {
            Ok(records) => Ok(records),
            Err(ReadError::Unusable(error)) => Err(error),
            Err(ReadError::Damaged(_)) => self.update(|records| records.clone()),
        }
    }

    /// Applies a change to the current list, and writes the list if it differs.
    pub fn update<T>(&self, change: impl FnOnce(&mut Vec<Record>) -> T) -> Result<T, ApiError> {
        let Some(path) = &self.path else { return Ok(change(&mut self.memory.lock())) };
        let cannot_write = |cause| error(format!("Cannot save connections in {}: {cause}.", path.display()));
        let _lock = lock(path).map_err(cannot_write)?;
        let before = match read(path) {
            Ok(records) => records,
            Err(ReadError::Unusable(error)) => return Err(error),
            Err(ReadError::Damaged(cause)) => {
                let kept = set_aside(path).map_err(cannot_write)?;
                let warning =
                    format!("The saved connections are damaged: {cause}. The file was renamed to {}.", kept.display());
                *self.warning.lock() = Some(warning);
                Vec::new()
            }
        };
        let mut records = before.clone();
        let result = change(&mut records);
        if records != before {
            write(path, records).map_err(cannot_write)?;
        }
        Ok(result)
    }
}

fn read(path: &Path) -> Result<Vec<Record>, ReadError> {
    let unusable = |cause: String| {
        ReadError::Unusable(error(format!("Cannot read the saved connections in {}: {cause}.", path.display())))
    };
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)) {
        Ok(length) if length as u64 > FILE_BYTES_MAX => {
            return Err(ReadError::Damaged("the file is larger than 1 MiB".to_owned()));
        }
        Ok(_) => {}
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(cause) => return Err(unusable(cause.to_string())),
    }
    // Some editors save files with a byte order mark.
    let json = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    let damaged = |cause: serde_json::Error| ReadError::Damaged(cause.to_string());
    if serde_json::from_slice::<Header>(json).map_err(damaged)?.version > FORMAT_VERSION {
        return Err(unusable("a newer version of Onceover wrote the file. Update Onceover".to_owned()));
    }
    Ok(serde_json::from_slice::<Contents>(json).map_err(damaged)?.connections)
}

/// Replaces the file atomically.
fn write(path: &Path, connections: Vec<Record>) -> io::Result<()> {
    let json = serde_json::to_vec_pretty(&Contents { version: FORMAT_VERSION, connections })?;
    if json.len() as u64 > FILE_BYTES_MAX {
        return Err(io::Error::other("the file would be larger than 1 MiB"));
    }
    let temporary = path.with_extension("json.new");
    let mut file = create_private(&temporary)?;
    let written = file.write_all(&json).and_then(|()| file.sync_all()).and_then(|()| fs::rename(&temporary, path));
    if written.is_err() {
        // The first error is the one to report.
        let _ = fs::remove_file(&temporary);
    }
    written
}

/// Returns a file that holds the lock until it is closed.
fn lock(path: &Path) -> io::Result<File> {
    let mut folders = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut folders, 0o700);
    path.parent().map_or(Ok(()), |folder| folders.recursive(true).create(folder))?;
    let file = create_private(&path.with_extension("lock"))?;
    for _ in 0..LOCK_ATTEMPTS {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_RETRY_DELAY),
            Err(TryLockError::Error(cause)) => return Err(cause),
        }
    }
    Err(io::Error::other("another Onceover process has locked the file"))
}

fn create_private(path: &Path) -> io::Result<File> {
    owner_only_options().write(true).create(true).truncate(true).open(path)
}

fn set_aside(path: &Path) -> io::Result<PathBuf> {
    let mut names = (1..=100).map(|number| path.with_extension(format!("damaged-{number}.json")));
    let free = names.find(|name| !name.exists()).ok_or_else(|| io::Error::other("it is damaged. Fix or delete it"))?;
    fs::rename(path, &free).map(|()| free)
}

fn error(message: String) -> ApiError {
    ApiError::new(ApiErrorCode::Internal, message)
}
