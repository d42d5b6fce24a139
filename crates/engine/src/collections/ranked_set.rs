//! A sorted set with rank queries: it finds the n-th element, and the number of elements smaller than a value.
//!
//! `BTreeSet` needs a linear scan for both. They make page 4,000 of a list as cheap as page 1. Elements are stored in sorted chunks. A
//! full chunk has no spare capacity, so a long list that grows at its end has no memory overhead. Finding an index sums the lengths of
//! the preceding chunks: 2,000 additions for a million elements, or about a microsecond.

use std::collections::VecDeque;
use std::ops::Range;

/// Elements per chunk. Larger chunks slow down insertions in the middle, and smaller chunks slow down lookups by index.
const CHUNK: usize = 512;

#[derive(Debug)]
pub(crate) struct RankedSet<T> {
    /// No chunk is empty, and every element of a chunk is smaller than every element of the next.
    chunks: Vec<VecDeque<T>>,
    len: usize,
}

impl<T> Default for RankedSet<T> {
    fn default() -> RankedSet<T> {
        RankedSet { chunks: Vec::new(), len: 0 }
    }
}

impl<T: Copy + Ord> RankedSet<T> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn first(&self) -> Option<&T> {
        self.chunks.first()?.front()
    }

    pub(crate) fn last(&self) -> Option<&T> {
        self.chunks.last()?.back()
    }

    /// Returns the smallest element that is not smaller than `value`.
    pub(crate) fn first_from(&self, value: &T) -> Option<&T> {
        if self.last()? < value {
            return None;
        }
        let chunk = &self.chunks[self.chunk_for(value)];
        chunk.get(search(chunk, value).unwrap_or_else(|position| position))
    }

    /// Returns whether the value was newly inserted.
    pub(crate) fn insert(&mut self, value: T) -> bool {
        if let Some(chunk) = self.chunks.last_mut()
            && chunk.back().is_some_and(|greatest| *greatest < value)
        {
            if chunk.len() == CHUNK {
                // A new chunk leaves the full one full. A set of this size is likely to fill it.
                self.chunks.push(VecDeque::with_capacity(CHUNK));
            }
            let last = self.chunks.len() - 1;
            self.chunks[last].push_back(value);
            self.len += 1;
            return true;
        }
        let at = self.chunk_for(&value);
        let Some(chunk) = self.chunks.get_mut(at) else {
            self.push_chunk(value);
            return true;
        };
        let Err(position) = search(chunk, &value) else { return false };
        self.len += 1;
        if chunk.len() < CHUNK {
            chunk.insert(position, value);
            return true;
        }
        let mut upper = chunk.split_off(CHUNK / 2);
        match position.checked_sub(CHUNK / 2) {
            Some(position) => upper.insert(position, value),
            None => chunk.insert(position, value),
        }
        self.chunks.insert(at + 1, upper);
        true
    }

    /// Returns whether the value was present.
    pub(crate) fn remove(&mut self, value: &T) -> bool {
        let at = self.chunk_for(value);
        let Some(chunk) = self.chunks.get_mut(at) else { return false };
        let Ok(position) = search(chunk, value) else { return false };
        chunk.remove(position);
        self.len -= 1;
        if chunk.is_empty() {
            self.chunks.remove(at);
        } else if chunk.len() < CHUNK / 4 {
            self.merge_with_neighbor(at);
        }
        true
    }

    pub(crate) fn pop_first(&mut self) -> Option<T> {
        let first = *self.first()?;
        self.remove(&first).then_some(first)
    }

    /// Returns the number of elements smaller than `value`, which need not be in the set.
    pub(crate) fn rank(&self, value: &T) -> usize {
        let at = self.chunk_for(value);
        let Some(chunk) = self.chunks.get(at) else { return 0 };
        let inside = chunk.binary_search(value).unwrap_or_else(|position| position);
        self.chunks[..at].iter().map(VecDeque::len).sum::<usize>() + inside
    }

    pub(crate) fn iter(&self) -> Slice<'_, T> {
        self.slice(0..self.len)
    }

    /// Returns the elements in this index range, clamped to the length of the set.
    pub(crate) fn slice(&self, ranks: Range<usize>) -> Slice<'_, T> {
        let end = ranks.end.min(self.len);
        let start = ranks.start.min(end);
        Slice { chunks: &self.chunks, front: self.locate(start), back: self.locate(end), left: end - start }
    }

    /// Converts an index in the set to a chunk index and an offset in that chunk.
    fn locate(&self, mut position: usize) -> (usize, usize) {
        for (at, chunk) in self.chunks.iter().enumerate() {
            if position < chunk.len() {
                return (at, position);
            }
            position -= chunk.len();
        }
        (self.chunks.len(), 0)
    }

    /// Returns the only chunk that can contain `value`, or the last chunk if `value` is greater than every element.
    fn chunk_for(&self, value: &T) -> usize {
        let last = self.chunks.len().saturating_sub(1);
        // Most operations on a queue happen at one of its ends.
        if self.chunks.first().and_then(VecDeque::back).is_some_and(|greatest| greatest >= value) {
            return 0;
        }
        if self.chunks.get(last).and_then(VecDeque::front).is_some_and(|min| min <= value) {
            return last;
        }
        let at = self.chunks.partition_point(|chunk| chunk.back().is_some_and(|greatest| greatest < value));
        at.min(last)
    }

    fn push_chunk(&mut self, value: T) {
        self.chunks.push(VecDeque::from([value]));
        self.len += 1;
    }

    /// Merges a small chunk with a small neighbor, so that the set stays dense after random removals.
    fn merge_with_neighbor(&mut self, at: usize) {
        let lengths = |one: usize, other: usize| {
            self.chunks.get(one).zip(self.chunks.get(other)).map_or(usize::MAX, |(one, other)| one.len() + other.len())
        };
        let before = at.checked_sub(1).filter(|before| lengths(*before, at) <= CHUNK / 2);
        let first = before.or_else(|| (lengths(at, at + 1) <= CHUNK / 2).then_some(at));
        if let Some(first) = first {
            let mut second = self.chunks.remove(first + 1);
            self.chunks[first].append(&mut second);
        }
    }

    /// Returns the element at this index, which must be in bounds.
    fn at(&self, position: usize) -> T {
        let (at, position) = self.locate(position);
        self.chunks[at][position]
    }
}

/// Works like `binary_search`, but checks both ends first, because most operations happen there.
fn search<T: Ord>(chunk: &VecDeque<T>, value: &T) -> Result<usize, usize> {
    if chunk.back().is_some_and(|greatest| greatest < value) {
        return Err(chunk.len());
    }
    if chunk.front() == Some(value) {
        return Ok(0);
    }
    chunk.binary_search(value)
}

/// A double-ended iterator over consecutive elements.
pub(crate) struct Slice<'a, T> {
    chunks: &'a [VecDeque<T>],
    front: (usize, usize),
    /// One past the last element.
    back: (usize, usize),
    left: usize,
}

impl<'a, T> Iterator for Slice<'a, T> {
    type Item = &'a T;

    fn next(&mut self) -> Option<&'a T> {
        self.left = self.left.checked_sub(1)?;
        let (at, position) = self.front;
        let chunk = &self.chunks[at];
        self.front = if position + 1 < chunk.len() { (at, position + 1) } else { (at + 1, 0) };
        chunk.get(position)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl<'a, T> DoubleEndedIterator for Slice<'a, T> {
    fn next_back(&mut self) -> Option<&'a T> {
        self.left = self.left.checked_sub(1)?;
        let (at, position) = self.back;
        self.back = if position > 0 { (at, position - 1) } else { (at - 1, self.chunks[at - 1].len() - 1) };
        self.chunks[self.back.0].get(self.back.1)
    }
}

impl<T> ExactSizeIterator for Slice<'_, T> {}

impl<'a, T: Copy + Ord> IntoIterator for &'a RankedSet<T> {
    type Item = &'a T;
    type IntoIter = Slice<'a, T>;

    fn into_iter(self) -> Slice<'a, T> {
        self.iter()
    }
}

/// Returns the elements at the indexes `ranks` in the sorted union of `lists`. The lists must be disjoint.
pub(crate) fn merged<T: Copy + Ord>(lists: &[&RankedSet<T>], ranks: Range<usize>) -> Vec<T> {
    let total: usize = lists.iter().map(|list| list.len()).sum();
    let end = ranks.end.min(total);
    let start = ranks.start.min(end);
    let mut parts: Vec<_> = Vec::with_capacity(lists.len());
    for (list, from) in lists.iter().zip(split(lists, start)) {
        parts.push(list.slice(from..from + (end - start)).peekable());
    }
    parts.retain(|part| part.len() > 0);
    let mut found = Vec::with_capacity(end - start);
    while found.len() < end - start {
        if let [only] = &mut parts[..] {
            found.extend(only.take(end - start - found.len()));
            break;
        }
        let min = parts.iter_mut().filter_map(|part| Some((**part.peek()?, part))).min_by_key(|(value, _)| *value);
        let Some((value, part)) = min else { break };
        part.next();
        found.push(value);
    }
    found
}

/// Returns how many elements of each list are among the first `count` of their union. Each step halves the search range of one list.
/// For a single list, or one long list among short ones, that range is small from the start.
fn split<T: Copy + Ord>(lists: &[&RankedSet<T>], count: usize) -> Vec<usize> {
    let total: usize = lists.iter().map(|list| list.len()).sum();
    let mut low: Vec<usize> = lists.iter().map(|list| count.saturating_sub(total - list.len())).collect();
    let mut high: Vec<usize> = lists.iter().map(|list| list.len().min(count)).collect();
    while low.iter().sum::<usize>() < count {
        let longest = (0..lists.len()).max_by_key(|at| high[*at] - low[*at]).expect("what is missing is in some list");
        let middle = low[longest].midpoint(high[longest]);
        let pivot = lists[longest].at(middle);
        let ranks = lists.iter().enumerate().map(|(at, list)| list.rank(&pivot).clamp(low[at], high[at]));
        let ranks: Vec<usize> = ranks.collect();
        if ranks.iter().sum::<usize>() < count {
            low = ranks;
            low[longest] = middle + 1;
        } else {
            high = ranks;
        }
        if high.iter().sum::<usize>() == count {
            return high;
        }
    }
    low
}

#[cfg(test)]
#[path = "ranked_set_tests.rs"]
mod ranked_set_tests;
