//! The log's text: one JSON object per line. A later line replaces an earlier one with the same `seq`.

use crate::Entry;
use std::collections::BTreeMap;
use std::sync::OnceLock;

pub const LINES_MAX: usize = 10_000;
pub const BYTES_MAX: usize = 4 * 1024 * 1024;
/// A full log is cut to these sizes, so that it is not rewritten for every entry.
const ENTRIES_KEPT: usize = 8_000;
const BYTES_KEPT: usize = 3 * 1024 * 1024;
/// Anyone with a read-only link can cause refusals, which must not push real changes out of the log.
const REFUSALS_KEPT: usize = 200;
const LINE_START: &str = "{\"seq\":";

/// How to update the text.
pub enum Update {
    Append(String),
    Replace(String),
}

/// Returns the update that adds an entry. `seq` is assigned if the entry is new.
pub fn add(text: &str, mut entry: Entry, seq: &OnceLock<u64>) -> Update {
    let (count, last) =
        text.lines().fold((0, 0), |(count, last), line| (count + 1, last.max(seq_of(line).unwrap_or(0))));
    entry.seq = *seq.get_or_init(|| last.saturating_add(1));
    let json = serde_json::to_string(&entry).expect("an entry has only strings and numbers");
    // A process that was killed can leave an unfinished line.
    let line = format!("{}{json}\n", if text.is_empty() || text.ends_with('\n') { "" } else { "\n" });
    if count < LINES_MAX && text.len() + line.len() <= BYTES_MAX {
        return Update::Append(line);
    }
    Update::Replace(trimmed(&[text, &line].concat()))
}

/// Returns the entries, newest first. Damaged lines are skipped.
pub fn parse(text: &str) -> Vec<Entry> {
    let entries = text.lines().filter_map(|line| serde_json::from_str::<Entry>(line).ok());
    entries.map(|entry| (entry.seq, entry)).collect::<BTreeMap<_, _>>().into_values().rev().collect()
}

/// Returns whether the text is a log, even an empty or damaged one, and not some other file.
pub fn is_log(text: &str) -> bool {
    LINE_START.starts_with(text.trim()) || text.lines().any(|line| line.starts_with(LINE_START))
}

fn seq_of(line: &str) -> Option<u64> {
    line.strip_prefix(LINE_START)?.split_once(',')?.0.parse().ok()
}

/// Keeps the newest entries. Lines are not parsed, so that those of a newer version survive.
fn trimmed(text: &str) -> String {
    let complete = text.lines().filter(|line| line.ends_with('}'));
    let current: BTreeMap<u64, &str> = complete.filter_map(|line| Some((seq_of(line)?, line))).collect();
    let (mut kept, mut bytes, mut refusals) = (Vec::new(), 0, 0);
    for line in current.into_values().rev() {
        let is_refusal = line.contains(r#""outcome":"readOnly""#);
        refusals += usize::from(is_refusal);
        if is_refusal && refusals > REFUSALS_KEPT {
            continue;
        }
        bytes += line.len() + 1;
        if kept.len() == ENTRIES_KEPT || bytes > BYTES_KEPT {
            break;
        }
        kept.push(line);
    }
    kept.into_iter().rev().flat_map(|line| [line, "\n"]).collect()
}
