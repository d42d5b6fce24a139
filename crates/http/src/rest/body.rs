//! Reads JSON request bodies, with limits on their size, their combined size and the time to receive them.

use crate::rest::call::{Body, JsonResponse};
use crate::rest::{Rest, respond};
use axum::body::BodyDataStream;
use axum::extract::Request;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE, EXPECT};
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use futures_util::StreamExt;
use onceover_broker::FRAME_PAYLOAD_BYTES_MAX;
use std::time::Duration;
use tokio::sync::SemaphorePermit;
use tokio::time::timeout;

/// The same limit as for a command over TCP.
pub const BYTES_MAX: usize = FRAME_PAYLOAD_BYTES_MAX as usize;
/// The combined size of all large bodies that are being read or executed. Further bodies wait.
pub const ALL_BYTES_MAX: usize = 2 * BYTES_MAX;
/// A body up to this size does not count towards `ALL_BYTES_MAX`: the number of connections bounds the small ones.
const SMALL_BYTES: usize = 64 * 1024;
/// How long a body may take to arrive.
const TIMEOUT: Duration = Duration::from_secs(30);
/// How long the rest of a rejected body is discarded. A client that cannot finish sending would miss the response.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

enum BodyError {
    TooLarge,
    Incomplete,
}

/// Marks the response to a body that arrived but could not be parsed. Contains the error.
#[derive(Clone)]
pub struct ParseError(pub String);

/// Turns the bytes of a body into JSON, or says what is wrong with them.
pub type Parse = fn(&[u8]) -> Result<Body, String>;

/// The URI and body of a request, and the body's share of `ALL_BYTES_MAX` unless it is small.
type Read<'r> = Result<(Uri, Body, Option<SemaphorePermit<'r>>), Box<Response>>;

/// Reads a body that holds the fields of a command.
pub async fn read(rest: &Rest, request: Request) -> Read<'_> {
    read_json(rest, request, Body::parse).await
}

/// Reads a body with the content type `application/json`.
pub async fn read_json(rest: &Rest, request: Request, parse: Parse) -> Read<'_> {
    // Other origins can send forms and plain text without a preflight request, but not JSON.
    if !is_json(request.headers()) {
        let text = "The body must have the content type application/json";
        return Err(Box::new(respond(StatusCode::UNSUPPORTED_MEDIA_TYPE, &JsonResponse::error(text))));
    }
    read_unchecked(rest, request, parse).await
}

/// Reads a body whose content type the caller has checked.
pub async fn read_unchecked(rest: &Rest, request: Request, parse: Parse) -> Read<'_> {
    let (parts, body) = request.into_parts();
    let refuse = |status, text: &str| Err(Box::new(respond(status, &JsonResponse::error(text))));
    let content_length =
        parts.headers.get(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    let mut chunks = body.into_data_stream();
    let collected = timeout(TIMEOUT, collect(rest, content_length, &mut chunks)).await;
    let (text, permit) = match collected {
        Ok(Ok(collected)) => collected,
        Ok(Err(BodyError::Incomplete)) => return refuse(StatusCode::BAD_REQUEST, "The body is incomplete"),
        Ok(Err(BodyError::TooLarge)) => {
            // A client that sent `Expect: 100-continue` has not begun to send the body.
            if !parts.headers.contains_key(EXPECT) {
                tokio::spawn(timeout(DRAIN_TIMEOUT, async move { while let Some(Ok(_)) = chunks.next().await {} }));
            }
            let text = format!("The body is too large (max {} MiB)", BYTES_MAX >> 20);
            return refuse(StatusCode::PAYLOAD_TOO_LARGE, &text);
        }
        Err(_elapsed) => return refuse(StatusCode::REQUEST_TIMEOUT, "Timed out waiting for the body"),
    };
    let parsed = if text.len() <= SMALL_BYTES {
        parse(&text)
    } else {
        // Parsing a large body would block the other requests on this thread.
        tokio::task::spawn_blocking(move || parse(&text)).await.unwrap_or_else(|error| Err(error.to_string()))
    };
    match parsed {
        Ok(body) => Ok((parts.uri, body, permit)),
        Err(error) => {
            let mut response = respond(StatusCode::BAD_REQUEST, &JsonResponse::error(&error));
            response.extensions_mut().insert(ParseError(error));
            Err(Box::new(response))
        }
    }
}

/// Receives the body. Acquires all of its permits at once, because bodies that acquired them chunk by chunk could deadlock.
async fn collect<'r>(
    rest: &'r Rest,
    content_length: Option<usize>,
    chunks: &mut BodyDataStream,
) -> Result<(Vec<u8>, Option<SemaphorePermit<'r>>), BodyError> {
    let expected_bytes = content_length.unwrap_or(BYTES_MAX);
    let (mut text, mut permit) = (Vec::new(), None);
    if expected_bytes > BYTES_MAX {
        return Err(BodyError::TooLarge);
    }
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|_| BodyError::Incomplete)?;
        let bytes = text.len() + chunk.len();
        if bytes > BYTES_MAX {
            return Err(BodyError::TooLarge);
        }
        if bytes > SMALL_BYTES && permit.is_none() {
            let permits = u32::try_from(expected_bytes).unwrap_or(u32::MAX);
            permit = Some(rest.bodies.acquire_many(permits).await.expect("the semaphore is never closed"));
        }
        text.extend_from_slice(&chunk);
    }
    Ok((text, permit))
}

fn is_json(headers: &HeaderMap) -> bool {
    let media_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    media_type.is_none_or(|value| essence(value).eq_ignore_ascii_case("application/json"))
}

/// Returns a media type without its parameters.
pub fn essence(media_type: &str) -> &str {
    media_type.split(';').next().unwrap_or_default().trim()
}
