//! Set commands.

use super::Access::{Grow, Read, Write};
use super::{Args, Command, Outcome, command, pop_count, scan};
use crate::context::Context;
use crate::types::{Map, Set};
use crate::{Bytes, Error, Reply, number};
use std::collections::HashSet;

pub(super) const COMMANDS: &[Command] = &[
    command("sadd", -3, Grow, |context, args| {
        context.edit(args[1], |set: &mut Set, log| {
            Ok(Reply::count(args[2..].iter().filter(|member| set.add(member, log)).count()))
        })
    }),
    command("scard", 2, Read, |context, args| Ok(Reply::count(len(context.get(args[1])?)))),
    command("sdiff", -2, Read, |context, args| Ok(reply(difference(&sets(context, &args[1..])?).iter()))),
    command("sdiffstore", -3, Grow, |context, args| store(context, args, difference)),
    command("sinter", -2, Read, |context, args| Ok(reply(intersection(&sets(context, &args[1..])?).iter()))),
    command("sinterstore", -3, Grow, |context, args| store(context, args, intersection)),
    command("sismember", 3, Read, |context, args| Ok(Reply::flag(contains(context.get(args[1])?, args[2])))),
    command("smembers", 2, Read, |context, args| Ok(reply(members(context.get(args[1])?)))),
    command("smismember", -3, Read, |context, args| {
        let set = context.get(args[1])?;
        Ok(Reply::Array(args[2..].iter().map(|member| Reply::flag(contains(set, member))).collect()))
    }),
    command("smove", 4, Write, move_member),
    command("spop", -2, Write, pop),
    command("srandmember", -2, Read, random_members),
    command("srem", -3, Write, |context, args| {
        context.edit(args[1], |set: &mut Set, log| {
            Ok(Reply::count(args[2..].iter().filter(|member| set.remove(member, log)).count()))
        })
    }),
    command("sscan", -3, Read, |context, args| {
        let members = context.get::<Set>(args[1])?.map(|set| &set.members);
        scan::elements(args, members, |()| 0, |found, member, ()| found.push(Reply::shared(member)))
    }),
    command("sunion", -2, Read, |context, args| Ok(reply(union(&sets(context, &args[1..])?).iter()))),
    command("sunionstore", -3, Grow, |context, args| store(context, args, union)),
];

fn len(set: Option<&Set>) -> usize {
    set.map_or(0, |set| set.members.len())
}

fn contains(set: Option<&Set>, member: &[u8]) -> bool {
    set.is_some_and(|set| set.members.contains_key(member))
}

fn members(set: Option<&Set>) -> impl Iterator<Item = &Bytes> {
    set.into_iter().flat_map(|set| set.members.keys())
}

fn sets<'a>(context: &'a Context, names: Args) -> Result<Vec<Option<&'a Set>>, Error> {
    names.iter().map(|name| context.get(name)).collect()
}

fn difference(sets: &[Option<&Set>]) -> Vec<Bytes> {
    members(sets[0]).filter(|member| !sets[1..].iter().any(|set| contains(*set, member))).cloned().collect()
}

fn intersection(sets: &[Option<&Set>]) -> Vec<Bytes> {
    let smallest = sets.iter().copied().min_by_key(|set| len(*set)).flatten();
    members(smallest).filter(|member| sets.iter().all(|set| contains(*set, member))).cloned().collect()
}

fn union(sets: &[Option<&Set>]) -> Vec<Bytes> {
    let union: Map<()> = sets.iter().copied().flat_map(members).map(|name| (name.clone(), ())).collect();
    union.into_keys().collect()
}

fn store(context: &mut Context, args: Args, combine: fn(&[Option<&Set>]) -> Vec<Bytes>) -> Outcome {
    let members = combine(&sets(context, &args[2..])?);
    context.delete(args[1]);
    context.edit(args[1], |set: &mut Set, log| {
        Ok(Reply::count(members.iter().filter(|member| set.add(member, log)).count()))
    })
}

fn reply<'a>(members: impl Iterator<Item = &'a Bytes>) -> Reply {
    Reply::Set(members.map(Reply::shared).collect())
}

fn move_member(context: &mut Context, args: Args) -> Outcome {
    let Some(source) = context.get::<Set>(args[1])? else { return Ok(Reply::flag(false)) };
    context.get::<Set>(args[2])?;
    let is_member = source.members.contains_key(args[3]);
    if is_member && args[1] != args[2] {
        context.edit(args[1], |set: &mut Set, log| Ok(set.remove(args[3], log)))?;
        context.edit(args[2], |set: &mut Set, log| Ok(set.add(args[3], log)))?;
    }
    Ok(Reply::flag(is_member))
}

/// Returns distinct members for a positive count, and possibly repeated ones for a negative count.
fn random_members(context: &mut Context, args: Args) -> Outcome {
    const REPEATED_MAX: u64 = 1_000_000;
    if args.len() > 3 {
        return Err(Error::SYNTAX);
    }
    let count = args.get(2).map(|count| number::integer(count)).transpose()?;
    if count.is_some_and(|count| count < 0 && count.unsigned_abs() > REPEATED_MAX) {
        return Err(Error::new("ERR value is out of range".to_owned()));
    }
    let len = len(context.get(args[1])?);
    let mut indexes = Vec::new();
    match count.unwrap_or(-1) {
        _ if len == 0 => {}
        count @ ..0 => indexes.extend((count..0).map(|_| context.random_index(len))),
        count => {
            // Floyd's algorithm picks distinct indexes without listing all of them.
            let mut picked = HashSet::new();
            for last in len.saturating_sub(usize::try_from(count).unwrap_or(len))..len {
                let index = context.random_index(last + 1);
                let index = if picked.contains(&index) { last } else { index };
                picked.insert(index);
                indexes.push(index);
            }
        }
    }
    let set: Option<&Set> = context.get(args[1])?;
    let mut members = indexes.into_iter().filter_map(|index| Some(Reply::shared(set?.members.get_index(index)?.0)));
    Ok(if count.is_some() { Reply::Array(members.collect()) } else { members.next().unwrap_or(Reply::Nil) })
}

fn pop(context: &mut Context, args: Args) -> Outcome {
    if args.len() > 3 {
        return Err(Error::SYNTAX);
    }
    let (count, len) = (pop_count(args.get(2))?, len(context.get(args[1])?));
    let indexes: Vec<usize> = (1..=len).rev().take(count.unwrap_or(1)).map(|left| context.random_index(left)).collect();
    context.edit(args[1], |set: &mut Set, log| {
        let mut popped = indexes.into_iter().filter_map(|index| {
            let member = set.members.get_index(index)?.0.clone();
            set.remove(&member, log);
            Some(Reply::Bulk(member))
        });
        Ok(if count.is_some() { Reply::Set(popped.collect()) } else { popped.next().unwrap_or(Reply::Nil) })
    })
}
