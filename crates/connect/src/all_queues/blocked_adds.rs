//! Completes a key list at a broker's Redis address, where only the adds show whether a job ID has blocked one.

use onceover_backend::budget::{TWIN_SEARCH_BYTES, TWIN_SEARCH_TIME, metered, time_limit};
use onceover_backend::{
    Add, Decision, Doubt, Duplicates, ErrorKind, Instant, Key, Omission, Page, Pages, QueueName, Result, async_trait,
};
use std::collections::BTreeMap;

/// Reads the adds once, and only if a job ID is in doubt. The doubt remains for an ID that the search does not reach.
pub(super) struct WithBlockedAdds {
    keys: Box<dyn Pages<Key>>,
    /// `None` after the search.
    adds: Option<Box<dyn Pages<Add>>>,
    /// The page that waits for the search, and the time at which the search began.
    pending: Option<(Page<Key>, Instant)>,
    bytes: usize,
    /// By queue and job ID.
    blocked: BTreeMap<(QueueName, String), BlockedAdd>,
}

/// The newest add that a job ID has blocked.
struct BlockedAdd {
    at: i64,
    /// Whether the job with that ID was still unfinished.
    is_early: bool,
}

impl WithBlockedAdds {
    pub(super) fn new(keys: Box<dyn Pages<Key>>, adds: Box<dyn Pages<Add>>) -> WithBlockedAdds {
        WithBlockedAdds { keys, adds: Some(adds), pending: None, bytes: 0, blocked: BTreeMap::new() }
    }

    /// Reads the next page of adds. Returns whether the search goes on.
    async fn search(&mut self, started: Instant) -> Result<bool> {
        let Some(adds) = &mut self.adds else { return Ok(false) };
        let (page, received) = metered(adds.next()).await;
        let page = match page {
            Err(error) if matches!(error.kind, ErrorKind::Forbidden | ErrorKind::TooLarge) => None,
            page => page?,
        };
        self.bytes += received;
        if page.is_none() || self.bytes > TWIN_SEARCH_BYTES || started.elapsed() > time_limit(TWIN_SEARCH_TIME) {
            self.adds = None;
        }
        for add in page.into_iter().flat_map(|page| page.rows) {
            if add.decision == Decision::ExistingJobId
                && let Some(id) = add.job
            {
                let is_early = add.existing_state.is_some_and(|state| state.is_unfinished());
                self.blocked.entry((add.queue, id)).or_insert(BlockedAdd { at: add.at, is_early });
            }
        }
        Ok(self.adds.is_some())
    }

    fn duplicates_of(&self, id: &Key) -> Option<Duplicates> {
        let add = self.blocked.get(&(id.queue.clone(), id.key.clone()))?;
        let mut duplicates = id.clone().with_blocked_add(add.at).duplicates?;
        // A worker's clock dates the failure, so only the recorded state shows that the add came before it.
        if add.is_early {
            duplicates.last_at = Some(add.at.min(id.owner.as_ref()?.finished_at?.saturating_sub(1)));
        }
        Some(duplicates)
    }
}

fn is_in_doubt(key: &Key) -> bool {
    key.doubt() == Some(Doubt::UnrecordedAdds)
}

#[async_trait]
impl Pages<Key> for WithBlockedAdds {
    async fn next(&mut self) -> Result<Option<Page<Key>>> {
        let (mut page, started) = if let Some(pending) = self.pending.take() {
            pending
        } else {
            let Some(page) = self.keys.next().await? else { return Ok(None) };
            (page, Instant::now())
        };
        if page.rows.iter().any(is_in_doubt) && self.search(started).await? {
            // An empty page lets the caller check its own time limit.
            let empty = Page { rows: Vec::new(), scanned: page.scanned, total: page.total };
            self.pending = Some((page, started));
            return Ok(Some(empty));
        }
        for row in page.rows.iter_mut().filter(|row| is_in_doubt(row)) {
            row.duplicates = self.duplicates_of(row);
        }
        Ok(Some(page))
    }

    fn omissions(&self) -> Vec<Omission> {
        self.keys.omissions()
    }
}
