//! Cursor pagination for lists that are sorted on demand. Only the requested page is sorted, so a list of 100,000 keys
//! blocks the core only briefly.

use crate::api::view::{ApiError, ApiErrorCode};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;

/// A row's sort position: two numbers, then two strings, then a unique number that breaks ties.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank<'a> {
    pub numbers: (i64, i64),
    pub texts: (&'a str, &'a str),
    pub tiebreaker: u64,
}

/// An owned [`Rank`]. A cursor is the serialized sort key of a page's last row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SortKey {
    numbers: (i64, i64),
    texts: (String, String),
    own: u64,
}

impl Rank<'_> {
    pub fn is_after(&self, key: &SortKey) -> bool {
        *self > key.rank()
    }

    pub fn to_sort_key(self) -> SortKey {
        let (first, second) = self.texts;
        SortKey { numbers: self.numbers, texts: (first.to_owned(), second.to_owned()), own: self.tiebreaker }
    }
}

impl SortKey {
    /// Parses a cursor created by [`SortKey::cursor`]. Any other text is a `BadRequest` error.
    pub fn parse(cursor: &str) -> Result<SortKey, ApiError> {
        let message = "after: invalid cursor for this list".to_owned();
        serde_json::from_str(cursor).map_err(|_| ApiError::new(ApiErrorCode::BadRequest, message))
    }

    /// Serializes the sort key as an opaque cursor.
    pub fn cursor(&self) -> String {
        serde_json::to_string(self).expect("numbers and strings always serialize")
    }

    pub fn numbers(&self) -> (i64, i64) {
        self.numbers
    }

    /// Returns the unique number that breaks ties between rows.
    pub fn tiebreaker(&self) -> u64 {
        self.own
    }

    fn rank(&self) -> Rank<'_> {
        Rank { numbers: self.numbers, texts: (&self.texts.0, &self.texts.1), tiebreaker: self.own }
    }
}

/// The requested part of a list.
#[derive(Clone, Debug)]
pub struct Page {
    /// The page starts after this position, or at the beginning if `None`.
    pub after: Option<SortKey>,
    pub limit: usize,
    pub reverse: bool,
}

impl Page {
    fn compare(&self, a: &Rank<'_>, b: &Rank<'_>) -> Ordering {
        if self.reverse { b.cmp(a) } else { a.cmp(b) }
    }

    /// Sorts rows collected over several steps and truncates them to the limit. Returns whether any were dropped.
    pub fn sort_and_truncate<T>(&self, rows: &mut Vec<(SortKey, T)>) -> bool {
        rows.sort_unstable_by(|a, b| self.compare(&a.0.rank(), &b.0.rank()));
        let dropped = rows.len() > self.limit;
        rows.truncate(self.limit);
        dropped
    }

    /// Returns the page's rows in order and, if more rows follow, the position to continue from.
    pub fn select<'a, T>(&self, mut rows: Vec<(Rank<'a>, T)>) -> (Vec<(Rank<'a>, T)>, Option<SortKey>) {
        if let Some(after) = &self.after {
            rows.retain(|(rank, _)| self.compare(rank, &after.rank()) == Ordering::Greater);
        }
        let has_more = rows.len() > self.limit;
        if has_more && self.limit > 0 {
            rows.select_nth_unstable_by(self.limit - 1, |a, b| self.compare(&a.0, &b.0));
        }
        rows.truncate(self.limit);
        rows.sort_unstable_by(|a, b| self.compare(&a.0, &b.0));
        let next = rows.last().filter(|_| has_more).map(|(rank, _)| rank.to_sort_key());
        (rows, next)
    }
}

#[cfg(test)]
#[path = "paging_tests.rs"]
mod paging_tests;
