//! Checks a connection's decoded frames, and turns them into requests for the core.
//!
//! Tracks the connection's authentication and numbers its frames. As in bunqueue, errors for malformed frames take precedence over
//! authentication errors. Does no I/O.

use crate::common::access::Access;
use crate::common::client::{Client, INVALID_TOKEN, Problem, RATE_LIMITED};
use crate::common::config::RateLimit;
use crate::common::limits::PROBLEM_FRAME_BYTES_MAX;
use crate::common::replay_claims::ReplayClaims;
use crate::core::message::{CoreRequest, Frame, RejectedFrame};
use crate::net::rate_limit::RateWindow;
use onceover_backend::status::ALREADY_RECOVERED;
use onceover_wire::frame::oversize_error;
use onceover_wire::msgpack::{Raw, Value};
use onceover_wire::request::{DecodeError, DecodeErrorKind, Decoded, ReqId, Request};
use onceover_wire::summarize_request;
use std::sync::Arc;
use std::time::Instant;

/// The number of different unknown options that are reported for one connection.
const UNKNOWN_OPTIONS_MAX: usize = 20;

/// The state of one connection's requests.
pub struct RequestFilter {
    access: Arc<Access>,
    client: Arc<Client>,
    authenticated: bool,
    /// An unauthenticated client is reported only once.
    reported: bool,
    requests: u64,
    rate: Option<RateWindow>,
    /// The unknown options that were reported for this connection.
    unknown_options: Vec<String>,
}

/// A frame for the core, and the data that is needed to encode its response.
pub struct Admitted {
    pub frame: Frame,
    /// Echoed in the response.
    pub req_id: Option<ReqId>,
    /// The frame identifies the client as using protocol 2.
    pub protocol2: bool,
}

impl RequestFilter {
    #[must_use]
    pub fn new(access: Arc<Access>, client: Arc<Client>, rate: Option<RateLimit>) -> RequestFilter {
        let rate = rate.map(RateWindow::new);
        RequestFilter {
            authenticated: access.admit(&client),
            access,
            client,
            reported: false,
            requests: 0,
            rate,
            unknown_options: Vec::new(),
        }
    }

    /// Applies the rate limit and authentication to a frame, and turns it into a request or a rejection.
    pub fn admit(&mut self, decoded: Decoded, payload: &[u8]) -> Admitted {
        let is_auth = decoded.cmd.as_deref() == Some("Auth");
        let mut request = match decoded.result {
            _ if self.rate.as_mut().is_some_and(|rate| !rate.allows(Instant::now())) => self.rate_limited(payload),
            Err(error) if is_unreadable(&error) => reject_undecoded(error, payload),
            Ok(Request::Auth { token }) => self.authenticate(&token),
            _ if !self.authenticated && !is_auth => self.not_authenticated(payload),
            Err(error) => reject_undecoded(error, payload),
            Ok(Request::Hello) => CoreRequest::Hello,
            Ok(Request::Ping) => CoreRequest::Ping,
            Ok(Request::Subscribe { queue }) => CoreRequest::Subscribe(queue),
            Ok(Request::Unsubscribe) => CoreRequest::Unsubscribe,
            Ok(Request::Monitor(query)) => CoreRequest::Monitor(Box::new(query)),
            Ok(Request::Engine(command)) => CoreRequest::Engine(command),
        };
        // The bytes of an unauthenticated client may be a password that was meant for another server.
        if !self.authenticated
            && let CoreRequest::Reject(rejection) = &mut request
        {
            rejection.problem.iter_mut().for_each(|problem| problem.bytes.clear());
        }
        let frame = Frame { number: self.next_request(), cmd: decoded.cmd, request };
        Admitted { frame, req_id: decoded.req_id, protocol2: decoded.protocol2 }
    }

    /// Returns a problem that names the request's unknown options, unless they were already reported for this connection.
    #[cold]
    pub fn unknown_options(&mut self, decoded: &Decoded) -> Option<Problem> {
        let is_new = |path: &&String| !self.unknown_options.contains(path);
        let new: Vec<String> = decoded.unknown_options.iter().filter(is_new).cloned().collect();
        if new.is_empty() || !self.authenticated || self.unknown_options.len() >= UNKNOWN_OPTIONS_MAX {
            return None;
        }
        let (command, options) = (decoded.cmd.as_deref()?, if new.len() == 1 { "option" } else { "options" });
        let text = format!("Ignored the unknown {command} {options} {}.", new.join(", "));
        self.unknown_options.extend(new);
        Some(Problem { label: "unknown option", text, bytes: Vec::new() })
    }

    /// Rejects an oversized frame. Its bytes are not kept, because they are usually another protocol's login.
    pub fn oversize(&mut self, payload_bytes: u32) -> Frame {
        let text = oversize_error(payload_bytes);
        // Other protocols look like a huge frame on this port. Identify them for the UI.
        let (label, words) = match &payload_bytes.to_be_bytes() {
            [0x16, 0x03, ..] => (
                "TLS",
                "The client uses TLS, but this broker has no certificate. Configure a certificate, or disable TLS \
                     in the client.",
            ),
            b"GET " | b"POST" | b"HEAD" | b"PUT " | b"OPTI" => (
                "HTTP",
                "The client sent an HTTP request to the port for SDK clients. The web UI and the HTTP API use a \
                     different port.",
            ),
            [b'*', b'0'..=b'9', ..] => (
                "Redis",
                "The client sent a Redis command. This port serves Redis clients only on loopback, without TLS and without \
                     --no-redis. Use --redis-port to open another port for them.",
            ),
            _ => ("frame too large", text.as_str()),
        };
        let problem = Problem { label, text: words.to_owned(), bytes: Vec::new() };
        let request = reject(text, Some(problem));
        Frame { number: self.next_request(), cmd: None, request }
    }

    fn authenticate(&mut self, token: &str) -> CoreRequest {
        if self.access.authenticate(&self.client, token) {
            self.authenticated = true;
            return CoreRequest::AuthOk;
        }
        let text = "The client sent Auth with an invalid token.".to_owned();
        // The request contains a token, possibly for another broker, so show none of it.
        reject("Invalid token".to_owned(), Some(Problem { label: INVALID_TOKEN, text, bytes: Vec::new() }))
    }

    fn not_authenticated(&mut self, payload: &[u8]) -> CoreRequest {
        let first = !std::mem::replace(&mut self.reported, true);
        let problem = first.then(|| {
            problem(
                "not authenticated",
                "The client sent a command before Auth. This broker requires a token.",
                payload,
            )
        });
        reject("Not authenticated".to_owned(), problem)
    }

    fn rate_limited(&mut self, payload: &[u8]) -> CoreRequest {
        let text = "Rate limit exceeded".to_owned();
        let first = self.rate.as_mut().is_some_and(RateWindow::is_first_rejection);
        let problem = first.then(|| problem(RATE_LIMITED, &format!("{text}."), payload));
        reject(text, problem)
    }

    fn next_request(&mut self) -> u64 {
        let request = self.requests;
        self.requests += 1;
        request
    }
}

/// Claims the add `seq` for a `PUSH` with `replayOnce`. Returns a rejection if another replay has the claim.
#[cold]
pub fn reject_claimed_replay(claims: &ReplayClaims, seq: u64, payload: &[u8]) -> Option<CoreRequest> {
    let Value::Map(fields) = Raw::parse(payload).ok()?.value() else { return None };
    let is_exclusive =
        fields.named().any(|(name, raw)| name == Some(&b"replayOnce"[..]) && matches!(raw.value(), Value::Bool(true)));
    (is_exclusive && !claims.claim(seq)).then(|| reject(ALREADY_RECOVERED.to_owned(), None))
}

fn is_unreadable(error: &DecodeError) -> bool {
    match error.kind {
        DecodeErrorKind::BadFrame | DecodeErrorKind::BadCommand => true,
        DecodeErrorKind::Unknown | DecodeErrorKind::Invalid => false,
    }
}

fn reject_undecoded(error: DecodeError, payload: &[u8]) -> CoreRequest {
    let label = match error.kind {
        DecodeErrorKind::BadFrame => "invalid frame",
        DecodeErrorKind::BadCommand => "no command",
        DecodeErrorKind::Unknown => "unknown command",
        DecodeErrorKind::Invalid => "invalid field",
    };
    // The report of an add that threw in its client is not a protocol error.
    let client_error = error.add.as_ref().and_then(|add| add.call_site.as_ref()?.error.as_ref());
    let problem = client_error.is_none().then(|| problem(label, &format!("{error}."), payload));
    CoreRequest::Reject(Box::new(RejectedFrame { text: error.text, add: error.add, problem }))
}

/// Builds a problem for display. A readable request is described only by its field names, because any value may be a secret. Raw bytes are
/// kept only for an unreadable request.
fn problem(label: &'static str, text: &str, payload: &[u8]) -> Problem {
    match summarize_request(payload) {
        Some(fields) => Problem { label, text: format!("{text} Request: {{{fields}}}"), bytes: Vec::new() },
        None => Problem { label, text: text.to_owned(), bytes: start_of(payload) },
    }
}

fn reject(text: String, problem: Option<Problem>) -> CoreRequest {
    CoreRequest::Reject(Box::new(RejectedFrame { text, add: None, problem }))
}

fn start_of(payload: &[u8]) -> Vec<u8> {
    payload[..payload.len().min(PROBLEM_FRAME_BYTES_MAX)].to_vec()
}

#[cfg(test)]
#[path = "request_filter_tests.rs"]
mod request_filter_tests;
