//! The edits of a job's payload, and the payload that each run received.

use crate::add_log::job_record::{JobRecord, KeptValue, Worker};
use crate::add_log::{AddEntry, AddSource};
use crate::common::limits::{ADD_LOG_PAYLOAD_BYTES_MAX, RECORDED_EDITS_MAX, RECORDED_RUN_PAYLOAD_BYTES_MAX};
use onceover_backend::incidental::Differences;
use onceover_backend::record::{PayloadEdit, Run};
use onceover_backend::{Content, JobState};
use onceover_engine::model::job_spec::Payload;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Edit {
    pub at: i64,
    pub client: Option<AddSource>,
    /// How many runs had started.
    pub runs_before: u64,
    /// Whether the worker of the latest run made the edit. `None` if that is unknown.
    pub is_by_worker: Option<bool>,
}

/// The payload of the runs from one run on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PayloadVersion {
    runs_before: u64,
    /// `None` if the payload is unknown.
    data: Option<KeptValue>,
}

impl PayloadVersion {
    fn bytes(&self) -> usize {
        self.data.as_ref().and_then(|data| data.bytes.as_ref()).map_or(0, |bytes| bytes.len())
    }
}

/// The payload that a run received.
#[derive(Clone, Copy, Debug)]
pub enum Received<'a> {
    Original,
    Edited(&'a KeptValue),
    Unknown,
}

impl JobRecord {
    /// `run` is an index into `runs`.
    #[must_use]
    pub fn received(&self, run: usize) -> Received<'_> {
        let runs_before = self.omitted_runs + run as u64;
        match self.versions.iter().rfind(|version| version.runs_before <= runs_before) {
            Some(version) => version.data.as_ref().map_or(Received::Unknown, Received::Edited),
            None if self.has_undated_edit() => Received::Unknown,
            None => Received::Original,
        }
    }

    /// Version 0.5.0 kept only the result of the last edit.
    fn has_undated_edit(&self) -> bool {
        self.edited_data.is_some() && self.edits.is_empty()
    }

    pub(super) fn record_edit(&mut self, at: i64, data: Payload, client: Option<AddSource>) {
        if self.has_undated_edit() {
            self.versions.insert(0, PayloadVersion { runs_before: 0, data: None });
        }
        let edit = Edit { at, runs_before: self.run_count(), is_by_worker: self.is_worker(client.as_ref()), client };
        if self.edits.len() >= RECORDED_EDITS_MAX {
            // A handler that keeps saving its progress must not displace another client's edit.
            self.edits.remove(self.edits.iter().position(|edit| edit.is_by_worker == Some(true)).unwrap_or(0));
        }
        self.edits.push(edit);
        self.edited_data = Some(KeptValue::new(data, ADD_LOG_PAYLOAD_BYTES_MAX));
    }

    fn is_worker(&self, editor: Option<&AddSource>) -> Option<bool> {
        let Some(run) = self.runs.last() else { return Some(false) };
        match (editor?, run.worker.as_ref()?.client.as_ref()?) {
            (AddSource::Client(editor), AddSource::Client(worker)) if editor.serves(worker) => Some(true),
            // The worker may have reconnected.
            (AddSource::Client(_), _) if run.disconnected_at.is_some() => None,
            _ => Some(false),
        }
    }

    /// Keeps the payload for the run that is about to start.
    #[inline]
    pub(super) fn record_delivery(&mut self) {
        let Some(data) = &self.edited_data else { return };
        let last = self.versions.last().and_then(|version| version.data.as_ref());
        if last.is_some_and(|last| last.len == data.len && last.bytes == data.bytes) {
            return;
        }
        self.versions.push(PayloadVersion { runs_before: self.run_count(), data: Some(data.clone()) });
        while self.versions.get(1).is_some_and(|next| next.runs_before <= self.omitted_runs) {
            self.versions.remove(0);
        }
        let mut bytes = 0;
        for version in self.versions.iter_mut().rev() {
            bytes += version.bytes();
            if bytes > RECORDED_RUN_PAYLOAD_BYTES_MAX
                && let Some(data) = &mut version.data
            {
                data.bytes = None;
            }
        }
    }

    /// Records that the latest run may have started before or after an edit.
    pub(super) fn forget_delivery(&mut self) {
        self.versions.push(PayloadVersion { runs_before: self.run_count().saturating_sub(1), data: None });
    }

    #[inline]
    pub(super) fn edit_bytes(&self) -> usize {
        let versions = self.versions.iter().map(|version| size_of::<PayloadVersion>() + version.bytes());
        self.edits.len() * size_of::<Edit>() + versions.sum::<usize>()
    }
}

impl AddEntry {
    /// Returns the JSON that a run of the add's job received, or `None` if that is unknown. `run` is an index into the record's runs.
    #[must_use]
    pub fn received(&self, run: usize) -> Option<Content> {
        match self.record.as_ref()?.received(run) {
            Received::Original => Some(self.data_json()),
            Received::Edited(data) => Some(self.value_json(data)),
            Received::Unknown => None,
        }
    }

    /// Returns the runs of the add's job. If the job was edited, the newest ones have their payloads.
    pub fn labeled_runs(&self, label: impl Fn(&Worker) -> String) -> Vec<Run> {
        let Some(record) = &self.record else { return Vec::new() };
        let mut runs: Vec<Run> = record.runs.iter().map(|run| run.labeled(&label)).collect();
        if record.edited_data.is_none() {
            return runs;
        }
        let mut bytes = 0;
        for (index, run) in runs.iter_mut().enumerate().rev() {
            let Some(Content::Loaded(json)) = self.received(index) else { continue };
            bytes += json.len();
            if bytes > RECORDED_RUN_PAYLOAD_BYTES_MAX {
                break;
            }
            run.payload = Some(json.into());
        }
        runs
    }

    /// Returns the edits of the add's job, oldest first.
    #[must_use]
    pub fn edits(&self) -> Vec<PayloadEdit> {
        let late = self.late_edit();
        let describe = |edit: &Edit| PayloadEdit {
            at: edit.at,
            client: edit.client.as_ref().map(AddSource::label),
            is_by_worker: edit.is_by_worker == Some(true),
            is_late: late.is_some_and(|late| std::ptr::eq(late, edit)),
        };
        self.record.iter().flat_map(|record| &record.edits).map(describe).collect()
    }

    /// Returns the last edit that another client made after the start of the run that completed the job, if it changed anything.
    pub(super) fn late_edit(&self) -> Option<&Edit> {
        let record = self.record.as_ref().filter(|record| record.state == JobState::Completed && !record.is_lost)?;
        let is_late = |edit: &&Edit| edit.runs_before == record.run_count() && edit.is_by_worker == Some(false);
        let edit = record.edits.iter().rfind(is_late)?;
        let received = self.received(record.runs.len().checked_sub(1)?)?;
        let edited = self.value_json(record.edited_data.as_ref()?);
        let is_change = match edited.text().zip(received.text()) {
            Some(_) if edited.is_same_json(&received) => false,
            Some((new, old)) => Differences::between(new, old, edit.at).is_none_or(|found| found.is_change),
            None => edited.bytes() != received.bytes(),
        };
        is_change.then_some(edit)
    }
}
