//! Adds as programs send them, read from what `MONITOR` shows. An add is a script whose first argument is BullMQ's list of prefix, id,
//! name and so on. The commands of the script follow, and with them the event by which the add is known later.

use crate::keyspace::Keyspace;
use onceover_backend::{Content, LARGE_BYTES};
use std::str::{Bytes, from_utf8};

/// An add as its program sent it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddRequest {
    /// The address of the program's connection.
    pub client: String,
    /// The name of the job that it asked for.
    pub name: Option<String>,
    /// Its deduplication key.
    pub key: Option<String>,
    /// Its data, as JSON.
    pub data: Option<Content>,
}

/// What the events tell of an add.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// It made this job.
    Added(String),
    /// It was absorbed: its own number or id, or the job in its place where that is not told.
    Duplicate(String),
    /// Nothing.
    Silent,
}

/// An add, and how to find it among the events of its queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapturedAdd {
    /// Its queue.
    pub keyspace: Keyspace,
    /// What its queue's stream tells of it.
    pub event: Event,
    /// What was sent.
    pub request: AddRequest,
}

/// Reads the lines in their order.
pub struct Parser {
    /// Lines of others are left out.
    database: String,
    /// The add whose script runs; whether it has run any command.
    current: Option<(CapturedAdd, bool)>,
}

impl Parser {
    /// For one database of the server.
    pub fn new(database: i64) -> Parser {
        Parser { database: database.to_string(), current: None }
    }

    /// Takes a line such as `1700000000.123456 [0 127.0.0.1:60866] "get" "a"`. Answers its moment in ms, and the add that ended
    /// before it. Commands of scripts have no moment of their own.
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
        // A script that the server does not know yet runs nothing, and is sent again as a whole.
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
        let (name, _) = msgpack_str(list)?;
        if !prefix.ends_with(':') || !keys.first()?.starts_with(prefix.as_bytes()) {
            return None;
        }
        // The name of the key stands last.
        let key_prefix = format!("{prefix}de:");
        let key = packed.windows(key_prefix.len()).rposition(|window| window == key_prefix.as_bytes());
        let key = key.and_then(|index| from_utf8(&packed[index + key_prefix.len()..]).ok());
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

    /// A command of its script: an event tells what became of it.
    fn record_event(&mut self, command: &str) {
        if !is_command(command, "xadd") {
            return;
        }
        let words = split_words(command);
        let fields = words.iter().position(|word| word == b"*").map_or(&[][..], |index| &words[index + 1..]);
        let field = |name: &str| {
            let pair = fields.chunks_exact(2).find(|pair| pair[0] == name.as_bytes())?;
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

/// Whether a line's command begins so, in any case.
fn is_command(command: &str, name: &str) -> bool {
    command.get(1..=name.len()).is_some_and(|word| word.eq_ignore_ascii_case(name))
}

fn parse_timestamp(text: &str) -> Option<i64> {
    let (seconds, micros) = text.split_once('.')?;
    Some(seconds.parse::<i64>().ok()? * 1_000 + micros.parse::<i64>().ok()? / 1_000)
}

/// The words of a command. Each stands in quotes, and what cannot be printed is escaped.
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

/// A text of MessagePack, and what follows it.
fn msgpack_str(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let (length, rest) = match bytes {
        [tag @ 0xa0..=0xbf, rest @ ..] => (usize::from(tag & 0x1f), rest),
        [0xd9, length, rest @ ..] => (usize::from(*length), rest),
        [0xda, high, low, rest @ ..] => (usize::from(u16::from_be_bytes([*high, *low])), rest),
        _ => return None,
    };
    let (text, rest) = rest.split_at_checked(length)?;
    Some((from_utf8(text).ok()?, rest))
}

#[cfg(test)]
#[path = "capture_tests.rs"]
mod capture_tests;
