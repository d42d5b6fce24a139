//! What the scripts of BullMQ and Bull have done, as the Redis server reports it with each commit.

use crate::add_log::job_record::JobStep;
use crate::add_log::{AddEntry, AddSource, Category};
use arcstr::ArcStr;
use onceover_backend::record::Flush;
use onceover_backend::trace::{Expiry, Library, OverwrittenJob, PreviousJob};
use onceover_backend::{Add, Content, Decision, JobState, QueueName, QueueSystem, scripted};
use onceover_engine::model::call_site::CallSite;
use onceover_engine::model::fault::Fault;
use onceover_engine::model::history::JobOutcome;
use onceover_engine::model::ids::ConnId;
use onceover_engine::model::job_spec::{Payload, payload_as_hex};
use onceover_engine::model::key::{DecisionCode, Outcome};
use onceover_engine::time::Timestamp;
use onceover_wire::json::to_json;
use onceover_wire::msgpack::{Raw, Value};
use serde::{Deserialize, Serialize};

use std::net::SocketAddr;
use std::num::NonZeroI64;
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

#[derive(Debug)]
pub enum ScriptEvent {
    Add(Arc<ScriptedAdd>, AddSource),
    CallSite(Box<LateCallSite>),
    /// A job has completed or failed permanently in the queue with this local ID.
    Finished(Arc<str>, JobOutcome),
    Job(Box<ScriptedJobEvent>),
    /// The connection of a worker has closed.
    Disconnected(ConnId),
    /// One database, or all of them, was emptied. The job IDs in its adds would name other jobs.
    Flushed(Box<Flush>),
}

/// The callers of a connection's last add, which the hook of `onceoverd run` has sent after it.
#[derive(Debug)]
pub struct LateCallSite {
    pub peer: SocketAddr,
    pub added_at: Timestamp,
    pub site: Arc<CallSite>,
}

/// A change to a BullMQ or Bull job.
#[derive(Debug)]
pub struct ScriptedJobEvent {
    pub at: Timestamp,
    /// The queue's local ID.
    pub queue: Arc<str>,
    pub id: Box<str>,
    /// The job's key. Read only when the job is created or started.
    pub key: Option<Box<str>>,
    pub step: JobStep,
}

/// An add of BullMQ or Bull, and what its script decided. The log holds tens of thousands, so similar adds share their values.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScriptedAdd {
    pub at: Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<ArcStr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub custom_id: Option<ArcStr>,
    /// The job that was created or returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub job: Option<ArcStr>,
    /// JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<Arc<Content>>,
    /// As the client sent them, because most are never read. `None` if they were too long to keep.
    #[serde(with = "payload_as_hex", skip_serializing_if = "Option::is_none")]
    pub options: Option<Payload>,
    pub options_bytes: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_after: Option<Expiry>,
    /// The job's `timestamp` field, which tells it from other jobs with its ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub job_timestamp: Option<NonZeroI64>,
    /// Its fields can be used as the add's own. A change copies them first if they are shared.
    #[serde(flatten)]
    pub common: Arc<CommonFields>,
}

/// The fields of a [`ScriptedAdd`] that similar adds usually have in common.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CommonFields {
    pub database: u8,
    /// The queue's local ID, such as `mail@bullmq`.
    pub queue: Arc<str>,
    /// `None` if the script's writes match no known decision.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub decision: Option<DecisionCode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<Arc<Content>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaced_job: Option<ArcStr>,
    /// The payload of the returned job, if it differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub existing_data: Option<Arc<Content>>,
    /// The state of the job that was returned or replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub existing_state: Option<JobState>,
    /// The options of the returned job's add, if they were sent differently.
    #[serde(with = "payload_as_hex", skip_serializing_if = "Option::is_none")]
    pub existing_options: Option<Payload>,
    /// When that add was made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub existing_at: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub library: Option<Library>,
    /// `None` if the key was free.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_before: Option<Expiry>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub previous: Option<Box<PreviousJob>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overwritten: Option<Box<OverwrittenJob>>,
    /// The returned job has been removed, so only the add log can have its payload.
    #[serde(skip)]
    pub is_owner_gone: bool,
    pub has_children: bool,
    /// Whether the job ID was sent as a number with more digits than Redis keeps.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_long_id: bool,
    /// If the add's transaction added a flow: the add's position in it, from 1, and its number of adds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub batch: Option<(u32, u32)>,
    /// What the script returned instead of a job ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<ArcStr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<Fault>,
    /// The client's address. `None` for an add from the UI.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer: Option<SocketAddr>,
    /// The name that the client gave its connection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connection_name: Option<ArcStr>,
    /// The entry that this add replays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay_of: Option<u64>,
    /// Whether `replay_of` is this job's own original in a flow. Before 0.6.0, all adds of a replayed flow named the selected one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub replays_flow_job: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call_site: Option<Arc<CallSite>>,
}

impl Deref for ScriptedAdd {
    type Target = CommonFields;

    fn deref(&self) -> &CommonFields {
        &self.common
    }
}

impl DerefMut for ScriptedAdd {
    fn deref_mut(&mut self) -> &mut CommonFields {
        Arc::make_mut(&mut self.common)
    }
}

impl ScriptedAdd {
    #[must_use]
    pub fn outcome(&self) -> Option<Outcome> {
        self.decision.map(DecisionCode::outcome)
    }

    /// Returns the add as it is logged if its changes could not be stored.
    #[must_use]
    pub fn rejected_by_storage(&self, error: &str) -> ScriptedAdd {
        let mut add = ScriptedAdd { job: None, key_after: self.key_before, ..self.clone() };
        add.decision = Some(DecisionCode::RejectedStorage);
        add.error = Some(error.into());
        add.replaced_job = None;
        add.existing_data = None;
        add.existing_state = None;
        add.overwritten = None;
        add
    }

    #[must_use]
    pub fn backend_decision(&self) -> Decision {
        self.decision.map_or(Decision::Unknown, |code| Decision::parse(code.as_str()))
    }

    /// See [`QueueName::from_redis_id`].
    #[must_use]
    pub fn queue_name(&self) -> QueueName {
        QueueName::from_redis_id(QueueSystem::split_local_id(&self.queue).1)
    }

    #[must_use]
    pub fn options_json(&self) -> Content {
        self.options.as_deref().map_or_else(|| Content::not_loaded(Some(self.options_bytes)), options_to_json)
    }

    /// Returns the add as a backend reports it. `entry` is its entry in the log.
    #[must_use]
    pub fn to_add(&self, entry: &AddEntry) -> Add {
        let owned = |text: &Option<ArcStr>| text.as_deref().map(str::to_owned);
        let add = Add {
            job: owned(&self.job),
            key: owned(&self.key),
            unused_id: owned(&self.custom_id).filter(|_| self.job != self.custom_id),
            replaced_job: owned(&self.replaced_job),
            data: self.data.as_deref().cloned(),
            options: Some(self.options_json()),
            existing_data: self.existing_data.as_deref().cloned(),
            existing_state: self.existing_state,
            trace: entry.trace(),
            client: Some(entry.client_label()),
            fault: self.fault.map(|fault| fault.as_str().to_owned()),
            ..Add::new(self.queue_name(), self.at.0, entry.seq.to_string(), self.backend_decision())
        };
        scripted::complete(add, self.name.as_deref().cloned(), self.has_children, self.error.as_deref())
    }

    /// Frees each value that `earlier` also has, and refers to that copy instead.
    pub(crate) fn share_values_with(&mut self, earlier: &ScriptedAdd) {
        fn share<T: Clone + PartialEq>(value: &mut T, earlier: &T) {
            if value == earlier {
                value.clone_from(earlier);
            }
        }
        share(&mut self.key, &earlier.key);
        share(&mut self.custom_id, &earlier.custom_id);
        share(&mut self.job, &earlier.job);
        share(&mut self.data, &earlier.data);
        share(&mut self.options, &earlier.options);
        share(&mut self.common, &earlier.common);
        if let Some(common) = Arc::get_mut(&mut self.common) {
            share(&mut common.queue, &earlier.queue);
            share(&mut common.name, &earlier.name);
            share(&mut common.existing_data, &earlier.existing_data);
            share(&mut common.connection_name, &earlier.connection_name);
            share(&mut common.call_site, &earlier.call_site);
        }
    }

    pub(crate) fn is_in(&self, category: Category) -> bool {
        match category {
            Category::Deduplicated => self.outcome() == Some(Outcome::Deduplicated),
            Category::Rejected => self.outcome() == Some(Outcome::Rejected),
            Category::DataDiffers => self.existing_data.is_some() || self.overwritten.is_some(),
            Category::Replay => self.replay_of.is_some(),
            Category::MayRunTwice => self.previous.as_ref().is_some_and(|previous| previous.may_run_twice()),
        }
    }

    /// Returns the size of the fields that have no fixed one.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let texts = [&self.key, &self.custom_id, &self.job, &self.replaced_job, &self.error, &self.connection_name];
        let texts = texts.into_iter().flatten().map(|text| text.len());
        let values = [&self.name, &self.data, &self.existing_data]
            .into_iter()
            .filter_map(Option::as_deref)
            .chain(self.overwritten.as_ref().map(|job| &job.data))
            .map(|value| value.known_text().len());
        let options = self.options.iter().chain(&self.existing_options).map(|options| options.len());
        self.queue.len()
            + self.call_site.as_ref().map_or(0, |site| site.bytes())
            + texts.chain(values).chain(options).chain(self.previous.as_ref().map(|job| job.id.len())).sum::<usize>()
    }
}

/// Converts job options. BullMQ sends MessagePack, Bull 3 sends JSON, and Bull 4 sends JSON in a MessagePack string.
pub(crate) fn options_to_json(options: &[u8]) -> Content {
    let text = |bytes: &[u8]| Content::from(&*String::from_utf8_lossy(bytes));
    match Raw::parse(options).map(Raw::value) {
        Ok(Value::Str(json)) => text(json),
        Ok(_) => text(to_json(options).as_ref()),
        Err(_) => text(options),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similar_adds_share_values_without_affecting_each_other() {
        let json = |job| {
            serde_json::json!({
                "at": 7, "database": 2, "queue": "q@bullmq-2", "job": job, "data": Content::from("{}"), "options_bytes": 0,
                "existing_options": "80", "has_children": false, "peer": "127.0.0.1:5", "key_before": Expiry::At(9),
            })
        };
        let [first, mut second] =
            ["1", "2"].map(|job| serde_json::from_str::<ScriptedAdd>(&json(job).to_string()).unwrap());
        second.share_values_with(&first);
        assert!(Arc::ptr_eq(&first.common, &second.common));
        assert_eq!(second.data.as_ref().map(Arc::strong_count), Some(2));
        assert_eq!(serde_json::json!(second), json("2"));
        second.replay_of = Some(1);
        assert_eq!(serde_json::json!(first), json("1"));
    }
}
