//! Maintenance commands: backup, restore, reset, import and move.
//!
//! If no broker has the database open, the calling process runs the command itself. Otherwise it sends the command to that
//! broker's [`Server`] over a local socket. Each command has its own connection, so a response cannot reach another caller,
//! and the broker cancels a command when its connection closes.

mod client;
mod command;
mod control_file;
mod error;
mod health;
mod protocol;
mod run;
mod server;
mod socket;
mod target;
mod terminal;

pub use command::Maintenance;
pub use error::Error;
pub use health::{address_of, health_at};
pub use onceover_migrate::{Import, Move};
pub use protocol::Health;
pub use server::Server;
pub use target::{TargetFlags, database_label};
pub use terminal::run;
