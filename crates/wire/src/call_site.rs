//! Reads the JSON that the hook of `onceoverd run` sends with an add.

use onceover_engine::model::call_site::CallSite;
use rustc_hash::FxHashMap;
use std::cell::RefCell;
use std::sync::Arc;

/// Starts the extra argument of a BullMQ or Bull script.
pub const ARGUMENT_PREFIX: &[u8] = b"onceover-call-site ";

const JSON_BYTES_MAX: usize = 32 * 1024;
const CALLERS_MAX: usize = 5;
const RUN_CHARS_MAX: usize = 32;
const FILE_CHARS_MAX: usize = 300;
const ERROR_CHARS_MAX: usize = 1000;
const CACHED_SITES_MAX: usize = 64;
const CACHED_JSON_BYTES_MAX: usize = 2048;

thread_local! {
    /// Call sites by their JSON. A program adds from few places, so most adds can share a parsed one.
    static CACHE: RefCell<FxHashMap<Box<[u8]>, Arc<CallSite>>> = RefCell::default();
}

/// Shortens what is too long. Returns `None` for malformed text, because an observation must not fail its add.
#[cold]
#[must_use]
pub fn parse(json: &[u8]) -> Option<Arc<CallSite>> {
    if json.len() > CACHED_JSON_BYTES_MAX {
        return parse_uncached(json);
    }
    CACHE.with_borrow_mut(|cache| {
        if let Some(site) = cache.get(json) {
            return Some(Arc::clone(site));
        }
        let site = parse_uncached(json)?;
        if cache.len() == CACHED_SITES_MAX {
            cache.clear();
        }
        cache.insert(json.into(), Arc::clone(&site));
        Some(site)
    })
}

fn parse_uncached(json: &[u8]) -> Option<Arc<CallSite>> {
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
