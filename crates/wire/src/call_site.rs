//! Reads the JSON that the hook of `onceoverd run` sends with an add.

use onceover_engine::model::call_site::CallSite;
use std::sync::Arc;

/// Starts the extra argument of a BullMQ or Bull script.
pub const ARGUMENT_PREFIX: &[u8] = b"onceover-call-site ";

const JSON_BYTES_MAX: usize = 32 * 1024;
const CALLERS_MAX: usize = 5;
const RUN_CHARS_MAX: usize = 32;
const FILE_CHARS_MAX: usize = 300;
const ERROR_CHARS_MAX: usize = 1000;

/// Shortens what is too long. Returns `None` for malformed text, because an observation must not fail its add.
#[cold]
#[must_use]
pub fn parse(json: &[u8]) -> Option<Arc<CallSite>> {
    if json.len() > JSON_BYTES_MAX {
        return None;
    }
    let CallSite { run, mut callers, error, .. } = serde_json::from_slice(json).ok()?;
    callers.truncate(CALLERS_MAX);
    callers.shrink_to_fit();
    for caller in &mut callers {
        if let Some((start @ 1.., _)) = caller.file.char_indices().nth_back(FILE_CHARS_MAX - 1) {
            caller.file = format!("…{}", &caller.file[start..]);
        }
    }
    Some(Arc::new(CallSite {
        run: run.chars().take(RUN_CHARS_MAX).collect(),
        callers,
        first_callers: Vec::new(),
        error: error.map(|error| error.chars().take(ERROR_CHARS_MAX).collect()),
    }))
}
