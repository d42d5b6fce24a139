//! Serves the add log to clients (`ListAdds`, docs/dedup.md, "Commands and events").

use crate::common::explainer::Explainer;
use crate::observe::add_log::{AddEntry, LoggedAdd};
use crate::observe::add_trace::owner_state;
use crate::observe::core_view::CoreView;
use onceover_backend::QueueSystem;
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::job_spec::payload_as_hex;
use onceover_engine::model::key::DecisionCode;
use onceover_wire::request::{AddsQuery, Systems};
use serde_json::{Value, json};

/// Payload bytes per response, limited because building it blocks other clients. The first add is always included.
const DATA_BYTES_MAX: usize = 1024 * 1024;

/// Returns a page of adds. `newest` is the highest sequence number in any queue.
pub fn page(core: &CoreView<'_>, query: &AddsQuery) -> Value {
    let AddsQuery { system, limit, ascending, .. } = *query;
    let queue = query.queue.as_deref();
    let range = query.after.unwrap_or(0).saturating_add(1)..query.before.unwrap_or(u64::MAX);
    let has_records = query.removed || query.job_id.is_some();
    let entries: Box<dyn Iterator<Item = &AddEntry>> = match ascending {
        true => Box::new(core.add_log.after(range.start - 1)),
        false => Box::new(core.add_log.before(range.end)),
    };
    let in_system =
        |entry: &&AddEntry| system == Systems::All || entry.scripted().is_some() == (system == Systems::BullMq);
    let in_queue =
        |entry: &&AddEntry| queue.is_none_or(|queue| entry.queue().is_some_and(|id| QueueSystem::selects(queue, id)));
    let has_job = |entry: &&AddEntry| {
        (!query.removed || entry.removed_at().is_some())
            && query.job_id.as_ref().is_none_or(|id| entry.created_id().as_ref() == Some(id))
    };
    let mut matching = entries
        .take_while(|entry| range.contains(&entry.seq))
        .filter(in_system)
        .filter(in_queue)
        .filter(has_job)
        .peekable();
    let size = |entry: &AddEntry| {
        if has_records { entry.weight as usize } else { entry.scripted().map_or(entry.data_bytes, |add| add.bytes()) }
    };
    let (mut adds, mut bytes) = (Vec::new(), 0);
    while adds.len() < limit
        && let Some(entry) = matching.next_if(|entry| adds.is_empty() || bytes + size(entry) <= DATA_BYTES_MAX)
    {
        bytes += size(entry);
        let mut row = row(entry, core.add_log.explainer);
        if has_records {
            row["record"] = json!(entry.recorded_job());
        }
        if query.request {
            row["request"] = json!(request(entry, core.add_log.explainer));
        }
        adds.push(row);
    }
    json!({
        "adds": adds,
        "hasMore": matching.peek().is_some(),
        "oldest": core.add_log.oldest_seq(),
        "newest": core.add_log.newest_seq(),
        "dropped": core.add_log.last_evicted().into_iter().max(),
        "gaps": core.add_log.gaps(),
        "now": core.now.0,
    })
}

/// Returns the fields of a bunqueue add's command, and its exact payload as MessagePack in hexadecimal.
fn request(entry: &AddEntry, explainer: Option<Explainer>) -> Option<Value> {
    let add = &entry.decided().filter(|_| !entry.is_truncated())?.add;
    let fields = onceover_wire::json::to_json_value(&(explainer?.command)(add));
    let data = payload_as_hex::serialize(&add.data, serde_json::value::Serializer).ok()?;
    Some(json!({ "fields": fields, "data": data }))
}

fn row(entry: &AddEntry, explainer: Option<Explainer>) -> Value {
    let mut row = json!({
        "seq": entry.seq,
        "at": entry.at().0,
        "client": entry.source.label(),
        "queue": entry.queue(),
        "name": entry.name(),
        "deduplicationId": entry.key(),
        "customId": entry.custom_id(),
        "dataBytes": entry.data_bytes,
    });
    if entry.has_identity() || entry.scripted().is_some() || entry.record.is_some() {
        row["trace"] = json!(entry.trace());
    }
    if entry.is_late == Some(true) {
        row["late"] = true.into();
    }
    match &entry.add {
        LoggedAdd::Scripted(add) => {
            row["client"] = entry.client_label().into();
            row["decision"] = add.backend_decision().as_str().into();
            row["jobId"] = json!(add.job);
            row["replaced"] = json!(add.replaced_job);
            // JSON stays text here, so that large numbers keep their digits.
            row["script"] = json!({
                "name": add.name, "data": add.data, "options": add.options_json(), "hasChildren": add.has_children,
                "existingData": add.existing_data, "existingState": add.existing_state, "error": add.error,
            });
        }
        LoggedAdd::Invalid(rejected) => {
            row["decision"] = DecisionCode::RejectedInvalid.as_str().into();
            row["error"] = rejected.text.as_str().into();
            row["why"] = rejected.text.as_str().into();
        }
        LoggedAdd::Decided(record) => {
            let decision = &record.decision;
            row["decision"] = decision.code.as_str().into();
            if let Some(explainer) = explainer {
                row["why"] = (explainer.why)(record).into();
            }
            row["jobId"] = decision.job.as_ref().map(ToString::to_string).into();
            if decision.code == DecisionCode::Replaced {
                row["replaced"] = decision.owner.as_ref().map(|owner| owner.id.to_string()).into();
            }
            if let Some(owner) = &decision.owner {
                row["ownerState"] = json!(owner_state(owner));
            }
            if decision.facts.data_differs {
                row["payloadDiscarded"] = true.into();
            }
            if let Some(SkipCause::Missing(field)) = record.add.rule_skipped().map(|skipped| &skipped.cause) {
                row["missingRuleField"] = field.to_string().into();
            }
            if let Some(rounded) = record.add.rounded() {
                row["roundedField"] = rounded.field.as_str().into();
            }
            if let Some((_, schedule, _)) = entry.tick_of() {
                row["schedule"] = schedule.into();
            }
            if let Some(fault) = record.add.fault() {
                row["fault"] = fault.as_str().into();
            }
            if !record.add.unknown_options().is_empty() {
                row["ignored"] = record.add.unknown_options().into();
            }
            // The log keeps only the start of a large payload, which cannot be decoded.
            if let Some(data) = record.add.data.as_ref().filter(|_| !entry.is_truncated()) {
                row["data"] = onceover_wire::json::to_json_value(data);
            }
        }
    }
    row
}
