//! Events and commands as JSON over a WebSocket (docs/http.md, "WebSocket").
//!
//! Commands reach the broker through an in-process connection, so ordering, job ownership and limits are the same as over TCP.
//! A client that reads slowly misses events, but never responses.

use crate::guard::Access;
use crate::listener::Connection;
use crate::rest::call::{JsonResponse, encode_frame, next_response};
use crate::rest::events::Frame;
use crate::rest::{READ_ONLY, Rest, respond};
use axum::Extension;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{CloseFrame, Message, WebSocket, WebSocketUpgrade, close_code};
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
use tokio::time::{interval, sleep, timeout};

pub const SOCKETS_MAX: usize = 1_000;
const MESSAGE_BYTES_MAX: usize = 1024 * 1024;
/// Responses buffered for a slow client. When the buffer is full, its commands wait too.
const RESPONSES_MAX: usize = 16;
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// A client that sends nothing for this long, not even a pong, is disconnected.
const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

/// How long a client has to read the close frame. Closing a socket with unread data resets it, which can discard that frame.
const CLOSE_DELAY: Duration = Duration::from_secs(2);

/// All event names by group. A client can subscribe to one event, to a group or to `*`.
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

/// Opens a WebSocket. If the path names a queue, the socket omits the job events of other queues.
pub async fn open(
    State(rest): State<Arc<Rest>>,
    params: RawPathParams,
    connection: Option<Extension<Connection>>,
    Extension(access): Extension<Access>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Response {
    let queue = params.iter().find(|(name, _)| *name == "queue").map(|(_, queue)| queue.to_owned());
    let refuse = |status, text: &str| respond(status, &JsonResponse::error(text));
    let (upgrade, Extension(connection)) = match (upgrade, connection) {
        (Ok(upgrade), Some(connection)) => (upgrade, connection),
        (Err(why), _) => {
            return refuse(StatusCode::UPGRADE_REQUIRED, &format!("This route requires a WebSocket connection: {why}"));
        }
        (Ok(_), None) => return refuse(StatusCode::INTERNAL_SERVER_ERROR, "The request has no connection to upgrade"),
    };
    let Ok(permit) = Arc::clone(&rest.sockets).try_acquire_owned() else {
        return refuse(StatusCode::SERVICE_UNAVAILABLE, &format!("Too many WebSockets (max {SOCKETS_MAX})"));
    };
    let broker = if access == Access::ReadOnly {
        None
    } else {
        match rest.broker.connect_tunneled(connection.ends, &rest.client_token(&headers)) {
            Some(broker) => Some(broker),
            None => return refuse(StatusCode::SERVICE_UNAVAILABLE, "Too many connections"),
        }
    };
    let (_, events) = rest.hub.listen(None);
    let subscriber = Subscriber { events, queue, access, subscribed: None };
    let upgrade = upgrade.max_message_size(MESSAGE_BYTES_MAX).max_frame_size(MESSAGE_BYTES_MAX);
    upgrade.on_upgrade(move |socket| serve(socket, broker, subscriber, (connection, permit)))
}

/// A message for the writer task, which handles them in order.
enum Outgoing {
    Text(String),
    Subscribe(Envelope),
    Unsubscribe(Envelope),
    /// The client has sent a message that is too large.
    TooLarge,
    /// The broker has closed the connection.
    End,
}

/// The fields of a command that this module needs.
#[derive(Deserialize)]
struct Envelope {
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
    subscriber: Subscriber,
    (mut connection, _permit): (Connection, OwnedSemaphorePermit),
) {
    let (sink, stream) = socket.split();
    let (responses, commands) = broker.map(tokio::io::split).unzip();
    let (to, next) = mpsc::channel(RESPONSES_MAX);
    tokio::select! {
        () = read(stream, commands, to.clone()) => {}
        () = forward_responses(responses, to) => {}
        () = write(sink, next, subscriber) => {}
        _ = connection.closed.changed() => {}
    }
}

/// Reads commands until the client disconnects or the writer stops.
async fn read(
    mut from: SplitStream<WebSocket>,
    mut commands: Option<WriteHalf<DuplexStream>>,
    to: mpsc::Sender<Outgoing>,
) {
    while let Ok(Some(message)) = timeout(IDLE_TIMEOUT, from.next()).await {
        let text = match message {
            Ok(Message::Text(text)) => text.into(),
            Ok(Message::Binary(bytes)) => bytes,
            Ok(Message::Ping(_) | Message::Pong(_)) => continue,
            // axum does not expose the kind of error.
            Err(error) if error.to_string().contains("Message too long") => {
                let _ = to.send(Outgoing::TooLarge).await;
                return sleep(CLOSE_DELAY).await;
            }
            Ok(Message::Close(_)) | Err(_) => return,
        };
        let head = serde_json::from_slice::<Envelope>(&text).ok();
        let next = match (head, encode_frame(&text)) {
            (_, Err(error)) => Outgoing::Text(JsonResponse::error(&error).json),
            (Some(head), Ok(_)) if head.cmd == "Subscribe" => Outgoing::Subscribe(head),
            (Some(head), Ok(_)) if head.cmd == "Unsubscribe" => Outgoing::Unsubscribe(head),
            (head, Ok(frame)) => match &mut commands {
                Some(commands) => match commands.write_all(&frame).await {
                    Ok(()) => continue,
                    Err(_) => return,
                },
                None => {
                    let req_id = head.and_then(|head| head.req_id);
                    Outgoing::Text(error_text(READ_ONLY, req_id))
                }
            },
        };
        if to.send(next).await.is_err() {
            return;
        }
    }
}

/// Forwards the broker's responses to the writer.
async fn forward_responses(responses: Option<ReadHalf<DuplexStream>>, to: mpsc::Sender<Outgoing>) {
    let Some(mut responses) = responses else { return pending().await };
    let mut read = BytesMut::new();
    while matches!(responses.read_buf(&mut read).await, Ok(1..)) {
        while let Some(text) = next_response(&mut read) {
            if to.send(Outgoing::Text(text)).await.is_err() {
                return;
            }
        }
    }
    // Stays pending, so that the writer can flush the earlier responses.
    let _ = to.send(Outgoing::End).await;
    pending().await
}

async fn write(mut to: SplitSink<WebSocket, Message>, mut next: mpsc::Receiver<Outgoing>, mut subscriber: Subscriber) {
    let mut pings = interval(PING_INTERVAL);
    loop {
        let message = tokio::select! {
            next = next.recv() => match next {
                Some(Outgoing::Text(text)) => Message::text(text),
                Some(Outgoing::Subscribe(head)) => Message::text(subscriber.subscribe(head)),
                Some(Outgoing::Unsubscribe(head)) => Message::text(subscriber.unsubscribe(head)),
                Some(Outgoing::TooLarge) => {
                    let reason = format!("The message is too large (max {} MiB)", MESSAGE_BYTES_MAX >> 20).into();
                    let _ = to.send(Message::Close(Some(CloseFrame { code: close_code::SIZE, reason }))).await;
                    return pending().await;
                }
                Some(Outgoing::End) | None => break,
            },
            event = subscriber.next() => match event {
                Some(text) => Message::text(text),
                None => break,
            },
            _ = pings.tick() => Message::Ping(Default::default()),
        };
        if to.send(message).await.is_err() {
            return;
        }
    }
    // The client may have disconnected already.
    let _ = to.close().await;
}

/// A client's event subscriptions.
struct Subscriber {
    access: Access,
    events: broadcast::Receiver<Arc<Frame>>,
    /// Limits job events to this queue.
    queue: Option<String>,
    /// `None` until the first `Subscribe`. Until then the client gets job events in the format of `SubscribeEvents`.
    subscribed: Option<Vec<String>>,
}

impl Subscriber {
    /// Returns the next matching event, or `None` if the hub is gone.
    async fn next(&mut self) -> Option<String> {
        loop {
            match self.events.recv().await {
                Ok(frame) => {
                    if let Some(text) = self.format_event(&frame) {
                        return Some(text);
                    }
                }
                Err(RecvError::Lagged(_)) => {}
                Err(RecvError::Closed) => return None,
            }
        }
    }

    fn format_event(&self, frame: &Frame) -> Option<String> {
        if frame.is_of_another_queue(self.queue.as_deref()) {
            return None;
        }
        let Some(subscribed) = &self.subscribed else { return frame.as_client_event() };
        let group = frame.name.split(':').next().unwrap_or_default();
        let matches = |pattern: &String| {
            pattern == "*"
                || pattern == frame.name
                || pattern.strip_suffix(":*").is_some_and(|pattern| pattern == group)
        };
        subscribed.iter().any(matches).then(|| frame.as_subscribed_event(self.access))
    }

    fn subscribe(&mut self, Envelope { req_id, events, .. }: Envelope) -> String {
        let events = match events {
            Value::Array(events) if !events.is_empty() => events,
            _ => return error_text("events must be a non-empty array", req_id),
        };
        let unknown: Vec<String> =
            events.iter().filter(|event| !event.as_str().is_some_and(is_known)).map(display).collect();
        if !unknown.is_empty() {
            return error_text(&format!("Invalid: {}", unknown.join(", ")), req_id);
        }
        let subscribed = self.subscribed.get_or_insert_default();
        for event in events.iter().filter_map(Value::as_str) {
            if !subscribed.iter().any(|known| known == event) {
                subscribed.push(event.to_owned());
            }
        }
        self.confirm(req_id)
    }

    /// Removes the given subscriptions, or all of them if none are given.
    fn unsubscribe(&mut self, Envelope { req_id, events, .. }: Envelope) -> String {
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
        with_req_id(json!({ "ok": true, "subscribed": self.subscribed.as_deref().unwrap_or_default() }), req_id)
    }
}

fn is_known(event: &str) -> bool {
    let Some((group, name)) = event.split_once(':') else { return event == "*" };
    EVENTS.iter().any(|(known, names)| *known == group && (name == "*" || names.split(' ').any(|known| known == name)))
}

fn display(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn error_text(text: &str, req_id: Option<Value>) -> String {
    with_req_id(json!({ "ok": false, "error": text }), req_id)
}

fn with_req_id(mut response: Value, req_id: Option<Value>) -> String {
    if let Some(req_id) = req_id {
        response["reqId"] = req_id;
    }
    response.to_string()
}

#[cfg(test)]
#[path = "websocket_tests.rs"]
mod websocket_tests;
