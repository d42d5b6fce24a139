//! Recognizes a key or job ID that was copied from Redis, where its name starts with its queue.

use onceover_backend::{Backend, QueueIdentity, QueueName};
use onceover_views::text::words::code;

/// Returns the key or job ID in a name such as `bull:mail:de:KEY` or `bull:mail:ID`, which may be quoted as by `redis-cli`.
pub fn parse(queue: &QueueName, text: &str) -> Option<String> {
    let queue = if queue.prefix.is_some() { queue } else { &QueueIdentity::parse(&queue.name).name };
    queue.prefix.as_ref()?;
    let quoted = text.strip_circumfix('"', '"');
    let unescaped = quoted.or(text.contains("\\x").then_some(text)).and_then(unescape);
    let name = unescaped.as_deref().unwrap_or(text).strip_prefix(&format!("{queue}:"))?;
    Some(name.strip_prefix("de:").unwrap_or(name).to_owned()).filter(|name| !name.is_empty())
}

/// Like [`parse`], for text whose quotes a filter may have removed. `\t` can then be a tab or two characters, so this returns both.
pub fn readings(queue: &QueueName, text: &str) -> impl Iterator<Item = String> + use<> {
    let plain = parse(queue, text);
    let quoted = parse(queue, &format!("\"{text}\"")).filter(|name| plain.as_ref() != Some(name));
    plain.into_iter().chain(quoted)
}

/// Suggests the key or job ID that `text` probably stands for.
pub fn suggestion(queue: &QueueName, text: &str) -> Option<String> {
    parse(queue, text).map(|name| format!("Did you mean {}? Only its name in Redis includes the queue.", code(&name)))
}

/// Appends the [`suggestion`], if any, to a message that says that `text` was not found.
pub async fn with_suggestion(backend: &dyn Backend, queue: &str, text: &str, message: String) -> String {
    // Nothing was found either way, so a failed read only shortens the message.
    let policy = if text.contains(':') { backend.policy(queue).await.ok() } else { None };
    match policy.and_then(|policy| suggestion(&policy.queue, text)) {
        Some(suggestion) => format!("{message} {suggestion}"),
        None => message,
    }
}

/// Decodes the escapes that `redis-cli` prints. Returns `None` if one is invalid, or the result is not UTF-8.
fn unescape(text: &str) -> Option<String> {
    let (mut bytes, mut decoded) = (text.bytes(), Vec::new());
    let digit = |byte: Option<u8>| char::from(byte?).to_digit(16);
    while let Some(byte) = bytes.next() {
        decoded.push(match (byte == b'\\').then(|| bytes.next()) {
            None => byte,
            Some(Some(b'x')) => u8::try_from(digit(bytes.next())? * 16 + digit(bytes.next())?).ok()?,
            Some(Some(b'n')) => b'\n',
            Some(Some(b'r')) => b'\r',
            Some(Some(b't')) => b'\t',
            Some(Some(escaped @ (b'"' | b'\\'))) => escaped,
            Some(_) => return None,
        });
    }
    String::from_utf8(decoded).ok()
}

#[cfg(test)]
#[path = "redis_name_tests.rs"]
mod redis_name_tests;
