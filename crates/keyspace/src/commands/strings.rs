//! String commands.

use super::Access::{Grow, Read, Write};
use super::keys::invalid_expiration;
use super::{Args, Command, Outcome, command, index_range, is};
use crate::context::Context;
use crate::{Error, Reply, STRING_BYTES_MAX, number};

pub(super) const COMMANDS: &[Command] = &[
    command("append", 3, Grow, append),
    command("decr", 2, Grow, |context, args| increment(context, args[1], -1)),
    command("decrby", 3, Grow, |context, args| {
        let by = number::integer(args[2])?.checked_neg().ok_or(Error::fixed("ERR decrement would overflow"))?;
        increment(context, args[1], by)
    }),
    command("get", 2, Read, get),
    command("getdel", 2, Write, |context, args| get(context, args).inspect(|_| _ = context.delete(args[1]))),
    command("getex", -2, Write, get_and_expire),
    command("getrange", 4, Read, get_range),
    command("getset", 3, Grow, |context, args| {
        get(context, args).inspect(|_| context.set_string(args[1], args[2], None))
    }),
    command("incr", 2, Grow, |context, args| increment(context, args[1], 1)),
    command("incrby", 3, Grow, |context, args| increment(context, args[1], number::integer(args[2])?)),
    command("incrbyfloat", 3, Grow, increment_float),
    command("mget", -2, Read, |context, args| {
        Ok(Reply::Array(args[1..].iter().map(|name| Reply::optional(context.string(name).unwrap_or(None))).collect()))
    }),
    command("mset", -3, Grow, |context, args| set_many(context, args, "mset", true).map(|_| Reply::OK)),
    command("msetnx", -3, Grow, |context, args| set_many(context, args, "msetnx", false).map(Reply::flag)),
    command("psetex", 4, Grow, |context, args| set_expiring(context, args, b"px")),
    command("set", -3, Grow, set),
    command("setex", 4, Grow, |context, args| set_expiring(context, args, b"ex")),
    command("setnx", 3, Grow, |context, args| set_many(context, args, "setnx", false).map(Reply::flag)),
    command("strlen", 2, Read, |context, args| Ok(Reply::count(context.string(args[1])?.map_or(0, |text| text.len())))),
];

fn get(context: &mut Context, args: Args) -> Outcome {
    context.string(args[1]).map(Reply::optional)
}

fn is_time_option(option: &[u8]) -> bool {
    ["ex", "px", "exat", "pxat"].iter().any(|name| is(option, name))
}

/// Converts `EX`, `PX`, `EXAT` or `PXAT` and its value into a timestamp.
fn expiration(context: &Context, command: &[u8], option: &[u8], time: &[u8]) -> Result<i64, Error> {
    let unit = if is(&option[..2], "ex") { 1000 } else { 1 };
    let base = if option.len() == 2 { context.now() } else { 0 };
    let time = Some(number::integer(time)?).filter(|time| *time > 0);
    time.and_then(|time| time.checked_mul(unit)?.checked_add(base)).ok_or_else(|| invalid_expiration(command))
}

fn set(context: &mut Context, args: Args) -> Outcome {
    let (mut must_exist, mut returns_previous, mut keeps_ttl) = (None, false, false);
    let mut time: Option<(&[u8], &[u8])> = None;
    let mut options = args[3..].iter();
    while let Some(option) = options.next() {
        if is(option, "nx") && must_exist != Some(true) {
            must_exist = Some(false);
        } else if is(option, "xx") && must_exist != Some(false) {
            must_exist = Some(true);
        } else if is(option, "get") {
            returns_previous = true;
        } else if is(option, "keepttl") && time.is_none() {
            keeps_ttl = true;
        } else if is_time_option(option) && !keeps_ttl && time.is_none_or(|(same, _)| same.eq_ignore_ascii_case(option))
        {
            time = Some((option, options.next().ok_or(Error::SYNTAX)?));
        } else {
            return Err(Error::SYNTAX);
        }
    }
    let expires_at = time.map(|(option, time)| expiration(context, args[0], option, time)).transpose()?;
    let previous = returns_previous.then(|| get(context, args)).transpose()?;
    if must_exist.is_some_and(|must_exist| must_exist != context.entry(args[1]).is_some()) {
        return Ok(previous.unwrap_or(Reply::Nil));
    }
    context.set_string(args[1], args[2], if keeps_ttl { context.expires_at(args[1]) } else { expires_at });
    Ok(previous.unwrap_or(Reply::OK))
}

fn set_expiring(context: &mut Context, args: Args, option: &[u8]) -> Outcome {
    context.set_string(args[1], args[3], Some(expiration(context, args[0], option, args[2])?));
    Ok(Reply::OK)
}

/// Returns whether the keys were set.
fn set_many(context: &mut Context, args: Args, command: &str, replaces: bool) -> Result<bool, Error> {
    let (pairs, []) = args[1..].as_chunks() else { return Err(Error::arity(command)) };
    if !replaces && pairs.iter().any(|[name, _]| context.entry(name).is_some()) {
        return Ok(false);
    }
    pairs.iter().for_each(|[name, value]| context.set_string(name, value, None));
    Ok(true)
}

fn get_and_expire(context: &mut Context, args: Args) -> Outcome {
    let time = match args[2..] {
        [] => return get(context, args),
        [option] if is(option, "persist") => None,
        [option, time] if is_time_option(option) => Some((option, time)),
        _ => return Err(Error::SYNTAX),
    };
    let value = get(context, args)?;
    if value != Reply::Nil {
        let expires_at = time.map(|(option, time)| expiration(context, args[0], option, time)).transpose()?;
        if expires_at != context.expires_at(args[1]) {
            context.set_expiration(args[1], expires_at);
        }
    }
    Ok(value)
}

fn get_range(context: &mut Context, args: Args) -> Outcome {
    let (start, stop) = (number::integer(args[2])?, number::integer(args[3])?);
    let text = context.string(args[1])?.map_or(&[][..], |text| text);
    if stop < start && start < 0 {
        return Ok(Reply::bulk(""));
    }
    // Unlike in lists, an end before the first byte means the first byte.
    Ok(Reply::bulk(&text[index_range(start, stop.max(-(text.len() as i64)), text.len())]))
}

fn append(context: &mut Context, args: Args) -> Outcome {
    let text = context.string(args[1])?.map_or(&[][..], |text| text);
    if text.len() + args[2].len() > STRING_BYTES_MAX {
        return Err(Error::new(format!("ERR string exceeds the maximum size of {} MiB", STRING_BYTES_MAX >> 20)));
    }
    let text = [text, args[2]].concat();
    context.set_string(args[1], &text, context.expires_at(args[1]));
    Ok(Reply::count(text.len()))
}

fn increment(context: &mut Context, name: &[u8], by: i64) -> Outcome {
    let current = context.string(name)?.map_or(Ok(0), |text| number::integer(text))?;
    let sum = current.checked_add(by).ok_or(Error::OVERFLOW)?;
    context.set_string(name, sum.to_string().as_bytes(), context.expires_at(name));
    Ok(Reply::Integer(sum))
}

fn increment_float(context: &mut Context, args: Args) -> Outcome {
    let current = context.string(args[1])?.map_or(Ok(0.0), |text| number::float(text))?;
    let sum = number::add_floats(current, number::float(args[2])?)?;
    context.set_string(args[1], sum.as_bytes(), context.expires_at(args[1]));
    Ok(Reply::bulk(sum))
}
