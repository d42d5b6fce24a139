//! The databases, with their expirations, memory use and observed keys.

use crate::change::{Change, Journal, KeyId, KeyRow, Kind};
use crate::changed_names::ChangedNames;
use crate::context::{Context, Wait};
use crate::types::{Map, StreamId, Value};
use crate::undo::{KeyStep, UndoLog};
use crate::{Bytes, Command, Reply};
use hashbrown::HashMap;
use std::collections::BTreeSet;

pub const DATABASES: u8 = 16;

/// The estimated memory of a key besides its name and contents.
const KEY_OVERHEAD: usize = 160;

pub(crate) struct Entry {
    pub(crate) id: KeyId,
    pub(crate) expires_at: Option<i64>,
    /// The estimated memory of the value.
    pub(crate) bytes: usize,
    pub(crate) value: Value,
}

impl Entry {
    pub(crate) fn memory(&self, name: &[u8]) -> usize {
        KEY_OVERHEAD + name.len() + self.bytes
    }

    pub(crate) fn row(&self, db: u8, name: &Bytes) -> Change {
        let (id, kind, expires_at, value) = (self.id, self.value.kind(), self.expires_at, self.value.packed());
        Change::PutKey(KeyRow { id, db, name: Bytes::clone(name), kind, expires_at, value })
    }

    pub(crate) fn has_changed_blocks(&self) -> bool {
        matches!(&self.value, Value::Stream(stream) if stream.has_changed_blocks())
    }
}

#[derive(Default)]
pub(crate) struct Database {
    pub(crate) keys: Map<Entry>,
    expiring: usize,
    observed: HashMap<Bytes, Observed>,
    /// See [`Keyspace::take_changed_names`].
    changed: ChangedNames,
}

#[derive(Default)]
struct Observed {
    observers: usize,
    version: u64,
    is_listed: bool,
}

#[derive(Default)]
pub struct Keyspace {
    pub(crate) databases: [Database; DATABASES as usize],
    pub(crate) expirations: BTreeSet<(i64, u8, Bytes)>,
    pub(crate) journal: Journal,
    /// The streams with changes that are not in the journal yet.
    pub(crate) changed_streams: BTreeSet<(u8, Bytes)>,
    /// Reverse the changes in the journal, and those that were taken but are not known to be stored.
    pub(crate) undo: UndoLog,
    pub(crate) taken_undo: UndoLog,
    pub(crate) now: i64,
    /// The last reply to `TIME`.
    pub(crate) reported_micros: i64,
    pub(crate) next_key: KeyId,
    pub(crate) memory: usize,
    /// The state of the random generator. It starts at 0, so the same commands give the same result.
    pub(crate) seed: u64,
    pub(crate) has_writes: bool,
    /// The highest stream ID that the clock has given, and its value when the keyspace was last cleared.
    pub(crate) newest_stream_id: StreamId,
    pub(crate) stream_id_floor: StreamId,
    touched: Vec<(u8, Bytes)>,
}

impl Keyspace {
    /// Sets the time in milliseconds since 1970, and deletes the keys that have expired. Time stands still between two calls, so
    /// commands never see an expired key.
    pub fn set_time(&mut self, now: i64) {
        if std::mem::replace(&mut self.now, now) > now {
            self.reported_micros = 0;
        }
        let had_writes = self.has_writes;
        while let Some((_, db, name)) = self.expirations.first().filter(|(at, ..)| *at < now).cloned() {
            self.delete(db, &name);
        }
        self.has_writes = had_writes;
    }

    /// Removes all keys without recording that, for storage that was emptied too, and returns them. Observed keys stay observed.
    /// Later stream IDs are higher even if the clock is set back, so a client that follows a stream misses nothing.
    pub fn clear(&mut self) -> Keyspace {
        let mut old = std::mem::take(self);
        (self.now, self.next_key, self.journal.first_new_key) = (old.now, old.next_key, old.next_key);
        (self.newest_stream_id, self.stream_id_floor) = (old.newest_stream_id, old.newest_stream_id);
        for (database, old) in self.databases.iter_mut().zip(&mut old.databases) {
            database.observed = std::mem::take(&mut old.observed);
            database.observed.values_mut().for_each(|key| (key.version, key.is_listed) = (key.version + 1, false));
        }
        old
    }

    /// Executes a command. `args` starts with its name. If a blocking command finds nothing, it returns the reply for a timeout,
    /// and what to wait for.
    ///
    /// # Panics
    /// `db` is not below [`DATABASES`].
    pub fn execute(&mut self, db: u8, command: &Command, args: &[&[u8]]) -> (Reply, Option<Wait>) {
        let mut context = Context { keyspace: self, db, wait: None };
        (command.run(&mut context, args).into(), context.wait)
    }

    /// Returns whether a command has changed anything since the changes were last taken. Expirations do not count: they need no
    /// commit of their own, because they would happen again after a restart.
    #[must_use]
    pub fn has_writes(&self) -> bool {
        self.has_writes
    }

    /// Returns the rows that changed since the last call. Follow it with [`Keyspace::committed`] or [`Keyspace::roll_back`].
    pub fn take_changes(&mut self) -> Vec<Change> {
        self.has_writes = false;
        std::mem::swap(&mut self.undo, &mut self.taken_undo);
        self.undo.clear();
        for (db, name) in std::mem::take(&mut self.changed_streams) {
            if let Some(Entry { id, value: Value::Stream(stream), .. }) =
                self.databases[usize::from(db)].keys.get_mut(&name)
            {
                stream.take_changed_blocks(*id, &mut self.journal);
            }
        }
        self.journal.take(self.next_key)
    }

    /// Returns the estimated memory of all keys, in bytes.
    #[must_use]
    pub fn memory(&self) -> usize {
        self.memory
    }

    /// Returns the estimated memory of the changes that were not taken yet, in bytes.
    #[must_use]
    pub fn pending_bytes(&self) -> usize {
        self.journal.bytes
    }

    /// Returns the number of keys in each database, and how many of them expire.
    pub fn key_counts(&self) -> impl Iterator<Item = (usize, usize)> {
        self.databases.iter().map(|database| (database.keys.len(), database.expiring))
    }

    #[must_use]
    pub fn kind(&self, db: u8, name: &[u8]) -> Option<Kind> {
        self.databases[usize::from(db)].keys.get(name).map(|entry| entry.value.kind())
    }

    /// Starts tracking changes to a key, which need not exist, and returns its version. Each call needs one [`Keyspace::unobserve`].
    pub fn observe(&mut self, db: u8, name: &Bytes) -> u64 {
        let observed = self.databases[usize::from(db)].observed.entry(Bytes::clone(name)).or_default();
        observed.observers += 1;
        observed.version
    }

    pub fn unobserve(&mut self, db: u8, name: &[u8]) {
        let all = &mut self.databases[usize::from(db)].observed;
        let Some(observed) = all.get_mut(name) else { return };
        observed.observers -= 1;
        if observed.observers == 0 {
            all.remove(name);
        }
    }

    /// Returns a number that changes whenever an observed key changes or expires.
    #[must_use]
    pub fn version(&self, db: u8, name: &[u8]) -> Option<u64> {
        self.databases[usize::from(db)].observed.get(name).map(|observed| observed.version)
    }

    /// Returns the observed keys that changed since the last call, in the order of their first change.
    pub fn take_touched(&mut self) -> Vec<(u8, Bytes)> {
        for (db, name) in &self.touched {
            if let Some(observed) = self.databases[usize::from(*db)].observed.get_mut(name) {
                observed.is_listed = false;
            }
        }
        std::mem::take(&mut self.touched)
    }

    /// Returns the keys that may have changed since the last call. Returns `None` at first, and if there were too many to list.
    pub fn take_changed_names(&mut self, db: u8) -> Option<Vec<Bytes>> {
        self.databases[usize::from(db)].changed.take()
    }

    /// Notes that a key has changed.
    pub(crate) fn touch(&mut self, db: u8, name: &[u8]) {
        self.has_writes = true;
        self.databases[usize::from(db)].changed.insert(name);
        if let Some((name, observed)) = self.databases[usize::from(db)].observed.get_key_value_mut(name) {
            observed.version += 1;
            if !std::mem::replace(&mut observed.is_listed, true) {
                self.touched.push((db, Bytes::clone(name)));
            }
        }
    }

    pub(crate) fn new_id(&mut self) -> KeyId {
        self.next_key += 1;
        self.next_key - 1
    }

    /// Inserts a key that does not exist, and records its row.
    pub(crate) fn create(&mut self, db: u8, name: Bytes, entry: Entry) {
        self.attach(db, name, entry, KeyStep::Created);
    }

    /// Moves a key to a name that does not exist.
    pub(crate) fn rename(&mut self, db: u8, from: &[u8], to: Bytes) {
        let Some(index) = self.databases[usize::from(db)].keys.get_index_of(from) else { return };
        let (name, entry) = self.detach(db, index);
        self.undo.value_bytes += name.len();
        self.attach(db, to, entry, KeyStep::Renamed { name, index });
    }

    fn attach(&mut self, db: u8, name: Bytes, entry: Entry, step: KeyStep) {
        self.touch(db, &name);
        self.journal.push(entry.row(db, &name));
        let index = self.insert(db, name, entry);
        self.undo.push(db, index, step);
    }

    /// Inserts a key that does not exist, without recording it. Returns its index, which is the last.
    pub(crate) fn insert(&mut self, db: u8, name: Bytes, entry: Entry) -> usize {
        self.memory += entry.memory(&name);
        if entry.has_changed_blocks() {
            self.changed_streams.insert((db, Bytes::clone(&name)));
        }
        let database = &mut self.databases[usize::from(db)];
        if let Some(at) = entry.expires_at {
            self.expirations.insert((at, db, Bytes::clone(&name)));
            database.expiring += 1;
        }
        database.keys.insert_full(name, entry).0
    }

    /// Takes a key out without recording that. The last key moves to its index.
    pub(crate) fn detach(&mut self, db: u8, index: usize) -> (Bytes, Entry) {
        let database = &mut self.databases[usize::from(db)];
        let (name, entry) = database.keys.swap_remove_index(index).expect("the caller has found the key");
        if let Some(at) = entry.expires_at {
            self.expirations.remove(&(at, db, Bytes::clone(&name)));
            database.expiring -= 1;
        }
        self.memory -= entry.memory(&name);
        self.touch(db, &name);
        (name, entry)
    }

    /// Returns whether the key existed.
    pub(crate) fn delete(&mut self, db: u8, name: &[u8]) -> bool {
        let Some(index) = self.databases[usize::from(db)].keys.get_index_of(name) else { return false };
        let (name, entry) = self.detach(db, index);
        self.journal.push(Change::DeleteKey { id: entry.id, has_elements: entry.value.has_elements() });
        self.undo.value_bytes += entry.memory(&name);
        self.undo.push(db, index, KeyStep::Deleted { name, entry });
        true
    }

    /// Changes the expiration of an existing key, and its value if one is given. The key keeps its position in scans.
    pub(crate) fn update(&mut self, db: u8, name: &[u8], value: Option<Bytes>, expires_at: Option<i64>) {
        let database = &mut self.databases[usize::from(db)];
        let Some((index, stored_name, entry)) = database.keys.get_full_mut(name) else { return };
        let bytes = entry.bytes;
        let value = value.map(|value| {
            (self.memory, entry.bytes) = (self.memory - bytes + value.len(), value.len());
            self.undo.value_bytes += bytes;
            std::mem::replace(&mut entry.value, Value::String(value))
        });
        self.undo.push(db, index, KeyStep::Updated { value, bytes, expires_at: entry.expires_at });
        if entry.expires_at != expires_at {
            if let Some(at) = std::mem::replace(&mut entry.expires_at, expires_at) {
                self.expirations.remove(&(at, db, Bytes::clone(stored_name)));
                database.expiring -= 1;
            }
            if let Some(at) = expires_at {
                self.expirations.insert((at, db, Bytes::clone(stored_name)));
                database.expiring += 1;
            }
        }
        self.journal.push(entry.row(db, stored_name));
        self.touch(db, name);
    }
}
