//! List commands.

use super::Access::{Grow, Read, Write};
use super::{Args, Command, Outcome, command, count, index_range, is, pop_count, timeout};
use crate::context::Context;
use crate::types::End::{Left, Right};
use crate::types::{End, List};
use crate::{Error, Kind, Reply, number};

pub(super) const COMMANDS: &[Command] = &[
    command("blmove", 6, Write, |context, args| blocking_move(context, args, end(args[3])?, end(args[4])?)),
    command("blpop", -3, Write, |context, args| blocking_pop(context, args, Left)),
    command("brpop", -3, Write, |context, args| blocking_pop(context, args, Right)),
    command("brpoplpush", 4, Write, |context, args| blocking_move(context, args, Right, Left)),
    command("lindex", 3, Read, get),
    command("linsert", 5, Grow, insert),
    command("llen", 2, Read, |context, args| Ok(Reply::count(context.get(args[1])?.map_or(0, List::len)))),
    command("lmove", 5, Write, |context, args| move_item(context, args, end(args[3])?, end(args[4])?)),
    command("lpop", -2, Write, |context, args| pop(context, args, "lpop", Left)),
    command("lpos", -3, Read, position),
    command("lpush", -3, Grow, |context, args| push(context, args, Left, true)),
    command("lpushx", -3, Grow, |context, args| push(context, args, Left, false)),
    command("lrange", 4, Read, range),
    command("lrem", 4, Write, remove),
    command("lset", 4, Grow, set),
    command("ltrim", 4, Write, trim),
    command("rpop", -2, Write, |context, args| pop(context, args, "rpop", Right)),
    command("rpoplpush", 3, Write, |context, args| move_item(context, args, Right, Left)),
    command("rpush", -3, Grow, |context, args| push(context, args, Right, true)),
    command("rpushx", -3, Grow, |context, args| push(context, args, Right, false)),
];

fn end(arg: &[u8]) -> Result<End, Error> {
    [("left", Left), ("right", Right)].iter().find(|(name, _)| is(arg, name)).map(|(_, end)| *end).ok_or(Error::SYNTAX)
}

fn index(arg: &[u8], len: usize) -> Result<Option<usize>, Error> {
    let index = number::integer(arg)?;
    Ok(usize::try_from(if index < 0 { index + len as i64 } else { index }).ok().filter(|index| *index < len))
}

fn push(context: &mut Context, args: Args, end: End, creates: bool) -> Outcome {
    context.edit(args[1], |list: &mut List, log| {
        if creates || list.len() > 0 {
            args[2..].iter().for_each(|item| list.push(end, (*item).into(), log));
        }
        Ok(Reply::count(list.len()))
    })
}

fn pop(context: &mut Context, args: Args, command: &str, end: End) -> Outcome {
    if args.len() > 3 {
        return Err(Error::arity(command));
    }
    let count = pop_count(args.get(2))?;
    context.edit(args[1], |list: &mut List, log| {
        Ok(match count {
            None => list.pop(end, log).map_or(Reply::Nil, Reply::Bulk),
            Some(_) if list.len() == 0 => Reply::NilArray,
            Some(count) => Reply::Array((0..count).map_while(|_| list.pop(end, log)).map(Reply::Bulk).collect()),
        })
    })
}

fn blocking_pop(context: &mut Context, args: Args, end: End) -> Outcome {
    let (names, timeout) = (&args[1..args.len() - 1], timeout(args[args.len() - 1])?);
    for name in names {
        if let Some(item) = context.edit(name, |list: &mut List, log| Ok(list.pop(end, log)))? {
            return Ok(Reply::Array(vec![Reply::bulk(name), Reply::Bulk(item)]));
        }
    }
    context.block(Kind::List, names, timeout, args);
    Ok(Reply::NilArray)
}

fn move_item(context: &mut Context, args: Args, from: End, to: End) -> Outcome {
    if context.get::<List>(args[1])?.is_none() {
        return Ok(Reply::Nil);
    }
    context.get::<List>(args[2])?;
    let is_rotation = args[1] == args[2];
    // A rotation is one edit, so that a list with one item keeps its expiration.
    let item = context.edit(args[1], |list: &mut List, log| {
        let item = list.pop(from, log).ok_or(Error::NO_SUCH_KEY)?;
        if is_rotation {
            list.push(to, item.clone(), log);
        }
        Ok(item)
    })?;
    if !is_rotation {
        context.edit(args[2], |list: &mut List, log| {
            list.push(to, item.clone(), log);
            Ok(())
        })?;
    }
    Ok(Reply::Bulk(item))
}

fn blocking_move(context: &mut Context, args: Args, from: End, to: End) -> Outcome {
    let timeout = timeout(args[args.len() - 1])?;
    let moved = move_item(context, args, from, to)?;
    if moved == Reply::Nil {
        context.block(Kind::List, &args[1..2], timeout, args);
    }
    Ok(moved)
}

fn get(context: &mut Context, args: Args) -> Outcome {
    let Some(list) = context.get::<List>(args[1])? else { return Ok(Reply::Nil) };
    Ok(Reply::optional(index(args[2], list.len())?.and_then(|index| list.range(index..index + 1).next())))
}

fn set(context: &mut Context, args: Args) -> Outcome {
    context.edit(args[1], |list: &mut List, log| {
        if list.len() == 0 {
            return Err(Error::NO_SUCH_KEY);
        }
        list.set(index(args[2], list.len())?.ok_or(Error::fixed("ERR index out of range"))?, args[3].into(), log);
        Ok(Reply::OK)
    })
}

fn range(context: &mut Context, args: Args) -> Outcome {
    let (start, stop) = (number::integer(args[2])?, number::integer(args[3])?);
    let items = |list: &List| list.range(index_range(start, stop, list.len())).map(Reply::shared).collect();
    Ok(Reply::Array(context.get(args[1])?.map(items).unwrap_or_default()))
}

fn trim(context: &mut Context, args: Args) -> Outcome {
    let (start, stop) = (number::integer(args[2])?, number::integer(args[3])?);
    context.edit(args[1], |list: &mut List, log| {
        let kept = index_range(start, stop, list.len());
        (kept.end..list.len()).for_each(|_| drop(list.pop(Right, log)));
        (0..kept.start).for_each(|_| drop(list.pop(Left, log)));
        Ok(Reply::OK)
    })
}

fn remove(context: &mut Context, args: Args) -> Outcome {
    let count = number::integer(args[2])?;
    let limit = if count == 0 { usize::MAX } else { count.unsigned_abs() as usize };
    context.edit(args[1], |list: &mut List, log| {
        Ok(Reply::count(list.remove(args[3], if count < 0 { Right } else { Left }, limit, log)))
    })
}

fn insert(context: &mut Context, args: Args) -> Outcome {
    let offset = ["before", "after"].iter().position(|name| is(args[2], name)).ok_or(Error::SYNTAX)?;
    context.edit(args[1], |list: &mut List, log| {
        let Some(pivot) = list.range(0..list.len()).position(|item| **item == *args[3]) else {
            return Ok(Reply::Integer(if list.len() == 0 { 0 } else { -1 }));
        };
        list.insert(pivot + offset, args[4].into(), log);
        Ok(Reply::count(list.len()))
    })
}

fn position(context: &mut Context, args: Args) -> Outcome {
    let (mut rank, mut wanted, mut compared) = (1, None, 0);
    for option in args[3..].chunks(2) {
        match option {
            [name, value] if is(name, "rank") => rank = number::integer(value)?,
            [name, value] if is(name, "count") => wanted = Some(count(value, "ERR COUNT can't be negative")?),
            [name, value] if is(name, "maxlen") => compared = count(value, "ERR MAXLEN can't be negative")?,
            _ => return Err(Error::SYNTAX),
        }
        if rank == 0 {
            return Err(Error::fixed("ERR RANK can't be zero: use 1 for the first match, or -1 for the last"));
        }
    }
    let or_all = |limit: usize| if limit == 0 { usize::MAX } else { limit };
    let empty = List::default();
    let list = context.get(args[1])?.unwrap_or(&empty);
    let mut items = list.range(0..list.len()).enumerate();
    let mut found = std::iter::from_fn(|| if rank > 0 { items.next() } else { items.next_back() })
        .take(or_all(compared))
        .filter(|(_, item)| ***item == *args[2])
        .skip(rank.unsigned_abs() as usize - 1)
        .map(|(index, _)| Reply::count(index));
    Ok(match wanted {
        None => found.next().unwrap_or(Reply::Nil),
        Some(wanted) => Reply::Array(found.take(or_all(wanted)).collect()),
    })
}
