//! The UI's requests and responses, which are exported to TypeScript.

pub mod bulk;
pub mod new_add;
pub mod request;
pub mod result;
pub mod scenario;
pub mod view;
