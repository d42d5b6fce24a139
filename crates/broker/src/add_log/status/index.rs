//! Keeps the statuses between queries, and finds those that new adds, job steps and evictions can have changed.

use super::evidence::{Digest, Identity};
use super::verdict::{Case, Coverage, Verdict, decide};
use crate::add_log::{AddEntry, AddLog};
use crate::common::limits::ADD_LOG_ENTRIES_MAX;
use hashbrown::{HashMap, HashSet};
use onceover_backend::status::StatusList;
use std::collections::{BTreeSet, VecDeque};

/// What related adds have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Link {
    Name(Digest),
    /// The replays of the add with this number.
    Replays(u64),
}

#[derive(Debug)]
struct Row {
    seq: u64,
    identity: Identity,
    verdict: Verdict,
}

impl Row {
    fn links(&self) -> impl Iterator<Item = Link> + use<> {
        let replays = (self.identity.age != self.seq).then_some(Link::Replays(self.identity.age));
        self.identity.names().map(Link::Name).chain(replays)
    }
}

#[derive(Debug, Default)]
pub(crate) struct StatusIndex {
    /// Parallel to the log's two rings: the adds without a key or custom ID, and those with one.
    rows: [VecDeque<Row>; 2],
    linked: HashMap<Link, VecDeque<u64>>,
    /// Indexed by `StatusList`.
    lists: [BTreeSet<u64>; StatusList::ALL.len()],
    /// The adds whose jobs have changed since the last update.
    changed: Vec<u64>,
    newest_seq: u64,
    /// The log's count of changes at the last update.
    log_changes: Option<u64>,
    /// The log's unused numbers and the end of its last gap. If either changes, the index is rebuilt.
    epoch: (u64, u64),
}

impl StatusIndex {
    /// Notes that the job of the add `seq` has changed.
    #[inline]
    pub(crate) fn touch(&mut self, seq: u64) {
        if seq > self.newest_seq {
            return;
        }
        self.changed.push(seq);
        if self.changed.len() > ADD_LOG_ENTRIES_MAX {
            *self = StatusIndex::default();
        }
    }

    pub(super) fn verdict(&self, seq: u64) -> Verdict {
        self.row(seq).map(|row| row.verdict).unwrap_or_default()
    }

    pub(super) fn list(&self, list: StatusList) -> &BTreeSet<u64> {
        &self.lists[list as usize]
    }

    pub(super) fn update(&mut self, log: &AddLog) {
        let complete_from = log.gaps.last().map_or(0, |gap| gap.before);
        let epoch = (log.seq_offset, complete_from);
        if epoch != self.epoch {
            *self = StatusIndex { epoch, ..StatusIndex::default() };
        } else if self.log_changes == Some(log.changes) && self.newest_seq == log.newest_seq() {
            return;
        }
        self.evict(log);
        for entry in log.after(self.newest_seq) {
            self.insert(log, entry);
        }
        self.newest_seq = log.newest_seq();
        self.log_changes = Some(log.changes);
        let mut cases = self.take_affected(log);
        decide(&mut cases, Coverage { complete_from, has_every_add: log.len() as u64 == log.newest_seq() });
        for case in cases {
            self.store(case.entry.seq, case.verdict);
        }
    }

    fn locate(&self, seq: u64) -> Option<(usize, usize)> {
        (0..self.rows.len()).find_map(|ring| {
            let rows = &self.rows[ring];
            // This is the row's position unless the ring has skipped numbers.
            let guess = usize::try_from(seq.checked_sub(rows.front()?.seq)?).ok()?;
            if rows.get(guess).is_some_and(|row| row.seq == seq) {
                return Some((ring, guess));
            }
            Some((ring, rows.binary_search_by_key(&seq, |row| row.seq).ok()?))
        })
    }

    fn row(&self, seq: u64) -> Option<&Row> {
        self.locate(seq).map(|(ring, index)| &self.rows[ring][index])
    }

    fn evict(&mut self, log: &AddLog) {
        for (rows, last_evicted) in self.rows.iter_mut().zip(log.last_evicted()) {
            while let Some(row) = rows.pop_front_if(|row| row.seq <= last_evicted) {
                for list in &mut self.lists {
                    list.remove(&row.seq);
                }
                for link in row.links() {
                    let Some(members) = self.linked.get_mut(&link) else { continue };
                    if let Ok(index) = members.binary_search(&row.seq) {
                        members.remove(index);
                    }
                    match members.back() {
                        Some(newest) => self.changed.push(*newest),
                        None => _ = self.linked.remove(&link),
                    }
                }
            }
        }
    }

    fn insert(&mut self, log: &AddLog, entry: &AddEntry) {
        let mut identity = Identity::of(entry);
        if let Some(original) = entry.original().or_else(|| self.deferred_original(log, entry, identity)) {
            identity.age = self.row(original).map_or(original, |row| row.identity.age);
        }
        let row = Row { seq: entry.seq, identity, verdict: Verdict::default() };
        for link in row.links() {
            self.linked.entry(link).or_default().push_back(entry.seq);
        }
        self.rows[usize::from(entry.has_identity())].push_back(row);
        self.changed.push(entry.seq);
    }

    /// Returns the deferred add that the broker has sent again as `entry`.
    fn deferred_original(&self, log: &AddLog, entry: &AddEntry, identity: Identity) -> Option<u64> {
        let key = identity.names[0].filter(|_| entry.ends_deferral())?;
        let behind = entry.decided()?.decision.deferred_behind.as_deref();
        let is_original = |seq: &u64| {
            let Some(add) = log.get(*seq).filter(|add| add.was_deferred()) else { return false };
            match behind {
                Some(_) => add.decided().is_some_and(|record| record.decision.job.as_ref() == behind),
                // Formats before 21 do not record the job.
                None => self.row(*seq).is_some_and(|row| row.identity.payload == identity.payload),
            }
        };
        self.linked.get(&Link::Name(key))?.iter().copied().rfind(is_original)
    }

    /// Returns the changed adds and all that are related to them, oldest first.
    fn take_affected<'a>(&mut self, log: &'a AddLog) -> Vec<Case<'a>> {
        let mut unvisited = std::mem::take(&mut self.changed);
        let mut visited = HashSet::new();
        let mut followed = HashSet::new();
        let mut found = Vec::new();
        while let Some(seq) = unvisited.pop() {
            if !visited.insert(seq) {
                continue;
            }
            let Some(row) = self.row(seq) else { continue };
            found.push((seq, row.identity));
            if row.identity.age != seq {
                unvisited.push(row.identity.age);
            }
            for link in row.links().chain([Link::Replays(seq)]) {
                if let Some(members) = self.linked.get(&link).filter(|_| followed.insert(link)) {
                    unvisited.extend(members);
                }
            }
        }
        found.sort_unstable_by_key(|(seq, _)| *seq);
        found.into_iter().filter_map(|(seq, identity)| Some(Case::new(log.get(seq)?, identity))).collect()
    }

    fn store(&mut self, seq: u64, verdict: Verdict) {
        let Some((ring, index)) = self.locate(seq) else { return };
        let before = std::mem::replace(&mut self.rows[ring][index].verdict, verdict).summary();
        let after = verdict.summary();
        for list in StatusList::ALL {
            match (list.has(&before), list.has(&after)) {
                (false, true) => _ = self.lists[list as usize].insert(seq),
                (true, false) => _ = self.lists[list as usize].remove(&seq),
                _ => {}
            }
        }
    }
}
