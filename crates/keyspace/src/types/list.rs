//! Lists. Each item has a stored position, with gaps between neighbors, so an insertion or removal rewrites few other rows.

use crate::Bytes;
use crate::change::Log;
use crate::types::ElementStep;
use std::collections::VecDeque;
use std::ops::Range;

/// The distance between pushed items. A list runs out of positions after 2^43 pushes without ever being empty.
const GAP: i64 = 1 << 20;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum End {
    Left,
    Right,
}

#[derive(Default)]
pub(crate) struct List {
    items: VecDeque<(i64, Bytes)>,
}

pub(crate) enum ListStep {
    Inserted(usize),
    Replaced(usize, Bytes),
    Removed(usize, i64, Bytes),
    /// These items are no longer in the order of their positions.
    Reordered(Range<usize>),
    /// The index of the first item, and the previous positions.
    Renumbered(usize, Box<[i64]>),
}

/// Encodes a position so that the bytes sort like the numbers.
fn row_name(position: i64) -> Bytes {
    (position ^ i64::MIN).to_be_bytes().into()
}

impl List {
    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }

    pub(crate) fn range(&self, range: Range<usize>) -> impl DoubleEndedIterator<Item = &Bytes> + ExactSizeIterator {
        self.items.range(range).map(|(_, item)| item)
    }

    pub(crate) fn load(&mut self, name: &[u8], item: Bytes) -> Option<()> {
        let position = i64::from_be_bytes(name.try_into().ok()?) ^ i64::MIN;
        let is_valid = position.unsigned_abs() < 1 << 62 && self.items.back().is_none_or(|(last, _)| *last < position);
        is_valid.then(|| self.items.push_back((position, item)))
    }

    pub(crate) fn push(&mut self, end: End, item: Bytes, log: &mut Log) {
        self.insert(if end == End::Left { 0 } else { self.len() }, item, log);
    }

    pub(crate) fn pop(&mut self, end: End, log: &mut Log) -> Option<Bytes> {
        let (position, item) = if end == End::Left { self.items.pop_front() } else { self.items.pop_back() }?;
        log.delete(row_name(position), item.len());
        let index = if end == End::Left { 0 } else { self.len() };
        log.step(ElementStep::List(ListStep::Removed(index, position, item.clone())));
        Some(item)
    }

    pub(crate) fn set(&mut self, index: usize, item: Bytes, log: &mut Log) {
        let (position, stored) = &mut self.items[index];
        log.put(&row_name(*position), &item, Some(stored.len()));
        log.step(ElementStep::List(ListStep::Replaced(index, std::mem::replace(stored, item))));
    }

    pub(crate) fn insert(&mut self, index: usize, item: Bytes, log: &mut Log) {
        let position = loop {
            match self.neighbors(&(index..index)) {
                (None, None) => break 0,
                (Some(before), None) => break before + GAP,
                (None, Some(after)) => break after - GAP,
                (Some(before), Some(after)) if after - before > 1 => break before.midpoint(after),
                (Some(_), Some(_)) => self.spread(index, log),
            }
        };
        log.put(&row_name(position), &item, None);
        log.step(ElementStep::List(ListStep::Inserted(index)));
        self.items.insert(index, (position, item));
    }

    /// Removes up to `limit` items that equal `item`, starting at one end. Stops searching at the last one.
    pub(crate) fn remove(&mut self, item: &[u8], from: End, limit: usize, log: &mut Log) -> usize {
        let len = self.len();
        let index = |step: usize| if from == End::Left { step } else { len - 1 - step };
        let steps: Vec<usize> = (0..len).filter(|step| *self.items[index(*step)].1 == *item).take(limit).collect();
        let Some(last) = steps.last() else { return 0 };
        let searched = if from == End::Left { 0..last + 1 } else { index(*last)..len };
        log.step(ElementStep::List(ListStep::Reordered(searched)));
        // Moves the kept items inward over the removed ones, which end up at the end.
        let mut kept_from = last + 1;
        for step in (0..=*last).rev() {
            if *self.items[index(step)].1 != *item {
                kept_from -= 1;
                self.items.swap(index(step), index(kept_from));
            }
        }
        for _ in &steps {
            self.pop(from, log);
        }
        steps.len()
    }

    pub(super) fn reverse(&mut self, step: ListStep) {
        match step {
            ListStep::Inserted(index) => drop(self.items.remove(index)),
            ListStep::Replaced(index, item) => self.items[index].1 = item,
            ListStep::Removed(index, position, item) => self.items.insert(index, (position, item)),
            ListStep::Reordered(range) => {
                let mut sorted: Vec<_> = self.items.range(range.clone()).cloned().collect();
                sorted.sort_by_key(|(position, _)| *position);
                self.items.range_mut(range).zip(sorted).for_each(|(slot, item)| *slot = item);
            }
            ListStep::Renumbered(first, positions) => {
                self.items.range_mut(first..).zip(positions).for_each(|(item, position)| item.0 = position);
            }
        }
    }

    /// Returns the positions just outside a range.
    fn neighbors(&self, range: &Range<usize>) -> (Option<i64>, Option<i64>) {
        let position = |index: usize| self.items.get(index).map(|(position, _)| *position);
        (range.start.checked_sub(1).and_then(position), position(range.end))
    }

    /// Renumbers the smallest range around `index` that has room. A larger range must have larger gaps, so that it is
    /// renumbered less often.
    fn spread(&mut self, index: usize, log: &mut Log) {
        let mut radius: usize = 1;
        let (range, first, gap) = loop {
            let range = index.saturating_sub(radius)..(index + radius).min(self.len());
            let count = range.len() as i64;
            match self.neighbors(&range) {
                (None, None) => break (range, 0, GAP),
                (Some(before), None) => break (range, before + GAP, GAP),
                (None, Some(after)) => break (range, after - count * GAP, GAP),
                (Some(before), Some(after)) => {
                    let gap = (after - before) / (count + 1);
                    if gap >= (2 * radius.isqrt() as i64).min(GAP / 2) {
                        break (range, before + gap, gap);
                    }
                }
            }
            radius *= 2;
        };
        let positions = self.items.range(range.clone()).map(|(position, _)| *position).collect();
        log.step(ElementStep::List(ListStep::Renumbered(range.start, positions)));
        // All old rows go first, because a new position may equal another item's old one.
        self.items.range(range.clone()).for_each(|(position, item)| log.delete(row_name(*position), item.len()));
        for (step, (position, item)) in (0..).zip(self.items.range_mut(range)) {
            *position = first + step * gap;
            log.put(&row_name(*position), item, None);
        }
    }
}
