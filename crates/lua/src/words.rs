//! Reads the words of `redis.call` directly from the interpreter's stack. mlua's safe interface creates a handle for each one, which
//! takes a tenth of the server's CPU time.
//!
//! This is the only unsafe code in the programs. It only reads, with functions that neither allocate nor raise a Lua error.
#![expect(unsafe_code, reason = "mlua has no safe way to borrow an argument")]

use mlua::state::RawLua;
use mlua::{Error, FromLuaMulti, Function, Lua, MultiValue, Result, Value, ffi};
use onceover_keyspace::number::format_double;
use std::ffi::c_int;

/// A command of up to this many strings needs no allocation.
const SHORT_LEN: usize = 16;

/// The arguments of a running callback, which are the top `count` values of its stack.
struct Arguments {
    state: *mut ffi::lua_State,
    count: c_int,
}

impl FromLuaMulti for Arguments {
    fn from_lua_multi(_: MultiValue, _: &Lua) -> Result<Arguments> {
        Err(Error::runtime("the arguments of a command are not on the stack"))
    }

    unsafe fn from_stack_multi(count: c_int, lua: &RawLua) -> Result<Arguments> {
        Ok(Arguments { state: lua.state(), count })
    }
}

/// Creates a function that passes its arguments to `call` as text, or `None` if one is neither a string nor a number.
pub(crate) fn create_function(
    lua: &Lua,
    call: impl Fn(&Lua, Option<&[&[u8]]>) -> Result<Value> + 'static,
) -> Result<Function> {
    lua.create_function(move |lua, Arguments { state, count }| {
        let (mut numbers, mut short, mut long) = (Vec::new(), [&[][..]; SHORT_LEN], Vec::new());
        let words = short.get_mut(..count as usize).unwrap_or_else(|| {
            long.resize(count as usize, &[][..]);
            &mut long
        });
        for (position, index) in (-count..0).enumerate() {
            // SAFETY: Nothing has used the stack since mlua counted the arguments, so each index is valid. A string never moves or
            // changes, and the stack keeps it alive until this callback returns. `call` cannot keep the words for longer.
            let is_word = unsafe {
                match ffi::lua_type(state, index) {
                    ffi::LUA_TSTRING => {
                        let mut len = 0;
                        let start = ffi::lua_tolstring(state, index, &mut len);
                        words[position] = std::slice::from_raw_parts(start.cast(), len);
                        true
                    }
                    ffi::LUA_TNUMBER => {
                        numbers.push((position, format_double(ffi::lua_tonumber(state, index))));
                        true
                    }
                    _ => false,
                }
            };
            if !is_word {
                return call(lua, None);
            }
        }
        for (position, number) in &numbers {
            words[*position] = number.as_bytes();
        }
        call(lua, Some(words))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_mixed_arguments_survive_a_garbage_collection() -> Result<()> {
        let lua = Lua::new();
        let join = create_function(&lua, |lua, words| {
            lua.gc_collect()?;
            lua.gc_collect()?;
            words.map_or(Ok(Value::Nil), |words| lua.create_string(words.join(&b' ')).map(Value::String))
        })?;
        lua.globals().set("join", join)?;
        for pairs in [1, SHORT_LEN / 2, SHORT_LEN] {
            // Only the stack refers to the strings that `rep` creates.
            let arguments = Vec::from_iter((1..=pairs).map(|n| format!("string.rep('x', {n}), {n}.5")));
            let expected = Vec::from_iter((1..=pairs).map(|n| format!("{} {n}.5", "x".repeat(n))));
            let joined: String = lua.load(format!("return join({})", arguments.join(", "))).eval()?;
            assert_eq!(joined, expected.join(" "));
        }
        assert!(lua.load("return join('a', {}) == nil").eval::<bool>()?);
        Ok(())
    }
}
