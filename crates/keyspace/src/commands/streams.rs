//! Stream commands, without consumer groups.

use super::Access::{Grow, Read, Write};
use super::{Args, Command, Outcome, command, is};
use crate::change::Log;
use crate::context::Context;
use crate::types::{Stream, StreamId, unpack_fields};
use crate::{Bytes, Error, Kind, Reply, number};
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Duration;

pub(super) const COMMANDS: &[Command] = &[
    command("xadd", -5, Grow, add),
    command("xdel", -3, Write, delete),
    command("xlen", 2, Read, |context, args| {
        Ok(Reply::count(context.get::<Stream>(args[1])?.map_or(0, |stream| stream.entries.len())))
    }),
    command("xrange", -4, Read, |context, args| range(context, args, false)),
    command("xread", -4, Read, read),
    command("xrevrange", -4, Read, |context, args| range(context, args, true)),
    command("xtrim", -4, Write, trim),
];

const INVALID_ID: Error = Error::fixed("ERR Invalid stream ID specified as stream command argument");
/// The most entries that an approximate trim removes, unless it has a `LIMIT`.
const APPROXIMATE_LIMIT: usize = 10_000;

/// Parses `TIME-SEQUENCE`, or `TIME` with a default sequence number.
fn parse_id(arg: &[u8], default_sequence: u64) -> Result<StreamId, Error> {
    let mut parts = arg.splitn(2, |byte| *byte == b'-').map(|part| number::parse(part).ok_or(INVALID_ID));
    let time = parts.next().ok_or(INVALID_ID)??;
    Ok(StreamId::new(time, parts.next().unwrap_or(Ok(default_sequence))?))
}

fn entry((id, packed): (&StreamId, &Bytes)) -> Reply {
    Reply::Array(vec![Reply::Bulk(id.to_text()), Reply::Array(unpack_fields(packed).map(Reply::bulk).collect())])
}

enum Threshold {
    MaxLen(usize),
    MinId(StreamId),
}

/// The options of `XADD` and `XTRIM`.
#[derive(Default)]
struct Options {
    threshold: Option<Threshold>,
    limit: usize,
    must_exist: bool,
}

impl Options {
    /// Consumes the options at the start of `args`.
    fn parse(args: &mut Args) -> Result<Options, Error> {
        let (mut options, mut is_approximate, mut limit) = (Options::default(), false, None);
        loop {
            match *args {
                [name, rest @ ..] if is(name, "nomkstream") => (options.must_exist, *args) = (true, rest),
                [name, value, rest @ ..] if is(name, "limit") => {
                    let negative = |_| Error::fixed("ERR The LIMIT argument must be >= 0.");
                    (limit, *args) = (Some(usize::try_from(number::integer(value)?).map_err(negative)?), rest);
                }
                [name, mode @ (b"~" | b"="), value, rest @ ..] | [name, mode @ value, rest @ ..]
                    if is(name, "maxlen") || is(name, "minid") =>
                {
                    options.set_threshold(name, value)?;
                    (is_approximate, *args) = (*mode == b"~", rest);
                }
                _ => break,
            }
        }
        if limit.is_some() && !is_approximate {
            return Err(Error::fixed("ERR syntax error, LIMIT cannot be used without the special ~ option"));
        }
        let limit = limit.or(is_approximate.then_some(APPROXIMATE_LIMIT));
        options.limit = limit.filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        Ok(options)
    }

    fn set_threshold(&mut self, name: &[u8], value: &[u8]) -> Result<(), Error> {
        if self.threshold.is_some() {
            return Err(Error::fixed("ERR syntax error, MAXLEN and MINID options at the same time are not compatible"));
        }
        self.threshold = Some(if is(name, "minid") {
            Threshold::MinId(parse_id(value, 0)?)
        } else {
            let negative = |_| Error::fixed("ERR The MAXLEN argument must be >= 0.");
            Threshold::MaxLen(usize::try_from(number::integer(value)?).map_err(negative)?)
        });
        Ok(())
    }

    /// Returns the number of removed entries. Unlike in Redis, `~` keeps no extra entries.
    fn trim(&self, stream: &mut Stream, log: &mut Log) -> usize {
        let mut removed = 0;
        while removed < self.limit
            && let Some((&first, _)) = stream.entries.first_key_value()
            && self.threshold.as_ref().is_some_and(|threshold| match threshold {
                Threshold::MaxLen(len) => stream.entries.len() > *len,
                Threshold::MinId(id) => first < *id,
            })
        {
            stream.remove(first, log);
            removed += 1;
        }
        removed
    }
}

enum NewId {
    Automatic,
    AtTime(u64),
    Exact(StreamId),
}

impl NewId {
    fn parse(arg: &[u8]) -> Result<NewId, Error> {
        match arg {
            b"*" => Ok(NewId::Automatic),
            [time @ .., b'-', b'*'] => number::parse(time).map(NewId::AtTime).ok_or(INVALID_ID),
            _ => parse_id(arg, 0).map(NewId::Exact),
        }
    }

    fn resolve(&self, last: StreamId, now: i64) -> Result<StreamId, Error> {
        let exhausted = Error::fixed("ERR The stream has exhausted the last possible ID, unable to add more items");
        let next = last.next().ok_or(exhausted)?;
        match *self {
            NewId::Automatic => Ok(next.max(StreamId::new(now.try_into().unwrap_or(0), 0))),
            NewId::AtTime(time) if time >= next.time() => Ok(next.max(StreamId::new(time, 0))),
            NewId::Exact(id) if id >= next => Ok(id),
            NewId::AtTime(_) | NewId::Exact(_) => {
                Err(Error::fixed("ERR The ID specified in XADD is equal or smaller than the target stream top item"))
            }
        }
    }
}

fn add(context: &mut Context, args: Args) -> Outcome {
    let mut fields = &args[2..];
    let options = Options::parse(&mut fields)?;
    let id = NewId::parse(fields.split_off_first().ok_or_else(|| Error::arity("xadd"))?)?;
    if fields.is_empty() || fields.len() % 2 == 1 {
        return Err(Error::arity("xadd"));
    }
    if matches!(id, NewId::Exact(StreamId(0))) {
        return Err(Error::fixed("ERR The ID specified in XADD must be greater than 0-0"));
    }
    if options.must_exist && context.entry(args[1]).is_none() {
        return Ok(Reply::Nil);
    }
    let (now, floor) = (context.now(), context.keyspace.stream_id_floor);
    let is_automatic = matches!(id, NewId::Automatic);
    let id = context.edit(args[1], |stream: &mut Stream, log| {
        let id = id.resolve(if is_automatic { stream.last_id.max(floor) } else { stream.last_id }, now)?;
        stream.add(id, fields, log);
        options.trim(stream, log);
        Ok(id)
    })?;
    if id.time() <= floor.time().max(now.try_into().unwrap_or(0)) {
        context.keyspace.newest_stream_id = context.keyspace.newest_stream_id.max(id);
    }
    Ok(Reply::Bulk(id.to_text()))
}

fn trim(context: &mut Context, args: Args) -> Outcome {
    let mut rest = &args[2..];
    let options = Options::parse(&mut rest)?;
    if !rest.is_empty() || options.must_exist || options.threshold.is_none() {
        return Err(Error::SYNTAX);
    }
    context.edit(args[1], |stream: &mut Stream, log| Ok(Reply::count(options.trim(stream, log))))
}

fn delete(context: &mut Context, args: Args) -> Outcome {
    if context.get::<Stream>(args[1])?.is_none() {
        return Ok(Reply::Integer(0));
    }
    let ids: Vec<StreamId> = args[2..].iter().map(|arg| parse_id(arg, 0)).collect::<Result<_, _>>()?;
    context.edit(args[1], |stream: &mut Stream, log| {
        Ok(Reply::count(ids.into_iter().filter(|id| stream.remove(*id, log)).count()))
    })
}

/// Returns the first or last ID that a range includes.
fn bound(arg: &[u8], is_end: bool) -> Result<StreamId, Error> {
    match arg {
        b"-" => Ok(StreamId(0)),
        b"+" => Ok(StreamId::MAX),
        [b'(', id @ ..] if is_end => {
            let previous = parse_id(id, u64::MAX)?.0.checked_sub(1);
            previous.map(StreamId).ok_or(Error::fixed("ERR invalid end ID for the interval"))
        }
        [b'(', id @ ..] => parse_id(id, 0)?.next().ok_or(Error::fixed("ERR invalid start ID for the interval")),
        _ => parse_id(arg, if is_end { u64::MAX } else { 0 }),
    }
}

fn range(context: &mut Context, args: Args, is_reversed: bool) -> Outcome {
    let (start, end) = if is_reversed { (args[3], args[2]) } else { (args[2], args[3]) };
    let (start, end) = (bound(start, false)?, bound(end, true)?);
    let count = match args[4..] {
        [] => usize::MAX,
        [name, count] if is(name, "count") => usize::try_from(number::integer(count)?).unwrap_or(0),
        _ => return Err(Error::SYNTAX),
    };
    Ok(match context.get::<Stream>(args[1])? {
        Some(_) if count == 0 => Reply::NilArray,
        Some(stream) if start <= end => {
            let mut entries = stream.entries.range(start..=end);
            let next = || if is_reversed { entries.next_back() } else { entries.next() };
            Reply::Array(std::iter::from_fn(next).take(count).map(entry).collect())
        }
        Some(_) | None => Reply::Array(Vec::new()),
    })
}

fn read(context: &mut Context, args: Args) -> Outcome {
    let (mut count, mut block, mut rest) = (usize::MAX, None, &args[1..]);
    let streams = loop {
        match rest {
            [name, streams @ ..] if is(name, "streams") && !streams.is_empty() => break streams,
            [name, value, ..] if is(name, "count") => {
                count = usize::try_from(number::integer(value)?).ok().filter(|count| *count > 0).unwrap_or(usize::MAX);
            }
            [name, value, ..] if is(name, "block") => {
                let invalid = |_| Error::fixed("ERR timeout is not an integer or out of range");
                let millis = u64::try_from(number::integer(value).map_err(invalid)?);
                block = Some(Duration::from_millis(millis.map_err(|_| Error::fixed("ERR timeout is negative"))?));
            }
            _ => return Err(Error::SYNTAX),
        }
        rest = &rest[2..];
    };
    if streams.len() % 2 == 1 {
        return Err(Error::fixed("ERR Unbalanced XREAD list of streams: each stream key needs an ID or '$'"));
    }
    let (names, ids) = streams.split_at(streams.len() / 2);
    let (mut found, mut positions) = (Vec::new(), Vec::new());
    for (name, id) in names.iter().zip(ids) {
        let stream = context.get::<Stream>(name)?;
        let after = if *id == b"$" { stream.map_or(StreamId(0), |stream| stream.last_id) } else { parse_id(id, 0)? };
        let entries = stream.into_iter().flat_map(|stream| stream.entries.range((Excluded(after), Unbounded)));
        let entries: Vec<Reply> = entries.take(count).map(entry).collect();
        if !entries.is_empty() {
            found.extend([Reply::bulk(name), Reply::Array(entries)]);
        }
        positions.push(after);
    }
    if !found.is_empty() {
        return Ok(Reply::Streams(found));
    }
    if let Some(timeout) = block {
        let ids: Vec<Bytes> = positions.into_iter().map(StreamId::to_text).collect();
        let retry: Vec<&[u8]> =
            args[..args.len() - ids.len()].iter().copied().chain(ids.iter().map(|id| &**id)).collect();
        context.block(Kind::Stream, names, Some(timeout).filter(|timeout| !timeout.is_zero()), &retry);
    }
    Ok(Reply::NilArray)
}
