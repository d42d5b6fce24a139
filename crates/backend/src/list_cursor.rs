//! Reads a list by offset without missing an entry, although removals shift the entries between two pages.

use crate::{Omission, QueueName, hash_of};
use std::collections::HashSet;
use std::hash::Hash;

/// After this many rejected pages without getting further, the list is shifting faster than it can be read.
const MISSES_MAX: u32 = 20;

/// Pages overlap. A page that starts with an unknown entry may come after a gap, so the cursor rejects it and moves back.
///
/// An entry should include a score or timestamp if it has one, so that a reused ID does not count as known. A page of one entry cannot
/// overlap, and is always accepted.
#[derive(Default)]
pub struct ListCursor {
    /// The position after the last accepted page.
    position: usize,
    furthest: usize,
    /// The shift that the next page allows for.
    slack: usize,
    /// How far the last page moved the cursor back.
    retreat: usize,
    misses: u32,
    seen: HashSet<u64>,
    is_at_end: bool,
}

impl ListCursor {
    /// Returns the offset of the next page, which has `limit` entries.
    pub fn offset(&self, limit: usize) -> usize {
        self.position - self.overlap(limit)
    }

    /// Returns where the unread entries start, unless the list has changed.
    pub fn position(&self) -> usize {
        self.position
    }

    pub fn is_at_end(&self) -> bool {
        self.is_at_end
    }

    /// Returns whether the cursor has stopped checking its pages, in order to reach the end.
    pub fn may_have_gaps(&self) -> bool {
        self.misses >= MISSES_MAX
    }

    pub fn omission(&self, queue: QueueName) -> Option<Omission> {
        self.may_have_gaps().then_some(Omission::BusyQueue(queue))
    }

    /// Returns the `rows` whose `entries` are new, which is none if the page is rejected.
    pub fn unseen<T>(&self, entries: &[impl Hash], limit: usize, rows: impl IntoIterator<Item = T>) -> Vec<T> {
        if !self.accepts(entries, limit) {
            return Vec::new();
        }
        entries.iter().zip(rows).filter(|(entry, _)| !self.has_seen(entry)).map(|(_, row)| row).collect()
    }

    /// Takes the response to a request for `limit` entries.
    pub fn advance(&mut self, entries: &[impl Hash], limit: usize) {
        if !self.accepts(entries, limit) {
            self.misses += 1;
            self.slack = (self.slack * 2 + limit / 4).min(limit);
            self.retreat = (self.retreat * 2).max(limit / 2);
            self.position = self.position.saturating_sub(self.retreat);
            return;
        }
        let known = entries.iter().take_while(|entry| self.has_seen(entry)).count();
        let shift = self.overlap(limit).saturating_sub(known);
        self.position = self.offset(limit);
        self.slack = self.slack.saturating_sub(1).max(shift * 2);
        self.retreat = 0;
        self.is_at_end = entries.len() < limit;
        self.skip(entries);
    }

    /// Moves past entries that are known to come next.
    pub fn skip(&mut self, entries: &[impl Hash]) {
        self.seen.extend(entries.iter().map(hash_of));
        self.position += entries.len();
        if self.position > self.furthest && !self.may_have_gaps() {
            self.furthest = self.position;
            self.misses = 0;
        }
    }

    fn overlap(&self, limit: usize) -> usize {
        if self.may_have_gaps() { 0 } else { (self.slack + 1).min(limit * 3 / 4).min(self.position) }
    }

    fn accepts(&self, entries: &[impl Hash], limit: usize) -> bool {
        self.offset(limit) == 0 || self.overlap(limit) == 0 || entries.first().is_some_and(|first| self.has_seen(first))
    }

    fn has_seen(&self, entry: &impl Hash) -> bool {
        self.seen.contains(&hash_of(entry))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH: usize = 2_000;

    /// Reads a list that `change` modifies after each page. Returns the number of pages, or `None` if the cursor reports gaps.
    fn read(limit: usize, mut change: impl FnMut(usize, &mut Vec<usize>)) -> Option<usize> {
        let mut list: Vec<usize> = (0..LENGTH).collect();
        let mut cursor = ListCursor::default();
        let mut found = HashSet::new();
        let mut pages = 0;
        while !cursor.is_at_end() {
            let page: Vec<usize> = list.iter().skip(cursor.offset(limit)).take(limit).copied().collect();
            for entry in cursor.unseen(&page, limit, &page) {
                assert!(found.insert(*entry), "{entry} was returned twice");
            }
            cursor.advance(&page, limit);
            pages += 1;
            assert!(pages < 10 * LENGTH, "the read does not end");
            change(pages, &mut list);
        }
        assert!(cursor.may_have_gaps() || list.iter().all(|entry| *entry >= LENGTH || found.contains(entry)));
        (!cursor.may_have_gaps()).then_some(pages)
    }

    fn consume_and_add(rate: usize) -> impl FnMut(usize, &mut Vec<usize>) {
        move |_, list| list.iter_mut().for_each(|entry| *entry += rate)
    }

    #[test]
    fn pages_of_a_stable_list_share_one_entry() {
        assert_eq!(read(50, |_, _| {}), Some(LENGTH.div_ceil(49)));
        assert_eq!(read(1, |_, _| {}), Some(LENGTH + 1));
    }

    #[test]
    fn no_entry_is_missed_when_earlier_ones_are_removed() {
        for limit in [2, 3, 20, 50] {
            for removed in [1, 2, 5, 30, 95, 1_400, 1_990] {
                let remove = |page, list: &mut Vec<usize>| drop(list.drain(..if page == 30 { removed } else { 0 }));
                assert!(read(limit, remove).is_some(), "pages of {limit}, {removed} removed");
            }
        }
    }

    #[test]
    fn an_entry_that_moves_to_the_end_hides_no_gap() {
        assert!(read(50, |page, list| list.rotate_left(if page == 40 { 10 } else { 0 })).is_some());
    }

    #[test]
    fn the_overlap_adapts_to_steady_workers() {
        for (rate, pages_max) in [(1, 50), (10, 80), (35, 170)] {
            let pages = read(50, consume_and_add(rate)).unwrap();
            assert!(pages <= pages_max, "{pages} pages at a rate of {rate}");
        }
    }

    #[test]
    fn a_list_that_outruns_the_cursor_ends_with_gaps() {
        assert_eq!(read(50, consume_and_add(60)), None);
        assert_eq!(read(2, consume_and_add(1)), None);
    }
}
