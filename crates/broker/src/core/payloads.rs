//! Loads the payloads and results that a turn sends from disk.

use super::Core;
use crate::common::error::BrokerDown;
use crate::core::turn::Turn;
use crate::outbox::{Outbox, Outgoing};
use onceover_engine::api::event::{Event, EventKind};
use onceover_engine::api::rejection::Rejection;
use onceover_engine::api::reply::{FlowReply, JobRecord, Reply};
use onceover_engine::model::ids::Generation;
use onceover_engine::model::job::{Blob, Job};
use onceover_engine::model::limits::RESPONSE_BYTES_MAX;
use onceover_store::{BlobKind, Storage, StoreError};
use std::sync::Arc;

impl<S: Storage> Core<S> {
    /// Completes the turn's output. Call this before the commit, which can delete or edit a job that an earlier command has read.
    pub(super) fn load_payloads(&mut self, turn: &mut Turn, outbox: &mut Outbox) {
        outbox.fill(|out| load_or_reject(out, &self.storage));
        self.publisher.load_payloads(&self.storage);
        for (_, response) in &mut turn.responses {
            if let Ok(reply) = response
                && let Err(error) = load_reply_payloads(reply, &self.storage)
            {
                *response = Err(BrokerDown::Storage { message: error.to_string() });
            }
        }
    }
}

/// Loads the on-disk parts of `out`. If that fails, replaces a reply with an error.
fn load_or_reject(out: &mut Outgoing, storage: &dyn Storage) {
    if let Err(reason) = load_outgoing(out, storage) {
        let text = match &reason {
            LoadError::TooLong => reason.to_string(),
            LoadError::Storage(error) => {
                tracing::error!(%error, "cannot read a payload");
                format!("Storage error: {error}")
            }
        };
        if let Outgoing::Reply { request, .. } = out {
            *out = Outgoing::Error { request: *request, text: text.into() };
        }
    }
}

fn load_outgoing(out: &mut Outgoing, storage: &dyn Storage) -> Result<(), LoadError> {
    match out {
        Outgoing::Reply { reply, .. } => load_reply_payloads(reply, storage),
        Outgoing::Event(event) => Ok(load_event(event, storage)?),
        Outgoing::Metrics { .. } => Ok(()),
        Outgoing::Error { .. }
        | Outgoing::Hello { .. }
        | Outgoing::Pong { .. }
        | Outgoing::Unsubscribed { .. }
        | Outgoing::Close => Ok(()),
    }
}

/// Loads the on-disk parts of `reply`.
///
/// # Errors
/// The database cannot be read, or a job list exceeds the maximum response size.
fn load_reply_payloads(reply: &mut Reply, storage: &dyn Storage) -> Result<(), LoadError> {
    match reply {
        Reply::Pulled { job: Some(job), .. } => Ok(load_record(&mut job.record, storage)?),
        Reply::PulledBulk { jobs, .. } => load_records(jobs.iter_mut().map(|job| &mut job.record), storage),
        Reply::Job(record) | Reply::JobWithVersion(record, _) | Reply::JobByCustomId(record) => {
            Ok(load_record(record, storage)?)
        }
        Reply::Jobs(records) | Reply::Dlq(records) => load_records(records.iter_mut(), storage),
        Reply::Result { key: Some(key), result, .. } | Reply::Waited { key: Some(key), result, .. } => {
            Ok(load_blob(result, || storage.result(*key))?)
        }
        Reply::Flow(FlowReply::Pushed(records)) => load_records(records.iter_mut(), storage),
        Reply::Flow(FlowReply::Values(values)) => {
            load_all(values.iter_mut().map(|child| (BlobKind::Result, child.key, &mut child.value)), storage)
        }
        Reply::Flow(FlowReply::Failures(failures)) => {
            let bytes: usize = failures.iter().map(|child| child.error.len()).sum();
            if bytes > RESPONSE_BYTES_MAX { Err(LoadError::TooLong) } else { Ok(()) }
        }
        Reply::Flow(FlowReply::Detached(_))
        | Reply::Pulled { job: None, .. }
        | Reply::Result { key: None, .. }
        | Reply::Waited { key: None, .. }
        | Reply::Ok
        | Reply::Rejected(_)
        | Reply::Added(_)
        | Reply::AddedBulk(_)
        | Reply::AlreadyFinalized
        | Reply::AckBulkIgnored { .. }
        | Reply::DataOk
        | Reply::Renewed { .. }
        | Reply::Count(_)
        | Reply::Imported { .. }
        | Reply::Worker(_)
        | Reply::Webhook(_)
        | Reply::WorkerRemoved
        | Reply::Workers { .. }
        | Reply::State { .. }
        | Reply::Progress { .. }
        | Reply::Counts(_)
        | Reply::PriorityCounts { .. }
        | Reply::LogAdded
        | Reply::Logs { .. }
        | Reply::KeyOwner(_)
        | Reply::KeysRemoved(_)
        | Reply::Removed(_)
        | Reply::Keys { .. }
        | Reply::Moved
        | Reply::Paused(_)
        | Reply::Cleaned(_)
        | Reply::Queues(_)
        | Reply::DlqStats { .. }
        | Reply::Limits(_)
        | Reply::Group(_)
        | Reply::StallConfig(_)
        | Reply::Rule(_)
        | Reply::Schedule(_)
        | Reply::DlqConfig(_)
        | Reply::Totals { .. } => Ok(()),
    }
}

/// Why a response's payloads could not be loaded.
#[derive(Debug, thiserror::Error)]
enum LoadError {
    /// The database cannot be read.
    #[error(transparent)]
    Storage(#[from] StoreError),
    /// The payloads and results exceed the maximum response size.
    #[error("{}", Rejection::ResponseTooLarge)]
    TooLong,
}

fn load_records<'a>(records: impl Iterator<Item = &'a mut JobRecord>, storage: &dyn Storage) -> Result<(), LoadError> {
    let blobs = records.flat_map(|record| {
        let Job { generation, data, result, .. } = &mut record.job;
        [(BlobKind::Payload, *generation, data), (BlobKind::Result, *generation, result)]
    });
    load_all(blobs, storage)
}

fn load_all<'a>(
    blobs: impl Iterator<Item = (BlobKind, Generation, &'a mut Blob)>,
    storage: &dyn Storage,
) -> Result<(), LoadError> {
    let (mut bytes, mut requested, mut empty) = (0, Vec::new(), Vec::new());
    for (what, job, blob) in blobs {
        match blob {
            Blob::InMemory(here) => bytes += here.len(),
            Blob::Absent => {}
            Blob::OnDisk => {
                requested.push((what, job));
                empty.push(blob);
            }
        }
    }
    let mut empty = empty.into_iter();
    if !requested.is_empty() {
        storage.read(&requested, &mut |found| {
            bytes += found.as_ref().map_or(0, |found| found.len());
            if let Some(blob) = empty.next() {
                *blob = Blob::from(found);
            }
            bytes <= RESPONSE_BYTES_MAX
        })?;
    }
    if bytes > RESPONSE_BYTES_MAX { Err(LoadError::TooLong) } else { Ok(()) }
}

fn load_record(record: &mut JobRecord, storage: &dyn Storage) -> Result<(), StoreError> {
    let job: Generation = record.job.generation;
    load_blob(&mut record.job.data, || storage.payload(job))?;
    load_blob(&mut record.job.result, || storage.result(job))
}

/// Loads an event's payload. Only `Failed` has a payload that may be on disk.
///
/// # Errors
/// The database cannot be read.
pub fn load_event(event: &mut Arc<Event>, storage: &dyn Storage) -> Result<(), StoreError> {
    let EventKind::Failed { generation, data: Some(Blob::OnDisk), .. } = event.kind else { return Ok(()) };
    let bytes = storage.payload(generation)?;
    if let EventKind::Failed { data, .. } = &mut Arc::make_mut(event).kind {
        *data = bytes.map(Blob::InMemory);
    }
    Ok(())
}

fn load_blob(
    blob: &mut Blob,
    read: impl FnOnce() -> Result<Option<onceover_engine::model::job_spec::Payload>, StoreError>,
) -> Result<(), StoreError> {
    if *blob == Blob::OnDisk {
        *blob = Blob::from(read()?);
    }
    Ok(())
}
