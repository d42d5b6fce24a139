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
}

impl Parser {
    /// Parses the request at the start of `input`, and returns its words and its length once it is complete. Until then, each
    /// call must pass the same bytes again, followed by any new ones. An empty request has no words.
    ///
    /// # Errors
    /// The request is invalid, or would be longer than `bytes_max`.
    #[expect(clippy::type_complexity, reason = "the words borrow from the input")]
    pub fn parse<'a>(
        &mut self,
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
        let words = self.args.drain(..).map(|range| &input[range]).collect();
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
        let (line, mut start) = (&input[..self.offset], 0);
        for word in line.split(u8::is_ascii_whitespace) {
            self.args.extend((!word.is_empty()).then_some(start..start + word.len()));
            start += word.len() + 1;
        }
        let word = |index: usize| self.args.get(index).map_or(&[][..], |range| &line[range.clone()]);
        if word(2).starts_with(b"HTTP/")
            || word(0).eq_ignore_ascii_case(b"post")
            || word(0).eq_ignore_ascii_case(b"host:")
        {
            return Err(ParseError::Http);
        }
        if line.iter().any(|byte| matches!(byte, b'"' | b'\'')) {
            return Err(ParseError::Malformed("quotes are not supported in inline requests"));
        }
        Ok(true)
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
