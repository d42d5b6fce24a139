//! Reads a list by offset without missing an entry, although removals shift the entries between two pages.

use std::collections::HashSet;
use std::hash::{BuildHasher, Hash, RandomState};

/// Consecutive pages share one entry in this many, and at least one.
const OVERLAP_DIVISOR: usize = 10;

/// Pages overlap. A page that has no known entry may come after a gap, so the cursor then moves back.
#[derive(Default)]
pub struct ListCursor {
    offset: usize,
    seen: HashSet<u64>,
    hasher: RandomState,
    is_at_end: bool,
}

impl ListCursor {
    /// Returns the offset of the next page, or `None` at the end of the list.
    pub fn offset(&self) -> Option<usize> {
        (!self.is_at_end).then_some(self.offset)
    }

    /// Takes the IDs that a request for `limit` entries returned, and returns how many are new. `limit` must be at least 2.
    pub fn advance(&mut self, ids: &[impl Hash], limit: usize) -> usize {
        let hashes: Vec<u64> = ids.iter().map(|id| self.hasher.hash_one(id)).collect();
        let step = limit - limit.div_ceil(OVERLAP_DIVISOR);
        if self.offset > 0 && !hashes.iter().any(|id| self.seen.contains(id)) {
            self.offset = self.offset.saturating_sub(step);
            return 0;
        }
        (self.offset, self.is_at_end) = (self.offset + step, ids.len() < limit);
        hashes.into_iter().filter(|id| self.seen.insert(*id)).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_entry_is_missed_when_earlier_ones_are_removed() {
        for (limit, removed) in [(2, 1), (2, 5), (20, 0), (20, 2), (20, 30), (20, 95)] {
            let (mut list, mut read): (Vec<u32>, Vec<u32>) = ((0..100).collect(), Vec::new());
            let (mut cursor, mut pages) = (ListCursor::default(), 0);
            while let Some(offset) = cursor.offset() {
                let page: Vec<u32> = list.iter().skip(offset).take(limit).copied().collect();
                cursor.advance(&page, limit);
                read.extend(page);
                pages += 1;
                if pages == 3 {
                    list.drain(..removed);
                }
            }
            assert!(list.iter().all(|id| read.contains(id)), "pages of {limit}, {removed} removed");
        }
    }
}
