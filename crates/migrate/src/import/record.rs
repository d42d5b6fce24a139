//! Gives uniform access to bunqueue's rows and to the MessagePack maps stored in them, and turns them into commands.

use super::database::{Cell, Row};
use super::report::{Note, Reason};
use bytes::BytesMut;
use onceover_engine::api::command::Command;
use onceover_engine::time::Timestamp;
use onceover_wire::decode;
use onceover_wire::msgpack::write::{self, MapWriter};
use onceover_wire::msgpack::{Map, Raw, Value};
use onceover_wire::request::Request;
use std::ops::Range;

/// The start of the year 9999. Later times cannot be shown as dates.
const TIMESTAMP_MAX: i64 = 253_370_764_800_000;

/// Returns a text column, or an empty string if it is NULL or has another type.
pub fn text_column<'a>(row: &'a Row, name: &str) -> &'a str {
    match row.iter().find(|(column, _)| column == name) {
        Some((_, Cell::Text(text))) => text,
        Some(_) | None => "",
    }
}

/// A row whose values are encoded as MessagePack.
pub struct EncodedRow {
    bytes: BytesMut,
    /// The position of each column's value in `bytes`.
    columns: Vec<(String, Range<usize>)>,
    /// Columns that were left out because they are not valid MessagePack.
    unreadable: Vec<String>,
}

impl EncodedRow {
    pub fn new(row: &Row) -> EncodedRow {
        let (mut bytes, mut columns, mut unreadable) = (BytesMut::new(), Vec::with_capacity(row.len()), Vec::new());
        for (name, cell) in row {
            let start = bytes.len();
            match cell {
                Cell::Integer(number) => write::int(&mut bytes, *number),
                Cell::Real(number) => write::number(&mut bytes, *number),
                Cell::Text(text) => write::str(&mut bytes, text),
                Cell::Bytes(value) if Raw::parse(value).is_ok() => write::raw(&mut bytes, value),
                Cell::Bytes(_) => {
                    unreadable.push(name.clone());
                    continue;
                }
            }
            columns.push((name.clone(), start..bytes.len()));
        }
        EncodedRow { bytes, columns, unreadable }
    }

    /// Returns the row's fields, and notes each unreadable column. Fails if one of the `essential` columns is unreadable.
    pub fn record(&self, essential: &[&str], notes: &mut Vec<Note>) -> Result<Record<'_>, Note> {
        for column in &self.unreadable {
            if essential.contains(&column.as_str()) {
                return Err(Reason::Invalid.with(format!("{column} cannot be decoded")));
            }
            notes.push(Reason::FieldDropped.with(format!("{column} cannot be decoded")));
        }
        Ok(Record { row: Some(self), map: None })
    }

    fn column(&self, name: &str) -> Option<Raw<'_>> {
        let (_, range) = self.columns.iter().find(|(column, _)| column == name)?;
        Raw::parse(&self.bytes[range.clone()]).ok()
    }
}

/// The fields of a row, of a map, or of both. The row is searched first.
#[derive(Clone, Copy)]
pub struct Record<'a> {
    row: Option<&'a EncodedRow>,
    map: Option<Map<'a>>,
}

impl<'a> Record<'a> {
    pub fn of(raw: Raw<'a>) -> Option<Record<'a>> {
        match raw.value() {
            Value::Map(map) => Some(Record { row: None, map: Some(map) }),
            _ => None,
        }
    }

    /// Adds the fields of the map in column `name` to those of a row.
    pub fn extended_by(self, name: &str) -> Record<'a> {
        Record { map: self.inner(name).and_then(|inner| inner.map), ..self }
    }

    /// Returns a field even if it is null.
    pub fn raw(&self, name: &str) -> Option<Raw<'a>> {
        self.row.and_then(|row| row.column(name)).or_else(|| self.map?.get(name)).filter(|raw| !raw.is_undefined())
    }

    /// Returns a field unless it is null.
    pub fn get(&self, name: &str) -> Option<Raw<'a>> {
        self.raw(name).filter(|raw| !raw.is_nil())
    }

    pub fn inner(&self, name: &str) -> Option<Record<'a>> {
        Record::of(self.get(name)?)
    }

    /// Returns the elements of an array field; none if the field is not an array.
    pub fn list(&self, name: &str) -> Vec<Raw<'a>> {
        match self.get(name).map(Raw::value) {
            Some(Value::Array(elements)) => elements.iter().collect(),
            _ => Vec::new(),
        }
    }

    pub fn text(&self, name: &str) -> Option<String> {
        text(self.get(name)?)
    }

    pub fn number(&self, name: &str) -> Option<f64> {
        self.get(name)?.value().number().filter(|number| !number.is_nan())
    }

    /// Returns a counter, or 0 if there is none.
    pub fn count(&self, name: &str) -> u32 {
        self.number(name).map_or(0, |count| count.min(f64::from(i32::MAX)) as u32)
    }

    pub fn timestamp(&self, name: &str) -> Option<Timestamp> {
        self.number(name).map(|millis| Timestamp((millis as i64).clamp(0, TIMESTAMP_MAX)))
    }

    /// Returns a boolean, which a row stores as a number.
    pub fn is_set(&self, name: &str) -> bool {
        self.get(name).is_some_and(|raw| raw.value() == Value::Bool(true))
            || self.number(name).is_some_and(|n| n != 0.0)
    }

    /// Returns whether a `removeOn` option says how many jobs to keep, or for how long. Only a map can store that, because a row's
    /// numbers are booleans.
    pub fn is_retention(&self, name: &str) -> bool {
        self.row.is_none() && self.get(name).is_some_and(|raw| !matches!(raw.value(), Value::Bool(_)))
    }

    /// Copies those of the named fields that are not null.
    pub fn copy(&self, names: &[&str], to: &mut MapWriter<'_>) {
        for name in names {
            if let Some(value) = self.get(name) {
                to.raw(name, value.bytes());
            }
        }
    }

    /// Decodes a request with the fields that `write` adds and the `optional` fields of this record. An optional field that
    /// the decoder rejects is left out and noted.
    pub fn command(
        &self,
        cmd: &str,
        optional: &[&str],
        notes: &mut Vec<Note>,
        write: impl Fn(&mut MapWriter<'_>),
    ) -> Result<Command, Note> {
        let with = |names: &[&str]| {
            command(cmd, |fields| {
                write(fields);
                self.copy(names, fields);
            })
        };
        if let Ok(command) = with(optional) {
            return Ok(command);
        }
        let mut best = with(&[]).map_err(|error| Reason::Invalid.with(error))?;
        let mut accepted = Vec::new();
        for name in optional.iter().filter(|name| self.get(name).is_some()) {
            accepted.push(*name);
            match with(&accepted) {
                Ok(command) => best = command,
                Err(error) => {
                    accepted.pop();
                    notes.push(Reason::FieldDropped.with(error));
                }
            }
        }
        Ok(best)
    }
}

pub fn text(raw: Raw<'_>) -> Option<String> {
    match raw.value() {
        Value::Str(text) => Some(String::from_utf8_lossy(text).into_owned()),
        _ => None,
    }
}

/// Decodes a protocol request, so that imported values get the same validation and defaults as a client's.
pub fn command(cmd: &str, write: impl FnOnce(&mut MapWriter<'_>)) -> Result<Command, String> {
    let mut frame = BytesMut::new();
    let mut fields = MapWriter::begin(&mut frame);
    fields.str("cmd", cmd);
    write(&mut fields);
    drop(fields);
    match decode(&frame).result {
        Ok(Request::Engine(command)) => Ok(command),
        Ok(_) => unreachable!("{cmd} is an engine command"),
        Err(error) => Err(error.text),
    }
}
