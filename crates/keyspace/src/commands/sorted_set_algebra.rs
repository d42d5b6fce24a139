//! Unions, intersections and differences of sorted sets. A plain set counts as one whose scores are all 1.

use super::Access::{Grow, Read};
use super::{Args, Command, Outcome, command, is};
use crate::context::Context;
use crate::types::{Map, SortedSet, Value};
use crate::{Bytes, Error, Reply, number};

pub(super) const COMMANDS: &[Command] = &[
    command("zdiff", -3, Read, |context, args| read(context, args, Operation::Difference)),
    command("zdiffstore", -4, Grow, |context, args| store(context, args, Operation::Difference)),
    command("zinter", -3, Read, |context, args| read(context, args, Operation::Intersection)),
    command("zinterstore", -4, Grow, |context, args| store(context, args, Operation::Intersection)),
    command("zunion", -3, Read, |context, args| read(context, args, Operation::Union)),
    command("zunionstore", -4, Grow, |context, args| store(context, args, Operation::Union)),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Union,
    Intersection,
    Difference,
}

/// At most one of the maps exists.
struct Input<'a> {
    scores: Option<&'a Map<f64>>,
    members: Option<&'a Map<()>>,
    weight: f64,
}

impl<'a> Input<'a> {
    fn read(context: &'a Context, name: &[u8]) -> Result<Input<'a>, Error> {
        let missing = Input { scores: None, members: None, weight: 1.0 };
        match context.entry(name).map(|entry| &entry.value) {
            None => Ok(missing),
            Some(Value::SortedSet(set)) => Ok(Input { scores: Some(set.scores()), ..missing }),
            Some(Value::Set(set)) => Ok(Input { members: Some(&set.members), ..missing }),
            Some(_) => Err(Error::WRONG_TYPE),
        }
    }

    fn len(&self) -> usize {
        self.scores.map_or(0, Map::len) + self.members.map_or(0, Map::len)
    }

    fn score(&self, member: &[u8]) -> Option<f64> {
        let score = self.scores.and_then(|scores| scores.get(member).copied());
        Some(self.weight * score.or_else(|| self.members?.contains_key(member).then_some(1.0))?)
    }

    fn items(&self) -> impl Iterator<Item = (Bytes, f64)> {
        let scores = self.scores.into_iter().flatten().map(|(member, score)| (member, *score));
        let members = self.members.into_iter().flatten().map(|(member, ())| (member, 1.0));
        scores.chain(members).map(|(member, score)| (member.clone(), or_zero(self.weight * score)))
    }
}

/// Redis stores 0 where infinite scores would give NaN. Adding 0 also removes the sign of a negative zero.
fn or_zero(score: f64) -> f64 {
    if score.is_nan() { 0.0 } else { score + 0.0 }
}

/// Returns the members in order, and whether `WITHSCORES` was given. `args` starts with the number of keys.
fn combine(context: &Context, args: Args, operation: Operation) -> Result<(Map<f64>, bool), Error> {
    let count = usize::try_from(number::integer(args[0])?).ok().filter(|count| *count > 0);
    let count = count.ok_or(Error::fixed("ERR at least 1 input key is needed"))?;
    let (names, mut options) = args[1..].split_at_checked(count).ok_or(Error::SYNTAX)?;
    let mut inputs: Vec<Input> = names.iter().map(|name| Input::read(context, name)).collect::<Result<_, _>>()?;
    let sum: fn(f64, f64) -> f64 = |left, right| left + right;
    let (mut aggregate, mut has_scores) = (sum, false);
    while let Some(option) = options.split_off_first() {
        if is(option, "withscores") {
            has_scores = true;
        } else if operation != Operation::Difference && is(option, "weights") {
            for (input, weight) in inputs.iter_mut().zip(options.split_off(..count).ok_or(Error::SYNTAX)?) {
                input.weight = number::float(weight).map_err(|_| Error::fixed("ERR weight value is not a float"))?;
            }
        } else if operation != Operation::Difference && is(option, "aggregate") {
            aggregate = match options.split_off_first() {
                Some(name) if is(name, "sum") => sum,
                Some(name) if is(name, "min") => f64::min,
                Some(name) if is(name, "max") => f64::max,
                _ => return Err(Error::SYNTAX),
            };
        } else {
            return Err(Error::SYNTAX);
        }
    }
    if operation != Operation::Difference {
        inputs.sort_by_key(Input::len);
    }
    let merge = |total: &mut f64, score| *total = or_zero(aggregate(*total, score));
    let mut result: Map<f64> = inputs[0].items().collect();
    for input in &inputs[1..] {
        match operation {
            Operation::Union => input.items().for_each(|(member, score)| {
                result.entry(member).and_modify(|total| merge(total, score)).or_insert(score);
            }),
            Operation::Intersection => {
                result.retain(|member, total| input.score(member).inspect(|score| merge(total, *score)).is_some());
            }
            Operation::Difference => result.retain(|member, _| input.score(member).is_none()),
        }
    }
    result.sort_by(|left, left_score, right, right_score| left_score.total_cmp(right_score).then(left.cmp(right)));
    Ok((result, has_scores))
}

fn read(context: &mut Context, args: Args, operation: Operation) -> Outcome {
    let (result, has_scores) = combine(context, &args[1..], operation)?;
    Ok(if has_scores {
        Reply::Pairs(result.into_iter().flat_map(|(name, score)| [Reply::Bulk(name), Reply::Double(score)]).collect())
    } else {
        Reply::Array(result.into_keys().map(Reply::Bulk).collect())
    })
}

fn store(context: &mut Context, args: Args, operation: Operation) -> Outcome {
    let (result, false) = combine(context, &args[2..], operation)? else { return Err(Error::SYNTAX) };
    context.delete(args[1]);
    context.edit(args[1], |set: &mut SortedSet, log| {
        result.iter().for_each(|(member, score)| set.set(member, *score, log));
        Ok(Reply::count(result.len()))
    })
}
