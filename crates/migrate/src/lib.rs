//! Transfers data between the local broker and bunqueue: [`import()`] reads a bunqueue database, and [`plan_move()`] plans a move of
//! queues to a bunqueue server.
//!
//! Both change the local broker only through engine commands, while it keeps serving clients, and both can be repeated after an
//! interruption.

mod import;
mod move_out;
mod plural;

pub use import::{Import, import};
pub use move_out::{Move, MovePlan, plan_move};

use onceover_activity::{Ending, Outcome};
use onceover_broker::{BrokerDown, StoreError};
use serde::{Deserialize, Serialize};

/// The result of an import or a move that ran to its end.
#[derive(Debug)]
pub struct Finished {
    /// Several lines for the user.
    pub report: String,
    pub record: Record,
}

/// What an import or a move has changed, for the activity log. A move's record never quotes the server or its address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    outcome: Outcome,
    /// Absent if nothing is known to have changed.
    summary: Option<String>,
    detail: Option<String>,
}

impl From<Record> for Ending {
    fn from(Record { outcome, summary, detail }: Record) -> Ending {
        Ending { summary, detail, is_detail_safe: true, ..Ending::new(outcome) }
    }
}

/// Why an import or a move did not finish.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An import or a confirmed move did not start, or stopped partway. The message says what was done, and what to do next.
    #[error("{message}")]
    Stopped { message: String, record: Record },
    /// A move cannot be planned.
    #[error("{0}")]
    Move(String),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Down(#[from] BrokerDown),
}

impl Error {
    /// Returns the error for a command that was refused before it changed anything.
    fn unchanged(message: String, detail: String) -> Error {
        Error::Stopped { message, record: Record { outcome: Outcome::Failed, summary: None, detail: Some(detail) } }
    }

    /// Returns what the activity log records, if the command knows what it has changed.
    #[must_use]
    pub fn record(&self) -> Option<&Record> {
        match self {
            Error::Stopped { record, .. } => Some(record),
            Error::Move(_) | Error::Store(_) | Error::Down(_) => None,
        }
    }
}
