//! Opens the alert file, and reads and writes its alerts and mutes.

use crate::alerts::samples::{self, Samples};
use crate::connect::create_folder;
use crate::lock_file::{owner_only_options, with_suffix};
use onceover_engine::model::history::Period;
use rusqlite::{Connection, ErrorCode, OpenFlags, Row, TransactionBehavior, params};
use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Alerts kept per server. The alerts that ended earliest are deleted first.
pub const ALERTS_MAX: usize = 1_000;
/// Servers with data in one file. The least recently written server is deleted first.
pub(super) const SERVERS_MAX: usize = 50;

/// The name does not end in `.db`, because scripts find the broker's database by that extension.
pub(super) const FILE_NAME: &str = "onceover-alerts.dat";
/// "OncA" in the file's header.
const APPLICATION_ID: u32 = 0x4f6e_6341;
const FORMAT: u32 = 1;
/// Other processes hold the lock for one short transaction.
const BUSY_TIMEOUT: Duration = Duration::from_millis(500);

const SCHEMA: &str = "
CREATE TABLE servers (
    id INTEGER PRIMARY KEY,
    name TEXT NOT NULL UNIQUE,              -- an address without secrets, or local: and the name of a database
    last_write INTEGER NOT NULL,            -- increases with every write to the file
    counted_until_ms INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE alerts (
    server INTEGER NOT NULL REFERENCES servers ON DELETE CASCADE,
    kind TEXT NOT NULL,
    queue TEXT NOT NULL,
    started_at_ms INTEGER NOT NULL,
    is_start_known INTEGER NOT NULL,        -- 0: first seen at that time
    ended_at_ms INTEGER NOT NULL,
    is_resolved INTEGER NOT NULL,           -- 0: last seen at that time
    peak INTEGER NOT NULL,
    PRIMARY KEY (server, kind, queue, started_at_ms)
) WITHOUT ROWID;
CREATE TABLE mutes (
    server INTEGER NOT NULL REFERENCES servers ON DELETE CASCADE,
    is_cause INTEGER NOT NULL,
    name TEXT NOT NULL,                     -- a queue or a cause
    until_ms INTEGER,                       -- NULL: until unmuted
    PRIMARY KEY (server, is_cause, name)
) WITHOUT ROWID;
CREATE TABLE samples (
    server INTEGER NOT NULL REFERENCES servers ON DELETE CASCADE,
    step_ms INTEGER NOT NULL,
    slot INTEGER NOT NULL,                  -- position in a ring, in which a new interval replaces the oldest
    queue TEXT NOT NULL,                    -- empty: all queues
    at_ms INTEGER NOT NULL,
    depth INTEGER,
    is_partial INTEGER NOT NULL,
    completed_retained INTEGER NOT NULL,
    completed_counted INTEGER NOT NULL,
    completed_removed INTEGER NOT NULL,
    failed_retained INTEGER NOT NULL,
    failed_counted INTEGER NOT NULL,
    failed_removed INTEGER NOT NULL,
    PRIMARY KEY (server, step_ms, slot, queue)
) WITHOUT ROWID;
";

/// One occurrence of an alert. Times are Unix milliseconds on the server's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedAlert {
    pub kind: String,
    pub queue: String,
    pub started_at: i64,
    /// If false, `started_at` is when the alert was first seen.
    pub is_start_known: bool,
    pub ended_at: i64,
    /// If false, `ended_at` is when the alert was last seen.
    pub is_resolved: bool,
    /// The largest number of affected jobs or keys.
    pub peak: u64,
}

impl LoggedAlert {
    /// Returns whether both describe the same occurrence, as seen at different times or by different processes.
    #[must_use]
    pub fn overlaps(&self, other: &LoggedAlert) -> bool {
        (&self.kind, &self.queue) == (&other.kind, &other.queue)
            && (self.started_at == other.started_at
                || (self.started_at < other.ended_at && other.started_at < self.ended_at))
    }

    pub fn merge(&mut self, other: &LoggedAlert) {
        if (other.started_at, !other.is_start_known) < (self.started_at, !self.is_start_known) {
            (self.started_at, self.is_start_known) = (other.started_at, other.is_start_known);
        }
        (self.ended_at, self.is_resolved) = (self.ended_at, self.is_resolved).max((other.ended_at, other.is_resolved));
        self.peak = self.peak.max(other.peak);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MuteScope {
    Queue,
    Cause,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mute {
    pub scope: MuteScope,
    pub name: String,
    /// `None` means until it is unmuted.
    pub until: Option<i64>,
}

#[derive(Debug, thiserror::Error)]
#[error("Cannot use {}: {cause}.", file.display())]
pub struct AlertFileError {
    file: PathBuf,
    cause: Cause,
}

#[derive(Debug, thiserror::Error)]
enum Cause {
    #[error(transparent)]
    Sqlite(#[from] rusqlite::Error),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error("it belongs to another program")]
    Foreign,
    #[error("it was written by a newer version of Onceover")]
    Newer,
}

/// One server's part of an alert file.
#[derive(Debug, Default)]
pub struct AlertFile {
    /// `None` if nothing may be written to disk.
    path: Option<PathBuf>,
    memory: Option<Connection>,
    server: String,
    /// Whether a missing folder is created. A database's folder is not, because it may have been deleted on purpose.
    creates_folder: bool,
    damaged_copy: Option<PathBuf>,
}

impl AlertFile {
    #[must_use]
    pub fn in_memory() -> AlertFile {
        AlertFile::default()
    }

    /// Returns the part for the local broker, in the folder of its database.
    #[must_use]
    pub fn local(database: &Path) -> AlertFile {
        let server = format!("local:{}", database.file_name().unwrap_or_default().display());
        AlertFile { path: Some(database.with_file_name(FILE_NAME)), server, ..AlertFile::in_memory() }
    }

    /// Returns the part for a remote server. `address` must not contain a secret.
    #[must_use]
    pub fn remote(folder: &Path, address: &str) -> AlertFile {
        let (path, server) = (Some(folder.join(FILE_NAME)), address.to_owned());
        AlertFile { path, server, creates_folder: true, ..AlertFile::in_memory() }
    }

    /// Returns where the file was moved when it was found to be damaged.
    #[must_use]
    pub fn damaged_copy(&self) -> Option<&Path> {
        self.damaged_copy.as_deref()
    }

    /// Adds alerts and samples in one transaction. An alert is merged with the stored ones that it overlaps.
    pub fn save(&mut self, alerts: &[LoggedAlert], samples: &Samples) -> Result<(), AlertFileError> {
        self.write(|conn, server| {
            alerts.iter().try_for_each(|alert| save_alert(conn, server, alert))?;
            let excess = "DELETE FROM alerts WHERE server = ?1 AND (kind, queue, started_at_ms) IN (
                SELECT kind, queue, started_at_ms FROM alerts WHERE server = ?1 ORDER BY ended_at_ms DESC LIMIT -1 OFFSET ?2)";
            conn.execute(excess, [server, ALERTS_MAX as i64])?;
            samples::save(conn, server, samples)
        })
    }

    /// Returns the alerts that ended at or after `since`.
    pub fn alerts(&mut self, since: i64) -> Result<Vec<LoggedAlert>, AlertFileError> {
        self.read(|conn, server| {
            let mut select = conn.prepare("SELECT * FROM alerts WHERE server = ?1 AND ended_at_ms >= ?2")?;
            select.query_map([server, since], alert)?.collect()
        })
    }

    /// Returns the samples of one resolution. With a queue, only those of that queue and the totals.
    pub fn samples(&mut self, period: Period, queue: Option<&str>) -> Result<Samples, AlertFileError> {
        self.read(|conn, server| samples::read(conn, server, period, queue))
    }

    /// Returns the mutes by name, including expired ones.
    pub fn mutes(&mut self) -> Result<Vec<Mute>, AlertFileError> {
        let mute = |row: &Row<'_>| {
            let scope = if row.get("is_cause")? { MuteScope::Cause } else { MuteScope::Queue };
            Ok(Mute { scope, name: row.get("name")?, until: row.get("until_ms")? })
        };
        self.read(|conn, server| {
            conn.prepare("SELECT * FROM mutes WHERE server = ?1 ORDER BY name")?.query_map([server], mute)?.collect()
        })
    }

    /// Stores a mute, and deletes those that have expired by `now`. A mute that ends at `now` therefore unmutes.
    pub fn set_mute(&mut self, mute: &Mute, now: i64) -> Result<(), AlertFileError> {
        self.write(|conn, server| {
            let row = params![server, mute.scope == MuteScope::Cause, mute.name, mute.until];
            conn.execute("REPLACE INTO mutes VALUES (?1, ?2, ?3, ?4)", row)?;
            conn.execute("DELETE FROM mutes WHERE server = ?1 AND until_ms <= ?2", [server, now]).map(drop)
        })
    }

    /// Returns the queues that have an alert, a sample or a mute.
    pub fn queues(&mut self) -> Result<HashSet<String>, AlertFileError> {
        let select = "SELECT queue FROM alerts WHERE server = ?1 UNION SELECT queue FROM samples WHERE server = ?1
            UNION SELECT name FROM mutes WHERE server = ?1 AND NOT is_cause";
        self.read(|conn, server| conn.prepare(select)?.query_map([server], |row| row.get(0))?.collect())
    }

    pub fn rename_queue(&mut self, old: &str, new: &str) -> Result<(), AlertFileError> {
        let updates = [
            "UPDATE OR REPLACE alerts SET queue = ?3 WHERE server = ?1 AND queue = ?2",
            "UPDATE OR REPLACE samples SET queue = ?3 WHERE server = ?1 AND queue = ?2",
            "UPDATE OR REPLACE mutes SET name = ?3 WHERE server = ?1 AND name = ?2 AND NOT is_cause",
        ];
        self.write(|conn, server| {
            updates.iter().try_for_each(|update| conn.execute(update, params![server, old, new]).map(drop))
        })
    }

    fn exists(&self) -> bool {
        self.path.as_ref().map_or(self.memory.is_some(), |path| path.try_exists().unwrap_or(true))
    }

    fn read<T: Default>(
        &mut self,
        read: impl Fn(&Connection, i64) -> rusqlite::Result<T>,
    ) -> Result<T, AlertFileError> {
        if !self.exists() {
            return Ok(T::default());
        }
        self.transaction(TransactionBehavior::Deferred, |conn, name| {
            let select = "SELECT max(id) FROM servers WHERE name = ?1";
            let server: Option<i64> = conn.query_row(select, [name], |row| row.get(0))?;
            server.map_or_else(|| Ok(T::default()), |server| read(conn, server))
        })
    }

    fn write(&mut self, write: impl Fn(&Connection, i64) -> rusqlite::Result<()>) -> Result<(), AlertFileError> {
        self.transaction(TransactionBehavior::Immediate, |conn, name| {
            let register = "INSERT INTO servers (name, last_write) VALUES (?1, (SELECT coalesce(max(last_write), 0) + 1 FROM servers))
                ON CONFLICT (name) DO UPDATE SET last_write = excluded.last_write RETURNING id";
            let server = conn.query_row(register, [name], |row| row.get(0))?;
            let excess =
                "DELETE FROM servers WHERE id IN (SELECT id FROM servers ORDER BY last_write DESC LIMIT -1 OFFSET ?1)";
            conn.execute(excess, [SERVERS_MAX as i64])?;
            write(conn, server)
        })
    }

    /// Runs `work` in a transaction. If the file is damaged, moves it aside and tries again with a new one.
    fn transaction<T>(
        &mut self,
        behavior: TransactionBehavior,
        work: impl Fn(&Connection, &str) -> rusqlite::Result<T>,
    ) -> Result<T, AlertFileError> {
        let mut result = self.try_transaction(behavior, &work);
        if let (Some(path), Err(Cause::Sqlite(error))) = (&self.path, &result)
            && matches!(error.sqlite_error_code(), Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase))
            && let copy = with_suffix(path, ".damaged")
            && std::fs::rename(path, &copy).is_ok()
        {
            tracing::warn!(%error, "the alert file is damaged and was moved to {}", copy.display());
            self.damaged_copy = Some(copy);
            result = self.try_transaction(behavior, &work);
        }
        result.map_err(|cause| AlertFileError { file: self.path.clone().unwrap_or_else(|| FILE_NAME.into()), cause })
    }

    fn try_transaction<T>(
        &mut self,
        behavior: TransactionBehavior,
        work: impl Fn(&Connection, &str) -> rusqlite::Result<T>,
    ) -> Result<T, Cause> {
        let mut opened = None;
        let conn = match (&self.path, &mut self.memory) {
            (Some(path), _) => opened.insert(open(path, self.creates_folder)?),
            (None, Some(conn)) => conn,
            (None, memory) => memory.insert(prepare(Connection::open_in_memory()?)?),
        };
        let transaction = conn.transaction_with_behavior(behavior)?;
        let result = work(&transaction, &self.server)?;
        transaction.commit()?;
        Ok(result)
    }
}

/// Deletes the samples of a database that has been replaced. They would show the new one as running at times for which it has no counts.
pub(crate) fn delete_local_samples(database: &Path) {
    let mut file = AlertFile::local(database);
    let delete = |conn: &Connection, server| conn.execute("DELETE FROM samples WHERE server = ?1", [server]).map(drop);
    if file.exists()
        && let Err(error) = file.write(delete)
    {
        tracing::warn!(%error, "cannot delete the queue depth of the previous database");
    }
}

fn open(path: &Path, creates_folder: bool) -> Result<Connection, Cause> {
    // Closing a second descriptor of an existing file would release the locks that other threads hold on it.
    if !path.exists() {
        if creates_folder {
            create_folder(path)?;
        }
        match owner_only_options().write(true).create_new(true).open(path) {
            Err(error) if error.kind() != std::io::ErrorKind::AlreadyExists => return Err(error.into()),
            Ok(_) | Err(_) => {}
        }
    }
    prepare(Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX)?)
}

/// Checks that the database is an alert file, and creates the tables if it is empty.
fn prepare(mut conn: Connection) -> Result<Connection, Cause> {
    let is_empty = |conn: &Connection| {
        let select = "SELECT * FROM pragma_application_id, pragma_user_version, (SELECT count(*) FROM sqlite_schema)";
        match conn.query_row(select, [], |row| <(u32, u32, u32)>::try_from(row))? {
            (0, 0, 0) => Ok(true),
            (APPLICATION_ID, FORMAT, _) => Ok(false),
            (APPLICATION_ID, ..) => Err(Cause::Newer),
            _ => Err(Cause::Foreign),
        }
    };
    conn.busy_timeout(BUSY_TIMEOUT)?;
    conn.pragma_update(None, "foreign_keys", true)?;
    if is_empty(&conn)? {
        let transaction = conn.transaction_with_behavior(TransactionBehavior::Immediate)?;
        // Another process may have created the tables in the meantime.
        if is_empty(&transaction)? {
            transaction.execute_batch(SCHEMA)?;
            transaction.pragma_update(None, "application_id", APPLICATION_ID)?;
            transaction.pragma_update(None, "user_version", FORMAT)?;
        }
        transaction.commit()?;
    }
    Ok(conn)
}

fn alert(row: &Row<'_>) -> rusqlite::Result<LoggedAlert> {
    Ok(LoggedAlert {
        kind: row.get("kind")?,
        queue: row.get("queue")?,
        started_at: row.get("started_at_ms")?,
        is_start_known: row.get("is_start_known")?,
        ended_at: row.get("ended_at_ms")?,
        is_resolved: row.get("is_resolved")?,
        peak: row.get::<_, i64>("peak")?.unsigned_abs(),
    })
}

fn save_alert(conn: &Connection, server: i64, new: &LoggedAlert) -> rusqlite::Result<()> {
    let take_overlapping = "DELETE FROM alerts WHERE server = ?1 AND kind = ?2 AND queue = ?3
        AND (started_at_ms = ?4 OR started_at_ms < ?5 AND ended_at_ms > ?4) RETURNING *";
    let mut merged = new.clone();
    let range = params![server, new.kind, new.queue, new.started_at, new.ended_at];
    for stored in conn.prepare_cached(take_overlapping)?.query_map(range, alert)? {
        merged.merge(&stored?);
    }
    let LoggedAlert { kind, queue, started_at, is_start_known, ended_at, is_resolved, peak } = merged;
    let row = params![server, kind, queue, started_at, is_start_known, ended_at, is_resolved, peak.cast_signed()];
    conn.prepare_cached("REPLACE INTO alerts VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)")?.execute(row).map(drop)
}
