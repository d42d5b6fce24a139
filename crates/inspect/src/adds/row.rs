//! The facts, list rows and responses of add log entries. Pagination is in `search.rs`.

use onceover_backend::scripted::is_uuid;
use onceover_broker::add_log::{AddEntry, AddSource, LoggedAdd};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::Timestamp;
use onceover_views::api::view::{AddRow, BulkPosition, Chip, FactKind, IdKind};
use onceover_views::payload;
use onceover_views::rows::add::{AddFacts, explain_invalid_add, work_view};
use onceover_views::rows::remote::add_row;
use onceover_views::rows::values::{Data, Id, Queue};
use onceover_views::text::record::end_view;
use onceover_views::text::{decision, words};
use std::cell::Cell;

/// Returns the facts about an add. `budget` counts the payload bytes that a search may still read.
pub fn facts<'a>(
    entry: &'a AddEntry,
    now: Timestamp,
    budget: Option<&'a Cell<usize>>,
    is_bunqueue_name: impl FnOnce(&str) -> bool,
) -> AddFacts<'a, impl Fn() -> Option<String>> {
    let record = entry.decided();
    let facts = AddFacts {
        seq: entry.seq,
        at: entry.at().0,
        queue: entry.queue().map(Queue::named),
        name: entry.name(),
        key: entry.key(),
        requested_id: match &entry.add {
            LoggedAdd::Decided(record) => record.add.custom_id.as_ref().map(Id::Local),
            LoggedAdd::Invalid(refused) => refused.add.custom_id.as_deref().map(Id::Text),
            LoggedAdd::Scripted(add) => add.custom_id.as_deref().map(Id::Text),
        },
        job: record.and_then(|record| record.decision.job.as_ref()).map(Id::Local),
        decision: entry.code(),
        is_late: entry.is_late,
        status: entry.status.as_ref().map(|report| report.status),
        client: || Some(entry.client_label()),
        callers: entry.call_site().map_or(&[], |site| &site.callers),
        data: record.and_then(|record| record.add.data.as_deref()).map(|data| Data::Packed(data, budget)),
        data_bytes: Some(entry.data_bytes as u64),
        latency_us: Some(entry.took_us),
        replay_of: record.and_then(|record| record.replay_of),
        run: if let AddSource::Client(client) = &entry.source { client.run().map(|mark| mark.run) } else { None },
        now: now.0,
    };
    let LoggedAdd::Scripted(add) = &entry.add else { return facts };
    let queue = Queue::local(&add.queue, is_bunqueue_name);
    budget.inspect(|budget| {
        budget.set(budget.get().saturating_sub(add.data.as_ref().map_or(0, |data| data.known_text().len())))
    });
    AddFacts {
        queue: Some(queue),
        job: add.job.as_deref().map(|id| Id::Remote { queue, id }),

        data: add.data.as_deref().map(Data::Json),
        latency_us: None,
        replay_of: add.replay_of,
        ..facts
    }
}

pub fn row(entry: &AddEntry) -> AddRow {
    let facts = facts(entry, entry.at(), None, |_| false);
    let record = match &entry.add {
        LoggedAdd::Scripted(add) => {
            let add = add.to_add(entry);
            let row = add_row(&facts, &add);
            return AddRow {
                warn: row.warn || row.decision == Some(DecisionCode::RejectedInvalid),
                name: add.name.unwrap_or_default(),
                fault: add.fault,
                ..row
            };
        }
        LoggedAdd::Decided(record) => record,
        LoggedAdd::Invalid(refused) => {
            // The add may have had a key that the decoder could not read.
            let why = decision::Explanation::plain(explain_invalid_add(&refused.text));
            let short = decision::short_rejection(&refused.text);
            return AddRow { warn: true, ..facts.row(why, short, IdKind::Unknown) };
        }
    };
    let row = facts.row(decision::logged_explanation(record), decision::short_sentence(record), IdKind::None);
    // The clients generate an ID for each job of a flow.
    let is_in_flow =
        record.add.spec.rare.as_ref().is_some_and(|rare| rare.parent_id.is_some() || !rare.children_ids.is_empty());
    let is_generated = is_in_flow && row.id_kind == IdKind::JobId && row.chip == Chip::Created && is_uuid(&row.id_text);
    let row = if is_generated { AddRow { id_kind: IdKind::None, id_text: String::new(), ..row } } else { row };
    let add = entry.to_add();
    let mut notes = decision::facts(record, entry.took_us);
    let mut warn = decision::warns(record);
    if let Some(note) = decision::incidental_difference(&add) {
        notes.retain(|fact| fact.kind != Some(FactKind::PayloadDiscarded));
        notes.push(note);
        warn = row.chip == Chip::Rejected || record.decision.other_queue.is_some();
    }
    notes.extend(decision::shared_notes(&add));
    AddRow {
        id_kind: if row.id_kind == IdKind::Key && record.add.spec.dedup.from_hash { IdKind::Hash } else { row.id_kind },
        warn,
        facts: notes,
        work: entry.status.as_deref().map(work_view),
        bulk: record.bulk.filter(|(_, total)| *total > 1).map(|(index, total)| BulkPosition { index, total }),
        fault: entry.fault().map(|fault| fault.as_str().to_owned()),
        end: entry.record.as_ref().and_then(|record| record.end()).as_ref().map(end_view),
        ..row
    }
}

/// Builds a list row. Long IDs and keys are elided in the middle to keep pages small.
pub fn short_row(entry: &AddEntry) -> AddRow {
    let row = row(entry);
    let (id, job) = (words::elide_middle(&row.id_text), row.job_id.as_deref().and_then(words::elide_middle));
    let cut = id.is_some() || job.is_some();
    AddRow { id_text: id.unwrap_or(row.id_text), job_id: job.or(row.job_id), cut, ..row }
}

/// Reconstructs the response that the client received, without `reqId`. For a bulk add, only this entry's ID is shown.
pub fn format_response(entry: &AddEntry) -> String {
    let quote = payload::quoted;
    let record = match &entry.add {
        LoggedAdd::Scripted(_) => return String::new(),
        LoggedAdd::Invalid(refused) => return format!("{{\"ok\": false, \"error\": {}}}", quote(&refused.text)),
        LoggedAdd::Decided(record) => record,
    };
    match record.add.fault() {
        Some(Fault::DuplicateAdd) => return "none (injected duplicate)".to_owned(),
        Some(Fault::DropResponse) => return "none (connection closed)".to_owned(),
        Some(Fault::Redeliver | Fault::Stall) | None => {}
    }
    let decision = &record.decision;
    if let Some(refusal) = &decision.rejection {
        return format!("{{\"ok\": false, \"error\": {}}}", quote(refusal));
    }
    let id = decision.job.as_ref().map_or_else(|| "null".to_owned(), |id| quote(&id.to_string()));
    match record.bulk {
        Some(_) => format!("{{\"ok\": true, \"ids\": [… {id} …]}}"),
        None => format!("{{\"ok\": true, \"id\": {id}{}}}", extra_response_fields(record)),
    }
}

/// Formats the response fields that follow `id`.
fn extra_response_fields(record: &AddRecord) -> String {
    use onceover_engine::model::key::DecisionCode as Code;
    let field = |name: &str, value: &str| format!(", \"{name}\": \"{value}\"");
    match record.decision.code {
        Code::ExistingJobId | Code::ExistingElsewhere => field("duplicate", "jobId"),
        Code::ExistingKey | Code::ExistingHash | Code::ExtendedNoTtl => field("duplicate", "default"),
        Code::Extended => field("duplicate", "extend"),
        Code::NextHeld | Code::NextUpdated => field("duplicate", "keepLast"),
        Code::Replaced => {
            let replaced = record.decision.owner.as_ref().map(|owner| owner.id.to_string());
            replaced.map_or_else(String::new, |id| field("replaced", &id))
        }
        Code::Created | Code::CreatedFreed | Code::CreatedTwin | Code::CreatedAgain => String::new(),
        Code::CreatedMarked | Code::Moved => String::new(),
        Code::RejectedExtend | Code::RejectedDependents => String::new(),
        Code::RejectedInvalid | Code::RejectedLimit | Code::RejectedStorage => String::new(),
    }
}
