//! WebSockets (docs/http.md, "WebSocket"): events, and commands as over TCP, both as JSON.
//!
//! Commands go to the broker as those of any other client, through a connection inside this process: so their order, the jobs
//! that a client holds and all bounds are the same. A client that reads slowly misses events, never answers.

use crate::guard::Right;
use crate::listener::Connection;
use crate::rest::call::{Answer, frame_of, next_text};
use crate::rest::events::Frame;
use crate::rest::{READ_ONLY, Rest, answer};
use axum::Extension;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::extract::{RawPathParams, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use bytes::BytesMut;
use futures_util::stream::{SplitSink, SplitStream};
use futures_util::{SinkExt, StreamExt};
use serde::Deserialize;
use serde_json::{Value, json};
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{OwnedSemaphorePermit, broadcast, mpsc};
use tokio::time::{interval, timeout};

/// WebSockets at the same time.
pub const SOCKETS_MAX: usize = 1_000;
/// Largest message of a client, in bytes.
const MESSAGE_BYTES_MAX: usize = 1024 * 1024;
/// Answers that wait while a client does not read; then its commands wait, too.
const ANSWERS_MAX: usize = 16;
const PING_EVERY: Duration = Duration::from_secs(30);
/// A client that does not even answer pings for so long has gone.
const SILENCE_MAX: Duration = Duration::from_secs(120);

/// All event names, by what they are about. A client may subscribe to one, to all of a group, or to `*`.
const EVENTS: &[(&str, &str)] = &[
    (
        "job",
        "pushed active completed failed removed promoted progress delayed stalled retried discarded duplicated waiting \
         waiting-children paused resumed priority-changed data-updated delay-changed timeout lock-expired deduplicated \
         dependencies-resolved moved-to-delayed expired",
    ),
    ("queue", "created removed paused resumed drained cleaned obliterated counts idle threshold"),
    ("dlq", "added retried retry-all purged auto-retried expired"),
    ("flow", "pushed completed failed"),
    ("cron", "created updated deleted fired missed skipped"),
    ("worker", "connected disconnected heartbeat idle removed-stale overloaded error"),
    ("ratelimit", "set cleared hit rejected"),
    ("concurrency", "set cleared rejected"),
    ("webhook", "added removed fired failed enabled disabled"),
    ("batch", "pushed pulled"),
    ("client", "connected disconnected"),
    ("auth", "failed"),
    ("cleanup", "completed-removed orphans-removed stale-deps-removed"),
    ("health", "status"),
    ("stats", "snapshot"),
    ("storage", "status backup-started backup-completed backup-failed size-warning"),
    ("server", "started shutdown recovered memory-warning"),
    ("memory", "compacted"),
    ("config", "stall-changed dlq-changed"),
];

/// Every event.
pub async fn all(
    State(rest): State<Arc<Rest>>,
    connection: Option<Extension<Connection>>,
    Extension(right): Extension<Right>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Response {
    open(&rest, None, connection, (right, &headers), upgrade)
}

/// Without the jobs of other queues.
pub async fn of_queue(
    State(rest): State<Arc<Rest>>,
    params: RawPathParams,
    connection: Option<Extension<Connection>>,
    Extension(right): Extension<Right>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Response {
    let queue = params.iter().find(|(name, _)| *name == "queue").map(|(_, queue)| queue.to_owned());
    open(&rest, queue, connection, (right, &headers), upgrade)
}

fn open(
    rest: &Arc<Rest>,
    queue: Option<String>,
    connection: Option<Extension<Connection>>,
    (right, headers): (Right, &HeaderMap),
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Response {
    let refuse = |status, text: &str| answer(status, &Answer::error(text));
    let (upgrade, Extension(connection)) = match (upgrade, connection) {
        (Ok(upgrade), Some(connection)) => (upgrade, connection),
        (Err(why), _) => {
            return refuse(StatusCode::UPGRADE_REQUIRED, &format!("This route requires a WebSocket connection: {why}"));
        }
        (Ok(_), None) => return refuse(StatusCode::INTERNAL_SERVER_ERROR, "The request has no connection to upgrade"),
    };
    let Ok(place) = Arc::clone(&rest.sockets).try_acquire_owned() else {
        return refuse(StatusCode::SERVICE_UNAVAILABLE, &format!("Too many WebSockets (max {SOCKETS_MAX})"));
    };
    let broker = if right == Right::Look {
        None
    } else {
        match rest.broker.connect_inside(connection.ends, &rest.client_token(headers)) {
            Some(broker) => Some(broker),
            None => return refuse(StatusCode::SERVICE_UNAVAILABLE, "Too many connections"),
        }
    };
    let (_, events) = rest.hub.listen(None);
    let listener = Listener { events, queue, subscribed: None };
    let upgrade = upgrade.max_message_size(MESSAGE_BYTES_MAX).max_frame_size(MESSAGE_BYTES_MAX);
    upgrade.on_upgrade(move |socket| serve(socket, broker, listener, (connection, place)))
}

/// What is to be written, in this order.
enum Next {
    Text(String),
    Subscribe(Head),
    Unsubscribe(Head),
    /// The broker has closed the connection.
    End,
}

/// What of a command is looked at here.
#[derive(Deserialize)]
struct Head {
    #[serde(default)]
    cmd: Value,
    #[serde(default, rename = "reqId")]
    req_id: Option<Value>,
    #[serde(default)]
    events: Value,
}

async fn serve(
    socket: WebSocket,
    broker: Option<DuplexStream>,
    listener: Listener,
    (mut connection, _place): (Connection, OwnedSemaphorePermit),
) {
    let (sink, stream) = socket.split();
    let (answers, commands) = broker.map(tokio::io::split).unzip();
    let (to, next) = mpsc::channel(ANSWERS_MAX);
    tokio::select! {
        () = read(stream, commands, to.clone()) => {}
        () = pass_on(answers, to) => {}
        () = write(sink, next, listener) => {}
        _ = connection.closed.changed() => {}
    }
}

/// Until the client has gone, or nobody reads what it is answered.
async fn read(mut from: SplitStream<WebSocket>, mut commands: Option<WriteHalf<DuplexStream>>, to: mpsc::Sender<Next>) {
    while let Ok(Some(Ok(message))) = timeout(SILENCE_MAX, from.next()).await {
        let text = match message {
            Message::Text(text) => text.into(),
            Message::Binary(bytes) => bytes,
            Message::Ping(_) | Message::Pong(_) => continue,
            Message::Close(_) => return,
        };
        let head = serde_json::from_slice::<Head>(&text).ok();
        let next = match (head, frame_of(&text)) {
            (_, Err(error)) => Next::Text(Answer::error(&error).json),
            (Some(head), Ok(_)) if head.cmd == "Subscribe" => Next::Subscribe(head),
            (Some(head), Ok(_)) if head.cmd == "Unsubscribe" => Next::Unsubscribe(head),
            (head, Ok(frame)) => match &mut commands {
                Some(commands) => match commands.write_all(&frame).await {
                    Ok(()) => continue,
                    Err(_) => return,
                },
                None => {
                    let req_id = head.and_then(|head| head.req_id);
                    Next::Text(refusal(READ_ONLY, req_id))
                }
            },
        };
        if to.send(next).await.is_err() {
            return;
        }
    }
}

/// What the broker answers.
async fn pass_on(answers: Option<ReadHalf<DuplexStream>>, to: mpsc::Sender<Next>) {
    let Some(mut answers) = answers else { return pending().await };
    let mut read = BytesMut::new();
    while matches!(answers.read_buf(&mut read).await, Ok(1..)) {
        while let Some(text) = next_text(&mut read) {
            if to.send(Next::Text(text)).await.is_err() {
                return;
            }
        }
    }
    // What was answered before is still to be written.
    let _ = to.send(Next::End).await;
    pending().await
}

async fn write(mut to: SplitSink<WebSocket, Message>, mut next: mpsc::Receiver<Next>, mut listener: Listener) {
    let mut pings = interval(PING_EVERY);
    loop {
        let message = tokio::select! {
            next = next.recv() => match next {
                Some(Next::Text(text)) => Message::text(text),
                Some(Next::Subscribe(head)) => Message::text(listener.subscribe(head)),
                Some(Next::Unsubscribe(head)) => Message::text(listener.unsubscribe(head)),
                Some(Next::End) | None => break,
            },
            event = listener.next() => match event {
                Some(text) => Message::text(text),
                None => break,
            },
            _ = pings.tick() => Message::Ping(Default::default()),
        };
        if to.send(message).await.is_err() {
            return;
        }
    }
    // The client may have gone.
    let _ = to.close().await;
}

/// What a client wants to be told.
struct Listener {
    events: broadcast::Receiver<Arc<Frame>>,
    /// Jobs of this queue only; none = of all.
    queue: Option<String>,
    /// None = it never subscribed: it is told of jobs, in the words of `SubscribeEvents`.
    subscribed: Option<Vec<String>>,
}

impl Listener {
    /// The next event; none = the broker has ended.
    async fn next(&mut self) -> Option<String> {
        loop {
            match self.events.recv().await {
                Ok(frame) => {
                    if let Some(text) = self.told(&frame) {
                        return Some(text);
                    }
                }
                Err(RecvError::Lagged(_)) => {}
                Err(RecvError::Closed) => return None,
            }
        }
    }

    fn told(&self, frame: &Frame) -> Option<String> {
        if frame.is_of_another_queue(self.queue.as_deref()) {
            return None;
        }
        let Some(subscribed) = &self.subscribed else { return frame.as_client_event() };
        let group = frame.name.split(':').next().unwrap_or_default();
        let fits = |wanted: &String| {
            wanted == "*" || wanted == frame.name || wanted.strip_suffix(":*").is_some_and(|wanted| wanted == group)
        };
        subscribed.iter().any(fits).then(|| frame.as_subscribed_event())
    }

    fn subscribe(&mut self, Head { req_id, events, .. }: Head) -> String {
        let events = match events {
            Value::Array(events) if !events.is_empty() => events,
            _ => return refusal("events must be a non-empty array", req_id),
        };
        let unknown: Vec<String> =
            events.iter().filter(|event| !event.as_str().is_some_and(is_known)).map(shown).collect();
        if !unknown.is_empty() {
            return refusal(&format!("Invalid: {}", unknown.join(", ")), req_id);
        }
        let subscribed = self.subscribed.get_or_insert_default();
        for event in events.iter().filter_map(Value::as_str) {
            if !subscribed.iter().any(|known| known == event) {
                subscribed.push(event.to_owned());
            }
        }
        self.confirm(req_id)
    }

    /// Without events: from everything. Nothing is told then until there is a subscription again.
    fn unsubscribe(&mut self, Head { req_id, events, .. }: Head) -> String {
        if let Some(subscribed) = &mut self.subscribed {
            match events {
                Value::Array(events) if !events.is_empty() => {
                    subscribed.retain(|known| !events.iter().any(|event| event == known))
                }
                _ => subscribed.clear(),
            }
        }
        self.confirm(req_id)
    }

    fn confirm(&self, req_id: Option<Value>) -> String {
        with_request(json!({ "ok": true, "subscribed": self.subscribed.as_deref().unwrap_or_default() }), req_id)
    }
}

fn is_known(event: &str) -> bool {
    let Some((group, name)) = event.split_once(':') else { return event == "*" };
    EVENTS.iter().any(|(known, names)| *known == group && (name == "*" || names.split(' ').any(|known| known == name)))
}

fn shown(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn refusal(text: &str, req_id: Option<Value>) -> String {
    with_request(json!({ "ok": false, "error": text }), req_id)
}

fn with_request(mut answer: Value, req_id: Option<Value>) -> String {
    if let Some(req_id) = req_id {
        answer["reqId"] = req_id;
    }
    answer.to_string()
}

#[cfg(test)]
#[path = "websocket_tests.rs"]
mod websocket_tests;
