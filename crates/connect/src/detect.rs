//! Finds out which protocol a server speaks, before any password is sent to it.
//!
//! The order of the probes keeps the server's log clean: Redis logs an HTTP request as an attack, and a broker reports a Redis command
//! as a protocol error. Redis ignores a broker's `Hello`, so that comes first unless Redis is expected.

use crate::probe::{self, Response, STEP_TIMEOUT};
use crate::problem::{Field, Problem};
use crate::{Protocol, ServerUrl, postgres};
use onceover_backend::scripted::{PROBE, PROBE_REPLY};
use onceover_backend::{BoxFuture, System};
use onceover_tls::TlsOptions;
use std::time::Duration;

/// `{"cmd": "Hello"}` as a MessagePack frame.
const HELLO: &[u8] = b"\0\0\0\x0b\x81\xa3cmd\xa5Hello";
const REDIS_PORTS: [u16; 3] = [6379, 6380, 26379];
/// How long `Hello` may stay unanswered before `PING` is tried as well.
const PING_DELAY: Duration = Duration::from_millis(400);

/// A server that has responded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Detected {
    /// The address with the detected protocol, and with TLS if the server requires it.
    pub url: ServerUrl,
    /// `None` for a broker that cannot be identified before a login.
    pub system: Option<System>,
}

/// What a response reveals.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Signature {
    Redis,
    Broker(Option<System>),
    /// An Onceover broker that also serves Redis clients on this port.
    Shared,
    Http,
    /// The connection was closed without a response, or with a request to use TLS.
    Rejected,
    /// The server does not respond to a TLS handshake.
    NoTls,
    Silent,
    Unknown,
}

/// Probes the server without sending credentials. TLS is never turned off.
///
/// With `may_adapt`, the result has whichever protocol the server speaks, and TLS is turned on if the server requires it. Without it,
/// any difference from the address is a problem. An error comes with the address as far as it was detected.
pub fn detect(url: ServerUrl, may_adapt: bool) -> BoxFuture<'static, Result<Detected, Box<(ServerUrl, Problem)>>> {
    Box::pin(async move {
        let Some(port) = url.host_port().and_then(|at| at.port) else {
            return Ok(Detected { url, system: Some(System::BullMq) });
        };
        let expects_redis = if may_adapt { REDIS_PORTS.contains(&port) } else { url.protocol() == Protocol::Redis };
        let signature = identify(&url, expects_redis).await;
        let may_be_postgres = matches!(signature, Ok(Signature::Rejected | Signature::Unknown));
        let result = follow_up(url.clone(), signature, expects_redis, may_adapt).await;
        if result.is_err()
            && may_be_postgres
            && let Some(message) = postgres::diagnose(&url).await
        {
            return Err(Box::new((url, Problem::new(Field::Url, message))));
        }
        result
    })
}

/// Turns the first probe's outcome into a result. If the server rejected a plain probe, tries again with TLS.
async fn follow_up(
    mut url: ServerUrl,
    mut signature: Result<Signature, Problem>,
    expects_redis: bool,
    may_adapt: bool,
) -> Result<Detected, Box<(ServerUrl, Problem)>> {
    if signature == Ok(Signature::Rejected)
        && url.tls().is_none()
        && let Ok(secure) = url.clone().with_tls(Some(TlsOptions::default()))
    {
        let over_tls = identify(&secure, expects_redis).await;
        // A complaint about a certificate also shows that the server speaks TLS.
        if !matches!(over_tls, Ok(Signature::NoTls) | Err(Problem { field: Field::Url, .. })) {
            if !may_adapt {
                let message = format!("{} requires TLS. Turn on TLS.", url.location());
                return Err(Box::new((url, Problem::new(Field::Tls, message))));
            }
            (url, signature) = (secure, over_tls);
        }
    }
    let result = match signature {
        Ok(signature) => conclude(url.clone(), signature, may_adapt).await,
        Err(problem) => Err(problem),
    };
    result.map_err(|problem| Box::new((url, problem)))
}

/// Returns whether a server that speaks Redis's protocol is an Onceover broker's own port.
pub(crate) async fn is_shared_port(url: &ServerUrl) -> bool {
    identify(url, true).await == Ok(Signature::Shared)
}

async fn identify(url: &ServerUrl, expects_redis: bool) -> Result<Signature, Problem> {
    let send = async |request| probe::send(url, request, is_complete).await.map(classify);
    if expects_redis {
        return send(PROBE).await;
    }
    let late_ping = async {
        tokio::time::sleep(PING_DELAY).await;
        send(PROBE).await
    };
    tokio::select! {
        signature = send(HELLO) => match signature {
            // Some Redis proxies close the connection on input that they cannot parse.
            Ok(Signature::Rejected) => send(PROBE).await,
            signature => signature,
        },
        // A slow broker may still respond to `Hello`, which says more.
        Ok(signature @ (Signature::Redis | Signature::Shared)) = late_ping => Ok(signature),
    }
}

fn is_complete(response: &[u8]) -> bool {
    match response.split_first_chunk::<4>() {
        Some((length @ [0, ..], body)) => body.len() >= u32::from_be_bytes(*length) as usize,
        // An HTTP server closes the connection after a malformed request.
        Some((b"HTTP", _)) => contains(response, "\r\n\r\n") && !contains(response, "text/html"),
        Some((b"+PON", _)) => response.ends_with(b"\n"),
        Some(_) => true,
        None => false,
    }
}

fn classify(response: Response) -> Signature {
    let bytes = match response {
        Response::Bytes(bytes) => bytes,
        Response::Closed => return Signature::Rejected,
        Response::NoHandshake => return Signature::NoTls,
        Response::TimedOut => return Signature::Silent,
    };
    match bytes.as_slice() {
        PROBE_REPLY => Signature::Shared,
        [b'+', b'P', b'O', b'N', b'G', ..] | [b'-', b'A'..=b'Z', b'A'..=b'Z', ..] => Signature::Redis,
        [0x15, 0x03, ..] => Signature::Rejected,
        // nginx explains in plain HTTP that the port is for HTTPS.
        [b'H', b'T', b'T', b'P', ..] if contains(&bytes, "HTTPS") => Signature::Rejected,
        [b'H', b'T', b'T', b'P', ..] => Signature::Http,
        // A frame that holds a MessagePack map.
        [0, 0, _, _, 0x80..=0x8f | 0xde | 0xdf, ..] => Signature::Broker(broker_system(&bytes)),
        _ => Signature::Unknown,
    }
}

/// Identifies a broker by its response to `Hello`. Before a login, both refuse it, but only bunqueue adds an undefined `reqId`.
fn broker_system(response: &[u8]) -> Option<System> {
    const ONCEOVER_REFUSAL: &[u8] = b"\xde\0\x02\xa2ok\xc2\xa5error\xb1Not authenticated";
    if contains(response, "onceover") || response.ends_with(ONCEOVER_REFUSAL) {
        return Some(System::Onceover);
    }
    (contains(response, "bunqueue") || contains(response, "reqId")).then_some(System::Bunqueue)
}

async fn conclude(mut url: ServerUrl, signature: Signature, may_adapt: bool) -> Result<Detected, Problem> {
    let at = url.location();
    let unusable = |cause: &str| Err(Problem::new(Field::Url, format!("{at} {cause}")));
    let (protocol, system, description) = match signature {
        Signature::Shared if url.protocol() == Protocol::Redis && !may_adapt => {
            (Protocol::Redis, Some(System::BullMq), "")
        }
        Signature::Shared => (
            Protocol::Broker,
            Some(System::Onceover),
            "the client port of an Onceover broker. Start the URL with bunqueue://.",
        ),
        Signature::Redis => (Protocol::Redis, Some(System::BullMq), "a Redis server. Choose the type BullMQ."),
        Signature::Broker(system) => (
            Protocol::Broker,
            system,
            "the client port of a bunqueue or Onceover broker. Start the URL with bunqueue://.",
        ),
        // A proxy may answer the probe itself, so a link is taken at its word.
        Signature::Http if (url.protocol() == Protocol::Http && !may_adapt) || serves_onceover(&url).await? => (
            Protocol::Http,
            Some(System::Onceover),
            "the HTTP port of Onceover. Paste the link that onceoverd printed.",
        ),
        Signature::Silent | Signature::Rejected if url.protocol() == Protocol::Http && !may_adapt => {
            (Protocol::Http, Some(System::Onceover), "")
        }
        Signature::Http => {
            return unusable("is an HTTP server, but not Onceover. For bunqueue, use its TCP port, usually 6789.");
        }
        Signature::Rejected => {
            return unusable("closed the connection without a response. Check the port and any tunnel.");
        }
        Signature::Silent => {
            return unusable(&format!("did not respond within {}s. Check the port.", STEP_TIMEOUT.as_secs()));
        }
        Signature::NoTls => {
            let message =
                format!("{at} did not complete a TLS handshake. If the server does not use TLS, turn TLS off.");
            return Err(Problem::new(Field::Tls, message));
        }
        Signature::Unknown => return unusable("is not a Redis, bunqueue or Onceover server. Check the port."),
    };
    if protocol != url.protocol() && !may_adapt {
        return Err(Problem::new(Field::ServerType, format!("{at} is {description}")));
    }
    // The port is made explicit, because each protocol has another default.
    if let Some(port) = url.host_port().and_then(|at| at.port).filter(|_| protocol != url.protocol()) {
        url.default_port(port);
    }
    let url = url.with_protocol(protocol).map_err(|error| Problem::new(Field::Url, error.to_string()))?;
    Ok(Detected { url, system })
}

/// Requests the web UI's change stream, which Onceover refuses in a recognizable way, without counting a failed login.
async fn serves_onceover(url: &ServerUrl) -> Result<bool, Problem> {
    const REFUSAL: &str = r#""code":"unauthorized""#;
    let request = format!("GET /changes HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", url.location());
    let response = probe::send(url, request.as_bytes(), |bytes| contains(bytes, REFUSAL)).await?;
    Ok(matches!(response, Response::Bytes(bytes) if contains(&bytes, REFUSAL)))
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}
