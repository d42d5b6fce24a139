//! Selects the recent adds that had a key or job ID.

use onceover_backend::{Add, Decision, Duplicates, Key, KeyKind};
use onceover_engine::model::deduplication_rule::is_rule_key;
use onceover_views::api::view::RecentAdd;
use onceover_views::query::limits::{KEY_ADDS_MAX, REMOTE_ADD_BYTES_MAX, WHY_ADDS_SCAN_MAX};
use onceover_views::text::decision::{UNVERIFIED_COUNT, recent_sentence};
use onceover_views::text::plan::joined;
use onceover_views::text::words::plural;
use serde_json::Value;

/// The result of searching a queue's adds, newest first.
#[derive(Debug, Default)]
pub struct RecentAdds {
    /// `None` if the adds were not read.
    pub rows: Option<Vec<Add>>,
    /// Why `rows` is missing or may be incomplete.
    pub note: Option<String>,
    scanned: usize,
    /// The adds that created no job, and whose keys the server did not record.
    unattributed: u64,
    is_count_unverified: bool,
}

impl RecentAdds {
    pub fn start() -> RecentAdds {
        RecentAdds { rows: Some(Vec::new()), ..RecentAdds::default() }
    }

    pub fn unavailable(reason: &str) -> RecentAdds {
        RecentAdds { note: Some(format!("Recent adds are not available. {reason}")), ..RecentAdds::default() }
    }

    /// Counts the next add of the queue, and keeps it if it is given. Returns whether the search should continue.
    pub fn record(&mut self, relevant: Option<Add>) -> bool {
        let rows = self.rows.get_or_insert_default();
        if let Some(mut add) = relevant {
            add.data.iter_mut().for_each(|data| data.truncate(REMOTE_ADD_BYTES_MAX));
            // The answer already describes the current state, which each add would repeat.
            rows.push(Add { held_key: None, ..add });
        }
        self.scanned += 1;
        if rows.len() == KEY_ADDS_MAX {
            return false;
        }
        if self.scanned == WHY_ADDS_SCAN_MAX {
            self.stop();
        }
        self.scanned < WHY_ADDS_SCAN_MAX
    }

    pub fn count_unattributed(&mut self, add: &Add) {
        if add.decision == Decision::Unknown && add.client.is_none() && add.key.is_none() {
            self.unattributed += add.count;
            self.is_count_unverified |= add.trace.is_count_unverified;
        }
    }

    /// Returns every reason why `rows` is missing or may be incomplete.
    pub fn full_note(&self) -> Option<String> {
        let unattributed = (self.unattributed > 0).then(|| format!("BullMQ dropped {} in this queue without an event, possibly with this key. It does this if `replace` finds a job that is not delayed.", plural(self.unattributed, "add")));
        let caveat = self.is_count_unverified.then(|| UNVERIFIED_COUNT.to_owned());
        joined(unattributed.into_iter().chain(caveat).chain(self.note.clone()))
    }

    /// Notes that the search ended before the oldest add.
    pub fn stop(&mut self) {
        self.note =
            Some(format!("Only the newest {} of this queue were searched.", plural(self.scanned as u64, "add")));
    }

    /// Gives a row the number of adds that its owner has blocked, if the adds of an add log go back to the owner's own. The server's
    /// counters and events miss some duplicates, and include deferred adds, which are not blocked.
    pub fn count_blocked(&self, row: &mut Key) {
        let Some(owner) = &row.owner else { return };
        let mut blocked = Duplicates { count: 0, is_minimum: self.note.is_some(), last_at: None };
        let mut deferred = 0;
        for add in self.rows.iter().flatten().filter(|add| add.job.as_ref() == Some(&owner.id)) {
            if add.is_created() {
                let logged = blocked.count + deferred;
                // Some of a job ID's adds can be in other queues.
                if row.duplicates.is_none_or(|known| known.count <= logged) && logged > 0 {
                    row.duplicates = Some(blocked);
                }
                return;
            }
            let kind = if add.decision == Decision::ExistingJobId { KeyKind::JobId } else { KeyKind::Key };
            if kind != row.kind || (kind == KeyKind::Key && add.key.as_ref() != Some(&row.key)) {
                continue;
            }
            if matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated) {
                deferred += add.count;
            } else if add.is_dropped() {
                blocked.count += add.count;
                blocked.last_at = blocked.last_at.or(Some(add.at));
            }
        }
    }

    pub fn summaries(&self) -> Option<Vec<RecentAdd>> {
        let summary = |(index, add): (usize, &Add)| RecentAdd {
            at: add.at,
            decision: add.decision.as_str().to_owned(),
            count: add.count,
            job: add.job.clone(),
            why: recent_sentence(add, index == 0),
            callers: add.trace.callers().to_vec(),
            first_callers: add.trace.first_callers().to_vec(),
        };
        Some(self.rows.as_ref()?.iter().enumerate().map(summary).collect())
    }
}

/// Returns whether an add had `text` as its key, as its job ID, or as a value that the queue's rule compares, or whether it
/// replaced the job with that ID.
pub fn is_relevant(text: &str, add: &Add) -> bool {
    // After other decisions, `job` is the key's owner and not the ID that the add asked for.
    let names_own_job = add.is_created() || matches!(add.decision.as_str(), "existing.job_id" | "existing.elsewhere");
    add.key.as_ref().is_some_and(|key| key == text || is_rule_key_with(key, text))
        || (names_own_job && add.job.as_deref() == Some(text))
        || [&add.requested_id, &add.unused_id, &add.replaced_job].iter().any(|id| id.as_deref() == Some(text))
}

/// Returns whether a rule built the key from this value. Such a key is `rule:` and a JSON array of the job name and the values.
pub fn is_rule_key_with(key: &str, value: &str) -> bool {
    if !is_rule_key(key) || !key.contains(value) {
        return false;
    }
    let json = key.split_once(':').unwrap_or_default().1;
    let is_value = |field: &Value| match field {
        Value::String(text) => text == value,
        other => serde_json::from_str::<Value>(value).is_ok_and(|value| value == *other),
    };
    serde_json::from_str::<Vec<Value>>(json).is_ok_and(|fields| fields.iter().skip(1).any(is_value))
}
