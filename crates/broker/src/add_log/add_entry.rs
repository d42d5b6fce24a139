//! The entries of the add log.

use crate::add_log::job_record::JobRecord;
use crate::add_log::scripted::ScriptedAdd;
use crate::add_log::unsaved::Saved;
use crate::common::client::Client;
use crate::common::limits::ADD_LOG_PAYLOAD_BYTES_MAX;
use onceover_backend::scripted::client_label;
use onceover_backend::trace::JobTrace;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::ids::Origin;
use onceover_engine::model::job_spec::{Add, Payload, payload_as_hex};
use onceover_engine::model::key::Outcome;
use onceover_engine::time::Timestamp;
use onceover_wire::request::RejectedAdd;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// One add in the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AddEntry {
    /// The sequence number, from 1. It ascends, and skips some numbers after a crash.
    pub seq: u64,
    /// The add and its decision.
    pub add: LoggedAdd,
    pub source: AddSource,
    /// Microseconds from reading the frame to releasing the response. 0 for the broker's own adds.
    pub took_us: u64,
    /// The original payload size. The logged payload is truncated to 256 KiB.
    pub data_bytes: usize,
    /// The payload that the returned job had at the time, if it differed, was in memory and is not too large.
    #[serde(with = "payload_as_hex", default, skip_serializing_if = "Option::is_none")]
    pub owner_data: Option<Payload>,
    /// Whether the add is a late duplicate now. `None` if that is unknown.
    #[serde(default)]
    pub is_late: Option<bool>,
    /// What has happened to the job that the add created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<Box<JobTrace>>,
    /// The runs and the end of that job. Unlike `job`, this is also kept for an add without a key or custom ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record: Option<Arc<JobRecord>>,
    /// Set only in a copy from [`AddLog::with_status`](super::AddLog::with_status).
    #[serde(skip)]
    pub status: Option<Box<onceover_backend::status::StatusReport>>,
    #[serde(skip)]
    pub(crate) saved: Saved,
    /// The bytes that the entry counts toward the log's limit.
    #[serde(skip)]
    pub(crate) weight: u32,
}

/// A logged add, with or without a decision.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LoggedAdd {
    /// The engine made a decision.
    Decided(Box<AddRecord>),
    /// The add was invalid, and never reached the engine.
    #[serde(rename = "Refused")]
    Invalid(Box<InvalidEntry>),
    /// A script of BullMQ or Bull made the decision.
    Scripted(Arc<ScriptedAdd>),
}

/// An add that was rejected before it reached the engine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InvalidEntry {
    pub at: Timestamp,
    #[serde(skip)]
    pub origin: Origin,
    /// The error that the client received.
    pub text: String,
    /// The fields that could be read.
    pub add: RejectedAdd,
}

/// The sender of an add. Serialized as its label.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "String", from = "String")]
pub enum AddSource {
    Client(Arc<Client>),
    App,
    /// A client of the HTTP interface.
    Http,
    /// The broker itself, for a follower or the next run of a repeating job.
    Broker,
    /// The label of a client from before the last restart.
    PreviousRun(Arc<str>),
}

impl From<AddSource> for String {
    fn from(source: AddSource) -> String {
        source.label()
    }
}

impl From<String> for AddSource {
    fn from(label: String) -> AddSource {
        let known =
            [AddSource::App, AddSource::Http, AddSource::Broker].into_iter().find(|source| source.label() == label);
        known.unwrap_or_else(|| AddSource::PreviousRun(label.into()))
    }
}

impl AddSource {
    /// Returns a label such as `node #3`, `window` or `broker`.
    #[must_use]
    pub fn label(&self) -> String {
        match self {
            AddSource::Client(client) => client.label(),
            AddSource::App => "window".to_owned(),
            AddSource::Http => "HTTP".to_owned(),
            AddSource::Broker => "broker".to_owned(),
            AddSource::PreviousRun(label) => label.to_string(),
        }
    }
}

impl AddEntry {
    /// Returns when the add was decided or rejected.
    #[must_use]
    pub fn at(&self) -> Timestamp {
        match &self.add {
            LoggedAdd::Decided(record) => record.at,
            LoggedAdd::Invalid(rejected) => rejected.at,
            LoggedAdd::Scripted(add) => add.at,
        }
    }

    #[must_use]
    pub fn scripted(&self) -> Option<&Arc<ScriptedAdd>> {
        if let LoggedAdd::Scripted(add) = &self.add { Some(add) } else { None }
    }

    /// Names the sender. A Redis client is named by its connection or else its process, followed by its address.
    #[must_use]
    pub fn client_label(&self) -> String {
        let label = self.source.label();
        let Some((add, peer)) = self.scripted().and_then(|add| Some((add, add.peer?.to_string()))) else {
            return label;
        };
        let process = Some(&*label).filter(|label| !label.starts_with(&peer));
        client_label(peer, add.connection_name.as_deref().or(process))
    }

    /// Returns the engine's record, which only a valid bunqueue add has.
    #[must_use]
    pub fn decided(&self) -> Option<&AddRecord> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(record),
            LoggedAdd::Invalid(_) | LoggedAdd::Scripted(_) => None,
        }
    }

    /// Returns the queue's local ID, unless an invalid add had no readable one.
    #[must_use]
    pub fn queue(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(&record.add.spec.queue),
            LoggedAdd::Invalid(rejected) => rejected.add.queue.as_deref(),
            LoggedAdd::Scripted(add) => Some(&add.queue),
        }
    }

    /// Returns the requested deduplication key.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.dedup_key.as_deref(),
            LoggedAdd::Invalid(rejected) => rejected.add.key.as_deref(),
            LoggedAdd::Scripted(add) => add.key.as_deref(),
        }
    }

    /// Returns the requested custom job ID.
    #[must_use]
    pub fn custom_id(&self) -> Option<String> {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.custom_id.as_ref().map(ToString::to_string),
            LoggedAdd::Invalid(rejected) => rejected.add.custom_id.clone(),
            LoggedAdd::Scripted(add) => add.custom_id.as_deref().map(str::to_owned),
        }
    }

    /// Returns the job name, unless an invalid add had no readable one.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(&record.add.spec.name),
            LoggedAdd::Invalid(rejected) => rejected.add.name.as_deref(),
            LoggedAdd::Scripted(add) => add.name.as_ref()?.text(),
        }
    }

    /// Returns the fault that was injected into the add.
    #[must_use]
    pub fn fault(&self) -> Option<Fault> {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.fault(),
            LoggedAdd::Invalid(_) => None,
            LoggedAdd::Scripted(add) => add.fault,
        }
    }

    /// Returns whether the payload was truncated, in which case the add cannot be replayed.
    #[must_use]
    pub fn is_truncated(&self) -> bool {
        self.data_bytes > ADD_LOG_PAYLOAD_BYTES_MAX
    }

    #[must_use]
    pub fn is_in(&self, category: Category) -> bool {
        let record = match &self.add {
            LoggedAdd::Decided(record) => record,
            LoggedAdd::Invalid(_) => return category == Category::Rejected,
            LoggedAdd::Scripted(add) => return add.is_in(category),
        };
        match category {
            Category::Deduplicated => record.decision.code.outcome() == Outcome::Deduplicated,
            Category::Rejected => record.decision.code.outcome() == Outcome::Rejected,
            Category::DataDiffers => record.decision.facts.data_differs,
            Category::Replay => record.replay_of.is_some(),
            Category::MayRunTwice => record.decision.may_run_twice(),
        }
    }

    /// Returns whether the add has a key or custom ID, and so takes part in deduplication.
    pub(crate) fn has_identity(&self) -> bool {
        match &self.add {
            LoggedAdd::Decided(record) => record.add.dedup_key.is_some() || record.add.custom_id.is_some(),
            LoggedAdd::Invalid(rejected) => rejected.add.key.is_some() || rejected.add.custom_id.is_some(),
            LoggedAdd::Scripted(add) => add.key.is_some() || add.custom_id.is_some(),
        }
    }

    pub(crate) fn measure(&self) -> usize {
        const ENTRY: usize = 512;
        let variable = match &self.add {
            LoggedAdd::Decided(record) => add_bytes(&record.add),
            LoggedAdd::Scripted(add) => add.bytes(),
            LoggedAdd::Invalid(rejected) => {
                let RejectedAdd { queue, name, key, custom_id, call_site } = &rejected.add;
                let texts = [queue, name, key, custom_id].map(|text| text.as_ref().map_or(0, String::len));
                texts.iter().sum::<usize>() + rejected.text.len() + call_site.as_ref().map_or(0, |site| site.bytes())
            }
        };
        ENTRY
            + variable
            + self.owner_data.as_ref().map_or(0, |data| data.len())
            + self.record.as_ref().map_or(0, |record| record.bytes())
    }
}

fn add_bytes(add: &Add) -> usize {
    let spec = &add.spec;
    let key = add.dedup_key.as_ref().map_or(0, |key| key.len());
    let data = add.data.as_ref().map_or(0, |data| data.len());
    let rare = spec.rare.as_ref().map_or(0, |rare| {
        let ids = rare.depends_on.len() + rare.children_ids.len();
        ids * 48 + rare.tags.iter().map(|tag| tag.len() + 24).sum::<usize>()
    });
    let long =
        add.notes.as_ref().map_or(0, |notes| notes.long_integers.iter().map(|long| long.digits.len() + 40).sum());
    let unknown: usize = add.unknown_options().iter().map(|path| path.len() + 24).sum();
    let site = add.notes.as_ref().and_then(|notes| notes.call_site.as_ref()).map_or(0, |site| site.bytes());
    spec.queue.len() + spec.name.len() + key + data + rare + long + unknown + site
}

/// A category to filter entries by. The log indexes each category, so that paging needs no scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Category {
    /// The add was deduplicated, and created no job.
    Deduplicated,
    /// The add got an error response.
    Rejected,
    /// The add was deduplicated, and its payload differs from the owner's.
    DataDiffers,
    /// The add was replayed from the UI.
    Replay,
    /// The requested work may run twice.
    MayRunTwice,
}

impl Category {
    pub(crate) const ALL: [Category; 5] =
        [Category::Deduplicated, Category::Rejected, Category::DataDiffers, Category::Replay, Category::MayRunTwice];
}
