//! Storage for many values of one type, addressed by slot number.
//!
//! Values are stored in chunks and never move. A chunk frees its memory when its last value is removed, so a draining queue frees
//! memory. The `slab` crate uses a single `Vec` instead, which moves all values when it grows and never shrinks.

/// Slots in a chunk.
const CHUNK: usize = 1024;

#[derive(Debug)]
pub(crate) struct Slab<T> {
    chunks: Vec<Chunk<T>>,
    /// The indexes of chunks that have a free slot.
    non_full: Vec<u32>,
}

#[derive(Debug)]
struct Chunk<T> {
    /// Unallocated while the chunk is empty.
    slots: Vec<Option<T>>,
    /// Previously used slots that are now free.
    free: Vec<u16>,
}

impl<T> Default for Slab<T> {
    fn default() -> Slab<T> {
        Slab { chunks: Vec::new(), non_full: Vec::new() }
    }
}

impl<T> Slab<T> {
    pub(crate) fn insert(&mut self, value: T) -> u32 {
        let at = match self.non_full.last() {
            Some(at) => *at,
            None => self.add_chunk(),
        };
        let chunk = &mut self.chunks[at as usize];
        let slot = match chunk.free.pop() {
            Some(slot) => {
                chunk.slots[usize::from(slot)] = Some(value);
                u32::from(slot)
            }
            None => {
                chunk.slots.reserve_exact(CHUNK - chunk.slots.len());
                chunk.slots.push(Some(value));
                chunk.slots.len() as u32 - 1
            }
        };
        if chunk.is_full() {
            self.non_full.pop();
        }
        at * CHUNK as u32 + slot
    }

    pub(crate) fn remove(&mut self, slot: u32) -> Option<T> {
        let (at, slot) = locate(slot);
        let chunk = self.chunks.get_mut(at)?;
        let was_full = chunk.is_full();
        let value = chunk.slots.get_mut(slot)?.take()?;
        chunk.free.push(slot as u16);
        if chunk.free.len() == chunk.slots.len() {
            *chunk = Chunk { slots: Vec::new(), free: Vec::new() };
        }
        if was_full {
            self.non_full.push(at as u32);
        }
        Some(value)
    }

    pub(crate) fn get(&self, slot: u32) -> Option<&T> {
        let (at, slot) = locate(slot);
        self.chunks.get(at)?.slots.get(slot)?.as_ref()
    }

    pub(crate) fn get_mut(&mut self, slot: u32) -> Option<&mut T> {
        let (at, slot) = locate(slot);
        self.chunks.get_mut(at)?.slots.get_mut(slot)?.as_mut()
    }

    /// Iterates in an unspecified order, which must not affect any output.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.chunks.iter().flat_map(|chunk| &chunk.slots).flatten()
    }

    fn add_chunk(&mut self) -> u32 {
        let at = u32::try_from(self.chunks.len()).expect("fewer than 2^32 values fit in memory");
        self.chunks.push(Chunk { slots: Vec::new(), free: Vec::new() });
        self.non_full.push(at);
        at
    }
}

impl<T> Chunk<T> {
    fn is_full(&self) -> bool {
        self.free.is_empty() && self.slots.len() == CHUNK
    }
}

/// Returns a slot's chunk index and its offset in that chunk.
fn locate(slot: u32) -> (usize, usize) {
    (slot as usize / CHUNK, slot as usize % CHUNK)
}

#[cfg(test)]
#[path = "slab_tests.rs"]
mod slab_tests;
