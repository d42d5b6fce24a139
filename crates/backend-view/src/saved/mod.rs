//! Saved connections: their file, their passwords in the system keychain, and the form that edits them.

mod editor;
pub(super) mod fields;
pub(super) mod keychain;
pub(super) mod record;
pub(super) mod store;
mod test_connection;

pub use editor::Editor;
pub use keychain::{Keychain, KeychainFuture};
