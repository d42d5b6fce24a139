//! Reads one job of a connection.

use crate::connection::Connection;
use crate::edit::data_mark;
use crate::local::broker_down;
use crate::origin::Origin;
use onceover_actions::ui::details::job::OpenedJob;
use onceover_actions::ui::details::job_values::{JobValues, RECORD_FIELDS, parsed, record};
use onceover_actions::ui::details::lifecycle::FirstWait;
use onceover_backend::{Backend, Content, JobDetail as BackendJob, JobField};
use onceover_broker::add_log::job_record::Worker;
use onceover_views::api::request::JobPart;
use onceover_views::api::result::not_found;
use onceover_views::api::view::{Action, ActionStatus, ApiError, ApiErrorCode, JobRow, Text};
use onceover_views::rows::values::split_qualified_id;

pub async fn open(connection: &Connection, name: &str) -> Result<OpenedJob, ApiError> {
    let mut detail = read(connection, name).await?;
    let logged = add_runs(connection, &mut detail).await?;
    let cache = connection.cache();
    let job = &detail.job;
    let requeue = crate::requeue::refusal(&detail).map(|reason| ActionStatus::new(Action::Return, Some(reason)));
    Ok(OpenedJob {
        row: JobRow { disconnected_at: detail.disconnected_at(), ..cache.job_row(job, &parsed(&detail.options)) },
        values: JobValues::from_json(&detail),
        first_wait: FirstWait::from_options(&detail),
        add_seq: logged.or_else(|| cache.log.creator(job)),
        queue: cache.queues.get(&job.queue).cloned(),
        heartbeat_at: None,
        generation: 0,
        data_mark: data_mark(job),
        own_actions: Vec::from_iter(requeue),
        detail,
    })
}

/// Reads a job by its qualified ID.
pub async fn read(connection: &Connection, name: &str) -> Result<BackendJob, ApiError> {
    load(connection, name, &[]).await
}

/// Reads a job, with these fields even if they are large.
pub async fn load(connection: &Connection, name: &str, fields: &[JobField]) -> Result<BackendJob, ApiError> {
    let missing = || not_found("Job not found.".to_owned());
    let (queue, id) = split_qualified_id(name).ok_or_else(missing)?;
    let queue = connection.cache().names.qualified(&queue);
    let detail = if fields.is_empty() {
        connection.backend.job(&queue, id)
    } else {
        connection.backend.load_job(&queue, id, fields)
    };
    detail.await?.ok_or_else(missing)
}

/// Returns one of a job's values in full. Fails if the value is too large for the server to send.
pub async fn data(connection: &Connection, name: &str, part: JobPart) -> Result<Text, ApiError> {
    let fields: &[JobField] = match part {
        JobPart::Data => &[JobField::Data],
        JobPart::Result => &[JobField::Result],
        JobPart::Options => &[JobField::Options],
        JobPart::Progress => &[JobField::Progress],
        JobPart::Errors => &[JobField::Errors],
        JobPart::Logs => &[JobField::Logs],
        JobPart::Record => &RECORD_FIELDS,
    };
    let detail = load(connection, name, fields).await?;
    if detail.not_loaded().iter().any(|(field, _)| fields.contains(field)) {
        let message = format!("This value is too large for {} to send.", connection.backend.title());
        return Err(ApiError::new(ApiErrorCode::Refused, message));
    }
    if part == JobPart::Data {
        connection.loaded_payloads.lock().remember(&detail.job);
    }
    let values = match part {
        JobPart::Data => vec![detail.job.data],
        JobPart::Result => detail.result.into_iter().collect(),
        JobPart::Options => vec![detail.options],
        JobPart::Progress => detail.progress.into_iter().collect(),
        JobPart::Errors if detail.errors.is_empty() => detail.job.error.into_iter().collect(),
        JobPart::Errors => detail.errors,
        JobPart::Logs => detail.logs,
        JobPart::Record => vec![record(&detail).into()],
    };
    let text = values.iter().map(Content::known_text).collect::<Vec<_>>().join("\n");
    Ok(Text { bytes: text.len() as u64, text, complete: true })
}

/// Adds the runs that the local broker has recorded, and returns the number of the job's add in its log.
pub async fn add_runs(connection: &Connection, detail: &mut BackendJob) -> Result<Option<u64>, ApiError> {
    let Origin::Local { broker, .. } = &connection.origin else { return Ok(None) };
    let queue = connection.origin.ids().queue(&detail.job.queue).into_owned();
    let id = detail.job.id.clone();
    let added_at = detail.job.added_at.unwrap_or(0);
    let entry = broker.view(move |core| core.add_log.confirmed_creator(&queue, &id, added_at).cloned());
    let Some(entry) = entry.await.map_err(broker_down)? else {
        return Ok(None);
    };
    if let Some(record) = &entry.record {
        detail.runs = entry.labeled_runs(Worker::label);
        detail.edits = entry.edits();
        detail.omitted_runs = record.omitted_runs;
    }
    Ok(Some(entry.seq))
}
