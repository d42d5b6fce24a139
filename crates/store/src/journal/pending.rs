//! The net effect of the journal's commits on the keyspace's tables.

use onceover_keyspace::{Bytes, Change, KeyId, KeyRow};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(crate) struct Pending {
    keys: BTreeMap<KeyId, PendingKey>,
}

/// The fields apply in this order, because a reloaded keyspace can reuse the ID of a deleted key.
#[derive(Debug, Default)]
struct PendingKey {
    is_deleted: bool,
    had_elements: bool,
    row: Option<KeyRow>,
    /// `None` deletes the element.
    elements: BTreeMap<Bytes, Option<Bytes>>,
}

impl Pending {
    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub(super) fn apply(&mut self, change: Change) {
        let key = self.keys.entry(change.row().0).or_default();
        match change {
            Change::PutKey(row) => key.row = Some(row),
            Change::DeleteKey { has_elements, .. } => {
                let had_elements = key.had_elements || has_elements;
                *key = PendingKey { is_deleted: true, had_elements, ..PendingKey::default() };
            }
            Change::PutElement { name, value, .. } => _ = key.elements.insert(name, Some(value)),
            Change::DeleteElement { name, .. } => _ = key.elements.insert(name, None),
        }
    }

    /// Returns the value in a key's pending row, which is empty if there is none.
    pub(super) fn value(&self, id: KeyId) -> &[u8] {
        self.keys.get(&id).and_then(|key| key.row.as_ref()?.value.as_deref()).unwrap_or_default()
    }

    /// Returns the changes in the order of the rows. The tables have no key above `last_stored`, so those need no deletions.
    pub(super) fn changes(&self, last_stored: Option<KeyId>) -> Vec<Change> {
        let mut changes = Vec::new();
        for (&id, key) in &self.keys {
            let may_be_stored = Some(id) <= last_stored;
            if key.is_deleted && may_be_stored {
                changes.push(Change::DeleteKey { id, has_elements: key.had_elements });
            }
            changes.extend(key.row.clone().map(Change::PutKey));
            for (name, value) in &key.elements {
                let name = name.clone();
                match value {
                    Some(value) => changes.push(Change::PutElement { key: id, name, value: value.clone() }),
                    None if may_be_stored => changes.push(Change::DeleteElement { key: id, name }),
                    None => {}
                }
            }
        }
        changes
    }

    pub(crate) fn key_rows(&self) -> impl Iterator<Item = &KeyRow> {
        self.keys.values().filter_map(|key| key.row.as_ref())
    }

    /// Returns whether a row of the tables has been replaced or deleted.
    pub(crate) fn supersedes(&self, (id, element): (KeyId, Option<&[u8]>)) -> bool {
        let Some(key) = self.keys.get(&id) else { return false };
        key.is_deleted || element.map_or(key.row.is_some(), |name| key.elements.contains_key(name))
    }

    /// Brings sorted rows from the tables up to date, and adds the pending rows of the wanted keys.
    pub(crate) fn overlay(&self, rows: &mut Vec<Change>, is_wanted: impl Fn(KeyId) -> bool) {
        if self.is_empty() {
            return;
        }
        rows.retain(|row| !self.supersedes(row.row()));
        rows.extend(self.changes(None).into_iter().filter(|row| is_wanted(row.row().0)));
        rows.sort_by(|left, right| left.row().cmp(&right.row()));
    }
}
