//! Describes the job that an add created, from the add log alone.

use crate::add_log::job_record::{JobRecord, KeptValue, Worker};
use crate::add_log::{AddEntry, LoggedAdd};
use onceover_backend::record::RecordedJob;
use onceover_backend::{Content, scripted};
use onceover_engine::model::key::Outcome;
use onceover_wire::json::to_json;

impl AddEntry {
    /// Returns whether the add created a job, at once or after it was deferred.
    #[must_use]
    pub fn has_created_job(&self) -> bool {
        self.code().is_some_and(|code| code.outcome() == Outcome::Created) || self.deferred_job().is_some()
    }

    /// Returns the ID of the job that the add created.
    #[must_use]
    pub fn created_id(&self) -> Option<String> {
        match &self.add {
            _ if !self.has_created_job() => None,
            LoggedAdd::Decided(record) => record.decision.job.as_ref().map(ToString::to_string),
            LoggedAdd::Scripted(add) => self.deferred_job().or(add.job.as_deref()).map(str::to_owned),
            LoggedAdd::Invalid(_) => None,
        }
    }

    /// Returns when the job that the add created was removed.
    #[must_use]
    pub fn removed_at(&self) -> Option<i64> {
        self.record.as_ref()?.removed_at
    }

    /// See [`JobRecord::is_lost`].
    #[must_use]
    pub fn is_lost(&self) -> bool {
        self.record.as_ref().is_some_and(|record| record.is_lost)
    }

    /// Returns `None` if the add created no job.
    #[must_use]
    pub fn recorded_job(&self) -> Option<RecordedJob> {
        let empty = JobRecord::default();
        let record = self.record.as_deref().unwrap_or(&empty);
        let scripted_name = self.scripted().and_then(|add| add.name.as_deref().cloned()).map(scripted::label);
        Some(RecordedJob {
            seq: self.seq,
            queue: self.queue()?.to_owned(),
            id: self.created_id()?,
            name: scripted_name.unwrap_or_else(|| self.name().unwrap_or_default().to_owned()),
            key: self.key().map(str::to_owned),
            state: record.state,
            priority: self.priority(),
            added_at: self.at().0,
            finished_at: record.finished_at,
            removed_at: record.removed_at,
            error: record.error.clone(),
            data: record.edited_data.as_ref().map_or_else(|| self.data_json(), |data| self.value_json(data)),
            options: self.scripted().map(|add| add.options_json()),
            result: record.result.as_ref().map(|result| self.value_json(result)),
            logs: record.logs.clone(),
            logs_total: record.logs_total,
            runs: self.labeled_runs(Worker::label),
            edits: self.edits(),
            omitted_runs: record.omitted_runs,
            is_lost: record.is_lost,
            replayed_by: None,
        })
    }

    /// Returns the priority that the add asked for. This parses the options of a BullMQ or Bull add.
    #[must_use]
    pub fn priority(&self) -> Option<i64> {
        if let Some(record) = self.decided() {
            return Some(record.add.spec.priority.into());
        }
        let options: serde_json::Value = self.scripted()?.options_json().text()?.parse().ok()?;
        Some(options["priority"].as_i64().unwrap_or(0))
    }

    pub(super) fn data_json(&self) -> Content {
        if let Some(data) = self.scripted().and_then(|add| add.data.as_deref().cloned()) {
            return data;
        }
        let data = self.decided().and_then(|record| record.add.data.clone()).unwrap_or_default();
        self.value_json(&KeptValue { bytes: (!self.is_truncated()).then_some(data), len: self.data_bytes })
    }

    pub(super) fn value_json(&self, value: &KeptValue) -> Content {
        match &value.bytes {
            None => Content::not_loaded(Some(value.len as u64)),
            Some(bytes) if bytes.is_empty() => Content::from("null"),
            Some(json) if self.scripted().is_some() => Content::from(&*String::from_utf8_lossy(json)),
            Some(packed) => Content::from(&*String::from_utf8_lossy(to_json(packed).as_ref())),
        }
    }
}
