//! What commands changed, as rows for storage: one for each key, and one for each element of a collection. A small hash,
//! such as a job, has its fields in the row of its key instead.

use crate::Bytes;
use crate::types::ElementStep;
use crate::undo::UndoLog;
use hashbrown::{HashMap, HashSet};

/// The estimated memory of an element besides its name and value.
const ELEMENT_OVERHEAD: usize = 80;
/// One BullMQ script rarely changes more rows.
const SMALL_COMMIT_ROWS: usize = 16;

/// Returns the estimated memory of an element.
pub(crate) fn element_bytes(name_len: usize, value_len: usize) -> usize {
    ELEMENT_OVERHEAD + name_len + value_len
}

/// Links elements to their key, so that a rename changes only one row. IDs ascend.
pub type KeyId = i64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::EnumString)]
#[strum(serialize_all = "lowercase")]
pub enum Kind {
    String,
    Hash,
    List,
    Set,
    #[strum(serialize = "zset")]
    SortedSet,
    Stream,
}

impl Kind {
    /// Returns the name that `TYPE` reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.into()
    }

    #[must_use]
    pub fn from_name(name: &str) -> Option<Kind> {
        name.parse().ok()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRow {
    pub id: KeyId,
    pub db: u8,
    pub name: Bytes,
    pub kind: Kind,
    /// Milliseconds since 1970.
    pub expires_at: Option<i64>,
    /// A string, or the fields and values of a small hash, each after its length (4 bytes).
    pub value: Option<Bytes>,
}

/// A row to write or delete. Numbers within elements are big-endian.
///
/// | Type | Element name | Element value |
/// |---|---|---|
/// | large hash | field | value |
/// | list | position (8 bytes) | item |
/// | set | member | empty |
/// | sorted set | member | score (a double) |
/// | stream | entry ID (16 bytes) | fields and values, each after its length (4 bytes) |
/// | stream | the first of eight consecutive IDs, and a zero byte | eight small entries, each after its length (4 bytes), which is 0 for a missing one |
/// | stream | empty | the last entry ID, if that entry was deleted |
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    PutKey(KeyRow),
    /// Also deletes the key's elements.
    DeleteKey {
        id: KeyId,
        has_elements: bool,
    },
    PutElement {
        key: KeyId,
        name: Bytes,
        value: Bytes,
    },
    DeleteElement {
        key: KeyId,
        name: Bytes,
    },
}

impl Change {
    /// Identifies the row. A key sorts before its elements.
    #[inline]
    #[must_use]
    pub fn row(&self) -> (KeyId, Option<&[u8]>) {
        match self {
            Change::PutKey(KeyRow { id, .. }) | Change::DeleteKey { id, .. } => (*id, None),
            Change::PutElement { key, name, .. } | Change::DeleteElement { key, name } => (*key, Some(name)),
        }
    }

    /// Identifies the row by the first 16 bytes of its name, which is all of a list position or a stream ID.
    fn row_start(&self) -> (KeyId, u128) {
        let ((id, name), mut start) = (self.row(), [0; 16]);
        start.iter_mut().zip(name.unwrap_or_default()).for_each(|(slot, byte)| *slot = *byte);
        (id, u128::from_be_bytes(start))
    }

    /// Returns the estimated memory of the change.
    #[inline]
    #[must_use]
    pub fn bytes(&self) -> usize {
        ELEMENT_OVERHEAD
            + match self {
                Change::PutKey(row) => row.name.len() + row.value.as_ref().map_or(0, |value| value.len()),
                Change::DeleteKey { .. } => 0,
                Change::PutElement { name, value, .. } => name.len() + value.len(),
                Change::DeleteElement { name, .. } => name.len(),
            }
    }
}

/// The changes since they were last taken, in order.
#[derive(Default)]
pub(crate) struct Journal {
    changes: Vec<Change>,
    /// The position of each `PutKey`. A later one replaces it, so that a busy hash or counter is held only once.
    key_rows: HashMap<KeyId, usize>,
    pub(crate) bytes: usize,
    /// Keys from this ID on have not been stored yet.
    pub(crate) first_new_key: KeyId,
}

impl Journal {
    pub(crate) fn push(&mut self, change: Change) {
        self.bytes += change.bytes();
        let end = self.changes.len();
        let position =
            if let Change::PutKey(row) = &change { *self.key_rows.entry(row.id).or_insert(end) } else { end };
        match self.changes.get_mut(position) {
            Some(earlier) => self.bytes -= std::mem::replace(earlier, change).bytes(),
            None => self.changes.push(change),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.changes.len()
    }

    pub(crate) fn has_key_row(&self, id: KeyId) -> bool {
        self.key_rows.contains_key(&id)
    }

    pub(crate) fn truncate(&mut self, len: usize) {
        for change in self.changes.drain(len..) {
            self.bytes -= change.bytes();
            if let Change::PutKey(row) = change {
                self.key_rows.remove(&row.id);
            }
        }
        self.changes.shrink_to(2 * len);
    }

    /// Returns the last change of each row, in the order of the rows. Leaves out deletions of rows that were never stored.
    pub(crate) fn take(&mut self, next_key: KeyId) -> Vec<Change> {
        let first_new_key = std::mem::replace(&mut self.first_new_key, next_key);
        let mut changes = std::mem::replace(&mut self.changes, Vec::with_capacity(SMALL_COMMIT_ROWS));
        self.bytes = 0;
        self.key_rows.clear();
        self.key_rows.shrink_to(SMALL_COMMIT_ROWS);
        let deleted_id = |change: &Change| matches!(change, Change::DeleteKey { .. }).then(|| change.row().0);
        let deleted: HashSet<KeyId> = changes.iter().filter_map(deleted_id).collect();
        changes.retain(|change| matches!(change, Change::DeleteKey { .. }) || !deleted.contains(&change.row().0));
        changes.reverse();
        // Sorting by numbers is cheap, and leaves little to do for the sort that compares whole names.
        if changes.len() > SMALL_COMMIT_ROWS {
            changes.sort_by_cached_key(Change::row_start);
        }
        changes.sort_by(|left, right| left.row().cmp(&right.row()));
        changes.dedup_by(|left, right| left.row() == right.row());
        changes.retain(|change| {
            matches!(change, Change::PutKey(_) | Change::PutElement { .. }) || change.row().0 < first_new_key
        });
        changes
    }
}

/// Records the changes to the elements of one key, and their effect on its size.
pub(crate) struct Log<'a> {
    pub(crate) key: KeyId,
    /// `None` if the elements have no rows of their own.
    pub(crate) journal: Option<&'a mut Journal>,
    /// `None` for a new key, which is reversed as a whole.
    pub(crate) undo: Option<&'a mut UndoLog>,
    pub(crate) bytes: &'a mut usize,
    pub(crate) has_changes: bool,
}

impl Log<'_> {
    /// Records how to reverse a change.
    pub(crate) fn step(&mut self, step: ElementStep) {
        if let Some(undo) = &mut self.undo {
            undo.elements.push(step);
        }
    }

    /// Records a change that has no element row of its own. The released memory moves from the key to the undo log.
    pub(crate) fn resize(&mut self, added: usize, released: usize) {
        *self.bytes = *self.bytes + added - released;
        self.has_changes = true;
        if let Some(undo) = &mut self.undo {
            undo.value_bytes += released;
        }
    }

    /// `previous` is the length of the value that the element had, if it existed.
    pub(crate) fn put(&mut self, name: &Bytes, value: &Bytes, previous: Option<usize>) {
        let added = if previous.is_none() { element_bytes(name.len(), value.len()) } else { value.len() };
        self.resize(added, previous.unwrap_or(0));
        if let Some(journal) = &mut self.journal {
            journal.push(Change::PutElement { key: self.key, name: name.clone(), value: value.clone() });
        }
    }

    pub(crate) fn delete(&mut self, name: Bytes, value_len: usize) {
        self.resize(0, element_bytes(name.len(), value_len));
        if let Some(journal) = &mut self.journal {
            journal.push(Change::DeleteElement { key: self.key, name });
        }
    }
}
