//! The sort orders of key lists, shared by the local broker and remote connections.

use crate::api::request::KeysSort;
use crate::query::paging::Rank;

/// The values that a key can be sorted by. Timestamps are in ms.
pub struct SortFields<'a> {
    /// Unique number that breaks ties.
    pub id: u64,
    pub queue: &'a str,
    pub key: &'a str,
    pub expires_at: Option<i64>,
    pub held_since: Option<i64>,
    pub last_add_at: i64,
    pub deduplicated: u64,
    pub extended: u64,
    pub replaced: u64,
}

impl<'a> SortFields<'a> {
    /// Returns the key's position in an order. The closures may look up the owner, so only the one that is needed is called.
    pub fn rank(
        &self,
        sort: KeysSort,
        urgency: impl FnOnce() -> (i64, i64),
        owner_state: impl FnOnce() -> i64,
        strategy: impl FnOnce() -> &'static str,
    ) -> Rank<'a> {
        let expiry = self.expires_at.unwrap_or(i64::MAX);
        let (numbers, texts) = match sort {
            KeysSort::Attention => (urgency(), ("", "")),
            KeysSort::TimeLeft => ((expiry, 0), ("", "")),
            KeysSort::Key => ((0, 0), (self.key, self.queue)),
            KeysSort::Queue => ((0, 0), (self.queue, self.key)),
            KeysSort::Collapsed => ((descending(self.deduplicated), expiry), ("", "")),
            KeysSort::Owner => ((owner_state(), expiry), ("", "")),
            KeysSort::Age => ((self.held_since.unwrap_or(i64::MAX), 0), ("", "")),
            KeysSort::Extended => ((descending(self.extended), expiry), ("", "")),
            KeysSort::Replaced => ((descending(self.replaced), expiry), ("", "")),
            KeysSort::Strategy => ((0, expiry), (strategy(), "")),
            KeysSort::LastDecision => ((-self.last_add_at, 0), ("", "")),
        };
        Rank { numbers, texts, tiebreaker: self.id }
    }
}

/// Negates a count so that the largest sorts first.
pub fn descending(count: u64) -> i64 {
    -i64::try_from(count).unwrap_or(i64::MAX)
}
