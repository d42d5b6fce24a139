//! Replays a job whose delay or priority was changed beyond the limits of an add. The server limits `PUSH`, but not `ChangeDelay` or
//! `ChangePriority`, so the job is added within the limits and then changed.

use super::limits::out_of_range;
use crate::{Client, Push};
use onceover_backend::{AddRequest, AddResult, Decision};
use serde_json::json;

/// A request that fits the limits, and the values that did not.
pub struct Excess {
    pub request: AddRequest,
    /// Each has a command, the name of its field, and the value.
    changes: Vec<(&'static str, &'static str, f64)>,
}

impl Excess {
    /// Returns `None` if the request needs no change, or does not come from a job.
    pub fn of(client: &Client, request: &AddRequest) -> Option<Excess> {
        request.source_job.as_ref()?;
        let mut fields = Push::from(request).fields;
        let mut changes = Vec::new();
        for (field, range) in out_of_range(client, &fields) {
            let command = match field {
                "delay" => "ChangeDelay",
                "priority" => "ChangePriority",
                _ => continue,
            };
            let value = fields[field].as_f64()?;
            fields[field] = (value as i64).clamp(*range.start(), *range.end()).into();
            changes.push((command, field, value));
        }
        if changes.is_empty() {
            return None;
        }
        Some(Excess { request: AddRequest { options: Some(fields.to_string()), ..request.clone() }, changes })
    }

    /// Gives a new job its values. The add has been applied, so a failure only becomes a note.
    pub async fn restore(self, client: &Client, added: &mut AddResult) {
        if !matches!(added.decision, Decision::Created | Decision::Replaced) {
            return;
        }
        for (command, field, value) in self.changes {
            let response = client.connection().execute(json!({ "cmd": command, "id": added.job, field: value })).await;
            let is_done = match response {
                Ok(Ok(_)) => true,
                // The job has already started.
                Ok(Err(rejection)) => rejection.reason.starts_with("Job not found"),
                Err(_) => false,
            };
            if !is_done {
                added.is_partial = true;
                added.notes.push(format!(
                    "The `{field}` of job `{}` is beyond the limit of an add, and may not have been restored. Set it to {value} from \
                     your program.",
                    added.job
                ));
            }
        }
    }
}
