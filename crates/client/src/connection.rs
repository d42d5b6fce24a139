//! One connection: a question, then its answer. It is opened when it is needed, and anew after it was lost.

use crate::address::Address;
use crate::link::Link;
use crate::pipeline;
use crate::rate_limit::{self, Backoff};
use crate::subscription::Subscription;
use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::Request;
use hyper::body::Body;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper_util::rt::TokioIo;
use onceover_backend::{Error, ErrorKind, format_bytes};
use onceover_wire::frame::{FRAME_PAYLOAD_BYTES_MAX, FrameDecoder, NextFrame, write_frame};
use onceover_wire::json::{read_answer, to_tree, write_json};
use serde_json::{Value, json};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::time::timeout;

/// A broker that is busy writing has answered by then.
const ANSWER_WITHIN: Duration = Duration::from_secs(30);
/// Accepts every response that the protocol allows.
const ANY_SIZE: usize = usize::MAX;

/// A way to a broker.
pub struct Connection {
    address: Address,
    open: Mutex<Option<Line>>,
}

/// An open connection.
enum Line {
    Frames(TcpStream, FrameDecoder),
    Http(SendRequest<Full<Bytes>>),
}

impl Connection {
    /// Nothing is opened yet.
    pub fn new(address: Address) -> Connection {
        Connection { address, open: Mutex::new(None) }
    }

    /// Where the broker is, for people.
    pub fn endpoint(&self) -> String {
        self.address.endpoint()
    }

    /// The answer to a question, which is asked anew if the connection turns out to have been closed.
    pub async fn query(&self, question: Value) -> Result<Value, Error> {
        self.query_at_most(question, ANY_SIZE).await
    }

    /// Like [`Connection::ask`], but closes the connection and fails with [`ErrorKind::TooLarge`] instead of reading more than `max_bytes`.
    pub async fn query_at_most(&self, question: Value, max_bytes: usize) -> Result<Value, Error> {
        let mut open = self.open.lock().await;
        if let Some(line) = open.take() {
            match self.exchange(line, &question, max_bytes).await {
                Ok((line, answer)) => {
                    *open = Some(line);
                    return refused(answer);
                }
                Err(error) if error.kind() == io::ErrorKind::FileTooLarge => return Err(self.lost(&error)),
                Err(_) => {}
            }
        }
        self.anew(&mut open, &question, max_bytes).await
    }

    /// The answer to a command that changes something. It is sent once, on a connection that has just answered.
    pub async fn execute(&self, command: Value) -> Result<Value, Error> {
        self.query(json!({ "cmd": "Ping" })).await?;
        let mut open = self.open.lock().await;
        match open.take() {
            Some(line) => {
                let (line, answer) =
                    self.exchange(line, &command, ANY_SIZE).await.map_err(|error| self.lost(&error))?;
                *open = Some(line);
                refused(answer)
            }
            None => self.anew(&mut open, &command, ANY_SIZE).await,
        }
    }

    /// Implements [`crate::Broker::send_all`].
    pub async fn send_all(
        &self,
        commands: &[&[u8]],
        keep_waiting: &(dyn Fn() -> bool + Sync),
    ) -> Result<Vec<Option<Result<Value, Error>>>, Error> {
        let lost = |error| {
            Error::new(ErrorKind::Unreachable, format!("The connection to {} was lost: {error}.", self.endpoint()))
        };
        let mut open = self.open.lock().await;
        let Some(Line::Frames(mut stream, mut frames)) = open.take() else {
            return Err(lost(io::Error::from(io::ErrorKind::NotConnected)));
        };
        let responses = pipeline::run(&mut stream, &mut frames, commands, keep_waiting).await.map_err(lost)?;
        *open = Some(Line::Frames(stream, frames));
        if responses.iter().any(Option::is_none) && keep_waiting() {
            return Err(rate_limit::failure());
        }
        Ok(responses.into_iter().map(|response| response.map(refused)).collect())
    }

    /// Has a bunqueue tell from now on what happens in a queue.
    pub async fn listen(&self, queue: &str) -> Result<Subscription, Error> {
        let Address::Clients { at, token } = &self.address else {
            return Err(self.lost(&io::ErrorKind::Unsupported.into()));
        };
        let line = self.greet(at, token.as_deref()).await?;
        let question = json!({ "cmd": "SubscribeEvents", "queue": queue });
        let (line, answer) = self.exchange(line, &question, ANY_SIZE).await.map_err(|error| self.lost(&error))?;
        refused(answer)?;
        match line {
            Line::Frames(stream, mut frames) => Ok(Subscription::new(stream, frames.buffer().split())),
            Line::Http(_) => Err(self.lost(&io::ErrorKind::Unsupported.into())),
        }
    }

    async fn anew(&self, open: &mut Option<Line>, question: &Value, max_bytes: usize) -> Result<Value, Error> {
        let line = match &self.address {
            Address::Clients { at, token } => self.greet(at, token.as_deref()).await?,
            Address::Http(link) => {
                let (sender, connection) = handshake(TokioIo::new(link.connect().await?))
                    .await
                    .map_err(|error| self.lost(&io::Error::other(error)))?;
                // Its error is also that of the request that it was for.
                tokio::spawn(connection);
                Line::Http(sender)
            }
        };
        let (line, answer) = self.exchange(line, question, max_bytes).await.map_err(|error| self.lost(&error))?;
        *open = Some(line);
        refused(answer)
    }

    /// Connects to the port for clients, and shows the token.
    async fn greet(&self, address: &str, token: Option<&str>) -> Result<Line, Error> {
        let connected = timeout(ANSWER_WITHIN, TcpStream::connect(address)).await;
        let connected = connected.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())).map_err(|error| {
            let text = match error.kind() {
                io::ErrorKind::ConnectionRefused => {
                    format!("Cannot connect to {address}: connection refused. Check that the broker is running.")
                }
                _ => format!("Cannot connect to {address}: {error}."),
            };
            Error::new(ErrorKind::Unreachable, text)
        })?;
        let line = Line::Frames(connected, FrameDecoder::new());
        let Some(token) = token else { return Ok(line) };
        let login = json!({ "cmd": "Auth", "token": token });
        let (line, answer) = self.exchange(line, &login, ANY_SIZE).await.map_err(|error| self.lost(&error))?;
        refused(answer)?;
        Ok(line)
    }

    fn lost(&self, error: &io::Error) -> Error {
        if error.kind() == io::ErrorKind::FileTooLarge {
            return Error::new(ErrorKind::TooLarge, format!("Cannot read from {}: {error}.", self.endpoint()));
        }
        let hint = if matches!(self.address, Address::Clients { .. }) {
            " Check whether the server requires TLS."
        } else {
            ""
        };
        let text = format!("{} did not return a valid broker response: {error}.{hint}", self.endpoint());
        Error::new(ErrorKind::Unreachable, text)
    }

    /// Sends a request, and sends it again while the rate limit refuses it. A refused request was not executed, so this is also
    /// safe for changes.
    async fn exchange(&self, mut line: Line, question: &Value, max_bytes: usize) -> io::Result<(Line, Value)> {
        let mut backoff = Backoff::default();
        loop {
            let response;
            (line, response) = self.exchange_once(line, question, max_bytes).await?;
            if !rate_limit::is_refusal(&response) || !backoff.wait().await {
                return Ok((line, response));
            }
        }
    }

    async fn exchange_once(&self, line: Line, question: &Value, max_bytes: usize) -> io::Result<(Line, Value)> {
        let answer = async {
            match (line, &self.address) {
                (Line::Frames(stream, frames), _) => {
                    by_frames(stream, frames, max_bytes, |out| write_json(out, question)).await
                }
                (Line::Http(sender), Address::Http(link)) => by_http(sender, link, question, max_bytes).await,
                (Line::Http(_), Address::Clients { .. }) => Err(io::ErrorKind::NotConnected.into()),
            }
        };
        in_time(answer).await
    }
}

pub(crate) async fn in_time<T>(answer: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(ANSWER_WITHIN, answer).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

async fn by_frames(
    mut stream: TcpStream,
    mut frames: FrameDecoder,
    max_bytes: usize,
    write: impl FnOnce(&mut BytesMut),
) -> io::Result<(Line, Value)> {
    let mut frame = BytesMut::new();
    write_frame(&mut frame, write);
    stream.write_all(&frame).await?;
    let length = loop {
        if let Some(header) = frames.buffer().first_chunk() {
            break u32::from_be_bytes(*header);
        }
        if stream.read_buf(frames.buffer()).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    };
    if length as usize > max_bytes {
        return Err(too_large(max_bytes));
    }
    let response = read_response(&mut stream, &mut frames).await?;
    Ok((Line::Frames(stream, frames), response))
}

pub(crate) async fn read_response(stream: &mut TcpStream, frames: &mut FrameDecoder) -> io::Result<Value> {
    loop {
        match frames.next_frame() {
            NextFrame::Payload(response) => return Ok(to_tree(response)),
            NextFrame::Oversize { .. } => return Err(io::ErrorKind::InvalidData.into()),
            NextFrame::Incomplete => {}
        }
        if stream.read_buf(frames.buffer()).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}

async fn by_http(
    mut sender: SendRequest<Full<Bytes>>,
    link: &Link,
    question: &Value,
    max_bytes: usize,
) -> io::Result<(Line, Value)> {
    let request = Request::post(format!("/commands/{}", question["cmd"].as_str().unwrap_or_default()))
        .header(HOST, link.host())
        .header(AUTHORIZATION, format!("Bearer {}", link.token))
        .header(CONTENT_TYPE, "application/json")
        .body(Full::new(Bytes::from(question.to_string())))
        .map_err(io::Error::other)?;
    sender.ready().await.map_err(io::Error::other)?;
    let answer = sender.send_request(request).await.map_err(io::Error::other)?;
    let status = answer.status();
    let max_bytes = max_bytes.min(FRAME_PAYLOAD_BYTES_MAX as usize);
    if answer.body().size_hint().lower() > max_bytes as u64 {
        return Err(too_large(max_bytes));
    }
    let body = Limited::new(answer.into_body(), max_bytes).collect().await;
    let body = body
        .map_err(|error| if error.is::<LengthLimitError>() { too_large(max_bytes) } else { io::Error::other(error) })?;
    let answer = read_answer(&body.to_bytes());
    let answer = answer.ok().filter(|answer| answer["ok"].is_boolean());
    // An older Onceover, or something else altogether.
    let answer = answer.ok_or_else(|| io::Error::other(format!("the API was not found (HTTP status {status})")))?;
    Ok((Line::Http(sender), answer))
}

fn too_large(max_bytes: usize) -> io::Error {
    let text = format!("the response is larger than {}", format_bytes(max_bytes as u64));
    io::Error::new(io::ErrorKind::FileTooLarge, text)
}

/// The answer, or the failure that it is.
fn refused(answer: Value) -> Result<Value, Error> {
    let failed = |cause, text: &str| Err(Error::new(cause, text));
    match answer["error"].as_str() {
        _ if answer["ok"] == true => Ok(answer),
        _ if rate_limit::is_refusal(&answer) => Err(rate_limit::failure()),
        Some("Not authenticated") => {
            failed(ErrorKind::Unauthenticated, "The broker requires a token. Set AUTH_TOKENS to the broker's token.")
        }
        Some("Unauthorized") => failed(
            ErrorKind::Unauthenticated,
            "The token in this link is no longer valid. Copy the link from onceoverd again.",
        ),
        Some(text) if text.ends_with("is read-only") => failed(
            ErrorKind::Forbidden,
            "This link is read-only. To make changes, use the read-write link printed at startup.",
        ),
        error => {
            failed(ErrorKind::Other, &format!("The broker returned an error: {}", error.unwrap_or("no reason given")))
        }
    }
}
