//! Checks a queue name that a user typed, so that a misspelled name is an error instead of an empty result.

use onceover_backend::{Backend, Error, ErrorKind, QueueIdentity, QueueName};
use onceover_views::text::words::code;

const SUGGESTIONS_MAX: usize = 3;
/// A name is similar if at most one in this many of its characters is wrong.
const CHARS_PER_TYPO: usize = 3;
const TYPOS_MAX: usize = 2;

/// Checks that a queue exists. Call it when a request for that queue has found nothing.
///
/// Onceover and bunqueue do not list a queue that has no jobs. If no listed queue has a similar name, the queue may only be idle, so
/// the result is a note for the user instead of an error.
///
/// # Errors
/// The name is empty, ambiguous or misspelled, or the server cannot be read.
pub async fn check(backend: &dyn Backend, queue: &str) -> Result<Option<String>, Error> {
    if queue.trim().is_empty() {
        return Err(Error::new(ErrorKind::InvalidInput, "The queue name is empty. Specify a queue."));
    }
    match backend.has_queue(queue).await {
        Ok(true) => Ok(None),
        Ok(false) => {
            let note = unlisted(queue, backend.title(), &backend.known_queues().await?)?;
            Ok(Some(with_other_data(backend, note).await))
        }
        Err(error) => Err(with_suggestion(backend, queue, error).await),
    }
}

/// Words that a server does not list a queue. Fails if one of the `known` queues has a similar name.
pub fn unlisted(queue: &str, server: &str, known: &[QueueName]) -> Result<String, Error> {
    let missing = format!("Queue {} was not found on {server}.", code(queue));
    match suggestion(queue, known) {
        Some(suggestion) => Err(Error::new(ErrorKind::InvalidInput, format!("{missing} {suggestion}"))),
        None => Ok(format!(
            "{missing} The name is misspelled, or the queue has no jobs. For a queue on a Redis server, use that server's address."
        )),
    }
}

/// Adds similar queues, or else the server's other data, to an error about a queue name. Other errors are returned unchanged.
pub async fn with_suggestion(backend: &dyn Backend, queue: &str, mut error: Error) -> Error {
    if error.kind == ErrorKind::InvalidInput
        && let Ok(known) = backend.known_queues().await
    {
        error.message = match suggestion(queue, &known) {
            Some(suggestion) => format!("{} {suggestion}", error.message),
            None if known.iter().any(|known| known.match_name(queue).is_some()) => error.message,
            None => with_other_data(backend, error.message).await,
        };
    }
    error
}

/// The queue was not found either way, so a failed read only shortens the message.
async fn with_other_data(backend: &dyn Backend, message: String) -> String {
    match backend.other_data().await {
        Ok(Some(other)) => format!("{message} {other}"),
        _ => message,
    }
}

/// Names the queues that `typed` is probably a misspelling of, closest first. Returns `None` if it is the name of a queue.
fn suggestion(typed: &str, known: &[QueueName]) -> Option<String> {
    let mut similar = Vec::new();
    for queue in known {
        let full_name = queue.to_string();
        if typed == full_name || typed == queue.name {
            return None;
        }
        // A correct name under a wrong prefix is similar too.
        let without_prefix = queue.prefix.as_ref().and(typed.rsplit_once(':')).map_or(typed, |(_, name)| name);
        let without_library = QueueIdentity::parse(&queue.name).name.name;
        let distance = [typos(typed, &full_name), typos(typed, &without_library), typos(without_prefix, &queue.name)]
            .into_iter()
            .flatten()
            .min();
        similar.extend(distance.map(|distance| (distance, full_name)));
    }
    similar.sort();
    let names: Vec<String> = similar.iter().take(SUGGESTIONS_MAX).map(|(_, name)| code(name)).collect();
    (!names.is_empty()).then(|| format!("Did you mean {}?", names.join(" or ")))
}

/// Returns the edit distance between two names, ignoring case, or `None` if they are not similar.
fn typos(typed: &str, name: &str) -> Option<usize> {
    let (typed, name) = (typed.trim().to_lowercase(), name.to_lowercase());
    let letters = |text: &str| text.replace(|character: char| character.is_ascii_digit(), "");
    // Numbered queues, such as `tenant-1` and `tenant-2`, are not misspellings of each other.
    if typed != name && letters(&typed) == letters(&name) {
        return None;
    }
    let allowed = (name.chars().count() / CHARS_PER_TYPO).min(TYPOS_MAX);
    if typed.chars().count().abs_diff(name.chars().count()) > allowed {
        return None;
    }
    Some(strsim::osa_distance(&typed, &name)).filter(|distance| *distance <= allowed)
}

#[cfg(test)]
#[path = "queue_name_tests.rs"]
mod queue_name_tests;
