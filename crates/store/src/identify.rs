//! Identifies the file at a path without changing it. Reads the header and, for another program's SQLite database, the table names. That
//! uses SQLite's immutable mode, which takes no lock, writes nothing and creates no files.

use crate::error::StoreError;
use crate::lock_file::with_suffix;
use crate::schema::{self, APPLICATION_ID};
use rusqlite::{Connection, OpenFlags};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The first bytes of every SQLite database.
pub const MAGIC: &[u8; 16] = b"SQLite format 3\0";
/// The size of the header of an SQLite database.
pub const HEADER_BYTES: usize = 100;
const WRITE_MODE_AT: usize = 18;
const FORMAT_AT: usize = 60;
const APPLICATION_AT: usize = 68;

/// Tables that exist in every version of a bunqueue database. All three must match: many programs have `jobs` and `migrations`.
const BUNQUEUE_TABLES: [&str; 3] = ["jobs", "migrations", "job_results"];

/// How much of another program's write-ahead log is searched. Tables are created first, so they appear near the start.
const WAL_READ_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// The contents of a usable path.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    /// A missing or empty file.
    Empty,
    /// An Onceover database in a supported format.
    Onceover,
}

/// Identifies `file`, or returns an error that explains why it cannot be used.
pub(crate) fn identify(file: &Path) -> Result<FileKind, StoreError> {
    // Check this before reading the header, because a broker that is starting writes its database first and its WAL second. In the other
    // order we could read an empty file, then find the new WAL and mistake it for a leftover.
    let leftovers = reject_leftovers(file);
    let header = match read_header(file) {
        Ok(header) => header,
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Vec::new(),
        Err(cause) => return Err(StoreError::from_io("open", file, cause)),
    };
    if header.is_empty() {
        return leftovers.map(|()| FileKind::Empty);
    }
    let not_ours = |what: &str| Err(StoreError::ForeignFile { file: file.to_owned(), what: what.to_owned() });
    if header.len() < HEADER_BYTES || !header.starts_with(MAGIC) {
        return not_ours("it is not an SQLite database");
    }
    if number_at(&header, APPLICATION_AT) != APPLICATION_ID {
        if is_bunqueue(file) {
            return Err(StoreError::ForeignBunqueue { file: file.to_owned() });
        }
        return not_ours("it is another program's SQLite database");
    }
    schema::check_supported(number_at(&header, FORMAT_AT), file)?;
    Ok(FileKind::Onceover)
}

/// Returns whether the file's header indicates WAL mode.
pub(crate) fn is_wal_mode(file: &Path) -> bool {
    read_header(file).is_ok_and(|header| header.get(WRITE_MODE_AT) == Some(&2))
}

fn read_header(file: &Path) -> io::Result<Vec<u8>> {
    // Opening a named pipe would block until something writes to it.
    if file.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir()) {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut header = Vec::with_capacity(HEADER_BYTES);
    File::open(file)?.take(HEADER_BYTES as u64).read_to_end(&mut header)?;
    Ok(header)
}

fn number_at(header: &[u8], at: usize) -> u32 {
    let bytes = header[at..at + 4].try_into().expect("a range of four bytes");
    u32::from_be_bytes(bytes)
}

/// Rejects a WAL or journal next to a missing or empty database, because SQLite would replay it into the new database. If a `.lock` file
/// exists, the log is Onceover's and `set_wal_aside` moves it later. Otherwise its owner is unknown.
fn reject_leftovers(file: &Path) -> Result<(), StoreError> {
    if with_suffix(file, ".lock").exists() {
        return Ok(());
    }
    for suffix in ["-wal", "-journal"] {
        let leftover = with_suffix(file, suffix);
        if leftover.metadata().is_ok_and(|found| found.len() > 0) {
            let what = format!(
                "it is missing or empty, but {} from an earlier database is in the same folder",
                leftover.display()
            );
            return Err(StoreError::ForeignFile { file: file.to_owned(), what });
        }
    }
    Ok(())
}

/// Looks for bunqueue's tables in the file, and in its WAL in case bunqueue was killed or is still running.
fn is_bunqueue(file: &Path) -> bool {
    table_names(file).is_ok_and(|names| BUNQUEUE_TABLES.iter().all(|table| names.iter().any(|name| name == table)))
        || wal_creates_tables(&with_suffix(file, "-wal")).unwrap_or(false)
}

/// Opens the file read-only, ignoring its WAL. The file must not be open elsewhere in this process: closing this connection would release
/// the other connection's locks.
pub fn open_immutable(file: &Path) -> rusqlite::Result<Connection> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    // In a URI, a relative path would be read as starting at the root.
    let file = std::path::absolute(file).map_err(|_| rusqlite::Error::InvalidPath(file.to_owned()))?;
    Connection::open_with_flags(format!("{}?immutable=1", file_uri(&file)), flags)
}

fn table_names(file: &Path) -> Result<Vec<String>, rusqlite::Error> {
    let conn = open_immutable(file)?;
    let mut names = conn.prepare("SELECT name FROM sqlite_master WHERE type = 'table'")?;
    names.query_map([], |row| row.get(0))?.collect()
}

fn wal_creates_tables(wal: &Path) -> io::Result<bool> {
    let mut bytes = Vec::new();
    File::open(wal)?.take(WAL_READ_BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(BUNQUEUE_TABLES.iter().all(|table| {
        let statement = format!("CREATE TABLE {table}");
        let ends = |window: &[u8]| matches!(window.last(), Some(b' ' | b'('));
        bytes.windows(statement.len() + 1).any(|window| window.starts_with(statement.as_bytes()) && ends(window))
    }))
}

/// Converts a path to an SQLite URI, percent-encoding every byte outside a small safe set.
pub fn file_uri(file: &Path) -> String {
    let mut uri = String::from("file://");
    let bytes = file.as_os_str().as_encoded_bytes();
    if !bytes.starts_with(b"/") {
        uri.push('/');
    }
    for byte in bytes {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'/' | b'.' | b'-' | b'_' => uri.push(char::from(*byte)),
            b'\\' if cfg!(windows) => uri.push('/'),
            b':' if cfg!(windows) => uri.push(':'),
            _ => uri.push_str(&format!("%{byte:02X}")),
        }
    }
    uri
}

#[cfg(test)]
#[path = "identify_tests.rs"]
mod identify_tests;
