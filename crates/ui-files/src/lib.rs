//! The built UI. Only the two programs depend on this crate, so a change in `ui` recompiles nothing else.

/// The absolute URL path and the content of each file. Empty if the program was built without the UI.
pub static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page_files.rs"));
