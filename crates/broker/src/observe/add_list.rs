//! Serves the add log to clients (`ListAdds`, docs/dedup.md, "Commands and events").

use crate::add_log::add_trace::owner_state;
use crate::add_log::{AddEntry, LoggedAdd};
use crate::common::explainer::Explainer;
use crate::observe::core_view::CoreView;
use onceover_backend::QueueSystem;
use onceover_backend::record::LoggedRequest;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job;
use onceover_engine::model::job_spec::Add;
use onceover_engine::model::key::DecisionCode;
use onceover_wire::long_integer::exact_payload;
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
    let command = if query.request { core.add_log.explainer.map(|explainer| explainer.command) } else { None };
    let (mut adds, mut bytes) = (Vec::new(), 0);
    while adds.len() < limit
        && let Some(entry) = matching.next_if(|entry| adds.is_empty() || bytes + size(entry) <= DATA_BYTES_MAX)
    {
        bytes += size(entry);
        let is_single = range.end.saturating_sub(range.start) == 1;
        let entry = &if is_single { core.add_log.with_output(entry) } else { core.add_log.with_status(entry) };
        let mut row = row(entry, core.add_log.explainer);
        if has_records {
            row["record"] = json!(core.add_log.listed_job(entry));
            if let Some((record, explainer)) = entry.decided().zip(core.add_log.explainer)
                && row["record"].is_object()
            {
                row["record"]["options"] = json!(options(&record.add, explainer.command));
            }
        }
        if let Some(command) = command {
            insert_request(&mut row, core, entry, command);
        }
        adds.push(row);
    }
    let mut page = json!({
        "adds": adds,
        "hasMore": matching.peek().is_some(),
        "oldest": core.add_log.oldest_seq(),
        "newest": core.add_log.newest_seq(),
        "dropped": core.add_log.last_evicted().into_iter().max(),
        "gaps": core.add_log.gaps(),
        "flushes": if system == Systems::Bunqueue { Vec::new() } else { core.add_log.flushes(core.now) },
        "now": core.now.0,
    });
    if let Some(command) = command {
        let job = query.job_id.as_ref().and_then(|id| core.engine.job_by_id(&JobId::parse(id)));
        insert_job(&mut page, core, job, command);
    }
    page
}

fn insert_job(page: &mut Value, core: &CoreView<'_>, job: Option<&Job>, command: EncodeCommand) {
    // Even when it is null, this field tells a client that the broker checks `mayDelete`.
    page["jobVersion"] = job.map(|job| job.work_version(core.now)).into();
    if let Some(job) = job {
        page["jobFields"] = CoreView::rebuilt_fields(job, command);
    }
}

/// See [`Explainer::command`].
type EncodeCommand = fn(&Add) -> Vec<u8>;

fn insert_request(row: &mut Value, core: &CoreView<'_>, entry: &AddEntry, command: EncodeCommand) {
    let Some(request) = core.logged_request(entry, command) else { return };
    // An older client would replay a truncated `request` without its payload.
    row[if request.is_truncated { "partialRequest" } else { "request" }] = json!(request);
    if let Some(record) = entry.decided()
        && let Some(field) = core.engine.invalid_option(core.now, &record.add)
    {
        let error = core.engine.dry_run(core.now, &record.add).decision.rejection.unwrap_or_default();
        row["invalidOption"] = json!({ "field": field, "error": error });
    }
}

/// Returns the options of a bunqueue add as JSON, with their protocol names.
fn options(add: &Add, command: EncodeCommand) -> onceover_backend::Content {
    let mut fields = onceover_wire::json::to_json_value(&command(add));
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|name, _| !["cmd", "queue", "name", "data"].contains(&name.as_str()));
    }
    fields.to_string().into()
}

impl CoreView<'_> {
    /// Returns the request of a valid bunqueue add.
    pub fn logged_request(&self, entry: &AddEntry, command: EncodeCommand) -> Option<LoggedRequest> {
        let AddRecord { add, decision, bulk, .. } = entry.decided()?;
        let created_id = if add.fault() == Some(Fault::DuplicateAdd) { None } else { entry.created_id() };
        let job = created_id.as_ref().and(decision.generation).and_then(|job| self.engine.job_by_generation(job));
        let data = if entry.is_truncated() { None } else { add.data.as_deref() };
        Some(LoggedRequest {
            fields: onceover_wire::json::to_json_value(&command(add)),
            data: data.map(|data| exact_payload(add, data).into()),
            is_truncated: entry.is_truncated(),
            is_in_flow: add.is_in_flow(),
            has_unlinked_parent: add
                .spec
                .rare
                .as_ref()
                .is_some_and(|rare| rare.parent_id.is_some() && rare.parent_queue.is_none()),
            batch: *bulk,
            created_id,
            status: Some(Box::new(self.add_log.status_report(entry.seq))),
            job_created_at: job.map(|job| job.created_at.0),
            is_edited_later: entry.record.as_ref().is_some_and(|record| record.edited_data.is_some()),
        })
    }

    /// Rebuilds [`LoggedRequest::fields`] from a job, which has more options than the protocol's job record.
    pub fn rebuilt_fields(job: &Job, command: EncodeCommand) -> Value {
        let custom_id = job.has_custom_id.then(|| job.id.clone());
        let add = Add { custom_id, dedup_key: job.dedup_key.as_deref().map(Into::into), ..Add::new(job.spec.clone()) };
        onceover_wire::json::to_json_value(&command(&add))
    }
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
        "status": entry.status.as_ref().map(|report| report.status),
        "trace": entry.trace(),
    });
    insert_callers(&mut row, entry);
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

fn insert_callers(row: &mut Value, entry: &AddEntry) {
    let Some(site) = entry.call_site() else { return };
    for (name, callers) in [("callers", &site.callers), ("firstCallers", &site.first_callers)] {
        if !callers.is_empty() {
            row[name] = json!(callers);
        }
    }
}
