//! The fields of every command, as one table.
//!
//! The decoder takes its numeric ranges from the table and reports the options that are not in it. `docs/commands.md` and the OpenAPI
//! document are generated from it. A test fails if the decoder reads a field that the table lacks, or the reverse.

mod commands;
mod job_options;
pub(crate) mod numbers;
mod unknown;

pub use commands::fields_of;
pub(crate) use job_options::{BACKOFF, BATCH_JOB, DEDUP, PUSH};
pub use numbers::Number;
pub use unknown::unknown_options;
pub(crate) use unknown::{UnknownOptions, collect_unknown};

/// A field of a command, or of an object inside a command.
#[derive(Clone, Debug)]
pub struct Field {
    pub name: &'static str,
    pub kind: Kind,
    pub required: bool,
}

/// The values that a field accepts.
#[derive(Clone, Debug)]
pub enum Kind {
    /// A queue name.
    Queue,
    /// A string, or an integer that stands for its digits.
    Id,
    Text,
    /// One of these strings.
    Choice(&'static [&'static str]),
    Flag,
    Number(Number),
    /// Any value, such as a payload.
    Any,
    List(Box<Kind>),
    Object(Vec<Field>),
    /// A value of either kind.
    Either(Box<[Kind; 2]>),
    /// Official clients send the field, but it has no effect.
    Unused,
    /// The field is recognized only to reject it with a specific error.
    Rejected,
}

impl Kind {
    fn list(self) -> Kind {
        Kind::List(Box::new(self))
    }

    fn or(self, other: Kind) -> Kind {
        Kind::Either(Box::new([self, other]))
    }

    /// Returns the fields of the objects that this kind accepts, directly or as list elements.
    #[must_use]
    pub fn fields(&self) -> &[Field] {
        match self {
            Kind::Object(fields) => fields,
            Kind::List(element) => element.fields(),
            Kind::Either(kinds) => kinds.iter().map(Kind::fields).find(|fields| !fields.is_empty()).unwrap_or_default(),
            _ => &[],
        }
    }
}

impl Field {
    fn required(self) -> Field {
        Field { required: true, ..self }
    }

    /// Returns whether the field belongs in the reference and the OpenAPI document.
    #[must_use]
    pub fn is_accepted(&self) -> bool {
        !matches!(self.kind, Kind::Rejected)
    }
}

fn field(name: &'static str, kind: Kind) -> Field {
    Field { name, kind, required: false }
}

fn number(number: Number) -> Field {
    field(number.name, Kind::Number(number))
}

/// Describes a number that the decoder rounds down and bounds by itself, such as a count or an offset.
fn count(name: &'static str) -> Field {
    number(Number::any(name))
}

fn id(name: &'static str) -> Field {
    field(name, Kind::Id)
}

fn text(name: &'static str) -> Field {
    field(name, Kind::Text)
}

fn flag(name: &'static str) -> Field {
    field(name, Kind::Flag)
}

fn queue() -> Field {
    field("queue", Kind::Queue).required()
}
