//! The fields of adds' data that a rule can name: which there are, how many values each has, and which of them an add has. Covers
//! two levels, an `id` on the third (as in `data.object.id`), and the fields of the rule that is tried. Values are compared by
//! their fingerprints, so a field costs each add a few bytes.

use onceover_engine::model::deduplication_rule::check_path;
use onceover_engine::time::Timestamp;
use onceover_wire::moment;
use onceover_wire::msgpack::{Map, Raw, Value};
use onceover_wire::{field_at, fingerprint};
use rustc_hash::FxHashSet;
use std::sync::Arc;

/// Parts that are told apart. Data may have a member for each user; what is beyond these is taken as one part that no rule can
/// name.
const OTHERS: u8 = 60;
/// A value tells when its add was made if it lies this near to it, in ms.
const NEAR_MS: i64 = 60_000;

/// The parts of all adds that were taken.
#[derive(Default)]
pub struct Parts {
    known: Vec<Part>,
    /// Of all adds, one after the other; those of one add by their part.
    values: Vec<PartValue>,
    /// Where the values of each add end.
    ends: Vec<usize>,
    /// The fields of the rule that is tried, which may lie deeper than the others.
    paths: Vec<Arc<str>>,
}

/// A part of the data.
pub struct Part {
    /// The member that it is a member of.
    parent: Option<u8>,
    member: Box<[u8]>,
    /// As a rule names it; none for one that no rule can name.
    pub name: Option<String>,
    /// How many adds have it.
    pub adds: usize,
    distinct: FxHashSet<u64>,
    /// Whether all its values so far tell when the add was made.
    near: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct PartValue {
    part: u8,
    value: u64,
}

impl Part {
    /// How many values it has.
    pub fn distinct(&self) -> usize {
        self.distinct.len()
    }

    /// Whether it is another one in every add.
    pub fn is_always_another(&self) -> bool {
        self.adds > 1 && self.distinct.len() == self.adds
    }

    /// Whether it tells when the add was made: two adds of the same thing differ in it, and nothing is lost by that.
    pub fn tells_time(&self) -> bool {
        self.near && self.distinct.len() > 1
    }
}

impl Parts {
    pub fn including(paths: Vec<Arc<str>>) -> Parts {
        Parts { paths, ..Parts::default() }
    }

    /// How many adds were taken.
    pub fn adds(&self) -> usize {
        self.ends.len()
    }

    /// Takes the data of the next add.
    pub fn take(&mut self, data: &[u8], at: Timestamp) {
        let start = self.values.len();
        match Raw::parse(data).map(Raw::value) {
            Ok(Value::Map(members)) => self.take_members(None, members, at),
            // A list, a text, or nothing that can be read: it has no parts, and is compared as a whole.
            _ => {
                let whole = self.part(None, b"");
                self.take_value(whole, fingerprint(data), false);
            }
        }
        self.take_paths(start, data);
        self.values[start..].sort_unstable_by_key(|value| (value.part, value.value));
        self.ends.push(self.values.len());
    }

    /// Takes the rule's fields that are not yet among the add's values, which begin at `start`.
    fn take_paths(&mut self, start: usize, data: &[u8]) {
        for at in 0..self.paths.len() {
            let path = Arc::clone(&self.paths[at]);
            let is_it = |value: &PartValue| self.known[usize::from(value.part)].name.as_deref() == Some(&*path);
            if self.values[start..].iter().any(is_it) {
                continue;
            }
            if let Some(value) = Raw::parse(data).ok().and_then(|data| field_at(data, &path)) {
                let part = self.part(None, path.as_bytes());
                self.take_value(part, fingerprint(value.bytes()), false);
            }
        }
    }

    fn take_members(&mut self, parent: Option<u8>, members: Map<'_>, at: Timestamp) {
        for (name, value) in members.iter() {
            let read = value.value();
            if read == Value::Absent {
                continue;
            }
            let part = self.part(parent, &name);
            match read {
                Value::Map(inner) if parent.is_none() && part != OTHERS && !inner.is_empty() => {
                    self.take_members(Some(part), inner, at);
                }
                _ => {
                    let near = self.known[usize::from(part)].near && is_near(read, at);
                    let of = if part == OTHERS { fingerprint(&name).rotate_left(1) } else { 0 };
                    self.take_value(part, fingerprint(value.bytes()) ^ of, near);
                    if let Value::Map(inner) = read
                        && part != OTHERS
                        && let Some(id) = inner.get("id")
                    {
                        let part = self.part(Some(part), b"id");
                        self.take_value(part, fingerprint(id.bytes()), false);
                    }
                }
            }
        }
    }

    fn take_value(&mut self, part: u8, value: u64, near: bool) {
        let known = &mut self.known[usize::from(part)];
        known.adds += 1;
        known.near &= near;
        known.distinct.insert(value);
        self.values.push(PartValue { part, value });
    }

    /// The number of a part, which may be new. Adds of a kind have the same members in the same order, so the one after the
    /// last one found is looked at first.
    fn part(&mut self, parent: Option<u8>, member: &[u8]) -> u8 {
        let is_it = |part: &Part| part.parent == parent && *part.member == *member;
        let next = self.values.last().map_or(0, |last| usize::from(last.part) + 1);
        if self.known.get(next).is_some_and(is_it) {
            return next as u8;
        }
        if let Some(found) = self.known.iter().position(is_it) {
            return found as u8;
        }
        let new = u8::try_from(self.known.len()).unwrap_or(OTHERS).min(OTHERS);
        if usize::from(new) == self.known.len() {
            let name = if new < OTHERS { self.name(parent, member) } else { None };
            let member = member.into();
            self.known.push(Part { parent, member, name, adds: 0, distinct: FxHashSet::default(), near: true });
        }
        new
    }

    /// Joins the levels with dots.
    fn name(&self, parent: Option<u8>, member: &[u8]) -> Option<String> {
        let member = std::str::from_utf8(member).ok()?;
        let name = match parent {
            None => member.to_owned(),
            Some(parent) => format!("{}.{member}", self.known[usize::from(parent)].name.as_ref()?),
        };
        check_path(&name).is_ok().then_some(name)
    }

    /// Those that adds have a value in and that a rule can name, in the order in which they came.
    pub fn named(&self) -> impl Iterator<Item = (&str, &Part)> {
        let valued = self.known.iter().filter(|part| part.adds > 0);
        valued.filter_map(|part| Some((part.name.as_deref()?, part)))
    }

    /// Whether two adds carried other data, but for parts that tell when they were made.
    pub fn differ(&self, one: usize, other: usize) -> bool {
        let told = |add: usize| {
            let start = add.checked_sub(1).map_or(0, |before| self.ends[before]);
            let values = self.values[start..self.ends[add]].iter();
            values.filter(|value| !self.known[usize::from(value.part)].tells_time())
        };
        !told(one).eq(told(other))
    }
}

/// Whether a value is a moment near this one: a text as JSON has it, MessagePack's own, or a count of seconds or less since
/// 1970.
fn is_near(value: Value<'_>, at: Timestamp) -> bool {
    let near = |ms: i64| ms.abs_diff(at.0) < NEAR_MS as u64;
    match value {
        Value::Str(text) => text.first().is_some_and(u8::is_ascii_digit) && moment::from_text(text).is_some_and(near),
        Value::Ext(moment::MOMENT, bytes) => {
            moment::parts(bytes).is_some_and(|(seconds, _)| near(seconds.saturating_mul(1_000)))
        }
        Value::Int(_) | Value::Float(_) => value.number().is_some_and(|number| {
            [1_000.0, 1.0, 0.001, 0.000_001].into_iter().any(|unit| near((number * unit) as i64))
        }),
        Value::Absent | Value::Nil | Value::Bool(_) | Value::Bin(_) | Value::Array(_) | Value::Map(_) => false,
        Value::Ext(..) => false,
    }
}
