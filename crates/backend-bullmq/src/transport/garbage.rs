//! Frees the values that a script has read. Recent Redis versions count Lua's garbage toward `maxmemory`, and evict keys before they collect it.

use crate::transport::budget::Headroom;
use crate::transport::connection::Connection;
use std::borrow::Cow;

/// With more free memory, the garbage of the largest values does no harm, and a collection would only take time.
const FREE_BYTES_MIN: u64 = 64 * 1024 * 1024;
const BEFORE: &str = "local garbage_kb = collectgarbage('count') + 16 local result = (function() ";
const AFTER: &str = "\nend)() if collectgarbage('count') > garbage_kb then collectgarbage() end return result";

/// Interprets the response to `INFO memory`, which is empty if that command is denied. Onceover and Redis 6 report no `vm` fields.
pub fn is_harmful(info: &str) -> bool {
    match Headroom::parse(info) {
        Headroom::Unlimited => false,
        Headroom::Free(free) => free < FREE_BYTES_MIN && info.contains("used_memory_vm_eval:"),
        Headroom::Unknown => true,
    }
}

/// Returns a script that also collects its garbage, if the server was short of memory at its last reading.
pub fn collecting<'a>(conn: &Connection, script: &'a str) -> Cow<'a, str> {
    if conn.cache().is_garbage_harmful { [BEFORE, script, AFTER].concat().into() } else { script.into() }
}
