//! Writes replies in RESP2 or RESP3.

use onceover_keyspace::number::{DIGITS_MAX, format_double, write_digits};
use onceover_keyspace::{Error, Reply};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Protocol {
    #[default]
    Resp2 = 2,
    Resp3 = 3,
}

pub(crate) struct Encoder<'a> {
    pub(crate) output: &'a mut Vec<u8>,
    pub(crate) protocol: Protocol,
    /// Writing stops once the output is longer, which leaves it incomplete.
    pub(crate) bytes_max: usize,
}

impl Encoder<'_> {
    pub(crate) fn reply(&mut self, reply: &Reply) {
        if self.output.len() > self.bytes_max {
            return;
        }
        let is_resp3 = self.protocol == Protocol::Resp3;
        match reply {
            Reply::Nil | Reply::NilArray if is_resp3 => self.line(b'_', ""),
            Reply::Nil => self.line(b'$', "-1"),
            Reply::NilArray => self.line(b'*', "-1"),
            Reply::Status(text) => self.line(b'+', text),
            Reply::Error(Error(text)) => self.line(b'-', text),
            Reply::Integer(number) => {
                self.output.extend_from_slice(if *number < 0 { b":-" } else { b":" });
                self.number(number.unsigned_abs());
            }
            Reply::Double(number) if is_resp3 => self.line(b',', &format_double(*number)),
            Reply::Double(number) => self.string('$', format_double(*number).as_bytes()),
            Reply::Bulk(bytes) => self.string('$', bytes),
            Reply::Text(text) if is_resp3 => self.string('=', format!("txt:{text}").as_bytes()),
            Reply::Text(text) => self.string('$', text.as_bytes()),
            Reply::Set(items) if is_resp3 => self.items('~', items.len(), items),
            Reply::Push(items) if is_resp3 => self.items('>', items.len(), items),
            Reply::Map(items) | Reply::Streams(items) if is_resp3 => self.items('%', items.len() / 2, items),
            Reply::Pairs(items) if is_resp3 => self.pairs(items),
            Reply::Streams(items) => self.pairs(items),
            Reply::Array(items) | Reply::Set(items) | Reply::Push(items) | Reply::Map(items) | Reply::Pairs(items) => {
                self.items('*', items.len(), items);
            }
        }
    }

    pub(crate) fn header(&mut self, kind: char, count: usize) {
        self.output.push(kind as u8);
        self.number(count as u64);
    }

    /// Writes the rest of a line.
    fn number(&mut self, number: u64) {
        let mut buffer = [0; DIGITS_MAX];
        let start = write_digits(number, &mut buffer);
        self.output.extend_from_slice(&buffer[start..]);
        self.output.extend_from_slice(b"\r\n");
    }

    /// Replaces line breaks, which would let a script's text pass for a further reply.
    fn line(&mut self, kind: u8, text: &str) {
        self.output.push(kind);
        self.output.extend(text.bytes().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { byte }));
        self.output.extend_from_slice(b"\r\n");
    }

    fn string(&mut self, kind: char, bytes: &[u8]) {
        self.header(kind, bytes.len());
        self.output.extend_from_slice(bytes);
        self.output.extend_from_slice(b"\r\n");
    }

    fn items(&mut self, kind: char, count: usize, items: &[Reply]) {
        self.header(kind, count);
        items.iter().for_each(|item| self.reply(item));
    }

    fn pairs(&mut self, items: &[Reply]) {
        self.header('*', items.len() / 2);
        items.chunks(2).for_each(|pair| self.items('*', 2, pair));
    }
}
