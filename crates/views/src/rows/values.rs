//! The values that keys, jobs and adds have in common, in the forms that the local broker and connections store them.

use crate::api::view::Text;
use crate::payload::{self, Needle};
use crate::query::limits::{PREVIEW_CHARS_MAX, TEXT_BYTES_MAX};
use crate::text::content::text_or_size;
use crate::text::visible;
use onceover_backend::{Content, QueueSystem};
use onceover_engine::model::ids::JobId;
use std::cell::Cell;
use std::fmt;
use std::io::Write as _;

/// Tests one text of a field against a filter term.
pub type Predicate<'a> = &'a mut dyn FnMut(&str) -> bool;

#[derive(Clone, Copy)]
pub struct Queue<'a> {
    /// The queue's ID, which lists show.
    pub display: &'a str,
    /// Another name that selects the queue in a filter.
    pub name: &'a str,
}

impl<'a> Queue<'a> {
    #[must_use]
    pub fn named(name: &'a str) -> Queue<'a> {
        Queue { display: name, name }
    }

    /// Labels a queue by its local ID. The name without the library selects it too, unless a bunqueue queue has that name.
    pub fn local(id: &'a str, is_bunqueue_name: impl FnOnce(&str) -> bool) -> Queue<'a> {
        let (_, name) = QueueSystem::split_local_id(id);
        Queue { display: id, name: if is_bunqueue_name(name) { id } else { name } }
    }

    /// Returns the name in which words are searched. A prefix that all queues share would match every row.
    pub(crate) fn shortest(self) -> &'a str {
        if self.name.len() < self.display.len() { self.name } else { self.display }
    }

    pub(crate) fn matches(self, is: Predicate<'_>) -> bool {
        is(self.display) || (self.name.len() != self.display.len() && is(self.name))
    }
}

/// A job ID. It displays as the ID that the UI uses in requests.
#[derive(Clone, Copy)]
pub enum Id<'a> {
    Local(&'a JobId),
    Text(&'a str),
    Remote { queue: Queue<'a>, id: &'a str },
}

impl Id<'_> {
    /// Does not allocate for a local ID, because one page can test thousands of them.
    pub(crate) fn matches(self, is: Predicate<'_>) -> bool {
        match self {
            Id::Local(JobId::Text(text)) => is(text),
            Id::Local(id) => {
                let mut buffer = [0_u8; 36];
                write!(&mut buffer[..], "{id}").expect("a UUID has 36 characters");
                is(std::str::from_utf8(&buffer).expect("a UUID is ASCII"))
            }
            Id::Text(id) => is(id),
            // Links in the UI use the qualified ID, and users type the plain one.
            Id::Remote { queue, id } => is(id) || queue.matches(&mut |name| is(&qualified_id(name, id))),
        }
    }

    /// Returns whether `text` is this ID. A generated ID is not compared, because it is always a plain word.
    pub(crate) fn is_custom(self, text: &str) -> bool {
        match self {
            Id::Local(JobId::Text(id)) => **id == *text,
            Id::Local(_) => false,
            Id::Text(id) | Id::Remote { id, .. } => id == text,
        }
    }

    pub(crate) fn has_word(self, word: &Needle) -> bool {
        match self {
            Id::Local(JobId::Uuid(_)) if !word.can_be_in_uuid() => false,
            Id::Local(_) => self.matches(&mut |text| word.is_in(text.as_bytes())),
            Id::Text(id) | Id::Remote { id, .. } => word.is_in(id.as_bytes()),
        }
    }
}

impl fmt::Display for Id<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Id::Local(id) => id.fmt(formatter),
            Id::Text(id) => formatter.write_str(id),
            Id::Remote { queue, id } => formatter.write_str(&qualified_id(queue.display, id)),
        }
    }
}

#[derive(Clone, Copy)]
pub enum Data<'a> {
    /// MessagePack. A search subtracts its size from the budget, which callers check between rows.
    Packed(&'a [u8], Option<&'a Cell<usize>>),
    Json(&'a Content),
    /// Like `Packed`, but read from the database only if a search needs it.
    Stored(&'a dyn StoredData, Option<&'a Cell<usize>>),
}

pub trait StoredData {
    /// Returns the payload as MessagePack, or `None` if it cannot be read.
    fn read(&self) -> Option<&[u8]>;
}

impl Data<'_> {
    pub(crate) fn has_word(self, word: &Needle) -> bool {
        match self {
            Data::Packed(data, budget) => {
                // An empty payload costs one byte, so that the budget always runs out.
                budget.inspect(|budget| budget.set(budget.get().saturating_sub(data.len().max(1))));
                payload::contains(data, word)
            }
            Data::Json(json) => payload::search::json_contains(json, word),
            Data::Stored(stored, budget) => stored.read().is_some_and(|data| Data::Packed(data, budget).has_word(word)),
        }
    }

    pub(crate) fn is_partial(self) -> bool {
        match self {
            Data::Packed(..) => false,
            Data::Json(json) => !json.is_loaded(),
            Data::Stored(stored, _) => stored.read().is_none(),
        }
    }

    /// Formats the start of the payload on one line.
    #[must_use]
    pub fn preview(self) -> String {
        match self {
            Data::Packed(data, _) => payload::line(data, PREVIEW_CHARS_MAX),
            Data::Stored(stored, _) => payload::line(stored.read().unwrap_or_default(), PREVIEW_CHARS_MAX),
            Data::Json(json) if json.known_text().is_empty() => text_or_size(json).into_owned(),
            Data::Json(json) => match payload::parse_for_reading(json.known_text()) {
                Ok(data) => payload::line(&data, PREVIEW_CHARS_MAX),
                Err(_) => visible(json.known_text()).chars().take(PREVIEW_CHARS_MAX - 1).chain(['…']).collect(),
            },
        }
    }
}

pub(crate) fn any_has_word<const N: usize>(texts: [Option<&str>; N], word: &Needle) -> bool {
    texts.iter().flatten().any(|text| word.is_in(text.as_bytes()))
}

/// Formats a payload for display. `bytes` is its original size, which exceeds `data.len()` if it was truncated.
pub fn payload_text(data: &[u8], bytes: usize) -> Text {
    let preview = payload::text(data, TEXT_BYTES_MAX);
    Text { text: preview.text, bytes: bytes as u64, complete: preview.complete && data.len() == bytes }
}

/// Joins a queue and a job ID. The UI identifies a job by one string, but a remote ID is unique only within its queue.
pub fn qualified_id(queue: &str, id: &str) -> String {
    format!("{}/{id}", queue.replace('%', "%25").replace('/', "%2F"))
}

/// Reverses [`qualified_id`].
pub fn split_qualified_id(name: &str) -> Option<(String, &str)> {
    let (queue, id) = name.split_once('/')?;
    Some((queue.replace("%2F", "/").replace("%25", "%"), id))
}
