//! Shows and brings back saved jobs, and reports those that a tool has saved.

use crate::mcp::McpServer;
use crate::mcp::guard::{Guard, with_warnings};
use crate::mcp::response::{Response, error_message, job_detail};
use crate::{removed, saved};
use onceover_actions::saved::{BringBack, text};
use onceover_args::saved::{RemovedJob, SavedOptions};
use serde_json::json;

impl McpServer {
    pub(super) async fn bring_back(&self, options: SavedOptions, guard: &Guard) -> Response {
        let copies = removed::open(&self.backend, &self.archive, &options, self.recorder.as_deref())
            .await
            .map_err(error_message)?;
        let plan = BringBack::plan(&copies, options.again).await.map_err(error_message)?;
        let warnings = plan.warnings();
        if plan.total() == 0 {
            return Err(with_warnings(&plan.summary(), &warnings));
        }
        if let Some(response) = guard.intercept(&saved::preview(&plan), &plan.version(), &warnings) {
            return response;
        }
        if (plan.is_unverified || options.again) && !guard.has_plan() {
            let risk = if plan.is_unverified { text::UNVERIFIED } else { "With again, a job's work may run twice." };
            return Err(format!("Nothing was changed. {risk} To go ahead, call the tool with preview first."));
        }
        let sent = plan.apply(&copies, &|_, _| {}).await;
        self.recorder.as_deref().inspect(|recorder| recorder.record_bring_back(&sent));
        match &sent.error {
            Some(error) => Err(self.with_receipt(format!("{} {error}", sent.message()))),
            None if sent.added == 0 || sent.is_partial => Err(self.with_receipt(sent.message())),
            None => Ok(self.with_receipt(with_warnings(&sent.message(), &warnings))),
        }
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
