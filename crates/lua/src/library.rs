//! The functions that Redis adds to Lua. `sandbox.lua` arranges them into libraries.

use crate::convert::{number, string, to_lua};
use crate::{Host, describe, json, msgpack, sha1_hex};
use mlua::{Function, Lua, LuaString, MultiValue, Result, Table, Value, Variadic};
use onceover_keyspace::number::format_double;
use onceover_keyspace::{Error, Reply};
use std::cell::RefCell;
use std::rc::Rc;

pub(crate) fn install(lua: &Lua, host: &Rc<RefCell<dyn Host>>, bytes_max: usize) -> Result<()> {
    let native = lua.create_table()?;
    let add = |name: &str, function: Result<Function>| native.set(name, function?);
    let (caller, checker) = (Rc::clone(host), Rc::clone(host));
    add("call", lua.create_function(move |lua, args| call(lua, &caller, args, bytes_max)))?;
    add(
        "has_command",
        lua.create_function(move |_, name: LuaString| Ok(checker.borrow().has_command(&name.as_bytes()))),
    )?;
    add("sha1hex", lua.create_function(|lua, text: LuaString| string(lua, sha1_hex(&text.as_bytes()))))?;
    add("describe", lua.create_function(|_, error: Value| Ok(error.as_error().map(describe))))?;
    add("encode", lua.create_function(move |lua, value: Value| string(lua, json::encode(&value, bytes_max)?)))?;
    add("decode", lua.create_function(|lua, text: LuaString| json::decode(lua, &text.as_bytes())))?;
    add("unpack", lua.create_function(|lua, bytes: LuaString| msgpack::unpack(lua, &bytes.as_bytes())))?;
    native.set("null", Value::NULL)?;
    native.set("bit", bit(lua)?)?;
    lua.load(include_str!("sandbox.lua")).set_name("=sandbox").call::<()>(native)?;
    // Lets the interpreter resolve globals once, when it loads a script.
    lua.globals().set_safeenv(true);
    Ok(())
}

/// Returns the reply, and whether it is an error.
fn call(lua: &Lua, host: &RefCell<dyn Host>, args: MultiValue, bytes_max: usize) -> Result<(Value, bool)> {
    let mut words = Vec::with_capacity(args.len());
    for arg in &args {
        match (arg, number(arg)) {
            (Value::String(text), _) => words.push(text.as_bytes()),
            (_, Some(number)) => words.push(lua.create_string(format_double(number))?.as_bytes()),
            (_, None) => break,
        }
    }
    let words: Vec<&[u8]> = words.iter().map(|word| &**word).collect();
    let reply = if args.is_empty() {
        Reply::Error(Error::fixed("ERR Please specify at least one argument for this redis lib call"))
    } else if words.len() < args.len() {
        Reply::Error(Error::fixed("ERR Lua redis lib command arguments must be strings or integers"))
    } else if words.iter().map(|word| word.len()).sum::<usize>() > bytes_max {
        Reply::Error(Error::new(format!("ERR the command is larger than {bytes_max} bytes")))
    } else {
        host.borrow_mut().call(&words)
    };
    Ok((to_lua(lua, &reply)?, matches!(reply, Reply::Error(_))))
}

/// Creates the `bit` library, which works on signed 32-bit integers.
fn bit(lua: &Lua) -> Result<Table> {
    type Operation = fn(i32, i32) -> i32;
    let to_bits = |number: f64| number.round_ties_even().rem_euclid(4_294_967_296.0) as u32 as i32;
    let operations: [(&str, Operation); 6] = [
        ("band", |left, right| left & right),
        ("bor", |left, right| left | right),
        ("bxor", |left, right| left ^ right),
        ("lshift", |bits, by| bits.wrapping_shl(by as u32)),
        ("rshift", |bits, by| (bits as u32).wrapping_shr(by as u32) as i32),
        ("arshift", |bits, by| bits.wrapping_shr(by as u32)),
    ];
    let library = lua.create_table()?;
    for (name, operation) in operations {
        let apply = move |_: &Lua, (first, rest): (f64, Variadic<f64>)| {
            Ok(f64::from(rest.into_iter().map(to_bits).fold(to_bits(first), operation)))
        };
        library.set(name, lua.create_function(apply)?)?;
    }
    library.set("tobit", lua.create_function(move |_, number| Ok(f64::from(to_bits(number))))?)?;
    library.set("bnot", lua.create_function(move |_, number| Ok(f64::from(!to_bits(number))))?)?;
    Ok(library)
}
