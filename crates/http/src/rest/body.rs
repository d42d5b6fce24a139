//! Reads the JSON bodies of requests. Each may be as large as a command over TCP. The size of all together and the time
//! to send one are bounded, too.

use crate::rest::call::{Answer, Body};
use crate::rest::{Rest, answer};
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

/// Largest body, in bytes: that of a client's command.
pub const BYTES_MAX: usize = FRAME_PAYLOAD_BYTES_MAX as usize;
/// Bytes of all bodies above `SMALL_BYTES` that are being read or carried out; further ones wait unread.
pub const ALL_BYTES_MAX: usize = 2 * BYTES_MAX;
/// A body up to this size does not count towards `ALL_BYTES_MAX`: the number of connections bounds the small ones.
const SMALL_BYTES: usize = 64 * 1024;
/// How long a body may take to arrive.
const TIMEOUT: Duration = Duration::from_secs(30);
/// How long the rest of a refused body is read and dropped: a client that cannot finish sending would miss the answer.
const LAST_WORDS_TIMEOUT: Duration = Duration::from_secs(2);

/// Why there is no body.
enum NoBody {
    TooLarge,
    EndedEarly,
}

/// Turns the bytes of a body into JSON, or says what is wrong with them.
pub type Parse = fn(&[u8]) -> Result<Body, String>;

/// The address and body of a request, and the body's share of `ALL_BYTES_MAX`; a small one needs none.
type Read<'r> = Result<(Uri, Body, Option<SemaphorePermit<'r>>), Box<Response>>;

/// Reads a body that holds the fields of a command.
pub async fn read(rest: &Rest, request: Request) -> Read<'_> {
    read_json(rest, request, Body::parse).await
}

/// Reads a body with the content type `application/json`.
pub async fn read_json(rest: &Rest, request: Request, parse: Parse) -> Read<'_> {
    // Other pages can send forms and plain text without asking first, but not JSON.
    if !is_json(request.headers()) {
        let text = "The body must have the content type application/json";
        return Err(Box::new(answer(StatusCode::UNSUPPORTED_MEDIA_TYPE, &Answer::error(text))));
    }
    read_unchecked(rest, request, parse).await
}

/// Reads a body whose content type the caller has checked.
pub async fn read_unchecked(rest: &Rest, request: Request, parse: Parse) -> Read<'_> {
    let (parts, body) = request.into_parts();
    let refuse = |status, text: &str| Err(Box::new(answer(status, &Answer::error(text))));
    let said = parts.headers.get(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse::<usize>().ok());
    let mut pieces = body.into_data_stream();
    let collected = timeout(TIMEOUT, collect(rest, said, &mut pieces)).await;
    let (text, room) = match collected {
        Ok(Ok(collected)) => collected,
        Ok(Err(NoBody::EndedEarly)) => return refuse(StatusCode::BAD_REQUEST, "The body is incomplete"),
        Ok(Err(NoBody::TooLarge)) => {
            // A client that sent `Expect: 100-continue` has not begun to send the body.
            if !parts.headers.contains_key(EXPECT) {
                tokio::spawn(timeout(
                    LAST_WORDS_TIMEOUT,
                    async move { while let Some(Ok(_)) = pieces.next().await {} },
                ));
            }
            let text = format!("The body is too large (max {} MiB)", BYTES_MAX >> 20);
            return refuse(StatusCode::PAYLOAD_TOO_LARGE, &text);
        }
        Err(_elapsed) => return refuse(StatusCode::REQUEST_TIMEOUT, "Timed out waiting for the body"),
    };
    let parsed = if text.len() <= SMALL_BYTES {
        parse(&text)
    } else {
        // On another thread, since this one serves other requests, too.
        tokio::task::spawn_blocking(move || parse(&text)).await.unwrap_or_else(|error| Err(error.to_string()))
    };
    match parsed {
        Ok(body) => Ok((parts.uri, body, room)),
        Err(error) => refuse(StatusCode::BAD_REQUEST, &error),
    }
}

/// Takes the permits for a whole body at once: if bodies took them piece by piece, all could wait for each other.
async fn collect<'r>(
    rest: &'r Rest,
    said: Option<usize>,
    pieces: &mut BodyDataStream,
) -> Result<(Vec<u8>, Option<SemaphorePermit<'r>>), NoBody> {
    let wanted = said.unwrap_or(BYTES_MAX);
    let (mut text, mut room) = (Vec::new(), None);
    if wanted > BYTES_MAX {
        return Err(NoBody::TooLarge);
    }
    while let Some(piece) = pieces.next().await {
        let piece = piece.map_err(|_| NoBody::EndedEarly)?;
        let bytes = text.len() + piece.len();
        if bytes > BYTES_MAX {
            return Err(NoBody::TooLarge);
        }
        if bytes > SMALL_BYTES && room.is_none() {
            let permits = u32::try_from(wanted).unwrap_or(u32::MAX);
            room = Some(rest.bodies.acquire_many(permits).await.expect("the room for bodies is never closed"));
        }
        text.extend_from_slice(&piece);
    }
    Ok((text, room))
}

fn is_json(headers: &HeaderMap) -> bool {
    let media_type = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    media_type.is_none_or(|value| essence(value).eq_ignore_ascii_case("application/json"))
}

/// A media type without its parameters.
pub fn essence(media_type: &str) -> &str {
    media_type.split(';').next().unwrap_or_default().trim()
}
