//! Sorted set commands. Every kind of range is first converted into ranks.

use super::Access::{Grow, Read, Write};
use super::{Args, Command, Outcome, command, index_range, is, pop_count, scan, timeout};
use crate::change::Log;
use crate::context::Context;
use crate::types::{Scored, SortedSet};
use crate::{Error, Kind, Reply, number};
use std::ops::Range;

pub(super) const COMMANDS: &[Command] = &[
    command("bzpopmax", -3, Write, |context, args| blocking_pop(context, args, true)),
    command("bzpopmin", -3, Write, |context, args| blocking_pop(context, args, false)),
    command("zadd", -4, Grow, add),
    command("zcard", 2, Read, |context, args| Ok(Reply::count(context.get(args[1])?.map_or(0, SortedSet::len)))),
    command("zcount", 4, Read, |context, args| count(context, args, By::Score)),
    command("zincrby", 4, Grow, |context, args| {
        add_pairs(context, args[1], &args[2..], AddOptions { increments: true, ..AddOptions::default() })
    }),
    command("zlexcount", 4, Read, |context, args| count(context, args, By::Member)),
    command("zmscore", -3, Read, |context, args| {
        let set = context.get(args[1])?;
        Ok(Reply::Array(args[2..].iter().map(|member| score(set, member)).collect()))
    }),
    command("zpopmax", -2, Write, |context, args| pop(context, args, true)),
    command("zpopmin", -2, Write, |context, args| pop(context, args, false)),
    command("zrange", -4, Read, |context, args| range(context, args, None)),
    command("zrangebylex", -4, Read, |context, args| range(context, args, Some((By::Member, false)))),
    command("zrangebyscore", -4, Read, |context, args| range(context, args, Some((By::Score, false)))),
    command("zrank", -3, Read, |context, args| rank(context, args, false)),
    command("zrem", -3, Write, |context, args| {
        context.edit(args[1], |set: &mut SortedSet, log| {
            let remove = |member: &&[u8]| set.rank(member).map(|rank| set.remove_at(rank, log));
            Ok(Reply::count(args[2..].iter().filter_map(remove).count()))
        })
    }),
    command("zremrangebylex", 4, Write, |context, args| remove_range(context, args, By::Member)),
    command("zremrangebyrank", 4, Write, |context, args| remove_range(context, args, By::Rank)),
    command("zremrangebyscore", 4, Write, |context, args| remove_range(context, args, By::Score)),
    command("zrevrange", -4, Read, |context, args| range(context, args, Some((By::Rank, true)))),
    command("zrevrangebylex", -4, Read, |context, args| range(context, args, Some((By::Member, true)))),
    command("zrevrangebyscore", -4, Read, |context, args| range(context, args, Some((By::Score, true)))),
    command("zrevrank", -3, Read, |context, args| rank(context, args, true)),
    command("zscan", -3, Read, |context, args| {
        scan::elements(
            args,
            context.get(args[1])?.map(SortedSet::scores),
            |_| 0,
            |found, member, score| {
                found.extend([Reply::shared(member), Reply::bulk(number::format_double(*score))]);
            },
        )
    }),
    command("zscore", 3, Read, |context, args| Ok(score(context.get(args[1])?, args[2]))),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum By {
    Rank,
    Score,
    Member,
}

/// One end of a range. It lies before the score or member, or after it if the flag is set.
enum Cut<'a> {
    Start,
    End,
    Score(f64, bool),
    Member(&'a [u8], bool),
}

impl<'a> Cut<'a> {
    fn parse(by: By, arg: &'a [u8], is_max: bool) -> Result<Cut<'a>, Error> {
        let score = |text| number::float(text).map_err(|_| Error::fixed("ERR min or max is not a float"));
        match (by, arg) {
            (By::Score, [b'(', text @ ..]) => Ok(Cut::Score(score(text)?, !is_max)),
            (By::Score, text) => Ok(Cut::Score(score(text)?, is_max)),
            (_, b"-") => Ok(Cut::Start),
            (_, b"+") => Ok(Cut::End),
            (_, [b'(', member @ ..]) => Ok(Cut::Member(member, !is_max)),
            (_, [b'[', member @ ..]) => Ok(Cut::Member(member, is_max)),
            _ => Err(Error::fixed("ERR min or max not valid string range item")),
        }
    }

    fn rank(&self, set: &SortedSet) -> usize {
        match *self {
            Cut::Start => 0,
            Cut::End => set.len(),
            Cut::Score(score, false) => set.partition_point(|item| item.score < score),
            Cut::Score(score, true) => set.partition_point(|item| item.score <= score),
            Cut::Member(member, false) => set.partition_point(|item| *item.member < *member),
            Cut::Member(member, true) => set.partition_point(|item| *item.member <= *member),
        }
    }
}

enum Bounds<'a> {
    Ranks(i64, i64),
    Cuts(Cut<'a>, Cut<'a>),
}

impl<'a> Bounds<'a> {
    fn parse(by: By, min: &'a [u8], max: &'a [u8]) -> Result<Bounds<'a>, Error> {
        Ok(match by {
            By::Rank => Bounds::Ranks(number::integer(min)?, number::integer(max)?),
            By::Score | By::Member => Bounds::Cuts(Cut::parse(by, min, false)?, Cut::parse(by, max, true)?),
        })
    }

    fn ranks(&self, set: &SortedSet) -> Range<usize> {
        match self {
            Bounds::Ranks(start, stop) => index_range(*start, *stop, set.len()),
            Bounds::Cuts(min, max) => {
                let start = min.rank(set);
                start..max.rank(set).max(start)
            }
        }
    }
}

fn score(set: Option<&SortedSet>, member: &[u8]) -> Reply {
    set.and_then(|set| set.score(member)).map_or(Reply::Nil, Reply::Double)
}

fn with_score(item: Scored) -> [Reply; 2] {
    [Reply::Bulk(item.member), Reply::Double(item.score)]
}

fn rank(context: &mut Context, args: Args, is_reversed: bool) -> Outcome {
    let rank = |set: &SortedSet| set.rank(args[2]).map(|rank| if is_reversed { set.len() - 1 - rank } else { rank });
    let with_score = |set| Some(Reply::Array(vec![Reply::count(rank(set)?), score(Some(set), args[2])]));
    match args[3..] {
        [] => Ok(context.get(args[1])?.and_then(rank).map_or(Reply::Nil, Reply::count)),
        [option] if is(option, "withscore") => {
            Ok(context.get(args[1])?.and_then(with_score).unwrap_or(Reply::NilArray))
        }
        [_] => Err(Error::SYNTAX),
        _ => Err(Error::arity(if is_reversed { "zrevrank" } else { "zrank" })),
    }
}

fn count(context: &mut Context, args: Args, by: By) -> Outcome {
    let bounds = Bounds::parse(by, args[2], args[3])?;
    Ok(Reply::count(context.get(args[1])?.map_or(0, |set| bounds.ranks(set).len())))
}

fn remove_range(context: &mut Context, args: Args, by: By) -> Outcome {
    let bounds = Bounds::parse(by, args[2], args[3])?;
    context.edit(args[1], |set: &mut SortedSet, log| {
        let ranks = bounds.ranks(set);
        ranks.clone().rev().for_each(|rank| drop(set.remove_at(rank, log)));
        Ok(Reply::count(ranks.len()))
    })
}

/// `fixed` is the kind of range and whether it is reversed. `ZRANGE` takes both from its options instead.
fn range(context: &mut Context, args: Args, fixed: Option<(By, bool)>) -> Outcome {
    let (mut by, mut is_reversed) = fixed.unwrap_or((By::Rank, false));
    let (mut has_scores, mut offset, mut limit) = (false, 0, -1);
    let mut options = &args[4..];
    while let Some(option) = options.split_off_first() {
        match options {
            _ if is(option, "withscores") => has_scores = true,
            _ if fixed.is_none() && !is_reversed && is(option, "rev") => is_reversed = true,
            _ if fixed.is_none() && by == By::Rank && is(option, "byscore") => by = By::Score,
            _ if fixed.is_none() && by == By::Rank && is(option, "bylex") => by = By::Member,
            [first, second, rest @ ..] if is(option, "limit") => {
                (offset, limit, options) = (number::integer(first)?, number::integer(second)?, rest);
            }
            _ => return Err(Error::SYNTAX),
        }
    }
    if by == By::Rank && limit != -1 {
        return Err(Error::fixed(
            "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
        ));
    }
    if by == By::Member && has_scores {
        return Err(Error::fixed("ERR syntax error, WITHSCORES not supported in combination with BYLEX"));
    }
    let (min, max) = if is_reversed && by != By::Rank { (args[3], args[2]) } else { (args[2], args[3]) };
    let bounds = Bounds::parse(by, min, max)?;
    let Some(set) = context.get::<SortedSet>(args[1])? else { return Ok(Reply::Array(Vec::new())) };
    let (outer, inner) = if by == By::Rank {
        (0..set.len(), bounds.ranks(set))
    } else {
        let (outer, or_all) = (bounds.ranks(set), |count: i64| usize::try_from(count).unwrap_or(usize::MAX));
        let start = or_all(offset).min(outer.len());
        let end = start + or_all(limit).min(outer.len() - start);
        (outer, start..end)
    };
    let start = if is_reversed { outer.end - inner.end } else { outer.start + inner.start };
    let mut items = set.range(start..start + inner.len());
    if is_reversed {
        items.reverse();
    }
    Ok(if has_scores {
        Reply::Pairs(items.into_iter().flat_map(with_score).collect())
    } else {
        Reply::Array(items.into_iter().map(|item| Reply::Bulk(item.member)).collect())
    })
}

#[derive(Clone, Copy, Default)]
struct AddOptions {
    only_new: bool,
    only_existing: bool,
    only_greater: bool,
    only_less: bool,
    counts_changes: bool,
    increments: bool,
}

fn add(context: &mut Context, args: Args) -> Outcome {
    let names = ["nx", "xx", "gt", "lt", "ch", "incr"];
    let count = args[2..].iter().take_while(|arg| names.iter().any(|name| is(arg, name))).count();
    let (given, pairs) = args[2..].split_at(count);
    let [only_new, only_existing, only_greater, only_less, counts_changes, increments] =
        names.map(|name| given.iter().any(|arg| is(arg, name)));
    if pairs.is_empty() || pairs.len() % 2 == 1 {
        return Err(Error::SYNTAX);
    }
    if only_new && only_existing {
        return Err(Error::fixed("ERR XX and NX options at the same time are not compatible"));
    }
    if u8::from(only_new) + u8::from(only_greater) + u8::from(only_less) > 1 {
        return Err(Error::fixed("ERR GT, LT, and/or NX options at the same time are not compatible"));
    }
    if increments && pairs.len() > 2 {
        return Err(Error::fixed("ERR INCR option supports a single increment-element pair"));
    }
    let options = AddOptions { only_new, only_existing, only_greater, only_less, counts_changes, increments };
    add_pairs(context, args[1], pairs, options)
}

fn add_pairs(context: &mut Context, name: &[u8], pairs: Args, options: AddOptions) -> Outcome {
    let pairs = pairs.as_chunks().0.iter().map(|&[score, member]| Ok((number::float(score)?, member)));
    let pairs: Vec<(f64, &[u8])> = pairs.collect::<Result<_, Error>>()?;
    context.edit(name, |set: &mut SortedSet, log| {
        let (mut count, mut last) = (0, Reply::Nil);
        for (score, member) in pairs {
            let current = set.score(member);
            if if current.is_some() { options.only_new } else { options.only_existing } {
                continue;
            }
            let score = score + current.filter(|_| options.increments).unwrap_or(0.0);
            if score.is_nan() {
                return Err(Error::fixed("ERR resulting score is not a number (NaN)"));
            }
            if current.is_some_and(|old| options.only_greater && score <= old || options.only_less && score >= old) {
                continue;
            }
            if current != Some(score) {
                set.set(member, score, log);
                count += usize::from(current.is_none() || options.counts_changes);
            }
            last = Reply::Double(score);
        }
        Ok(if options.increments { last } else { Reply::count(count) })
    })
}

fn pop_one(set: &mut SortedSet, is_max: bool, log: &mut Log) -> Option<[Reply; 2]> {
    let last = set.len().checked_sub(1)?;
    Some(with_score(set.remove_at(if is_max { last } else { 0 }, log)))
}

fn pop(context: &mut Context, args: Args, is_max: bool) -> Outcome {
    if args.len() > 3 {
        return Err(Error::SYNTAX);
    }
    let count = pop_count(args.get(2))?;
    context.edit(args[1], |set: &mut SortedSet, log| {
        let popped = (0..count.unwrap_or(1)).map_while(|_| pop_one(set, is_max, log)).flatten().collect();
        Ok(if count.is_some() { Reply::Pairs(popped) } else { Reply::Array(popped) })
    })
}

fn blocking_pop(context: &mut Context, args: Args, is_max: bool) -> Outcome {
    let (names, timeout) = (&args[1..args.len() - 1], timeout(args[args.len() - 1])?);
    for name in names {
        if let Some([member, score]) = context.edit(name, |set: &mut SortedSet, log| Ok(pop_one(set, is_max, log)))? {
            return Ok(Reply::Array(vec![Reply::bulk(name), member, score]));
        }
    }
    context.block(Kind::SortedSet, names, timeout, args);
    Ok(Reply::NilArray)
}
