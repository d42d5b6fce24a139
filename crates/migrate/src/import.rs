//! Imports a bunqueue database into a running broker.
//!
//! A separate thread reads the database in batches. Each batch is one command, so clients are served in between. The engine
//! commits a batch together with its entries in the import log, and a repeated import leaves out what that log has.

mod database;
mod jobs;
mod options;
mod queue_names;
mod reader;
mod record;
mod report;
mod schedules;
mod settings;

use crate::plural::counted;
use crate::{Error, Finished, Record};
use database::{BunqueueError, BunqueueFile};
use onceover_activity::{Outcome, quoted};
use onceover_backend::BoxFuture;
use onceover_broker::{BrokerDown, BrokerHandle, CoreView, Progress};
use onceover_engine::api::command::{Command, ImportItem, ImportedJob, ImportedState, SourceJob};
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::Generation;
use onceover_engine::model::import_log::{ImportKind, ImportLogChange, ImportLogEntry};
use onceover_store::StoreError;
use onceover_wire::json::to_json_value;
use queue_names::QueueNames;
use reader::{Content, Entry, Stop};
use report::{ImportReport, Reason};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::mpsc;

/// The bunqueue database to import, and how.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Import {
    /// Absolute path of the database.
    pub file: PathBuf,
    /// Queues to import under another name, as (name in the file, new name).
    pub rename_queues: Vec<(String, String)>,
}

/// Why an import did not start or did not finish.
#[derive(Debug, thiserror::Error)]
enum ImportError {
    #[error("it is this broker's own database. Pass a bunqueue database.")]
    OwnFile,
    #[error("{0}")]
    Rename(String),
    #[error("the command was canceled.")]
    Canceled,
    #[error(transparent)]
    Source(#[from] BunqueueError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Down(#[from] BrokerDown),
}

/// Imports everything in a bunqueue database that has not been imported yet. The database is not changed. For `seen`, see
/// [`BrokerHandle::lock_data`].
///
/// # Errors
/// The import cannot start, is canceled or fails partway. The message includes what was imported until then.
pub fn import<'a>(
    broker: &'a BrokerHandle,
    import: Import,
    seen: Option<&'a str>,
    progress: Progress,
) -> BoxFuture<'a, Result<Finished, Error>> {
    Box::pin(async move {
        let file = import.file.display().to_string();
        let refused = |cause: String| {
            let message = format!("cannot import {file}: {cause} Nothing was imported.");
            Error::unchanged(message.clone(), message)
        };
        // A restore or a second import must not come between reading the import log and writing to it.
        let _exclusive = broker.lock_data(seen).await.map_err(|error| refused(error.to_string()))?;
        let (source, names) = prepare(broker, import, &progress).await.map_err(|error| refused(error.to_string()))?;
        let mut report = ImportReport::new(names.renames());
        let result = run(broker, source, names, &progress, &mut report).await;
        let record = record(&file, &report, result.as_ref().err());
        match result {
            Ok(()) => Ok(Finished { report: report.to_string(), record }),
            Err(error) => {
                let message = format!(
                    "the import of {file} stopped: {}.\nRepeat the command to continue. No job is imported twice.\n{}",
                    error.to_string().trim_end_matches('.'),
                    report.incomplete(),
                );
                Err(Error::Stopped { message, record })
            }
        }
    })
}

fn record(file: &str, report: &ImportReport, error: Option<&ImportError>) -> Record {
    let imported = report.imported();
    let stopped = error.map(|error| format!("The import stopped: {}.", error.to_string().trim_end_matches('.')));
    let skipped = counted(&[(report.skipped(), "item")]).map(|items| format!("Skipped {items}."));
    let detail = skipped.into_iter().chain(stopped).reduce(|first, second| format!("{first} {second}"));
    // A broker that stops may have committed the batch that it did not answer.
    let is_unknown = matches!(error, Some(ImportError::Down(BrokerDown::Stopped | BrokerDown::Failed { .. })));
    let outcome = Outcome::of_items(imported.is_some().into(), detail.is_some(), is_unknown && imported.is_none());
    let imported = imported.or_else(|| (outcome == Outcome::Done).then(|| "nothing new".to_owned()));
    let summary = imported.map(|items| format!("Imported {items} from the bunqueue database {}", quoted(file)));
    Record { outcome, summary, detail }
}

/// Removes schedules from the import log, so that they can be imported again after a move to bunqueue.
pub(crate) async fn forget_imported_schedules(
    broker: &BrokerHandle,
    names: impl Iterator<Item = Arc<str>>,
) -> Result<(), BrokerDown> {
    let items = names.map(|name| ImportItem::Log(ImportLogChange::RemoveSchedule(name))).collect();
    broker.execute(Command::Import(items)).await.map(drop)
}

/// Opens the database and chooses the queue names. Changes nothing.
async fn prepare(
    broker: &BrokerHandle,
    import: Import,
    progress: &Progress,
) -> Result<(BunqueueFile, QueueNames), ImportError> {
    let Import { file, rename_queues } = import;
    if onceover_store::is_same_file(&file, &broker.data_file()) {
        return Err(ImportError::OwnFile);
    }
    let open = move || {
        let source = BunqueueFile::open(&file)?;
        Ok::<_, BunqueueError>((source.queue_names()?, source.job_count()?, source))
    };
    let (in_file, job_count, source) = broker.run_blocking(open).await??;
    progress.set_total(job_count);
    let logged = broker.view(|core| core.storage.import_log(ImportKind::Rename, None)).await??;
    let local =
        broker.view(|core| core.engine.queues().into_iter().map(|queue| queue.name).collect::<Vec<_>>()).await?;
    let names = QueueNames::choose(&in_file, &rename_queues, &local, logged).map_err(ImportError::Rename)?;
    Ok((source, names))
}

async fn run(
    broker: &BrokerHandle,
    source: BunqueueFile,
    names: QueueNames,
    progress: &Progress,
    report: &mut ImportReport,
) -> Result<(), ImportError> {
    let (sender, mut batches) = mpsc::channel(1);
    let now = broker.now();
    let read = broker.run_blocking(move || reader::read(&source, &names, now, sender));
    // Returning drops the receiver, which stops the reader.
    let write = async move {
        while let Some(batch) = batches.recv().await {
            if progress.is_canceled() {
                return Err(ImportError::Canceled);
            }
            import_batch(broker, batch, progress, report).await?;
        }
        Ok(())
    };
    let (written, read) = tokio::join!(write, read);
    written?;
    match read? {
        Err(Stop::Failed(error)) => Err(error.into()),
        Ok(()) | Err(Stop::Abandoned) => Ok(()),
    }
}

async fn import_batch(
    broker: &BrokerHandle,
    batch: Vec<Entry>,
    progress: &Progress,
    report: &mut ImportReport,
) -> Result<(), ImportError> {
    let batch = broker.view(move |core| compare_with_log(core, batch)).await??;
    let jobs = batch.iter().filter(|entry| entry.is_job()).count();
    let (mut items, mut sent) = (Vec::new(), Vec::new());
    for Entry { subject, content } in batch {
        match (content, subject) {
            (Content::Item(item, adjustments), subject) => {
                items.push(item);
                sent.push((subject, adjustments));
            }
            (Content::Skipped(note), Some(subject)) => report.add_note(&subject, note),
            (Content::Logged, Some(subject)) => report.add_already_imported(&subject),
            (Content::Skipped(_) | Content::Logged, None) => {}
        }
    }
    if !items.is_empty() {
        let Reply::Imported { outcomes, keys } = broker.execute(Command::Import(items)).await? else {
            unreachable!("the engine never rejects an import command");
        };
        report.add_keys(keys);
        for ((subject, adjustments), outcome) in sent.into_iter().zip(outcomes) {
            if let Some(subject) = subject {
                report.add_outcome(&subject, outcome, adjustments);
            }
        }
    }
    progress.advance(jobs as u64);
    Ok(())
}

/// Marks the entries that the import log already has, and adds what the log knows to the others.
fn compare_with_log(core: &CoreView<'_>, mut batch: Vec<Entry>) -> Result<Vec<Entry>, StoreError> {
    let log_start = core.storage.import_log_start()?;
    let has = |entry: &ImportLogEntry| {
        Ok::<_, StoreError>(
            core.storage.import_log(entry.kind, Some(&entry.name))?.iter().any(|logged| logged.matches(entry)),
        )
    };
    for entry in &mut batch {
        let Content::Item(item, _) = &mut entry.content else { continue };
        let is_logged = match item {
            ImportItem::Job(job) => {
                if let ImportedState::Blocked(dependencies) = &mut job.state {
                    for dependency in dependencies {
                        if let Some(pending) = &mut dependency.pending
                            && look_up_job(core, pending, log_start)?
                        {
                            dependency.pending = None;
                        }
                    }
                }
                look_up_job(core, &mut job.source, log_start)?
            }
            ImportItem::Schedule(schedule) => has(&schedule.log_entry)?,
            ImportItem::Settings { log_entry, .. } => has(log_entry)?,
            ImportItem::CompletedId(_) | ImportItem::Log(_) => false,
        };
        if is_logged {
            entry.content = Content::Logged;
        } else if let ImportItem::Job(job) = item
            && has_lookalike(core, job)?
        {
            entry.content = Content::Skipped(Reason::IdInUse.into());
        }
    }
    Ok(batch)
}

/// Returns whether a different local job has the same ID and creation time. A client can choose both, so they do not prove identity.
fn has_lookalike(core: &CoreView<'_>, job: &ImportedJob) -> Result<bool, StoreError> {
    let Some(local) = core.engine.job_by_id(&job.source.id) else { return Ok(false) };
    if !local.has_custom_id
        || local.created_at != job.source.log_entry.created_at
        || !job.source.predecessors.is_empty()
    {
        return Ok(false);
    }
    let value = |data: Option<&[u8]>| data.map(to_json_value).unwrap_or_default();
    Ok(local.spec.name != job.add.spec.name
        || value(core.payload_of(local)?.as_deref()) != value(job.add.data.as_deref()))
}

/// Returns whether the import log has the job, and fills in the earlier jobs with its ID.
fn look_up_job(core: &CoreView<'_>, job: &mut SourceJob, log_start: Generation) -> Result<bool, StoreError> {
    let logged = core.storage.import_log(ImportKind::Job, Some(&job.log_entry.name))?;
    job.predecessors = logged.iter().map(|entry| entry.created_at).collect();
    job.log_start = log_start;
    Ok(logged.iter().any(|entry| entry.matches(&job.log_entry)))
}
