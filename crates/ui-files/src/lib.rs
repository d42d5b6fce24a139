//! The built UI. Only the two programs depend on this crate, so a change in `ui` recompiles nothing else.

use std::sync::OnceLock;

/// The absolute URL path and the deflated content of each file. Empty if the program was built without the UI.
const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page_files.rs"));

static INFLATED: [OnceLock<Option<Vec<u8>>>; FILES.len()] = [const { OnceLock::new() }; FILES.len()];

/// Returns the absolute URL path of each file.
pub fn paths() -> impl Iterator<Item = &'static str> {
    FILES.iter().map(|(path, _)| *path)
}

/// Returns a file's content, which is inflated on first use and then kept.
#[must_use]
pub fn read(path: &str) -> Option<&'static [u8]> {
    let index = paths().position(|other| other == path)?;
    INFLATED[index].get_or_init(|| miniz_oxide::inflate::decompress_to_vec(FILES[index].1).ok()).as_deref()
}
