//! Shows and brings back saved jobs, and reports those that a tool has saved.

use crate::mcp::McpServer;
use crate::mcp::guard::{Guard, with_warnings};
use crate::mcp::response::{Response, error_message, job_detail};
use crate::{removed, saved};
use onceover_actions::saved::{BringBack, text};
use onceover_args::saved::{RemovedJob, SavedOptions};
use onceover_backend::Error;
use rmcp::model::JsonObject;
use serde_json::json;

impl McpServer {
    pub(super) async fn bring_back(&self, options: SavedOptions, guard: &Guard) -> Response {
        let copies = removed::open(&self.backend, &self.archive, &options, self.recorder.as_deref())
            .await
            .map_err(|error| self.stopped_by(error))?;
        let plan = BringBack::plan(&copies, options.again).await.map_err(|error| self.stopped_by(error))?;
        let warnings = plan.warnings();
        if plan.total() == 0 {
            self.explain_refusal(&plan.refusal());
            return Err(with_warnings(&plan.summary(), &warnings));
        }
        if let Some(response) = guard.intercept(&saved::preview(&plan), &plan.version(), &warnings) {
            return response.inspect_err(|_| self.explain_refusal("The call needs the plan of a current preview."));
        }
        if let Some(risk) = plan.doubt.or(options.again.then_some("With again, a job's work may run twice."))
            && !guard.has_plan()
        {
            self.explain_refusal(risk);
            return Err(format!("Nothing was changed. {risk} To go ahead, call the tool with preview first."));
        }
        let sent = plan.apply(&copies, &|_, _| {}).await;
        self.recorder.as_deref().inspect(|recorder| recorder.record_bring_back(&sent));
        let message = match &sent.error {
            Some(error) => format!("{} {error}", sent.message()),
            None => sent.message(),
        };
        let text = self.with_receipt(with_warnings(&message, &warnings));
        if sent.is_complete() { Ok(text) } else { Err(text) }
    }

    fn explain_refusal(&self, reason: &str) {
        self.recorder.as_deref().inspect(|recorder| recorder.explain_refusal(reason));
    }

    /// Returns the message of an error that has prevented a change, and logs it if that is safe.
    fn stopped_by(&self, error: Error) -> String {
        if !error.may_quote_input() {
            self.explain_refusal(&error.message);
        }
        error_message(error)
    }

    pub(super) async fn show_removed(&self, job: &RemovedJob) -> Response {
        let (jobs, notes) = removed::find(&self.backend, &self.archive, job).await.map_err(error_message)?;
        let Some(detail) = jobs.into_iter().next() else {
            return Err(removed::not_found(&self.archive, job).unwrap_or_else(error_message));
        };
        Ok(with_warnings(&job_detail(detail, job.change.as_deref())?, notes.as_slice()))
    }

    /// Appends how to bring back what this call has deleted.
    pub(super) fn with_receipt(&self, mut response: String) -> String {
        match onceover_actions::saved::last_saved(&self.archive) {
            Some((job, true)) => {
                let call = json!({ "queue": job.queue.to_string(), "change": self.archive.change });
                response += &format!("\nA copy was saved. To bring it back:\n  replay_add {call}");
                response.extend(text::tied_note(&self.archive).map(|tied| format!("\n{tied}")));
            }
            Some((_, false)) => response += "\nA copy was saved. To read it, call show_job with removed.",
            None => {}
        }
        with_warnings(&response, text::receipt_warning(&self.archive.receipt()).as_slice())
    }
}

/// Explains the command line's flags if the advice in a response uses them.
pub(super) fn with_flag_note(mut response: String) -> String {
    if response.contains("--again`") || response.contains("--removed ") {
        response +=
            "\nInstead of --change, --removed and --again, you can pass change, removed and again to replay_add.";
    }
    response
}

/// Returns whether a call with these arguments reads or brings back removed jobs.
pub(super) fn uses_copies(arguments: &JsonObject) -> bool {
    arguments.get("removed").is_some_and(|removed| *removed != false) || arguments.contains_key("change")
}
