//! The log of adds as clients read it (`ListAdds`, docs/dedup.md, "Commands and events").

use crate::common::explainer::Explainer;
use crate::observe::add_log::{AddEntry, LoggedAdd};
use crate::observe::core_view::CoreView;
use onceover_engine::model::add_notes::SkipCause;
use onceover_engine::model::key::DecisionCode;
use serde_json::{Value, json};

/// Bytes of data in an answer: others wait while it is made. The newest add always has its own.
const DATA_BYTES_MAX: usize = 1024 * 1024;

/// Adds between two numbers, newest first. `newest` is the number of the newest one of all queues.
pub fn page(core: &CoreView<'_>, queue: Option<&str>, before: Option<u64>, after: Option<u64>, limit: usize) -> Value {
    let after = after.unwrap_or(0);
    let mut bytes = 0;
    let entries = core.activity.before(before.unwrap_or(u64::MAX)).take_while(|entry| entry.seq > after);
    let wanted = entries.filter(|entry| queue.is_none_or(|queue| entry.queue() == Some(queue))).take(limit);
    let adds: Vec<Value> = wanted
        .take_while(|entry| {
            let is_first = bytes == 0;
            bytes += entry.data_bytes.max(1);
            is_first || bytes <= DATA_BYTES_MAX
        })
        .map(|entry| row(entry, core.activity.explainer))
        .collect();
    json!({ "adds": adds, "newest": core.activity.newest_seq(), "now": core.now.0 })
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
    });
    match &entry.add {
        LoggedAdd::Refused(refused) => {
            row["decision"] = DecisionCode::RejectedInvalid.as_str().into();
            row["error"] = refused.text.as_str().into();
            row["why"] = refused.text.as_str().into();
        }
        LoggedAdd::Decided(record) => {
            let decision = &record.decision;
            row["decision"] = decision.code.as_str().into();
            if let Some(Explainer(explain)) = explainer {
                row["why"] = explain(record).into();
            }
            row["jobId"] = decision.job.as_ref().map(ToString::to_string).into();
            if decision.code == DecisionCode::Replaced {
                row["replaced"] = decision.owner.as_ref().map(|owner| owner.id.to_string()).into();
            }
            if let Some(SkipCause::Missing(field)) = record.add.rule_skipped().map(|skipped| &skipped.cause) {
                row["missingRuleField"] = field.to_string().into();
            }
            if let Some(rounded) = record.add.rounded() {
                row["roundedField"] = rounded.field.as_str().into();
            }
            // Only the start of a large payload is kept, which is no payload.
            if let Some(data) = record.add.data.as_ref().filter(|_| !entry.data_is_cut()) {
                row["data"] = onceover_wire::json::to_tree(data);
            }
        }
    }
    row
}
