//! Converts between replies and Lua values, by the rules that Redis documents for RESP2.

use crate::DEPTH_MAX;
use crate::memory::VALUE_OVERHEAD;
use mlua::{Either, Lua, LuaString, Result, Table, Value};
use onceover_keyspace::number::format_double;
use onceover_keyspace::{Error, Reply};

const MESSAGE_BYTES_MAX: usize = 4_096;

pub(crate) fn string(lua: &Lua, bytes: impl AsRef<[u8]>) -> Result<Value> {
    lua.create_string(bytes).map(Value::String)
}

/// A value to put into a table. mlua stores a `&str` directly, but other strings only through a handle, which doubles their cost.
pub(crate) type Item<'a> = Either<&'a str, Value>;

pub(crate) fn string_item<'a>(lua: &Lua, bytes: &'a [u8]) -> Result<Item<'a>> {
    str::from_utf8(bytes).map(Either::Left).or_else(|_| string(lua, bytes).map(Either::Right))
}

/// Returns the number in a value. mlua reports whole numbers as integers, but Lua 5.1 has only doubles.
pub(crate) fn number(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Number(number) => Some(*number),
        _ => None,
    }
}

/// Returns an upper bound for the memory that [`to_lua`] allocates.
pub(crate) fn lua_bytes(reply: &Reply) -> usize {
    VALUE_OVERHEAD
        + match reply {
            Reply::Nil | Reply::NilArray | Reply::Integer(_) | Reply::Double(_) => 0,
            Reply::Status(text) | Reply::Error(Error(text)) => text.len(),
            Reply::Bulk(bytes) => bytes.len(),
            Reply::Text(text) => text.len(),
            Reply::Array(items)
            | Reply::Set(items)
            | Reply::Map(items)
            | Reply::Pairs(items)
            | Reply::Push(items)
            | Reply::Streams(items) => items.iter().map(lua_bytes).sum(),
        }
}

pub(crate) fn to_lua(lua: &Lua, reply: &Reply) -> Result<Value> {
    let field = |name, text: &str| lua.create_table_from([(name, text)]).map(Value::Table);
    match reply {
        Reply::Nil | Reply::NilArray => Ok(Value::Boolean(false)),
        Reply::Status(text) => field("ok", text),
        Reply::Error(Error(text)) => field("err", text),
        Reply::Integer(number) => Ok(Value::Number(*number as f64)),
        Reply::Double(number) => string(lua, format_double(*number)),
        Reply::Bulk(bytes) => string(lua, bytes),
        Reply::Text(text) => string(lua, text),
        Reply::Array(items) | Reply::Set(items) | Reply::Map(items) | Reply::Pairs(items) | Reply::Push(items) => {
            array(lua, items)
        }
        Reply::Streams(items) => sequence(lua, items.chunks(2).map(|pair| array(lua, pair).map(Either::Right))),
    }
}

fn array(lua: &Lua, items: &[Reply]) -> Result<Value> {
    let items = items.iter().map(|item| match item {
        Reply::Bulk(bytes) => string_item(lua, bytes),
        _ => to_lua(lua, item).map(Either::Right),
    });
    sequence(lua, items)
}

pub(crate) fn sequence<'a>(lua: &Lua, items: impl ExactSizeIterator<Item = Result<Item<'a>>>) -> Result<Value> {
    let (len, mut failure) = (items.len(), None);
    let mut items = items.map_while(|item| item.map_err(|error| failure = Some(error)).ok()).fuse();
    // The range tells mlua the length, so that it allocates the table once.
    let table = lua.create_sequence_from((0..len).map(|_| items.next()))?;
    failure.map_or(Ok(Value::Table(table)), Err)
}

/// Returns the start of a message.
pub(crate) fn excerpt(text: &LuaString) -> String {
    let bytes = text.as_bytes();
    String::from_utf8_lossy(&bytes[..bytes.len().min(MESSAGE_BYTES_MAX)]).into_owned()
}

pub(crate) fn text_field(table: &Table, name: &str) -> Result<Option<String>> {
    Ok(table.raw_get::<Value>(name)?.as_string().map(excerpt))
}

/// Converts a script's result. A small table can refer to itself or to one string many times, so the size is checked as it grows.
pub(crate) fn to_reply(value: &Value, mut bytes_max: usize) -> Result<Reply> {
    reply(value, &mut bytes_max, 0)
}

fn reply(value: &Value, room: &mut usize, depth: usize) -> Result<Reply> {
    let mut spend = |bytes: usize| {
        let left = room.checked_sub(size_of::<Reply>() + bytes).filter(|_| depth <= DEPTH_MAX);
        *room = left.ok_or_else(|| mlua::Error::runtime("its result is too large or too deeply nested"))?;
        Ok::<(), mlua::Error>(())
    };
    if let Value::String(text) = value {
        let bytes = text.as_bytes();
        return spend(bytes.len()).map(|()| Reply::bulk(bytes));
    }
    spend(0)?;
    Ok(match value {
        Value::Boolean(true) => Reply::Integer(1),
        Value::Table(table) => {
            if let Some(text) = text_field(table, "err")? {
                spend(text.len())?;
                Reply::Error(Error::new(text))
            } else if let Some(text) = text_field(table, "ok")? {
                spend(text.len())?;
                Reply::Status(text.into())
            } else {
                let mut items = Vec::new();
                table.for_each_value(|item| reply(&item, room, depth + 1).map(|item| items.push(item)))?;
                if items.is_empty() { typed_reply(table, room, depth)? } else { Reply::Array(items) }
            }
        }
        other => number(other).map_or(Reply::Nil, |number| Reply::Integer(number as i64)),
    })
}

/// Converts a table without items, which may stand for one of RESP3's types.
fn typed_reply(table: &Table, room: &mut usize, depth: usize) -> Result<Reply> {
    if let Some(double) = number(&table.raw_get("double")?) {
        return Ok(Reply::Double(double));
    }
    let mut items = Vec::new();
    let mut push = |item: Value| reply(&item, room, depth + 1).map(|item| items.push(item));
    if let Value::Table(map) = table.raw_get("map")? {
        map.for_each(|key, value| push(key).and_then(|()| push(value)))?;
        Ok(Reply::Map(items))
    } else if let Value::Table(set) = table.raw_get("set")? {
        set.for_each(|member, _: Value| push(member))?;
        Ok(Reply::Set(items))
    } else {
        Ok(Reply::Array(items))
    }
}
