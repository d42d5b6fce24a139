//! Serializes the newest entries of the add log. They are saved at shutdown, so that no add waits for them, and loaded at the next start. A
//! broker that was killed starts with an empty log.

use crate::common::limits::{SAVED_ADDS_BYTES_MAX, SAVED_ADDS_MAX};
use crate::observe::add_log::{AddEntry, AddLog};

/// Serializes the newest entries, oldest first.
pub(crate) fn serialize(log: &AddLog) -> Vec<String> {
    let mut remaining = SAVED_ADDS_BYTES_MAX;
    let newest = log.iter().take(SAVED_ADDS_MAX).filter_map(|entry| serde_json::to_string(entry).ok());
    let mut texts: Vec<String> = newest
        .take_while(|text| {
            let left = remaining.checked_sub(text.len());
            remaining = left.unwrap_or(0);
            left.is_some()
        })
        .collect();
    texts.reverse();
    texts
}

/// Restores saved entries. Skips those that another version wrote in an incompatible format.
pub(crate) fn restore(log: &mut AddLog, texts: &[String]) {
    let entries = texts.iter().filter_map(|text| serde_json::from_str::<AddEntry>(text).ok());
    entries.for_each(|entry| log.restore(entry));
}

#[cfg(test)]
#[path = "saved_add_log_tests.rs"]
mod saved_add_log_tests;
