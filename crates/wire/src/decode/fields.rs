//! Typed getters for the fields of a request, with their exact error messages.
//!
//! `undefined` (extension type 0) counts as a missing field. An identifier that is not UTF-8 fails the whole frame, because replacing bytes
//! could make two IDs collide. Human-readable text ([`Fields::lossy_text`]) is decoded with replacement characters instead, because losing a
//! `FAIL` over its message would be worse.
//!
//! The `schema` module lists which fields each command has.

use crate::limits::{FIELDS_MAX, LIST_ENTRIES_MAX};
use crate::long_integer::{self, IMPRECISE_FROM};
use crate::msgpack::read::Token;
use crate::msgpack::{Array, Map, Raw, Reader, Value};
use crate::request::DecodeError;
use crate::schema::Number;
use onceover_engine::model::ids::JobId;
use onceover_engine::time::{Millis, Timestamp};
use std::borrow::Cow;

type Result<T> = std::result::Result<T, DecodeError>;

/// The fields of one map.
pub struct Fields<'a> {
    entries: Vec<Entry<'a>>,
    /// The hash slots of all names that are present, so that most lookups of missing fields need no search.
    present: SlotSet,
    /// The prefix for field names in error messages, such as `dedup.`.
    path: &'static str,
}

struct Entry<'a> {
    name: &'a [u8],
    /// The name's hash slot, which is compared before the name.
    slot: u8,
    value: Raw<'a>,
}

/// A bit set of name hash slots. See [`slot`].
#[derive(Clone, Copy)]
pub struct SlotSet(u128);

impl SlotSet {
    pub const fn of(names: &[&str]) -> SlotSet {
        let (mut slots, mut at) = (0, 0);
        while at < names.len() {
            slots |= 1 << slot(names[at].as_bytes());
            at += 1;
        }
        SlotSet(slots)
    }
}

/// Names for [`Fields::has_only`]. It keeps one name per hash slot, so false negatives are possible but false positives are not.
pub struct NameSet([&'static [u8]; 128]);

impl FromIterator<&'static str> for NameSet {
    fn from_iter<I: IntoIterator<Item = &'static str>>(names: I) -> NameSet {
        let mut set = NameSet([b"\0"; 128]);
        names.into_iter().for_each(|name| set.0[usize::from(slot(name.as_bytes()))] = name.as_bytes());
        set
    }
}

impl<'a> Fields<'a> {
    pub fn new(map: Map<'a>, path: &'static str) -> Result<Fields<'a>> {
        if map.len() > FIELDS_MAX {
            return Err(too_many(path.strip_suffix('.').unwrap_or("an object")));
        }
        let mut fields = Fields::empty(map.len(), path);
        map.named().for_each(|(name, value)| fields.push(name, value));
        Ok(fields)
    }

    /// Reads the fields of a whole frame in one pass. Returns `None` if it is not a map.
    pub fn of_frame(frame: &'a [u8]) -> Result<Option<Fields<'a>>> {
        let mut reader = Reader::new(frame);
        match Fields::read(&mut reader)? {
            Some(_) if !reader.rest().is_empty() => Err(DecodeError::bad_frame()),
            fields => Ok(fields),
        }
    }

    /// Reads the fields of the next map. If the next value is not a map, returns `None` and leaves the reader at an unspecified position.
    pub fn read(reader: &mut Reader<'a>) -> Result<Option<Fields<'a>>> {
        let Ok(Token::Map(count)) = reader.token() else { return Ok(None) };
        if count as usize > FIELDS_MAX {
            return Err(too_many("a request or job"));
        }
        // A field takes at least two bytes, so a false count cannot cause a large allocation.
        let capacity = (count as usize).min(reader.rest().len() / 2);
        let mut fields = Fields::empty(capacity, "");
        for _ in 0..count {
            let (name, value) = reader.pair().map_err(|_| DecodeError::bad_frame())?;
            fields.push(name, value);
        }
        Ok(Some(fields))
    }

    fn empty(capacity: usize, path: &'static str) -> Fields<'a> {
        Fields { entries: Vec::with_capacity(capacity), present: SlotSet(0), path }
    }

    /// Adds a field. Ignores keys that are not strings, because they cannot match any field name.
    #[inline(always)]
    fn push(&mut self, name: Option<&'a [u8]>, value: Raw<'a>) {
        let Some(name) = name else { return };
        if value.is_undefined() {
            return self.remove(name);
        }
        let position = slot(name);
        self.present.0 |= 1 << position;
        self.entries.push(Entry { name, slot: position, value });
    }

    #[cold]
    fn remove(&mut self, name: &[u8]) {
        self.entries.retain(|earlier| earlier.name != name);
    }

    /// Returns true if the field is definitely missing, as most options are. Getters call this first and are inlined up to this point, so a
    /// constant name costs one comparison.
    #[inline]
    fn lacks(&self, name: &str) -> bool {
        #[cfg(test)]
        super::schema_tests::record_read(self.path, name);
        self.present.0 & (1 << slot(name.as_bytes())) == 0
    }

    /// Returns whether any field has a hash slot outside `slots`.
    #[inline]
    pub fn has_slot_outside(&self, slots: SlotSet) -> bool {
        self.present.0 & !slots.0 != 0
    }

    /// Returns whether every field has one of these names.
    #[inline]
    pub fn has_only(&self, names: &NameSet) -> bool {
        self.entries.iter().all(|entry| names.0[usize::from(entry.slot)] == entry.name)
    }

    pub fn entries(&self) -> impl Iterator<Item = (&'a [u8], Raw<'a>)> {
        self.entries.iter().map(|entry| (entry.name, entry.value))
    }

    /// Returns the field as it was sent. If it is duplicated, the last value wins.
    #[inline]
    pub fn raw(&self, name: &str) -> Option<Raw<'a>> {
        if self.lacks(name) { None } else { self.search(name) }
    }

    fn search(&self, name: &str) -> Option<Raw<'a>> {
        let (name, position) = (name.as_bytes(), slot(name.as_bytes()));
        let found = self.entries.iter().rev().find(|entry| entry.slot == position && entry.name == name)?;
        Some(found.value)
    }

    /// Returns the field unless it is nil.
    #[inline]
    pub fn non_nil(&self, name: &str) -> Option<Value<'a>> {
        self.raw(name).filter(|raw| !raw.is_nil()).map(Raw::value)
    }

    /// Returns whether the field is truthy in JavaScript.
    pub fn truthy(&self, name: &str) -> bool {
        match self.raw(name).map_or(Value::Absent, Raw::value) {
            Value::Absent | Value::Nil | Value::Bool(false) | Value::Int(0) => false,
            Value::Float(number) => number != 0.0 && !number.is_nan(),
            Value::Str(text) => !text.is_empty(),
            Value::Bool(true) | Value::Int(_) | Value::Bin(_) | Value::Ext(..) => true,
            Value::Array(_) | Value::Map(_) => true,
        }
    }

    /// Reads a boolean that defaults to false.
    #[inline]
    pub fn is_set(&self, name: &str) -> Result<bool> {
        Ok(self.flag(name)?.unwrap_or(false))
    }

    /// Reads a boolean. Returns `None` if it is nil or missing.
    #[inline]
    pub fn flag(&self, name: &str) -> Result<Option<bool>> {
        if self.lacks(name) { Ok(None) } else { self.optional_flag(name) }
    }

    /// Reads a boolean job option. Clients do not check these, and some programs pass 0 or 1.
    #[inline]
    pub fn option_flag(&self, name: &str) -> Result<Option<bool>> {
        match self.non_nil(name) {
            None => Ok(None),
            Some(Value::Bool(flag)) => Ok(Some(flag)),
            Some(Value::Int(number @ (0 | 1))) => Ok(Some(number == 1)),
            Some(_) => Err(self.must_be(name, "a boolean")),
        }
    }

    /// Reads a boolean job option that is false by default.
    #[inline]
    pub fn has_option(&self, name: &str) -> Result<bool> {
        Ok(!self.lacks(name) && self.option_flag(name)? == Some(true))
    }

    fn optional_flag(&self, name: &str) -> Result<Option<bool>> {
        match self.non_nil(name) {
            None => Ok(None),
            Some(Value::Bool(flag)) => Ok(Some(flag)),
            Some(_) => Err(self.must_be(name, "a boolean")),
        }
    }

    /// Reads a string, which may be empty. Returns `None` if it is nil or missing.
    pub fn text(&self, name: &str) -> Result<Option<&'a str>> {
        match self.non_nil(name) {
            None => Ok(None),
            Some(Value::Str(text)) => utf8(text).map(Some),
            Some(_) => Err(self.must_be(name, "a string")),
        }
    }

    /// Reads a string, treating an empty one as missing.
    pub fn non_empty_text(&self, name: &str) -> Result<Option<&'a str>> {
        Ok(self.text(name)?.filter(|text| !text.is_empty()))
    }

    /// Reads human-readable text, replacing invalid UTF-8.
    pub fn lossy_text(&self, name: &str) -> Result<Option<String>> {
        match self.non_nil(name) {
            None => Ok(None),
            Some(Value::Str(text)) => Ok(Some(String::from_utf8_lossy(text).into_owned())),
            Some(_) => Err(self.must_be(name, "a string")),
        }
    }

    /// Reads a string, or an integer as its decimal digits. Returns `None` if it is nil, missing or empty.
    #[inline]
    pub fn ident(&self, name: &str) -> Result<Option<Cow<'a, str>>> {
        if self.lacks(name) { Ok(None) } else { self.optional_ident(name) }
    }

    fn optional_ident(&self, name: &str) -> Result<Option<Cow<'a, str>>> {
        match self.non_nil(name) {
            None => Ok(None),
            Some(value) => match self.exact_ident(name, value)? {
                Some(text) => Ok(Some(text).filter(|text| !text.is_empty())),
                None => Err(self.must_be(name, "a string")),
            },
        }
    }

    /// Reads an ID from the named field or one of its elements. Rejects a float that may be a rounded integer.
    #[inline]
    pub fn exact_ident(&self, name: &str, value: Value<'a>) -> Result<Option<Cow<'a, str>>> {
        match value {
            Value::Float(number) if number.is_finite() && number.abs() >= IMPRECISE_FROM => Err(self.imprecise(name)),
            _ => ident(value),
        }
    }

    #[cold]
    fn imprecise(&self, name: &str) -> DecodeError {
        let cause = "has a floating-point number of 2^53 or more, which may have lost digits; send it as a string";
        self.error(name, cause)
    }

    /// Returns the names of all fields, in the order in which they were sent.
    pub fn names(&self) -> impl Iterator<Item = Cow<'a, str>> {
        self.entries.iter().map(|entry| String::from_utf8_lossy(entry.name))
    }

    /// Works like [`Fields::ident`], but fails if there is no value.
    pub fn required_ident(&self, name: &str) -> Result<Cow<'a, str>> {
        self.ident(name)?.ok_or_else(|| self.required(name))
    }

    /// Works like [`Fields::texts`], but tells a missing list from an empty one.
    #[inline]
    pub fn texts_if_present(&self, name: &str) -> Result<Option<Vec<String>>> {
        if self.non_nil(name).is_none() {
            return Ok(None);
        }
        Ok(Some(self.texts(name)?.into_iter().map(str::to_owned).collect()))
    }

    pub fn job_id(&self, name: &str) -> Result<JobId> {
        self.required_ident(name).map(|text| JobId::parse(&text))
    }

    /// Reads and validates a number according to its schema entry. Returns `None` if it is nil or missing.
    #[inline]
    pub fn number(&self, field: &Number) -> Result<Option<f64>> {
        if self.lacks(field.name) { Ok(None) } else { self.optional_number(field) }
    }

    fn optional_number(&self, field: &Number) -> Result<Option<f64>> {
        let (name, min, max) = (field.name, field.min as f64, field.max as f64);
        let number = match self.non_nil(name) {
            None => return Ok(None),
            Some(Value::Str(text)) if field.accepts_text => decimal(text),
            Some(value) => value.number(),
        };
        match number.ok_or_else(|| self.must_be(name, "a number"))? {
            number if number.is_nan() || (number.is_infinite() && !field.accepts_infinity) => {
                Err(self.must_be(name, "a finite number"))
            }
            number if field.integer && number.fract() != 0.0 => Err(self.must_be(name, "an integer")),
            number if number < min && field.raises_to_min => Ok(Some(min)),
            number if number > max && field.lowers_to_max => Ok(Some(max)),
            number if number < min && field.min > i64::MIN => {
                Err(self.must_be(name, &format!("at least {}", field.min)))
            }
            number if number > max && field.max < i64::MAX => {
                Err(self.must_be(name, &format!("at most {}", field.max)))
            }
            number => Ok(Some(number)),
        }
    }

    /// Reads a number and rounds it to the nearest integer.
    #[inline]
    pub fn integer(&self, field: &Number) -> Result<Option<i64>> {
        Ok(self.number(field)?.map(|number| number.round() as i64))
    }

    /// Reads a duration in milliseconds, rounded down.
    #[inline]
    pub fn millis(&self, field: &Number) -> Result<Option<Millis>> {
        Ok(self.number(field)?.map(|number| Millis(number.floor() as i64)))
    }

    /// Reads a timestamp in Unix milliseconds, rounded down.
    #[inline]
    pub fn timestamp(&self, field: &Number) -> Result<Option<Timestamp>> {
        Ok(self.number(field)?.map(|number| Timestamp(number.floor() as i64)))
    }

    /// Reads a count, rounded down. Negative values become 0.
    pub fn count(&self, name: &str) -> Result<Option<usize>> {
        let Some(value) = self.non_nil(name) else { return Ok(None) };
        let number = value.number().ok_or_else(|| self.must_be(name, "a number"))?;
        Ok(Some(number as usize))
    }

    /// Reads an array of at most `LIST_ENTRIES_MAX` elements. Returns `None` if it is nil or missing.
    pub fn list(&self, name: &str) -> Result<Option<Array<'a>>> {
        match self.non_nil(name) {
            None => Ok(None),
            Some(Value::Array(array)) if array.len() <= LIST_ENTRIES_MAX => Ok(Some(array)),
            Some(Value::Array(_)) => Err(self.error(name, &format!("must have at most {LIST_ENTRIES_MAX} entries"))),
            Some(_) => Err(self.must_be(name, "an array")),
        }
    }

    pub fn required_list(&self, name: &str) -> Result<Array<'a>> {
        self.list(name)?.ok_or_else(|| self.required(name))
    }

    /// Reads an array of IDs, given as strings or integers. A nil or missing field counts as empty.
    #[inline]
    pub fn job_ids(&self, name: &str) -> Result<Vec<JobId>> {
        if self.lacks(name) { Ok(Vec::new()) } else { self.optional_job_ids(name) }
    }

    fn optional_job_ids(&self, name: &str) -> Result<Vec<JobId>> {
        self.each(name, |value| Ok(self.exact_ident(name, value)?.map(|text| JobId::parse(&text))))
    }

    /// Reads an array of strings. A nil or missing field counts as empty.
    #[inline]
    pub fn texts(&self, name: &str) -> Result<Vec<&'a str>> {
        if self.lacks(name) { Ok(Vec::new()) } else { self.optional_texts(name) }
    }

    fn optional_texts(&self, name: &str) -> Result<Vec<&'a str>> {
        self.each(name, |value| match value {
            Value::Str(text) => utf8(text).map(Some),
            _ => Ok(None),
        })
    }

    fn each<T>(&self, name: &str, read: impl Fn(Value<'a>) -> Result<Option<T>>) -> Result<Vec<T>> {
        let Some(array) = self.list(name)? else { return Ok(Vec::new()) };
        let mut items = Vec::with_capacity(array.len());
        for raw in array.iter() {
            items.push(read(raw.value())?.ok_or_else(|| self.must_be(name, "an array of strings"))?);
        }
        Ok(items)
    }

    /// Reads a nested map. Returns `None` if it is nil or missing. `path` prefixes its field names in error messages.
    #[inline]
    pub fn map(&self, name: &str, path: &'static str) -> Result<Option<Fields<'a>>> {
        match self.non_nil(name) {
            None => Ok(None),
            Some(Value::Map(map)) => Fields::new(map, path).map(Some),
            Some(_) => Err(self.must_be(name, "an object")),
        }
    }

    pub fn must_be(&self, name: &str, what: &str) -> DecodeError {
        self.error(name, &format!("must be {what}"))
    }

    pub fn required(&self, name: &str) -> DecodeError {
        self.error(name, "is required")
    }

    #[cold]
    fn error(&self, name: &str, cause: &str) -> DecodeError {
        let field = format!("{}{name}", self.path);
        DecodeError::in_field(&field, format!("{field} {cause}"))
    }
}

/// Parses a plain decimal number such as `-2.5`, with optional spaces around it.
#[cold]
fn decimal(text: &[u8]) -> Option<f64> {
    let is_plain = text.trim_ascii().iter().all(|byte| byte.is_ascii_digit() || b"+-.".contains(byte));
    std::str::from_utf8(text.trim_ascii()).ok().filter(|_| is_plain)?.parse().ok()
}

fn too_many(what: &str) -> DecodeError {
    DecodeError::invalid(format!("{what} must have at most {FIELDS_MAX} fields"))
}

/// Hashes a name to one of 128 slots by its length, first byte and last byte. The factors give every add option its own slot.
#[inline]
const fn slot(name: &[u8]) -> u8 {
    let [first, ..] = *name else { return 0 };
    let last = name[name.len() - 1];
    (name.len() as u8).wrapping_add(first.wrapping_mul(74)).wrapping_add(last.wrapping_mul(85)) & 127
}

/// Converts a string or an integer to an identifier. Returns `None` for other types.
pub fn ident(value: Value<'_>) -> Result<Option<Cow<'_, str>>> {
    match value {
        Value::Str(text) => utf8(text).map(|text| Some(Cow::Borrowed(text))),
        Value::Int(number) => Ok(Some(Cow::Owned(number.to_string()))),
        Value::Float(_) => Ok(value.integer().map(|number| Cow::Owned(number.to_string()))),
        Value::Absent | Value::Nil | Value::Bool(_) | Value::Bin(_) => Ok(None),
        Value::Ext(kind, bytes) => Ok(long_integer::digits(kind, bytes).map(Cow::Borrowed)),
        Value::Array(_) | Value::Map(_) => Ok(None),
    }
}

pub fn utf8(text: &[u8]) -> Result<&str> {
    std::str::from_utf8(text).map_err(|_| DecodeError::bad_frame())
}

#[cfg(test)]
mod slot_tests {
    use super::slot;
    use std::collections::BTreeMap;

    /// [`super::Fields::has_slot_outside`] would miss an option that shared its slot with another.
    #[test]
    fn every_add_option_has_its_own_slot() {
        let mut by_slot: BTreeMap<u8, &str> = BTreeMap::new();
        let names = crate::schema::BATCH_JOB.iter().map(|field| field.name);
        for name in names.chain(["cmd", "reqId", "queue"]) {
            assert_eq!(by_slot.insert(slot(name.as_bytes()), name), None, "{name} is not alone");
        }
    }
}
