//! Transfers data between the local broker and bunqueue: [`import()`] reads a bunqueue database, and [`move_out()`] sends queues to a
//! bunqueue server.
//!
//! Both change the local broker only through engine commands, while it keeps serving clients, and both can be repeated after an
//! interruption.

mod import;
mod move_out;
mod plural;

pub use import::{Import, ImportReport, import};
pub use move_out::{Move, move_out};

use onceover_broker::{BrokerDown, StoreError};

/// Why an import or a move did not finish.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An import did not start, or stopped partway. The message says what was imported.
    #[error("{0}")]
    Import(String),
    /// A move did not start, or was interrupted. The message says which, and what to do.
    #[error("{0}")]
    Move(String),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Down(#[from] BrokerDown),
}
