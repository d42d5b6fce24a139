//! Loads the stored add log in steps between turns, so that a full log does not delay the start. The adds and job events that arrive
//! meanwhile are applied afterward, in their order.

use crate::add_log::AddLog;
use crate::add_log::stored_entry::decode;
use onceover_engine::time::Timestamp;
use onceover_store::{Storage, StoreError};

/// A step takes a few milliseconds.
const STEP_BYTES: usize = 512 << 10;

type LogChange = Box<dyn FnOnce(&mut AddLog) + Send>;

pub(crate) struct AddLogLoader {
    started_at: Timestamp,
    /// The number of the last row that was read.
    cursor: u64,
    /// The highest sequence number that may have been used before the start.
    reserved: u64,
    /// The highest sequence number, including the adds in `changes`.
    pub(super) newest_seq: u64,
    changes: Vec<LogChange>,
}

impl AddLogLoader {
    pub(super) fn new(started_at: Timestamp, reserved: u64) -> AddLogLoader {
        AddLogLoader { started_at, cursor: 0, reserved, newest_seq: reserved, changes: Vec::new() }
    }

    pub(super) fn postpone(&mut self, adds: u64, change: LogChange) {
        self.newest_seq += adds;
        self.changes.push(change);
    }

    /// Restores the next entries, and skips unreadable ones. Returns false if there were none left.
    pub(super) fn step(&mut self, log: &mut AddLog, storage: &impl Storage) -> Result<bool, StoreError> {
        let rows = storage.load_adds(self.cursor, STEP_BYTES)?;
        let Some(last) = rows.last() else { return Ok(false) };
        self.cursor = last.number;
        for row in rows {
            match decode(row) {
                Some(entry) if entry.seq > log.newest_seq() && entry.seq <= self.reserved => {
                    log.restore(entry, self.started_at)
                }
                _ => log.needs_rewrite = true,
            }
        }
        Ok(true)
    }

    pub(super) fn finish(self, log: &mut AddLog) {
        log.skip_to(self.reserved);
        for change in self.changes {
            change(log);
        }
    }
}
