//! The results of commands, independent of the protocol version.

use crate::Bytes;
use std::borrow::Cow;

#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    Nil,
    /// A missing array, which RESP2 distinguishes from a missing string.
    NilArray,
    Status(Cow<'static, str>),
    Error(Error),
    Integer(i64),
    /// A string in RESP2.
    Double(f64),
    Bulk(Bytes),
    /// Text for people, such as that of `INFO`.
    Text(String),
    Array(Vec<Reply>),
    Set(Vec<Reply>),
    /// Alternating keys and values.
    Map(Vec<Reply>),
    /// Alternating members and scores: flat in RESP2, and an array of pairs in RESP3.
    Pairs(Vec<Reply>),
    /// Alternating stream names and entries: an array of pairs in RESP2, and a map in RESP3.
    Streams(Vec<Reply>),
    /// A publish/subscribe message.
    Push(Vec<Reply>),
}

impl Reply {
    pub const OK: Reply = Reply::Status(Cow::Borrowed("OK"));

    pub fn bulk(bytes: impl AsRef<[u8]>) -> Reply {
        Reply::Bulk(bytes.as_ref().into())
    }

    #[must_use]
    pub fn count(count: usize) -> Reply {
        Reply::Integer(i64::try_from(count).unwrap_or(i64::MAX))
    }

    #[must_use]
    pub fn flag(is_set: bool) -> Reply {
        Reply::Integer(is_set.into())
    }

    pub(crate) fn shared(bytes: &Bytes) -> Reply {
        Reply::Bulk(Bytes::clone(bytes))
    }

    pub(crate) fn optional(bytes: Option<&Bytes>) -> Reply {
        bytes.map_or(Reply::Nil, Reply::shared)
    }
}

impl From<Result<Reply, Error>> for Reply {
    fn from(result: Result<Reply, Error>) -> Reply {
        result.unwrap_or_else(Reply::Error)
    }
}

/// An error reply. Its first word is the code that clients check, such as `ERR`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error(pub Cow<'static, str>);

impl Error {
    pub const SYNTAX: Error = Error::fixed("ERR syntax error");
    pub const NOT_INTEGER: Error = Error::fixed("ERR value is not an integer or out of range");
    pub(crate) const NOT_FLOAT: Error = Error::fixed("ERR value is not a valid float");
    pub(crate) const NO_SUCH_KEY: Error = Error::fixed("ERR no such key");
    pub(crate) const OVERFLOW: Error = Error::fixed("ERR increment or decrement would overflow");
    pub(crate) const WRONG_TYPE: Error =
        Error::fixed("WRONGTYPE Operation against a key holding the wrong kind of value");

    #[must_use]
    pub const fn fixed(text: &'static str) -> Error {
        Error(Cow::Borrowed(text))
    }

    #[must_use]
    pub fn new(text: String) -> Error {
        Error(Cow::Owned(text))
    }

    #[must_use]
    pub fn arity(command: &str) -> Error {
        Error::new(format!("ERR wrong number of arguments for '{command}' command"))
    }

    /// Starts with the words that clients look for when they probe for a command.
    #[must_use]
    pub fn unknown_command(name: &[u8]) -> Error {
        Error::new(format!("ERR unknown command '{}': Onceover does not support it", excerpt(name)))
    }

    #[must_use]
    pub fn unknown_subcommand(command: &str, name: &[u8]) -> Error {
        Error::new(format!("ERR unknown subcommand '{}' of '{command}': Onceover does not support it", excerpt(name)))
    }
}

fn excerpt(name: &[u8]) -> impl std::fmt::Display {
    name[..name.len().min(128)].escape_ascii()
}
