//! The adds of a turn, before they are recorded in the add log.

use crate::add_log::LoggedAdd;
use crate::common::client::Client;
use crate::common::limits::LOGGED_OWNER_DATA_BYTES_MAX;
use onceover_engine::Engine;
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job::Blob;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::key::DecisionCode;
use std::time::Instant;

pub(crate) struct NewEntry {
    pub(crate) add: LoggedAdd,
    pub(crate) read_at: Option<Instant>,
}

impl NewEntry {
    pub(crate) fn decided(record: Box<AddRecord>, read_at: Option<Instant>) -> NewEntry {
        NewEntry { add: LoggedAdd::Decided(record), read_at }
    }
}

/// Returns the payload to compare a duplicate with, so that the log can show the difference after the job is gone. Never reads the disk.
#[inline]
pub(crate) fn owner_data(engine: &Engine, add: &LoggedAdd) -> Option<Payload> {
    let LoggedAdd::Decided(record) = add else { return None };
    let facts = record.decision.facts;
    if !facts.data_differs && !facts.ignored_fields_differ {
        return None;
    }
    match &engine.job_by_generation(record.decision.owner.as_ref()?.generation)?.data {
        Blob::InMemory(data) if data.len() <= LOGGED_OWNER_DATA_BYTES_MAX => Some(data.clone()),
        Blob::InMemory(_) | Blob::OnDisk | Blob::Absent => None,
    }
}

/// Marks adds as rejected with a storage error, because they were not committed.
pub(crate) fn mark_not_stored(adds: &mut [NewEntry], text: &str) {
    for NewEntry { add, .. } in adds {
        let LoggedAdd::Decided(record) = add else { continue };
        record.decision.code = DecisionCode::RejectedStorage;
        record.decision.rejection = Some(text.to_owned());
        record.decision.job = None;
        record.decision.generation = None;
        record.key_after.clone_from(&record.key_before);
    }
}

/// Returns the record as the add's sender should see it. A dry-run rule never changes the response.
pub(crate) fn as_seen_by_sender(record: &AddRecord) -> AddRecord {
    let mut record = record.clone();
    if record.decision.code == DecisionCode::CreatedMarked {
        record.decision.code = DecisionCode::Created;
        record.decision.owner = None;
    }
    if record.add.rule_skipped().is_some_and(|skipped| skipped.dry_run) {
        record.add.set_rule_skipped(None);
    }
    record
}

/// Marks an add from a load run as a replay, although it arrived as an ordinary add.
pub(crate) fn mark_replay(command: &mut Command, client: &Client) {
    let set_replay = |replay_of: &mut Option<u64>| {
        if let Some(set_replay) = client.run() {
            *replay_of = set_replay.origin;
        }
    };
    match command {
        Command::Push { replay_of, .. } => set_replay(replay_of),
        Command::PushWithRule { adds, .. } => {
            if let Command::Push { replay_of, .. } = &mut **adds {
                set_replay(replay_of);
            }
        }
        _ => {}
    }
}
