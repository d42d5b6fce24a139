//! Lists the keys that have changed, so that a view of the data needs to read only those again.

use crate::Bytes;
use hashbrown::HashSet;

/// Beyond these limits, the list is dropped, and further changes cost nothing.
const NAMES_MAX: usize = 4_096;
const NAME_BYTES_MAX: usize = 4_096;

#[derive(Default)]
pub(crate) struct ChangedNames(Option<HashSet<Bytes>>);

impl ChangedNames {
    pub(crate) fn insert(&mut self, name: &[u8]) {
        match &mut self.0 {
            Some(names) if names.len() == NAMES_MAX || name.len() > NAME_BYTES_MAX => self.0 = None,
            Some(names) => _ = names.get_or_insert_with(name, |name| name.into()),
            None => {}
        }
    }

    pub(crate) fn take(&mut self) -> Option<Vec<Bytes>> {
        self.0.replace(HashSet::new()).map(Vec::from_iter)
    }
}
