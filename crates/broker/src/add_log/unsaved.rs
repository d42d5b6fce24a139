//! Tracks how one ring of the add log differs from the database. A new entry costs nothing here, because cursors find it.

use crate::add_log::add_ring::Ring;
use crate::add_log::{AddEntry, Category};
use std::collections::VecDeque;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Saved {
    #[default]
    Never,
    Current,
    /// The entry has changed since it was saved.
    Outdated,
}

#[derive(Debug, Default)]
pub(crate) struct Unsaved {
    /// Every entry up to this sequence number has been saved at least once.
    saved_through: u64,
    /// The same, for the entries with a discarded payload.
    discarded_through: u64,
    outdated: VecDeque<u64>,
    /// The rows whose entries have left the ring.
    pub(crate) deleted: VecDeque<u64>,
}

impl Unsaved {
    pub(crate) fn record_change(&mut self, entry: &mut AddEntry) {
        if entry.saved == Saved::Current {
            entry.saved = Saved::Outdated;
            self.outdated.push_back(entry.seq);
        }
    }

    #[inline]
    pub(crate) fn record_removal(&mut self, entry: &AddEntry) {
        if entry.saved != Saved::Never {
            self.deleted.push_back(entry.seq);
        }
    }
}

impl Ring {
    /// Returns the new entries with a discarded payload, oldest first.
    pub(crate) fn new_discarded(&self) -> impl Iterator<Item = &AddEntry> {
        self.in_category_after(Category::DataDiffers, self.unsaved.discarded_through).filter(is_new)
    }

    /// Returns the other new entries, oldest first.
    pub(crate) fn new_others(&self) -> impl Iterator<Item = &AddEntry> {
        self.after(self.unsaved.saved_through).filter(is_new).filter(|entry| !entry.is_in(Category::DataDiffers))
    }

    pub(crate) fn outdated(&self) -> impl Iterator<Item = &AddEntry> {
        self.unsaved.outdated.iter().filter_map(|seq| self.get(*seq)).filter(|entry| entry.saved == Saved::Outdated)
    }

    /// Moves the cursors past the entries that have been saved.
    pub(crate) fn skip_saved(&mut self) {
        let is_saved = |entry: &&AddEntry| !is_new(entry);
        if let Some(entry) = self.after(self.unsaved.saved_through).take_while(is_saved).last() {
            self.unsaved.saved_through = entry.seq;
        }
        if let Some(entry) =
            self.in_category_after(Category::DataDiffers, self.unsaved.discarded_through).take_while(is_saved).last()
        {
            self.unsaved.discarded_through = entry.seq;
        }
        while let Some(&seq) = self.unsaved.outdated.front()
            && self.get(seq).is_none_or(|entry| entry.saved != Saved::Outdated)
        {
            self.unsaved.outdated.pop_front();
        }
    }
}

fn is_new(entry: &&AddEntry) -> bool {
    entry.saved == Saved::Never
}
