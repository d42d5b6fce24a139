//! Collects statistics on the payload fields that a rule can refer to.
//!
//! This covers two levels of nesting, an `id` on the third level (as in `data.object.id`) and the fields of the rule
//! being simulated. Values are stored as fingerprints, so each field costs a few bytes per add.

use onceover_engine::model::deduplication_rule::check_path;
use onceover_engine::time::Timestamp;
use onceover_wire::msgpack::{Map, Raw, Value};
use onceover_wire::timestamp;
use onceover_wire::{field_at, fingerprint};
use rustc_hash::FxHashSet;
use std::sync::Arc;

/// Maximum number of fields tracked separately, since a payload may have a field per user. All further fields share
/// this index, and rules cannot refer to them.
const OVERFLOW_FIELD: u8 = 60;
/// A value within this distance of the add's time counts as a timestamp of the add.
const TIMESTAMP_TOLERANCE_MS: i64 = 60_000;

/// The fields of all recorded payloads.
#[derive(Default)]
pub struct Fields {
    fields: Vec<Field>,
    /// The values of all adds, concatenated. Each add's values are sorted by field.
    values: Vec<FieldValue>,
    /// For each add, the end of its range in `values`.
    ends: Vec<usize>,
    /// Field paths of the simulated rule, which may be nested more deeply than the others.
    paths: Vec<Arc<str>>,
}

pub struct Field {
    /// Index of the enclosing field.
    parent: Option<u8>,
    key: Box<[u8]>,
    /// The dotted path, or `None` if a rule cannot refer to this field.
    pub name: Option<String>,
    /// Number of adds that have this field.
    pub adds: usize,
    distinct_values: FxHashSet<u64>,
    /// Whether every value so far was close to the time of its add.
    near_add_time: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct FieldValue {
    field: u8,
    value: u64,
}

impl Field {
    pub fn distinct_values(&self) -> usize {
        self.distinct_values.len()
    }

    /// Returns whether no two adds have the same value.
    pub fn is_always_different(&self) -> bool {
        self.adds > 1 && self.distinct_values.len() == self.adds
    }

    /// Returns whether the field records the time of the add. A proposed rule ignores such fields.
    pub fn is_timestamp(&self) -> bool {
        self.near_add_time && self.distinct_values.len() > 1
    }
}

impl Fields {
    pub fn with_paths(paths: Vec<Arc<str>>) -> Fields {
        Fields { paths, ..Fields::default() }
    }

    pub fn adds(&self) -> usize {
        self.ends.len()
    }

    /// Records the payload of the next add.
    pub fn record(&mut self, data: &[u8], at: Timestamp) {
        let start = self.values.len();
        match Raw::parse(data).map(Raw::value) {
            Ok(Value::Map(map)) => self.record_map(None, map, at),
            // Arrays, scalars and invalid payloads have no fields and are compared as a whole.
            _ => {
                let root = self.field_index(None, b"");
                self.record_value(root, fingerprint(data), false);
            }
        }
        self.record_paths(start, data);
        self.values[start..].sort_unstable_by_key(|value| (value.field, value.value));
        self.ends.push(self.values.len());
    }

    /// Records the rule's fields that are not yet among this add's values, which begin at `start`.
    fn record_paths(&mut self, start: usize, data: &[u8]) {
        for at in 0..self.paths.len() {
            let path = Arc::clone(&self.paths[at]);
            let is_match = |value: &FieldValue| self.fields[usize::from(value.field)].name.as_deref() == Some(&*path);
            if self.values[start..].iter().any(is_match) {
                continue;
            }
            if let Some(value) = Raw::parse(data).ok().and_then(|data| field_at(data, &path)) {
                let field = self.field_index(None, path.as_bytes());
                self.record_value(field, fingerprint(value.bytes()), false);
            }
        }
    }

    fn record_map(&mut self, parent: Option<u8>, map: Map<'_>, at: Timestamp) {
        for (name, value) in map.iter() {
            let decoded = value.value();
            if decoded == Value::Absent {
                continue;
            }
            let field = self.field_index(parent, &name);
            match decoded {
                Value::Map(inner) if parent.is_none() && field != OVERFLOW_FIELD && !inner.is_empty() => {
                    self.record_map(Some(field), inner, at);
                }
                _ => {
                    let near_add_time = self.fields[usize::from(field)].near_add_time && is_time_near(decoded, at);
                    let name_hash = if field == OVERFLOW_FIELD { fingerprint(&name).rotate_left(1) } else { 0 };
                    self.record_value(field, fingerprint(value.bytes()) ^ name_hash, near_add_time);
                    if let Value::Map(inner) = decoded
                        && field != OVERFLOW_FIELD
                        && let Some(id) = inner.get("id")
                    {
                        let field = self.field_index(Some(field), b"id");
                        self.record_value(field, fingerprint(id.bytes()), false);
                    }
                }
            }
        }
    }

    fn record_value(&mut self, field: u8, value: u64, near_add_time: bool) {
        let stats = &mut self.fields[usize::from(field)];
        stats.adds += 1;
        stats.near_add_time &= near_add_time;
        stats.distinct_values.insert(value);
        self.values.push(FieldValue { field, value });
    }

    /// Returns a field's index, registering the field if it is new. Payloads usually list their fields in the same
    /// order, so the index after the previous match is tried first.
    fn field_index(&mut self, parent: Option<u8>, key: &[u8]) -> u8 {
        let is_match = |field: &Field| field.parent == parent && *field.key == *key;
        let next = self.values.last().map_or(0, |last| usize::from(last.field) + 1);
        if self.fields.get(next).is_some_and(is_match) {
            return next as u8;
        }
        if let Some(found) = self.fields.iter().position(is_match) {
            return found as u8;
        }
        let new = u8::try_from(self.fields.len()).unwrap_or(OVERFLOW_FIELD).min(OVERFLOW_FIELD);
        if usize::from(new) == self.fields.len() {
            let name = if new < OVERFLOW_FIELD { self.path_of(parent, key) } else { None };
            let key = key.into();
            self.fields.push(Field {
                parent,
                key,
                name,
                adds: 0,
                distinct_values: FxHashSet::default(),
                near_add_time: true,
            });
        }
        new
    }

    /// Builds a field's dotted path, or returns `None` if it is not valid in a rule.
    fn path_of(&self, parent: Option<u8>, key: &[u8]) -> Option<String> {
        let key = std::str::from_utf8(key).ok()?;
        let name = match parent {
            None => key.to_owned(),
            Some(parent) => format!("{}.{key}", self.fields[usize::from(parent)].name.as_ref()?),
        };
        check_path(&name).is_ok().then_some(name)
    }

    /// Returns the fields that have values and that a rule can refer to, in order of first appearance.
    pub fn named(&self) -> impl Iterator<Item = (&str, &Field)> {
        let with_values = self.fields.iter().filter(|field| field.adds > 0);
        with_values.filter_map(|field| Some((field.name.as_deref()?, field)))
    }

    /// Returns whether the payloads of two adds differ in any field.
    pub fn differ(&self, first: usize, second: usize) -> bool {
        self.values_of(first) != self.values_of(second)
    }

    /// Returns whether the payloads of two adds differ in a field that is not a timestamp.
    pub fn differ_beyond_timestamps(&self, first: usize, second: usize) -> bool {
        let is_compared = |value: &&FieldValue| !self.fields[usize::from(value.field)].is_timestamp();
        !self.values_of(first).iter().filter(is_compared).eq(self.values_of(second).iter().filter(is_compared))
    }

    fn values_of(&self, add: usize) -> &[FieldValue] {
        &self.values[add.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[add]]
    }
}

/// Returns whether a value is a time close to `at`: an ISO 8601 string, a MessagePack timestamp, or a Unix time in
/// seconds, milliseconds, microseconds or nanoseconds.
fn is_time_near(value: Value<'_>, at: Timestamp) -> bool {
    let is_close = |ms: i64| ms.abs_diff(at.0) < TIMESTAMP_TOLERANCE_MS as u64;
    match value {
        Value::Str(text) => {
            text.first().is_some_and(u8::is_ascii_digit) && timestamp::from_text(text).is_some_and(is_close)
        }
        Value::Ext(timestamp::EXT_TIMESTAMP, bytes) => {
            timestamp::parse(bytes).is_some_and(|(seconds, _)| is_close(seconds.saturating_mul(1_000)))
        }
        Value::Int(_) | Value::Float(_) => value.number().is_some_and(|number| {
            [1_000.0, 1.0, 0.001, 0.000_001].into_iter().any(|unit| is_close((number * unit) as i64))
        }),
        Value::Absent | Value::Nil | Value::Bool(_) | Value::Bin(_) | Value::Array(_) | Value::Map(_) => false,
        Value::Ext(..) => false,
    }
}
