//! Reads and writes the log's file, which other processes write too.
//!
//! Writers take turns through a lock on a second file, because the log itself is replaced when it is trimmed. Readers need no lock:
//! they see the old file or the new one, and skip an unfinished line.

use crate::Entry;
use crate::lines::{self, BYTES_MAX, Update};
use onceover_broker::owner_only_options;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Adds an entry to the first of `files` that can be opened. The error is a complete sentence.
pub fn write(files: &[PathBuf], entry: Entry, seq: &OnceLock<u64>) -> Result<(), String> {
    let describe = |path: &Path, error| format!("Cannot write the activity log {}: {error}.", path.display());
    let mut first_error = None;
    for path in files {
        match open_locked(path) {
            Ok((_lock, path, file)) => return add(&path, file, entry, seq).map_err(|error| describe(&path, error)),
            Err(error) => first_error = first_error.or(Some(describe(path, error))),
        }
    }
    Err(first_error.unwrap_or_else(|| "Cannot write the activity log: this user has no home folder.".to_owned()))
}

/// Returns the file that [`write()`] has been using, if any exists.
pub fn existing(files: &[PathBuf]) -> Option<&PathBuf> {
    let existing = || files.iter().filter(|path| path.is_file());
    existing().find(|path| OpenOptions::new().append(true).open(path).is_ok()).or_else(|| existing().next())
}

/// Reads a log. Of a file that another program has made too large, only the end is read.
pub fn read(file: &mut File) -> io::Result<String> {
    let (limit, mut bytes) = (2 * BYTES_MAX as u64, Vec::new());
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(limit)))?;
    file.take(limit).read_to_end(&mut bytes)?;
    let text = String::from_utf8(bytes).unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
    if lines::is_log(&text) { Ok(text) } else { Err(io::Error::other("the file has other content")) }
}

/// Returns the lock, the path without links, and the log.
fn open_locked(path: &Path) -> io::Result<(File, PathBuf, File)> {
    let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    if path.exists() && !path.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut folder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut folder, 0o700);
    folder.recursive(true).create(path.parent().unwrap_or(&path))?;
    let lock = owner_only_options().create(true).write(true).open(path.with_added_extension("lock"))?;
    lock.lock()?;
    let file = owner_only_options().create(true).read(true).append(true).open(&path)?;
    Ok((lock, path, file))
}

fn add(path: &Path, mut file: File, entry: Entry, seq: &OnceLock<u64>) -> io::Result<()> {
    match lines::add(&read(&mut file)?, entry, seq) {
        Update::Append(line) => file.write_all(line.as_bytes()),
        Update::Replace(text) => {
            drop(file);
            let temporary = path.with_added_extension("new");
            let mut new = owner_only_options().create(true).write(true).truncate(true).open(&temporary)?;
            new.write_all(text.as_bytes())?;
            new.sync_all()?;
            fs::rename(temporary, path)
        }
    }
}
