//! What the core is given to do, and what a client's frame becomes on its way there.

use crate::common::access::Access;
use crate::common::client::{Client, Problem};
use crate::common::error::{BrokerDown, CoreFailure};
use crate::core::AnyCore;
use crate::core::batch::Chunk;
use crate::observe::core_view::CoreView;
use crate::outbox::{Outbox, ReplySender};
use crate::webhook::body::RaisedAlarm;
use onceover_engine::api::command::Command;
use onceover_engine::api::effects::AddRecord;
use onceover_engine::api::reply::Reply;
use onceover_engine::model::ids::ConnId;
use onceover_engine::time::Timestamp;
use onceover_store::StoreError;
use onceover_wire::request::{Monitor, RefusedAdd};
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// A question that the core thread answers between two turns.
pub type View = Box<dyn FnOnce(&CoreView<'_>) + Send>;

/// One thing for the core to do.
pub enum Message {
    /// A client connected; its replies go down `line`.
    Connected {
        client: Arc<Client>,
        /// How to answer.
        line: ReplySender,
    },
    /// Frames of one connection, in order.
    Frames(Frames),
    /// The socket is closed. Its jobs are released later, by `Disconnected`.
    HungUp(ConnId),
    /// A connection ended.
    Disconnected(ConnId),
    /// A client was turned away, or did something that its author should know of, outside of a frame.
    Problem(Arc<Client>, Problem),
    /// Something that the app shows has changed outside of the core: the programs of some clients were found, another address
    /// or file is open, a setting is different.
    ChangedOutside,
    /// An action of the app.
    Act {
        command: Box<Command>,
        /// Where its answer goes, after the commit.
        answer: oneshot::Sender<Answered>,
    },
    /// A command that came over HTTP.
    Http {
        command: Box<Command>,
        /// Of a part of a batch: how many adds stand in front of it, and how many there are in all.
        place: Option<(u32, u32)>,
        /// Where its answer goes, after the commit.
        answer: oneshot::Sender<Answered>,
    },
    /// An add that the HTTP API has rejected, for the add log.
    InvalidAdd(Box<InvalidAdd>),
    /// The app forgets the log of adds.
    ClearLog,
    Alarm(Box<AlarmMessage>),
    /// A question of the app.
    View(View),
    /// Who may send requests has changed: clients that may not any more are to be closed.
    AccessChanged(Arc<Access>),
    /// Finish this turn, let go of the file, and go on with another core.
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
    pub add: RefusedAdd,
    /// Notified once the add is in the log.
    pub answer: oneshot::Sender<Answered>,
}

/// The answer to a command of the app or of HTTP.
#[derive(Debug)]
pub struct Answered {
    /// The reply with its payloads, or why nothing happened.
    pub reply: Result<Reply, BrokerDown>,
    /// The revision that the command led to.
    pub revision: u64,
    /// Number of its add in the log of adds.
    pub add_seq: Option<u64>,
    /// What was decided about each add, for those who asked over HTTP.
    pub decided: Vec<AddRecord>,
}

/// Opens what goes on, on the core's thread, once the data before is let go of. When that fails the broker ends.
pub type Opening = Box<dyn FnOnce() -> Result<AnyCore, CoreFailure> + Send>;

/// Runs between two turns, at the broker's current time. An error stops the broker.
pub type Control = Box<dyn FnOnce(&mut AnyCore, Timestamp, &mut Outbox) -> Result<(), CoreFailure> + Send>;

/// Other data.
pub struct Switch {
    /// What goes on.
    pub next: Opening,
    /// Told once it has begun.
    pub answer: oneshot::Sender<()>,
}

/// Frames that arrived together.
pub struct Frames {
    pub conn: ConnId,
    /// In order.
    pub frames: Vec<Frame>,
    /// Their size on the wire or, where that is more, in memory, in bytes.
    pub bytes: usize,
    /// When the read that completed them returned.
    pub read_at: Instant,
    /// The stream cannot be followed any further: close once all of this is answered.
    pub last: bool,
    /// Their share of the inbox, given back when they are dropped.
    pub permit: Option<OwnedSemaphorePermit>,
}

/// One decoded frame.
pub struct Frame {
    /// Counts the connection's frames, from 0.
    pub request: u64,
    /// The command's name, for the app; none when it has none.
    pub cmd: Option<Cow<'static, str>>,
    /// What to do.
    pub ask: CoreRequest,
}

/// What a frame requests. Whether the connection may send requests has been decided by the connection.
pub enum CoreRequest {
    Hello,
    Ping,
    /// Auth with a good token: `{ok: true}`.
    Confirm,
    /// SubscribeEvents: this queue instead of the one before.
    Subscribe(Arc<str>),
    /// UnsubscribeEvents.
    Unsubscribe,
    Engine(Command),
    /// Some adds of a batch; the others come as parts of the same request.
    Chunk(Box<Chunk>),
    /// Metrics of the broker.
    Monitor(Box<Monitor>),
    /// Nothing: it is answered with an error.
    Refuse(Box<Refusal>),
}

impl CoreRequest {
    /// Whether it may change what is stored.
    pub fn writes(&self) -> bool {
        match self {
            CoreRequest::Engine(command) => !command.leaves_rows(),
            CoreRequest::Chunk(_) => true,
            CoreRequest::Hello
            | CoreRequest::Ping
            | CoreRequest::Confirm
            | CoreRequest::Subscribe(_)
            | CoreRequest::Unsubscribe
            | CoreRequest::Monitor(_)
            | CoreRequest::Refuse(_) => false,
        }
    }
}

/// A frame that is answered with an error without reaching the engine.
pub struct Refusal {
    /// The answer's text.
    pub text: String,
    /// The add in it, as far as it could be read.
    pub add: Option<Box<RefusedAdd>>,
    /// What to show among the protocol problems.
    pub problem: Option<Problem>,
}

/// Whose message it is, where that matters for its order.
pub(crate) fn sender(message: &Message) -> Option<ConnId> {
    match message {
        Message::Connected { client, .. } => Some(client.conn),
        Message::Frames(frames) => Some(frames.conn),
        Message::HungUp(conn) | Message::Disconnected(conn) => Some(*conn),
        Message::Problem(..)
        | Message::ChangedOutside
        | Message::InvalidAdd(_)
        | Message::ClearLog
        | Message::Alarm(_)
        | Message::Act { .. }
        | Message::Http { .. }
        | Message::View(_)
        | Message::AccessChanged(_)
        | Message::Switch(_)
        | Message::Control(_)
        | Message::Stop => None,
    }
}

/// What the core does for whoever watches for alarms.
#[derive(Debug)]
pub enum AlarmMessage {
    /// Webhooks are to hear of it.
    Raised(RaisedAlarm),
    /// Alarms of this cause are not told any more, or again.
    Mute { cause: &'static str, muted: bool, answer: oneshot::Sender<Result<(), StoreError>> },
}
