//! The interpreter's memory limit.
//!
//! While a limit is set, mlua wraps each allocation in a protected call, which costs several times as much as the allocation. So the
//! limit is lifted for conversions that are known to fit.

use mlua::{Lua, Result};

/// An upper bound for the memory of one value besides its text, including its slot in a table that has just grown.
pub(crate) const VALUE_OVERHEAD: usize = 256;

#[derive(Clone, Copy)]
pub(crate) struct MemoryLimit(pub(crate) usize);

impl MemoryLimit {
    /// Runs `convert`, which must allocate at most `bytes` in the interpreter and must not run a script.
    pub(crate) fn with_room<T>(self, lua: &Lua, bytes: usize, convert: impl FnOnce() -> Result<T>) -> Result<T> {
        if lua.used_memory().saturating_add(bytes) > self.0 / 2 {
            return convert();
        }
        lua.set_memory_limit(0)?;
        let _restore = Restore(lua, self);
        convert()
    }
}

/// Sets the limit again, even after a panic.
struct Restore<'a>(&'a Lua, MemoryLimit);

impl Drop for Restore<'_> {
    fn drop(&mut self) {
        // This fails only for an interpreter with a foreign allocator.
        let _ = self.0.set_memory_limit(self.1.0);
    }
}
