//! Handles the UI's request to edit a remote job's payload.

use crate::connection::Connection;
use crate::job::load;
use onceover_actions::adds::compact_payload;
use onceover_actions::jobs::links_for;
use onceover_actions::ui::failed_change;
use onceover_backend::{self as backend, Backend, Capability, EditJob, Job, JobAction, JobField};
use onceover_views::api::result::{Outcome, done, refused};
use onceover_views::api::view::{ActionResult, ApiErrorCode, RefusalCode};
use onceover_views::text::words::code;
use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};

const LOADED_PAYLOADS_MAX: usize = 16;

/// The payloads that a window has loaded on request, newest first. A job's details leave out a large payload, so their `dataMark`
/// cannot identify it.
#[derive(Default)]
pub struct LoadedPayloads(VecDeque<(String, String)>);

impl LoadedPayloads {
    pub fn remember(&mut self, job: &Job) {
        self.0.push_front((job_mark(job), data_mark(job)));
        self.0.truncate(LOADED_PAYLOADS_MAX);
    }

    /// Returns the mark that includes the payload, for a mark that may not.
    fn complete<'a>(&'a self, mark: &'a str) -> &'a str {
        self.0.iter().find(|(job, _)| job == mark).map_or(mark, |(_, complete)| complete)
    }
}

/// Returns a token that changes with the job's version and, if it is loaded, with its payload.
pub fn data_mark(job: &Job) -> String {
    job_mark(job) + &job.data.text().map(hash).unwrap_or_default()
}

fn job_mark(job: &Job) -> String {
    hash((&job.queue, &job.id, &job.version))
}

fn hash(value: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    format!("{:016x}", hasher.finish())
}

/// Replaces a job's payload, unless the job or the payload has changed since `mark` was returned.
pub async fn edit_data(connection: &Connection, name: String, mark: &str, text: &str) -> Outcome {
    connection.backend.check_write(Capability::EditData)?;
    let data = match compact_payload(text) {
        Ok(data) => data,
        Err(error) => return Ok(refused(RefusalCode::Rejected, error.message)),
    };
    let job = match load(connection, &name, &[JobField::Data]).await {
        Err(error) if error.code == ApiErrorCode::NotFound => {
            return Ok(refused(RefusalCode::Gone, "Nothing was saved. The job no longer exists.".to_owned()));
        }
        detail => detail?.job,
    };
    let not_saved = |code, reason: &str| Ok(refused(code, format!("Nothing was saved. {reason}")));
    let links = links_for(&connection.backend, &job, &[JobAction::Edit]).await?;
    if let Some(refusal) = JobAction::Edit.refusal(&connection.backend.capabilities(), &job, &links) {
        return not_saved(RefusalCode::NotPossible, &refusal.to_string());
    }
    let is_unchanged = connection.loaded_payloads.lock().complete(mark) == data_mark(&job);
    let plan = connection.backend.plan(EditJob { job: job.clone(), data });
    let outcome = if is_unchanged { connection.backend.edit_data(plan).await } else { Ok(backend::Outcome::Stale) };
    connection.searches.lock().clear();
    connection.cache().revision += 1;
    match outcome.and_then(|outcome| outcome.error().map_or(Ok(outcome), Err)) {
        Err(error) => failed_change(error.into()),
        Ok(backend::Outcome::Applied) => {
            let message = format!("Updated the payload of job {}. No new job was added.", code(&job.id));
            Ok(ActionResult { job_id: Some(name), ..done(message) })
        }
        Ok(backend::Outcome::Refused(reason)) => not_saved(RefusalCode::NotPossible, &reason),
        Ok(_) => not_saved(RefusalCode::Changed, "The job or its payload changed after it was loaded."),
    }
}
