//! The messages that the core receives, including decoded client frames.

use crate::common::access::Access;
use crate::common::client::{Client, Problem};
use crate::common::error::{BrokerDown, CoreError};
use crate::core::AnyCore;
use crate::core::batch::Chunk;
use crate::observe::core_view::CoreView;
use crate::outbox::{Outbox, ReplySender};
use crate::webhook::body::RaisedAlert;
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::rejection::Rejection;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use onceover_store::StoreError;
use onceover_wire::request::{Monitor, RejectedAdd};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// A read-only query that the core runs between two turns.
pub type View = Box<dyn FnOnce(&CoreView<'_>) + Send>;

/// Decides on the core's thread whether a command may run.
pub type Condition = Box<dyn Fn(&CoreView<'_>) -> bool + Send>;

pub enum Message {
    /// A client has connected.
    Connected {
        client: Arc<Client>,
        /// The channel for the client's responses.
        sender: ReplySender,
    },
    /// Frames of one connection, in order.
    Frames(Frames),
    /// The socket is closed. Its jobs are released later, by `Disconnected`.
    HungUp(ConnId),
    /// A connection has ended, and its jobs must be released.
    Disconnected(ConnId),
    /// A client was rejected, or caused a protocol problem outside a frame.
    Problem(Arc<Client>, Problem),
    /// Something that the UI shows has changed outside the core: a client's process, the listen address, the database or a setting.
    ExternalChange,
    /// A command from the UI.
    Execute {
        command: Box<Command>,
        condition: Option<Condition>,
        /// Receives the response after the commit.
        respond_to: oneshot::Sender<CallResponse>,
    },
    /// A command from the HTTP API.
    Http {
        command: Box<Command>,
        /// For a chunk of a batch, the number of preceding adds and the total number of adds.
        batch_position: Option<(u32, u32)>,
        /// Receives the response after the commit.
        respond_to: oneshot::Sender<CallResponse>,
    },
    /// An add that the HTTP API has rejected, for the add log.
    InvalidAdd(Box<InvalidAdd>),
    /// Clear the add log.
    ClearLog,
    /// Remove the sample application's adds and history.
    ForgetSamples,
    Alert(Box<AlertMessage>),
    /// A query from the UI.
    View(View),
    /// A view that does not read the add log, and so need not wait until that is loaded.
    ViewWithoutLog(View),
    /// The tokens have changed. Disconnect the clients that have lost access.
    AccessChanged(Arc<Access>),
    /// Finish this turn, close the database, and continue with another core.
    Switch(Box<Switch>),
    /// Finish this turn, then give a testing request exclusive access to the core.
    Control(Control),
    /// Finish this turn, then stop.
    Stop,
}

/// An add that arrived over HTTP and could not be turned into a command.
pub struct InvalidAdd {
    /// The error that the client receives.
    pub text: String,
    /// The fields that could be read.
    pub add: RejectedAdd,
    /// Notified once the add is in the log.
    pub respond_to: oneshot::Sender<CallResponse>,
}

/// The response to a command from the UI or the HTTP API.
#[derive(Debug)]
pub struct CallResponse {
    /// The reply with its payloads loaded, or the error.
    pub reply: Result<Reply, BrokerDown>,
    /// The revision after the command.
    pub revision: u64,
    /// The sequence number of the command's add in the add log.
    pub add_seq: Option<u64>,
    /// The decision for each add. Only set for HTTP requests.
    pub decided: Vec<AddRecord>,
}

impl CallResponse {
    pub(crate) fn unmet_condition(revision: u64) -> CallResponse {
        CallResponse {
            reply: Ok(Reply::Rejected(Rejection::UnexpectedRemoval)),
            revision,
            add_seq: None,
            decided: Vec::new(),
        }
    }
}

/// Opens the next core, on the core's thread, after the previous database is closed. An error stops the broker.
pub type CoreOpener = Box<dyn FnOnce() -> Result<AnyCore, CoreError> + Send>;

/// Runs between two turns, at the broker's current time. An error stops the broker.
pub type Control = Box<dyn FnOnce(&mut AnyCore, Timestamp, &mut Outbox) -> Result<(), CoreError> + Send>;

/// A request to switch to another database.
pub struct Switch {
    pub next: CoreOpener,
    /// Notified once the new core is running.
    pub respond_to: oneshot::Sender<()>,
}

/// Frames that arrived together.
pub struct Frames {
    pub conn: ConnId,
    pub frames: Vec<Frame>,
    /// The size on the wire or in memory, whichever is larger.
    pub bytes: usize,
    /// When the read that completed them returned.
    pub read_at: Instant,
    /// The stream cannot be parsed any further. Close the connection after these frames are answered.
    pub last: bool,
    /// The frames' share of the inbox, which is released when they are dropped.
    pub permit: Option<OwnedSemaphorePermit>,
}

/// One decoded frame.
pub struct Frame {
    /// The frame's index within its connection, from 0.
    pub number: u64,
    /// The command name, if there is one, for the UI.
    pub cmd: Option<Cow<'static, str>>,
    pub request: CoreRequest,
}

/// What a frame requests. The connection has already checked authentication.
pub enum CoreRequest {
    Hello,
    Ping,
    /// `Auth` with a valid token. The response is `{ok: true}`.
    AuthOk,
    /// `SubscribeEvents`. Replaces any previous subscription.
    Subscribe(Arc<str>),
    /// `UnsubscribeEvents`.
    Unsubscribe,
    Engine(Command),
    /// A chunk of a batch. All its chunks have the same request number.
    Chunk(Box<Chunk>),
    /// A monitoring query.
    Monitor(Box<Monitor>),
    /// A rejected frame, which only gets an error response.
    Reject(Box<RejectedFrame>),
}

impl CoreRequest {
    /// Returns whether the request may write to the database.
    pub fn writes(&self) -> bool {
        match self {
            CoreRequest::Engine(command) => !command.is_read_only(),
            CoreRequest::Chunk(_) => true,
            CoreRequest::Hello
            | CoreRequest::Ping
            | CoreRequest::AuthOk
            | CoreRequest::Subscribe(_)
            | CoreRequest::Unsubscribe
            | CoreRequest::Monitor(_)
            | CoreRequest::Reject(_) => false,
        }
    }
}

/// A frame that is answered with an error without reaching the engine.
pub struct RejectedFrame {
    /// The error message for the response.
    pub text: String,
    /// The fields of the frame's add that could be read.
    pub add: Option<Box<RejectedAdd>>,
    /// The protocol problem to show in the UI.
    pub problem: Option<Problem>,
}

/// Returns the connection that a message belongs to, if its order within that connection matters.
pub(crate) fn sender(message: &Message) -> Option<ConnId> {
    match message {
        Message::Connected { client, .. } => Some(client.conn),
        Message::Frames(frames) => Some(frames.conn),
        Message::HungUp(conn) | Message::Disconnected(conn) => Some(*conn),
        Message::Problem(..)
        | Message::ExternalChange
        | Message::InvalidAdd(_)
        | Message::ClearLog
        | Message::ForgetSamples
        | Message::Alert(_)
        | Message::Execute { .. }
        | Message::Http { .. }
        | Message::View(_)
        | Message::ViewWithoutLog(_)
        | Message::AccessChanged(_)
        | Message::Switch(_)
        | Message::Control(_)
        | Message::Stop => None,
    }
}

/// A request from the alert monitor.
#[derive(Debug)]
pub enum AlertMessage {
    /// Call the webhooks for an alert.
    Raised(RaisedAlert),
    /// Mute or unmute the alerts with this cause.
    Mute { cause: &'static str, muted: bool, respond_to: oneshot::Sender<Result<(), StoreError>> },
}
