//! Lists the likely queues of each database, so that finding them does not take a scan of all jobs.

use onceover_keyspace::{Bytes, Change, DATABASES, KeyRow, Keyspace};
use std::collections::BTreeSet;

/// A queue has at least one of these keys.
const MARKERS: [&[u8]; 2] = [b":meta", b":id"];
/// With more candidates in a database, readers have to scan it.
const CANDIDATES_MAX: usize = 10_000;

/// For each database, names such as `bull:mail` that have had a marker.
#[derive(Default)]
pub(crate) struct QueueIndex([BTreeSet<Bytes>; DATABASES as usize]);

impl QueueIndex {
    pub(crate) fn insert(&mut self, rows: &[Change]) {
        for row in rows {
            if let Change::PutKey(KeyRow { db, name, .. }) = row
                && let Some(base) = MARKERS.iter().find_map(|marker| name.strip_suffix(*marker))
                && let Some(bases) = self.0.get_mut(usize::from(*db))
                && bases.len() <= CANDIDATES_MAX
                && !bases.contains(base)
            {
                bases.insert(base.into());
            }
        }
    }

    /// Forgets deleted queues. All changes must be committed, because a rollback could bring them back.
    pub(crate) fn prune(&mut self, keyspace: &mut Keyspace) {
        for (db, bases) in (0..).zip(&mut self.0).filter(|(_, bases)| bases.len() <= CANDIDATES_MAX) {
            bases.retain(|base| has_marker(keyspace, db, base));
        }
    }

    pub(crate) fn has_candidates(&self, db: u8) -> bool {
        !self.0[usize::from(db)].is_empty()
    }

    /// Returns `None` if the reader has to scan, which also reports names that are not UTF-8.
    pub(crate) fn list(&self, keyspace: &mut Keyspace, db: u8) -> Option<Vec<Bytes>> {
        let bases = &self.0[usize::from(db)];
        let is_usable = bases.len() <= CANDIDATES_MAX && bases.iter().all(|base| str::from_utf8(base).is_ok());
        is_usable.then(|| bases.iter().filter(|base| has_marker(keyspace, db, base)).cloned().collect())
    }
}

fn has_marker(keyspace: &mut Keyspace, db: u8, base: &[u8]) -> bool {
    MARKERS.iter().any(|marker| keyspace.kind(db, &[base, marker].concat()).is_some())
}
