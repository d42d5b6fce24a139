//! Parses add requests from `MONITOR` output. An add is a script call whose first argument is a MessagePack array of
//! the key prefix, job ID, name and more. The script's commands follow, including the event that identifies the add in
//! the stream.

use crate::transport::keyspace::Keyspace;
use onceover_backend::{Content, LARGE_BYTES};
use std::str::{Bytes, from_utf8};

/// An add as the client sent it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddRequest {
    /// The client's address.
    pub client: String,
    /// The job name.
    pub name: Option<String>,
    /// The deduplication key.
    pub key: Option<String>,
    /// The payload as JSON.
    pub data: Option<Content>,
}

/// The event that an add wrote to its queue's stream.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The add created the job with this ID.
    Added(String),
    /// The add was a duplicate. Holds its number or custom ID if the event has one, otherwise the existing job's ID.
    Duplicate(String),
    /// The add wrote no event.
    Silent,
}

/// A request with the queue and event that match it to a stream entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapturedAdd {
    pub keyspace: Keyspace,
    pub event: Event,
    pub request: AddRequest,
}

/// Parses `MONITOR` lines, which must be passed in order.
pub struct Parser {
    /// Adds in other databases are ignored.
    database: String,
    /// The add whose script is running, and whether the script has run a command yet.
    current: Option<(CapturedAdd, bool)>,
}

impl Parser {
    pub fn new(database: i64) -> Parser {
        Parser { database: database.to_string(), current: None }
    }

    /// Parses a line such as `1700000000.123456 [0 127.0.0.1:60866] "get" "a"`. Returns its timestamp in milliseconds
    /// and the add whose script finished before it. Returns `None` for commands that a script runs.
    pub fn read_line(&mut self, line: &str) -> Option<(i64, Option<CapturedAdd>)> {
        let (timestamp, rest) = line.split_once(" [")?;
        let (source, command) = rest.split_once("] ")?;
        let (database, client) = source.split_once(' ')?;
        if client == "lua" {
            if let Some((add, has_run)) = &mut self.current {
                *has_run = true;
                add.record_event(command);
            }
            return None;
        }
        // A script that the server has not cached runs nothing, and the client resends it in full.
        let finished = self.current.take().filter(|(_, has_run)| *has_run).map(|(add, _)| add);
        if database == self.database && is_command(command, "eval") {
            self.current = CapturedAdd::parse(client, command).map(|add| (add, false));
        }
        Some((parse_timestamp(timestamp)?, finished))
    }
}

impl CapturedAdd {
    fn parse(client: &str, command: &str) -> Option<CapturedAdd> {
        let words = split_words(command);
        let [_, _, count, rest @ ..] = &words[..] else { return None };
        let (keys, arguments) = rest.split_at_checked(from_utf8(count).ok()?.parse().ok()?)?;
        let [packed, data, ..] = arguments else { return None };
        let [0x90..=0x9f, list @ ..] = &packed[..] else { return None };
        let (prefix, list) = msgpack_str(list)?;
        let (_custom_id, list) = msgpack_str(list)?;
        let (name, list) = msgpack_str(list)?;
        if !prefix.ends_with(':') || !keys.first()?.starts_with(prefix.as_bytes()) {
            return None;
        }
        // The position of the deduplication key differs between versions.
        let key_prefix = format!("{prefix}de:");
        let key = find_str(list, &key_prefix);
        let request = AddRequest {
            client: client.to_owned(),
            name: Some(name.to_owned()),
            key: key.map(str::to_owned),
            data: match data.len() {
                0..=LARGE_BYTES => from_utf8(data).ok().map(Content::from),
                bytes => Some(Content::not_loaded(Some(bytes as u64))),
            },
        };
        Some(CapturedAdd { keyspace: Keyspace::new(&prefix[..prefix.len() - 1]), event: Event::Silent, request })
    }

    /// Records the event if this command of the add's script writes one.
    fn record_event(&mut self, command: &str) {
        if !is_command(command, "xadd") {
            return;
        }
        let words = split_words(command);
        let fields = words.iter().position(|word| word == b"*").map_or(&[][..], |index| &words[index + 1..]);
        let field = |name: &str| {
            let pair = fields.as_chunks::<2>().0.iter().find(|pair| pair[0] == name.as_bytes())?;
            from_utf8(&pair[1]).ok().map(str::to_owned)
        };
        let (Some(event), Some(job)) = (field("event"), field("jobId")) else { return };
        match event.as_str() {
            "added" => self.event = Event::Added(job),
            "deduplicated" | "debounced" | "duplicated" if !matches!(self.event, Event::Added(_)) => {
                self.event = Event::Duplicate(field("deduplicatedJobId").unwrap_or(job));
            }
            _ => {}
        }
    }
}

/// Returns whether the quoted command starts with `name`, ignoring case.
fn is_command(command: &str, name: &str) -> bool {
    command.get(1..=name.len()).is_some_and(|word| word.eq_ignore_ascii_case(name))
}

fn parse_timestamp(text: &str) -> Option<i64> {
    let (seconds, micros) = text.split_once('.')?;
    Some(seconds.parse::<i64>().ok()? * 1_000 + micros.parse::<i64>().ok()? / 1_000)
}

/// Splits a command into its arguments. `MONITOR` quotes each one and escapes unprintable bytes.
fn split_words(command: &str) -> Vec<Vec<u8>> {
    let (mut words, mut bytes) = (Vec::new(), command.bytes());
    while bytes.any(|byte| byte == b'"') {
        let mut word = Vec::new();
        while let Some(byte) = bytes.next().filter(|byte| *byte != b'"') {
            word.extend(if byte == b'\\' { unescape(&mut bytes) } else { Some(byte) });
        }
        words.push(word);
    }
    words
}

fn unescape(bytes: &mut Bytes<'_>) -> Option<u8> {
    Some(match bytes.next()? {
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        b'a' => 7,
        b'b' => 8,
        b'x' => {
            let mut digit = || char::from(bytes.next()?).to_digit(16);
            u8::try_from(digit()? * 16 + digit()?).ok()?
        }
        other => other,
    })
}

/// Returns the rest of the first MessagePack string that starts with `prefix`. The other elements are not decoded, because their
/// encoding depends on the client: a string is recognized by the length header just before it.
fn find_str<'a>(bytes: &'a [u8], prefix: &str) -> Option<&'a str> {
    let mut starts = (0..bytes.len()).filter(|index| bytes[*index..].starts_with(prefix.as_bytes()));
    starts.find_map(|start| {
        let headers = [5, 3, 2, 1].into_iter().filter_map(|length| start.checked_sub(length));
        headers.filter_map(|header| msgpack_str(&bytes[header..])).find_map(|(text, _)| text.strip_prefix(prefix))
    })
}

/// Decodes a MessagePack string, and returns it with the remaining bytes.
fn msgpack_str(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let (length, rest) = match bytes {
        [tag @ 0xa0..=0xbf, rest @ ..] => (usize::from(tag & 0x1f), rest),
        [0xd9, length, rest @ ..] => (usize::from(*length), rest),
        [0xda, high, low, rest @ ..] => (usize::from(u16::from_be_bytes([*high, *low])), rest),
        [0xdb, a, b, c, d, rest @ ..] => (u32::from_be_bytes([*a, *b, *c, *d]) as usize, rest),
        _ => return None,
    };
    let (text, rest) = rest.split_at_checked(length)?;
    Some((from_utf8(text).ok()?, rest))
}

#[cfg(test)]
#[path = "capture_tests.rs"]
mod capture_tests;
