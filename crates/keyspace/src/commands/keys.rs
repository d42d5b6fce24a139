//! Commands for keys of any type, and for whole databases.

use super::Access::{Grow, Read, Write};
use super::scan::Scan;
use super::{Args, Command, Outcome, command, is};
use crate::change::Log;
use crate::context::Context;
use crate::keyspace::{DATABASES, Entry};
use crate::{Error, Reply, glob, number};
use std::ops::Range;

pub(super) const COMMANDS: &[Command] = &[
    command("copy", -3, Grow, copy),
    command("dbsize", 1, Read, |context, _| Ok(Reply::count(context.keys().len()))),
    command("del", -2, Write, delete),
    command("exists", -2, Read, exists),
    command("expire", -3, Write, |context, args| expire(context, args, 1000, context.now())),
    command("expireat", -3, Write, |context, args| expire(context, args, 1000, 0)),
    command("expiretime", 2, Read, |context, args| ttl(context, args, 1000, 0)),
    command("flushall", -1, Write, |context, args| flush(context, args, 0..DATABASES)),
    command("flushdb", -1, Write, |context, args| flush(context, args, context.db..context.db + 1)),
    command("keys", 2, Read, keys),
    command("memory", -2, Read, memory),
    command("persist", 2, Write, persist),
    command("pexpire", -3, Write, |context, args| expire(context, args, 1, context.now())),
    command("pexpireat", -3, Write, |context, args| expire(context, args, 1, 0)),
    command("pexpiretime", 2, Read, |context, args| ttl(context, args, 1, 0)),
    command("pttl", 2, Read, |context, args| ttl(context, args, 1, context.now())),
    command("randomkey", 1, Read, random_key),
    command("rename", 3, Write, |context, args| rename(context, args, true).map(|_| Reply::OK)),
    command("renamenx", 3, Write, |context, args| rename(context, args, false).map(Reply::flag)),
    command("scan", -2, Read, scan),
    command("time", 1, Read, time),
    command("touch", -2, Read, exists),
    command("ttl", 2, Read, |context, args| ttl(context, args, 1000, context.now())),
    command("type", 2, Read, kind),
    command("unlink", -2, Write, delete),
];

fn delete(context: &mut Context, args: Args) -> Outcome {
    Ok(Reply::count(args[1..].iter().filter(|name| context.delete(name)).count()))
}

fn exists(context: &mut Context, args: Args) -> Outcome {
    Ok(Reply::count(args[1..].iter().filter(|name| context.entry(name).is_some()).count()))
}

fn kind(context: &mut Context, args: Args) -> Outcome {
    Ok(Reply::Status(context.entry(args[1]).map_or("none", |entry| entry.value.kind().name()).into()))
}

pub(super) fn invalid_expiration(command: &[u8]) -> Error {
    Error::new(format!("ERR invalid expire time in '{}' command", command.to_ascii_lowercase().escape_ascii()))
}

/// The argument counts `unit` milliseconds from `base`.
fn expire(context: &mut Context, args: Args, unit: i64, base: i64) -> Outcome {
    let options = ["nx", "xx", "gt", "lt"];
    if let Some(unknown) = args[3..].iter().find(|arg| !options.iter().any(|option| is(arg, option))) {
        return Err(Error::new(format!("ERR Unsupported option {}", unknown[..unknown.len().min(128)].escape_ascii())));
    }
    let [nx, xx, gt, lt] = options.map(|option| args[3..].iter().any(|arg| is(arg, option)));
    if nx && (xx || gt || lt) {
        return Err(Error::fixed("ERR NX and XX, GT or LT options at the same time are not compatible"));
    }
    if gt && lt {
        return Err(Error::fixed("ERR GT and LT options at the same time are not compatible"));
    }
    let at = number::integer(args[2])?.checked_mul(unit).and_then(|time| time.checked_add(base));
    let at = at.ok_or_else(|| invalid_expiration(args[0]))?;
    let applies = context.entry(args[1]).is_some_and(|entry| match entry.expires_at {
        None => !xx && !gt,
        Some(current) => !nx && (!gt || at > current) && (!lt || at < current),
    });
    if applies {
        context.set_expiration(args[1], Some(at));
    }
    Ok(Reply::flag(applies))
}

fn ttl(context: &mut Context, args: Args, unit: i64, base: i64) -> Outcome {
    Ok(Reply::Integer(match context.entry(args[1]).map(|entry| entry.expires_at) {
        None => -2,
        Some(None) => -1,
        Some(Some(at)) => at.saturating_sub(base).saturating_add(unit / 2) / unit,
    }))
}

fn persist(context: &mut Context, args: Args) -> Outcome {
    let expires = context.expires_at(args[1]).is_some();
    if expires {
        context.set_expiration(args[1], None);
    }
    Ok(Reply::flag(expires))
}

/// Returns whether the key was renamed.
fn rename(context: &mut Context, args: Args, replaces: bool) -> Result<bool, Error> {
    let (from, to) = (args[1], args[2]);
    context.entry(from).ok_or(Error::NO_SUCH_KEY)?;
    if from == to || !replaces && context.entry(to).is_some() {
        return Ok(false);
    }
    context.delete(to);
    context.keyspace.rename(context.db, from, to.into());
    Ok(true)
}

fn copy(context: &mut Context, args: Args) -> Outcome {
    let (from, to, mut db, mut replaces, mut options) = (args[1], args[2], context.db, false, &args[3..]);
    while let Some(option) = options.split_off_first() {
        match options {
            _ if is(option, "replace") => replaces = true,
            [index, rest @ ..] if is(option, "db") => (db, options) = (number::database(index)?, rest),
            _ => return Err(Error::SYNTAX),
        }
    }
    if (context.db, from) == (db, to) {
        return Err(Error::fixed("ERR source and destination objects are the same"));
    }
    let keyspace = &mut *context.keyspace;
    let source = keyspace.databases[usize::from(context.db)].keys.get(from);
    let Some(source) = source.filter(|_| replaces || keyspace.kind(db, to).is_none()) else {
        return Ok(Reply::flag(false));
    };
    let (journal, mut bytes) = (source.value.has_elements().then_some(&mut keyspace.journal), 0);
    let mut log = Log { key: keyspace.next_key, journal, undo: None, bytes: &mut bytes, has_changes: false };
    let (value, expires_at) = (source.value.copy(&mut log), source.expires_at);
    let entry = Entry { id: keyspace.new_id(), expires_at, bytes, value };
    keyspace.delete(db, to);
    keyspace.create(db, to.into(), entry);
    Ok(Reply::flag(true))
}

fn keys(context: &mut Context, args: Args) -> Outcome {
    Ok(Reply::Array(context.keys().keys().filter(|name| glob::matches(args[1], name)).map(Reply::shared).collect()))
}

fn random_key(context: &mut Context, _: Args) -> Outcome {
    let len = context.keys().len();
    if len == 0 {
        return Ok(Reply::Nil);
    }
    let index = context.random_index(len);
    Ok(context.keys().get_index(index).map_or(Reply::Nil, |(name, _)| Reply::shared(name)))
}

fn scan(context: &mut Context, args: Args) -> Outcome {
    let scan = Scan::parse(args[1], &args[2..], true)?;
    Ok(scan.page(context.keys(), |found, name, entry| {
        if scan.kind.is_none_or(|kind| is(kind, entry.value.kind().name())) {
            found.push(Reply::shared(name));
        }
    }))
}

fn flush(context: &mut Context, args: Args, databases: Range<u8>) -> Outcome {
    if args.len() > 2 || args.get(1).is_some_and(|mode| !is(mode, "async") && !is(mode, "sync")) {
        return Err(Error::SYNTAX);
    }
    for db in databases {
        while let Some((name, _)) = context.keyspace.databases[usize::from(db)].keys.last() {
            let name = name.clone();
            context.keyspace.delete(db, &name);
        }
    }
    Ok(Reply::OK)
}

/// The clock has milliseconds. Each reply is a microsecond later than the last, because programs use it as a unique name.
fn time(context: &mut Context, _: Args) -> Outcome {
    let micros = context.now().saturating_mul(1000).max(context.keyspace.reported_micros.saturating_add(1));
    context.keyspace.reported_micros = micros;
    let parts = [micros / 1_000_000, micros % 1_000_000];
    Ok(Reply::Array(parts.map(|part| Reply::bulk(part.to_string())).into()))
}

fn memory(context: &mut Context, args: Args) -> Outcome {
    let name = match args {
        [_, subcommand, ..] if !is(subcommand, "usage") => return Err(Error::unknown_subcommand("memory", subcommand)),
        [_, _, name] => name,
        [_, _, name, option, samples] if is(option, "samples") => number::integer(samples).map(|_| name)?,
        _ => return Err(Error::SYNTAX),
    };
    Ok(context.entry(name).map_or(Reply::Nil, |entry| Reply::count(entry.memory(name))))
}
