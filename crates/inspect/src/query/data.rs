//! Payloads of logged adds and of jobs, wherever they still are.

use crate::api::view::{Action, ActionStatus, Text};
use crate::payload::{self, Needle};
use crate::query::limits::TEXT_BYTES_MAX;
use crate::text::words;
use onceover_broker::CoreView;
use onceover_broker::observe::add_log::{AddEntry, LoggedAdd};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::Blob;
use onceover_engine::model::job_spec::Payload;
use std::cell::Cell;

/// Whether a word stands in a payload. A row is searched to its end, whatever is left of the budget: whoever goes through the
/// rows stops between two of them. It counts at least one byte, so that it always runs out.
pub fn searched(data: &Payload, word: &Needle, budget: &Cell<usize>) -> bool {
    budget.set(budget.get().saturating_sub(data.len().max(1)));
    payload::contains(data, word)
}

/// The add's whole payload: from the log, or, where the log kept a part only, from the job it made while that exists.
pub fn whole_data(core: &CoreView<'_>, entry: &AddEntry) -> Option<Payload> {
    let record = entry.decided()?;
    if !entry.data_is_cut() {
        return record.add.data.clone();
    }
    let made = record.decision.job_key.filter(|_| !words::is_deduplicated(record.decision.code))?;
    job_data(core, made).filter(|data| data.len() == entry.data_bytes)
}

/// A job's payload, wherever it is. One that cannot be read is shown as not kept.
pub fn job_data(core: &CoreView<'_>, job: Generation) -> Option<Payload> {
    match &core.engine.job_by_key(job)?.data {
        Blob::Absent => None,
        Blob::InMemory(data) => Some(data.clone()),
        Blob::OnDisk => core.payload(job).ok().flatten(),
    }
}

/// A payload as text.
pub fn shown(data: &[u8], bytes: usize) -> Text {
    let shown = payload::text(data, TEXT_BYTES_MAX);
    Text { text: shown.text, bytes: bytes as u64, complete: shown.complete && data.len() == bytes }
}

/// Whether the add can be sent again, and why not.
pub fn can_replay(entry: &AddEntry, data_is_there: bool) -> ActionStatus {
    let reason = match &entry.add {
        LoggedAdd::Refused(_) => Some("This add was invalid and cannot be replayed."),
        LoggedAdd::Decided(_) if entry.data_is_cut() && !data_is_there => {
            Some("This add cannot be replayed because only part of its payload was kept.")
        }
        LoggedAdd::Decided(_) => None,
    };
    ActionStatus { action: Action::Replay, allowed: reason.is_none(), reason: reason.map(str::to_owned) }
}
