//! An index from numbers to slots, for numbers that mostly ascend. A new number is appended next to the previous one, whereas a large
//! hash table would miss the processor's cache for each insertion, and again whenever it grows.

use crate::collections::ranked_set::RankedSet;

/// Packed, because padding would add a third.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(C, packed(4))]
struct Entry {
    number: u64,
    slot: u32,
}

#[derive(Debug, Default)]
pub(crate) struct SortedIndex {
    entries: RankedSet<Entry>,
}

impl SortedIndex {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn find(&self, number: u64) -> Option<u32> {
        let entry = self.entries.first_from(&Entry { number, slot: 0 })?;
        (entry.number == number).then_some(entry.slot)
    }

    /// Returns false, and inserts nothing, if the number already has a slot.
    pub(crate) fn insert(&mut self, number: u64, slot: u32) -> bool {
        self.find(number).is_none() && self.entries.insert(Entry { number, slot })
    }

    /// Returns whether the number had this slot.
    pub(crate) fn remove(&mut self, number: u64, slot: u32) -> bool {
        self.entries.remove(&Entry { number, slot })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn behaves_like_a_map() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut index = SortedIndex::default();
        let mut model = BTreeMap::new();
        for step in 0..20_000 {
            let number = if rng.bool() { step } else { rng.u64(0..=step) };
            let slot = rng.u32(0..2);
            let known = model.get(&number).copied();
            assert_eq!(index.find(number), known);
            if rng.bool() {
                assert_eq!(index.insert(number, slot), known.is_none());
                model.entry(number).or_insert(slot);
            } else if index.remove(number, slot) {
                assert_eq!(model.remove(&number), Some(slot));
            } else {
                assert_ne!(known, Some(slot));
            }
        }
        assert_eq!(index.len(), model.len());
    }
}
