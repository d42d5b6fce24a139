//! The UI's requests and responses, which are exported to TypeScript.

pub(crate) mod new_add;
pub(crate) mod request;
pub(crate) mod scenario;
pub mod view;
