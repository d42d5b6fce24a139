//! Splits a byte stream into requests. The parser resumes where it stopped, so a large request is scanned only once.

use onceover_keyspace::number;
use std::ops::Range;

const ARGS_MAX: usize = 1 << 20;
/// A type byte, a 64-bit number and CRLF fit into this.
const HEADER_BYTES_MAX: usize = 24;
const INLINE_BYTES_MAX: usize = 16 << 10;

/// The stream cannot be read any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParseError {
    /// A web page can make a browser send HTTP to this port, with commands in the body.
    Http,
    TooLarge,
    Malformed(&'static str),
}

#[derive(Default)]
pub struct Parser {
    args: Vec<Range<usize>>,
    /// The number of arguments, once the request's header has been read.
    expected: Option<usize>,
    /// How much of the request has been read.
    offset: usize,
    /// The words of an inline request, without their quotes and escapes.
    unquoted: Vec<u8>,
}

impl Parser {
    /// Parses the request at the start of `input`, and returns its words and its length once it is complete. Until then, each
    /// call must pass the same bytes again, followed by any new ones. An empty request has no words.
    ///
    /// # Errors
    /// The request is invalid, or would be longer than `bytes_max`.
    #[expect(clippy::type_complexity, reason = "the words borrow from the input")]
    pub fn parse<'a>(
        &'a mut self,
        input: &'a [u8],
        bytes_max: usize,
    ) -> Result<Option<(Vec<&'a [u8]>, usize)>, ParseError> {
        let is_complete = match input.first() {
            None => false,
            Some(b'*') => self.array(input, bytes_max)?,
            Some(_) => self.inline(input)?,
        };
        if !is_complete {
            return Ok(None);
        }
        let source = if input[0] == b'*' { input } else { &self.unquoted };
        let words = self.args.drain(..).map(|range| &source[range]).collect();
        self.args.shrink_to(64);
        self.expected = None;
        Ok(Some((words, std::mem::take(&mut self.offset))))
    }

    /// Returns the memory that an incomplete request takes besides its bytes.
    #[must_use]
    pub fn memory(&self) -> usize {
        size_of_val(&self.args[..])
    }

    fn array(&mut self, input: &[u8], bytes_max: usize) -> Result<bool, ParseError> {
        const INVALID_COUNT: ParseError = ParseError::Malformed("invalid multibulk length");
        const INVALID_LEN: ParseError = ParseError::Malformed("invalid bulk length");
        if self.expected.is_none() {
            let Some((count, len)) = header(input, INVALID_COUNT)? else { return Ok(false) };
            let count = usize::try_from(count).unwrap_or(0);
            if count > ARGS_MAX {
                return Err(INVALID_COUNT);
            }
            (self.expected, self.offset) = (Some(count), len);
        }
        while Some(self.args.len()) < self.expected {
            let rest = &input[self.offset..];
            if rest.first().is_some_and(|kind| *kind != b'$') {
                return Err(ParseError::Malformed("expected '$'"));
            }
            let Some((len, header_len)) = header(rest, INVALID_LEN)? else { return Ok(false) };
            let start = self.offset + header_len;
            let end = start.saturating_add(usize::try_from(len).map_err(|_| INVALID_LEN)?);
            if end.saturating_add(2) > bytes_max {
                return Err(ParseError::TooLarge);
            }
            match input.get(end..end + 2) {
                None => return Ok(false),
                Some(b"\r\n") => self.args.push(start..end),
                Some(_) => return Err(INVALID_LEN),
            }
            self.offset = end + 2;
        }
        Ok(true)
    }

    /// Parses a line of words, as people and health checks send them.
    fn inline(&mut self, input: &[u8]) -> Result<bool, ParseError> {
        let searched = &input[..input.len().min(INLINE_BYTES_MAX)];
        let Some(found) = searched[self.offset..].iter().position(|byte| *byte == b'\n') else {
            self.offset = searched.len();
            let is_full = searched.len() == INLINE_BYTES_MAX;
            return if is_full { Err(ParseError::Malformed("too big inline request")) } else { Ok(false) };
        };
        self.offset += found + 1;
        let line = &input[..self.offset];
        let mut words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
        let first = words.next().unwrap_or_default();
        if words.nth(1).is_some_and(|third| third.starts_with(b"HTTP/"))
            || first.eq_ignore_ascii_case(b"post")
            || first.eq_ignore_ascii_case(b"host:")
        {
            return Err(ParseError::Http);
        }
        self.unquoted.clear();
        let mut rest = line.trim_ascii_start();
        while !rest.is_empty() {
            let start = self.unquoted.len();
            let after =
                read_word(rest, &mut self.unquoted).ok_or(ParseError::Malformed("unbalanced quotes in request"))?;
            self.args.push(start..self.unquoted.len());
            rest = after.trim_ascii_start();
        }
        Ok(true)
    }
}

/// Appends the first word of `text` to `word`, and returns what follows it. A quote can start anywhere, but must end the word.
fn read_word<'a>(mut text: &'a [u8], word: &mut Vec<u8>) -> Option<&'a [u8]> {
    let digit = |byte: &u8| char::from(*byte).to_digit(16).map(|digit| digit as u8);
    let mut quote = None;
    loop {
        let (byte, rest) = match (quote, text) {
            (None, [b'"' | b'\'', rest @ ..]) => {
                quote = Some(text[0]);
                text = rest;
                continue;
            }
            (None, _) if text.first().is_none_or(u8::is_ascii_whitespace) => return Some(text),
            (Some(quote), [byte, rest @ ..]) if *byte == quote => {
                return rest.first().is_none_or(u8::is_ascii_whitespace).then_some(rest);
            }
            (Some(b'"'), [b'\\', b'x', high, low, rest @ ..])
                if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() =>
            {
                (digit(high)? << 4 | digit(low)?, rest)
            }
            (Some(b'"'), [b'\\', escaped, rest @ ..]) => {
                let control = b"nrtba".iter().position(|letter| letter == escaped);
                (control.map_or(*escaped, |index| b"\n\r\t\x08\x07"[index]), rest)
            }
            (Some(b'\''), [b'\\', b'\'', rest @ ..]) => (b'\'', rest),
            (_, [byte, rest @ ..]) => (*byte, rest),
            (_, []) => return None,
        };
        word.push(byte);
        text = rest;
    }
}

/// Reads a type byte, a number and CRLF. Returns the number and the length of the line.
fn header(input: &[u8], invalid: ParseError) -> Result<Option<(i64, usize)>, ParseError> {
    let Some(end) = input.iter().take(HEADER_BYTES_MAX).position(|byte| *byte == b'\n') else {
        return if input.len() < HEADER_BYTES_MAX { Ok(None) } else { Err(invalid) };
    };
    let [_, digits @ .., b'\r'] = &input[..end] else { return Err(invalid) };
    Ok(Some((number::integer(digits).map_err(|_| invalid)?, end + 1)))
}
