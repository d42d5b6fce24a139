//! The result of decoding a request frame: [`Decoded`].
//!
//! These types pass between this crate and a connection. They have no logic apart from error messages.

use onceover_engine::api::command::Command;
use onceover_engine::model::call_site::CallSite;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

/// A request ID, kept as MessagePack bytes so that it is echoed with its original type.
#[derive(Clone, PartialEq, Eq)]
pub struct ReqId(Bytes);

/// Stores short IDs inline, which covers all IDs that clients generate.
#[derive(Clone, PartialEq, Eq)]
enum Bytes {
    Inline { length: u8, bytes: [u8; INLINE_BYTES] },
    Heap(Box<[u8]>),
}

const INLINE_BYTES: usize = 22;

impl ReqId {
    pub(crate) fn new(value: &[u8]) -> ReqId {
        let mut bytes = [0; INLINE_BYTES];
        match bytes.get_mut(..value.len()) {
            Some(inline) => {
                inline.copy_from_slice(value);
                ReqId(Bytes::Inline { length: value.len() as u8, bytes })
            }
            None => ReqId(Bytes::Heap(value.into())),
        }
    }

    /// Returns the encoded MessagePack value.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        match &self.0 {
            Bytes::Inline { length, bytes } => &bytes[..usize::from(*length)],
            Bytes::Heap(bytes) => bytes,
        }
    }
}

impl fmt::Debug for ReqId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "ReqId({:02x?})", self.bytes())
    }
}

/// A valid request.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    Hello,
    Ping,
    Auth {
        /// Empty if no token was sent.
        token: String,
    },
    /// `SubscribeEvents`, which replaces any previous subscription.
    Subscribe {
        queue: Arc<str>,
    },
    Unsubscribe,
    /// A broker-wide query that the engine cannot answer alone.
    Monitor(Monitor),
    /// A command that the engine handles.
    Engine(Command),
}

/// A broker-wide query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Monitor {
    Stats,
    /// Metrics without a queue.
    Metrics,
    QueueMetrics {
        queue: Arc<str>,
        /// Counts permanent failures instead of completions.
        failed: bool,
        /// The first minute, where 0 is the newest.
        start: usize,
        /// The last minute. `None` means the oldest.
        end: Option<usize>,
    },
    Prometheus,
    StorageStatus,
    CompactMemory,
    /// `DashboardOverview`.
    Overview,
    /// `DashboardQueues`.
    Queues,
    /// `DashboardQueue`.
    Queue {
        queue: Arc<str>,
        /// The number of jobs to return per state. `None` returns no jobs.
        jobs: Option<usize>,
    },
    /// Does nothing, because the broker keeps no event log.
    TrimEvents,
    /// `ListAdds`, which returns the add log, newest first.
    Adds(Box<AddsQuery>),
    /// `ListAdds` with `summary`, which describes the BullMQ and Bull queues instead. An older broker ignores that field, whereas it would
    /// report a new command as a client's error.
    RedisSummary {
        with_job_ids: bool,
    },
}

/// The fields of `ListAdds`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddsQuery {
    pub queue: Option<Arc<str>>,
    /// Only adds with a lower number.
    pub before: Option<u64>,
    /// Only adds with a higher number.
    pub after: Option<u64>,
    pub limit: usize,
    /// Start with the oldest add in the range instead of the newest.
    pub ascending: bool,
    pub system: Systems,
    /// Only adds whose job has been removed.
    pub removed: bool,
    /// Includes the command that would send each bunqueue add again.
    pub request: bool,
    /// Only adds that created a job with this ID.
    pub job_id: Option<String>,
}

/// The queues that a list covers. BullMQ includes Bull.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Systems {
    #[default]
    Bunqueue,
    BullMq,
    All,
}

impl Systems {
    pub const NAMES: &[&str] = &["all", "bullmq", "bunqueue"];

    #[must_use]
    pub fn parse(name: &str) -> Option<Systems> {
        match name {
            "all" => Some(Systems::All),
            "bullmq" => Some(Systems::BullMq),
            "bunqueue" => Some(Systems::Bunqueue),
            _ => None,
        }
    }
}

/// A request frame, decoded as far as possible.
#[derive(Clone, Debug)]
pub struct Decoded {
    /// The ID to echo in the response. `None` if it was missing or unreadable.
    pub req_id: Option<ReqId>,
    /// The command name, for logs. Names of known commands are borrowed.
    pub cmd: Option<Cow<'static, str>>,
    pub result: Result<Request, DecodeError>,
    /// The frame shows that the client uses protocol 2: it has a job name inside the payload, or an ID that only those clients generate.
    /// The connection remembers this (see [`crate::encode::EncodeCtx`]).
    pub protocol2: bool,
    /// Job options in the request that the broker does not know.
    pub unknown_options: Vec<String>,
}

/// An invalid request. `Display` gives the error message for the response.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error("{text}")]
pub struct DecodeError {
    pub text: String,
    pub kind: DecodeErrorKind,
    /// The path of the invalid field, such as `dedup.ttl`, if it is known.
    pub field: Option<Box<str>>,
    /// The readable fields of a rejected add, for display.
    pub add: Option<Box<RejectedAdd>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecodeErrorKind {
    /// Not one MessagePack value, nesting too deep, or an identifier that is not UTF-8.
    BadFrame,
    /// The frame is not a map, or has no command.
    BadCommand,
    /// The command is unknown.
    Unknown,
    /// A field is missing or invalid.
    Invalid,
}

/// The readable fields of the add in a rejected `PUSH` or `PUSHB`. They are used only for display.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RejectedAdd {
    pub queue: Option<String>,
    /// The job's name.
    pub name: Option<String>,
    /// The deduplication key.
    pub key: Option<String>,
    pub custom_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call_site: Option<Arc<CallSite>>,
}

impl DecodeError {
    pub(crate) fn bad_frame() -> DecodeError {
        DecodeError::new(DecodeErrorKind::BadFrame, "Invalid command format".to_owned())
    }

    pub(crate) fn bad_command() -> DecodeError {
        DecodeError::new(DecodeErrorKind::BadCommand, "Invalid command".to_owned())
    }

    pub(crate) fn unknown(cmd: &str) -> DecodeError {
        DecodeError::new(DecodeErrorKind::Unknown, format!("Unknown command: {cmd}"))
    }

    pub(crate) fn invalid(text: impl Into<String>) -> DecodeError {
        DecodeError::new(DecodeErrorKind::Invalid, text.into())
    }

    pub(crate) fn in_field(field: &str, text: impl Into<String>) -> DecodeError {
        DecodeError { field: Some(field.into()), ..DecodeError::invalid(text) }
    }

    fn new(kind: DecodeErrorKind, text: String) -> DecodeError {
        DecodeError { text, kind, field: None, add: None }
    }
}
