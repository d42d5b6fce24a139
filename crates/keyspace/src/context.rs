//! Typed access to the keys of one database, for the duration of a command.

use crate::change::{Change, Journal, Log};
use crate::keyspace::{Entry, Keyspace};
use crate::types::{Collection, Hash, Map, Value};
use crate::undo::{KeyStep, UndoLog};
use crate::{Bytes, Error, Kind};
use std::time::Duration;

/// What a blocking command waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wait {
    pub keys: Vec<Bytes>,
    /// A key of another type does not end the wait.
    pub kind: Kind,
    /// `None` waits without a limit.
    pub timeout: Option<Duration>,
    /// The command to execute when one of the keys has changed. An `XREAD` has its `$` replaced with an ID.
    pub retry: Vec<Bytes>,
}

pub(crate) struct Context<'a> {
    pub(crate) keyspace: &'a mut Keyspace,
    pub(crate) db: u8,
    pub(crate) wait: Option<Wait>,
}

impl Context<'_> {
    pub(crate) fn now(&self) -> i64 {
        self.keyspace.now
    }

    pub(crate) fn keys(&self) -> &Map<Entry> {
        &self.keyspace.databases[usize::from(self.db)].keys
    }

    pub(crate) fn entry(&self, name: &[u8]) -> Option<&Entry> {
        self.keys().get(name)
    }

    pub(crate) fn delete(&mut self, name: &[u8]) -> bool {
        self.keyspace.delete(self.db, name)
    }

    pub(crate) fn string(&self, name: &[u8]) -> Result<Option<&Bytes>, Error> {
        match self.entry(name).map(|entry| &entry.value) {
            None => Ok(None),
            Some(Value::String(value)) => Ok(Some(value)),
            Some(_) => Err(Error::WRONG_TYPE),
        }
    }

    /// Replaces a key of any type with a string.
    pub(crate) fn set_string(&mut self, name: &[u8], value: &[u8], expires_at: Option<i64>) {
        if expires_at.is_some_and(|at| at < self.now()) {
            self.delete(name);
            return;
        }
        match self.string(name) {
            Ok(Some(_)) => return self.keyspace.update(self.db, name, Some(value.into()), expires_at),
            Ok(None) => {}
            Err(_) => _ = self.delete(name),
        }
        let id = self.keyspace.new_id();
        let entry = Entry { id, expires_at, bytes: value.len(), value: Value::String(value.into()) };
        self.keyspace.create(self.db, name.into(), entry);
    }

    pub(crate) fn expires_at(&self, name: &[u8]) -> Option<i64> {
        self.entry(name)?.expires_at
    }

    /// Deletes the key if the time is not in the future.
    pub(crate) fn set_expiration(&mut self, name: &[u8], expires_at: Option<i64>) {
        if expires_at.is_some_and(|at| at <= self.now()) {
            self.delete(name);
        } else {
            self.keyspace.update(self.db, name, None, expires_at);
        }
    }

    pub(crate) fn get<T: Collection>(&self, name: &[u8]) -> Result<Option<&T>, Error> {
        self.entry(name).map(|entry| T::of(&entry.value).ok_or(Error::WRONG_TYPE)).transpose()
    }

    /// Changes a collection, and deletes its key if it becomes empty. A missing key is edited as an empty collection, and is
    /// created only if that changes.
    pub(crate) fn edit<T: Collection, R>(
        &mut self,
        name: &[u8],
        edit: impl FnOnce(&mut T, &mut Log) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let keyspace = &mut *self.keyspace;
        let Some((index, stored_name, entry)) = keyspace.databases[usize::from(self.db)].keys.get_full_mut(name) else {
            let mut entry =
                Entry { id: keyspace.next_key, expires_at: None, bytes: 0, value: T::default().into_value() };
            let (result, effect) = entry.edit(&mut keyspace.journal, None, edit);
            if effect != Effect::Unchanged {
                keyspace.new_id();
                keyspace.create(self.db, name.into(), entry);
            }
            return result;
        };
        let (bytes, had_elements) = (entry.bytes, entry.value.has_elements());
        let first_element = keyspace.undo.elements.len();
        let had_changed_blocks = entry.has_changed_blocks();
        let (result, effect) = entry.edit(&mut keyspace.journal, Some(&mut keyspace.undo), edit);
        keyspace.memory = keyspace.memory - bytes + entry.bytes;
        if effect != Effect::Unchanged {
            keyspace.undo.push(self.db, index, KeyStep::Edited { first_element, bytes });
        }
        match effect {
            Effect::Unchanged => {}
            Effect::Emptied => _ = keyspace.delete(self.db, name),
            Effect::Changed => {
                if !had_elements {
                    keyspace.journal.push(entry.row(self.db, stored_name));
                }
                if !had_changed_blocks && entry.has_changed_blocks() {
                    keyspace.changed_streams.insert((self.db, stored_name.clone()));
                }
                keyspace.touch(self.db, name);
            }
        }
        result
    }

    pub(crate) fn block(&mut self, kind: Kind, keys: &[&[u8]], timeout: Option<Duration>, retry: &[&[u8]]) {
        let owned = |args: &[&[u8]]| args.iter().map(|arg| Bytes::from(*arg)).collect();
        self.wait = Some(Wait { keys: owned(keys), kind, timeout, retry: owned(retry) });
    }

    /// Returns a pseudorandom index below `len`, which must not be zero.
    pub(crate) fn random_index(&mut self, len: usize) -> usize {
        let mut rng = fastrand::Rng::with_seed(self.keyspace.seed);
        let index = rng.usize(..len);
        self.keyspace.seed = rng.get_seed();
        index
    }
}

#[derive(PartialEq, Eq)]
enum Effect {
    Unchanged,
    Changed,
    Emptied,
}

impl Entry {
    /// Changes the collection and records its element rows. The caller records the row of the key.
    fn edit<T: Collection, R>(
        &mut self,
        journal: &mut Journal,
        undo: Option<&mut UndoLog>,
        edit: impl FnOnce(&mut T, &mut Log) -> Result<R, Error>,
    ) -> (Result<R, Error>, Effect) {
        let had_elements = self.value.has_elements();
        let rows = had_elements.then_some(&mut *journal);
        let Some(collection) = T::of_mut(&mut self.value) else { return (Err(Error::WRONG_TYPE), Effect::Unchanged) };
        let mut log = Log { key: self.id, journal: rows, undo, bytes: &mut self.bytes, has_changes: false };
        let result = edit(collection, &mut log);
        if !log.has_changes {
            return (result, Effect::Unchanged);
        }
        let effect = if collection.is_gone() { Effect::Emptied } else { Effect::Changed };
        if let (false, Value::Hash(Hash::Large(fields))) = (had_elements, &self.value) {
            for (name, value) in fields.iter() {
                journal.push(Change::PutElement { key: self.id, name: name.clone(), value: value.clone() });
            }
        }
        (result, effect)
    }
}
