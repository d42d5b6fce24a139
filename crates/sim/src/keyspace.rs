//! Simulates the storage of Redis data on real SQLite files, with a virtual clock.
//!
//! A second store without a journal gets the same commits, and the two must always return the same rows. A kill must lose nothing, and a
//! power failure, which cuts the WAL short, must return to an earlier commit.

use crate::random::Random;
use anyhow::{Context, Result, ensure};
use onceover_keyspace::{Change, Command, Keyspace};
use onceover_store::{MemoryStore, SqliteStore, Storage, StoreError, with_suffix};
use rusqlite::Connection;
use rusqlite::types::Value;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// `K` stands for a key, `F` for a field and `V` for a value.
const COMMANDS: [&str; 14] = [
    "SET K V",
    "APPEND K F",
    "HSET K F V",
    "HSET K F F",
    "HDEL K F",
    "RPUSH K V",
    "LPOP K",
    "SADD K F",
    "ZADD K 1 F",
    "ZREM K F",
    "XADD K MAXLEN 3 * F V",
    "PEXPIRE K 5000",
    "RENAME K K",
    "DEL K",
];

/// Counts the events that happened while the journal held commits.
#[derive(Debug, Default)]
pub struct Coverage {
    pub kills: u32,
    pub power_cuts: u32,
    pub outages: u32,
    pub backups: u32,
}

struct Simulation {
    random: Random,
    now: Instant,
    keyspace: Keyspace,
    store: SqliteStore,
    reference: MemoryStore,
    /// The rows after each commit since the store was opened.
    history: Vec<Vec<Change>>,
    folder: TempDir,
}

/// Runs one simulation.
///
/// # Errors
/// An invariant is violated, or the temporary folder cannot be written.
pub fn run(seed: u64, steps: u32, coverage: &mut Coverage) -> Result<()> {
    let mut simulation = Simulation::open(tempfile::tempdir()?, Random::new(seed))?;
    for step in 0..steps {
        simulation.step(coverage).with_context(|| format!("seed {seed}, step {step}"))?;
    }
    let expected = simulation.expected_tables()?;
    let file = simulation.store.file().to_owned();
    Box::new(simulation.store).close()?;
    ensure!(tables(&file)? == expected, "seed {seed}: the tables are incomplete after a shutdown");
    Ok(())
}

impl Simulation {
    fn open(folder: TempDir, random: Random) -> Result<Simulation> {
        let mut store = SqliteStore::open(&folder.path().join("data"))?;
        // A power failure can return to a commit during an outage.
        Connection::open(store.file())?.execute_batch("DROP TRIGGER IF EXISTS fault")?;
        // Makes everything due that the store has scheduled by the real clock.
        let now = Instant::now() + Duration::from_secs(1);
        store.set_time(now);
        let rows = store.load_keyspace()?;
        let mut reference = MemoryStore::new()?;
        reference.commit_keyspace(&rows)?;
        let keyspace = Keyspace::load(rows.clone())?;
        Ok(Simulation { random, now, keyspace, store, reference, history: vec![rows], folder })
    }

    fn step(&mut self, coverage: &mut Coverage) -> Result<()> {
        match self.random.below(150) {
            0 => {
                coverage.kills += self.uses_journal()?;
                self.crash(false)?;
            }
            1 => {
                coverage.power_cuts += self.uses_journal()?;
                self.crash(true)?;
            }
            2 => {
                coverage.backups += self.uses_journal()?;
                ensure!(backup_tables(&self.store)? == self.expected_tables()?, "a backup's tables are incomplete");
            }
            3 => {
                self.wait(500)?;
                ensure!(tables(self.store.file())? == self.expected_tables()?, "the tables still lag");
            }
            4..8 => {
                coverage.outages += self.uses_journal()?;
                self.outage()?;
            }
            // A reloaded keyspace reuses the IDs of deleted keys.
            8..16 => self.keyspace = Keyspace::load(self.store.load_keyspace()?)?,
            _ => self.commit()??,
        }
        self.compare()
    }

    /// Returns 1 if the journal holds commits, and otherwise 0.
    fn uses_journal(&self) -> Result<u32> {
        let query = "SELECT count(*) FROM redis_journal WHERE number = 0 AND length > 0";
        Ok(Connection::open(self.store.file())?.query_row(query, [], |row| row.get(0))?)
    }

    fn wait(&mut self, millis: u64) -> Result<()> {
        self.now += Duration::from_millis(millis);
        self.store.set_time(self.now);
        Ok(self.store.maintain()?)
    }

    /// Runs random commands. The inner error means that they were not stored.
    fn commit(&mut self) -> Result<Result<(), StoreError>> {
        self.wait(10)?;
        for _ in 0..=self.random.below(6) {
            let words: Vec<String> = self.random.pick(&COMMANDS).split(' ').map(|word| self.fill(word)).collect();
            let args: Vec<&[u8]> = words.iter().map(String::as_bytes).collect();
            self.keyspace.execute(0, Command::find(args[0]).context("unknown command")?, &args);
        }
        let changes = self.keyspace.take_changes();
        if let Err(error) = self.store.commit_keyspace(&changes) {
            self.keyspace.roll_back();
            return Ok(Err(error));
        }
        self.keyspace.committed();
        self.reference.commit_keyspace(&changes)?;
        self.history.push(self.reference.load_keyspace()?);
        Ok(Ok(()))
    }

    fn fill(&mut self, word: &str) -> String {
        match word {
            "K" => self.random.pick(&["a", "b", "c", "d", "q:id", "q:meta"]).to_owned(),
            "F" => self.random.pick(&["", "x", "y"]).to_owned(),
            "V" if self.random.chance(2) => "large".repeat(30_000),
            "V" => {
                let len_max = self.random.pick(&[1, 100, 2_000, 9_000]);
                self.random.pick(&["v", "w"]).repeat(self.random.below(len_max))
            }
            _ => word.to_owned(),
        }
    }

    /// Makes commits and folds fail, either at once or partway.
    fn outage(&mut self) -> Result<()> {
        let other = Connection::open(self.store.file())?;
        let table = self.random.pick(&["redis_keys", "redis_elements", "redis_journal"]);
        let trigger = format!("CREATE TRIGGER fault AFTER INSERT ON {table} BEGIN SELECT raise(FAIL, 'fault'); END");
        let [begin, end] =
            self.random.pick(&[["BEGIN IMMEDIATE", "ROLLBACK"], [trigger.as_str(), "DROP TRIGGER fault"]]);
        other.execute_batch(begin)?;
        for pause in [0, 0, 500, 0] {
            self.wait(pause)?;
            // A commit succeeds if it does not write to the table with the trigger.
            let _ = self.commit()?;
            self.compare()?;
        }
        Ok(other.execute_batch(end)?)
    }

    fn crash(&mut self, loses_power: bool) -> Result<()> {
        let folder = tempfile::tempdir()?;
        let mut wal = fs::read(with_suffix(self.store.file(), "-wal"))?;
        if loses_power {
            wal.truncate(self.random.below(wal.len()));
        } else {
            self.history.drain(..self.history.len() - 1);
        }
        fs::copy(self.folder.path().join("data"), folder.path().join("data"))?;
        fs::write(folder.path().join("data-wal"), wal)?;
        let restarted = Simulation::open(folder, self.random.clone())?;
        ensure!(
            self.history.contains(&restarted.history[0]),
            "wrong rows after a crash (power failure: {loses_power})"
        );
        *self = restarted;
        Ok(())
    }

    fn compare(&self) -> Result<()> {
        let mut expected = self.reference.load_keyspace()?;
        ensure!(self.store.load_keyspace()? == expected, "the rows differ");
        ensure!(self.store.has_keyspace()? != expected.is_empty(), "the store is wrong about having keys");
        ensure!(markers(&self.store)? == markers(&self.reference)?, "the queue markers differ");
        let mut is_wanted = false;
        expected.retain(|row| {
            if let Change::PutKey(key) = row {
                is_wanted = key.name.len() == 1;
            }
            is_wanted
        });
        ensure!(self.store.load_keys(&|_, name| name.len() == 1)? == expected, "the wanted keys differ");
        Ok(())
    }

    fn expected_tables(&self) -> Result<Vec<Value>> {
        backup_tables(&self.reference)
    }
}

/// Returns the IDs of the keys that mark the queue `q`.
fn markers(store: &impl Storage) -> Result<Vec<i64>> {
    let mut ids = Vec::new();
    for row in store.queue_markers()? {
        if let Change::PutKey(key) = row
            && key.name.starts_with(b"q:")
        {
            ids.push(key.id);
        }
    }
    ids.sort_unstable();
    Ok(ids)
}

fn backup_tables(store: &impl Storage) -> Result<Vec<Value>> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("backup");
    store.back_up(&file)?;
    tables(&file)
}

/// Returns the cells that an SQLite tool would show.
fn tables(file: &Path) -> Result<Vec<Value>> {
    let conn = Connection::open(file)?;
    let mut cells = Vec::new();
    for table in ["redis_keys", "redis_elements"] {
        let mut statement = conn.prepare(&format!("SELECT * FROM {table} ORDER BY 1, 2"))?;
        let columns = statement.column_count();
        let mut rows = statement.query([])?;
        while let Some(row) = rows.next()? {
            for column in 0..columns {
                cells.push(row.get(column)?);
            }
        }
    }
    Ok(cells)
}
