//! Replaces a job's payload with the `Update` command.
//!
//! The user edits JSON with sorted fields, in which binary data and dates are strings. The stored payload supplies the order of the
//! fields, and the original form of every value that was not edited.

use crate::bunqueue::{failed_ids, held_id};
use crate::packed::{PackedRecord, pack};
use crate::{Client, ServerKind, checked, parse};
use bytes::BytesMut;
use onceover_backend::exact_json::find_long_decimal;
use onceover_backend::{Error, Job, JobState, Outcome};
use onceover_wire::json::{to_json, to_json_value};
use onceover_wire::msgpack::write::{self, MapWriter};
use onceover_wire::msgpack::{Raw, Value};
use std::collections::HashMap;

/// bunqueue keeps these fields of a flow job's payload itself, and rejects an update that has them.
pub(crate) const FLOW_FIELDS: [&str; 5] =
    ["__parentId", "__parentQueue", "__childrenIds", "__flowParentId", "__flowParentIds"];

impl Client {
    /// Replaces a job's payload with `data` (JSON), if a read just before finds the job and its payload unchanged.
    pub async fn edit_data(&self, job: &Job, data: &str) -> Result<Outcome, Error> {
        let edited = self.pack_payload(data)?;
        if let Some(number) = find_long_decimal(data) {
            return Err(Error::invalid("data", format!("The number {number} would be rounded. Write it as a string.")));
        }
        if failed_ids::is_shared(self, job).await? {
            return Ok(Outcome::Refused(held_id::SHARED_ID.to_owned()));
        }
        checked::retry(|| self.update_if_unchanged(job, &edited)).await
    }

    async fn update_if_unchanged(&self, job: &Job, edited: &[u8]) -> Result<Outcome, Error> {
        let Some(PackedRecord { record, data: stored, .. }) = self.packed_record(&job.id).await? else {
            return Ok(Outcome::Stale);
        };
        let checkpoint = self.connection.checkpoint();
        let Some(record) = held_id::unshared_record(self, record).await? else {
            return Ok(Outcome::Refused(held_id::SHARED_ID.to_owned()));
        };
        self.evict(&job.id);
        if parse::job(&record).is_none_or(|current| current.version != job.version || current.data != job.data) {
            return Ok(Outcome::Stale);
        }
        let mut command = BytesMut::new();
        let mut map = MapWriter::begin(&mut command);
        map.str("cmd", "Update");
        map.raw("id", &pack(&record["id"]));
        if job.state == JobState::Failed {
            map.bool("failed", true);
        }
        let omitted: &[&str] = if self.kind == ServerKind::Bunqueue { &FLOW_FIELDS } else { &[] };
        map.raw("data", &merged(edited, &stored?.unwrap_or_default(), omitted));
        drop(map);
        let command = self.connection.packed_command("Update", &command).await?;
        let response = self.connection.execute_checked(checkpoint, command).await;
        self.evict(&job.id);
        Ok(response?.map_or_else(|rejection| Outcome::Refused(Error::from(rejection).message), |_| Outcome::Applied))
    }
}

/// Returns the edited payload in the form of the stored one, without those of the `omitted` fields that are stored.
pub(crate) fn merged(edited: &[u8], stored: &[u8], omitted: &[&str]) -> BytesMut {
    let (Ok(edited), Ok(stored)) = (Raw::parse(edited), Raw::parse(stored)) else { return edited.into() };
    let mut merge = Merge::default();
    merge.collect_non_json(stored);
    merge.write(edited, Some(stored), omitted);
    merge.out
}

#[derive(Default)]
struct Merge<'a> {
    out: BytesMut,
    /// The stored binary values and dates by their JSON text, so that they are recognized in another position.
    non_json: HashMap<String, Raw<'a>>,
}

impl<'a> Merge<'a> {
    fn collect_non_json(&mut self, stored: Raw<'a>) {
        match stored.value() {
            Value::Array(items) => items.iter().for_each(|item| self.collect_non_json(item)),
            Value::Map(fields) => fields.iter().for_each(|(_, item)| self.collect_non_json(item)),
            Value::Bin(_) | Value::Ext(..) => drop(self.non_json.insert(to_json(stored.bytes()), stored)),
            _ => {}
        }
    }

    fn write(&mut self, edited: Raw<'_>, stored: Option<Raw<'a>>, omitted: &[&str]) {
        match (edited.value(), stored.map(Raw::value)) {
            (Value::Array(items), stored) => {
                let stored = if let Some(Value::Array(stored)) = stored { Some(stored.iter()) } else { None };
                let mut stored = stored.into_iter().flatten();
                write::array(&mut self.out, items.len());
                items.iter().for_each(|item| self.write(item, stored.next(), &[]));
            }
            (Value::Map(fields), stored) => {
                let stored = if let Some(Value::Map(stored)) = stored { Some(stored.iter()) } else { None };
                let stored = stored.into_iter().flatten().enumerate();
                let stored: HashMap<_, _> = stored.map(|(position, (name, item))| (name, (position, item))).collect();
                let is_omitted = |name: &[u8]| omitted.iter().any(|field| field.as_bytes() == name);
                let mut fields: Vec<_> = fields.iter().map(|(name, item)| (stored.get(&*name), name, item)).collect();
                fields.retain(|(stored, name, _)| stored.is_none() || !is_omitted(name));
                fields.sort_by_key(|(stored, ..)| stored.map_or(usize::MAX, |(position, _)| *position));
                write::map(&mut self.out, fields.len());
                for (stored, name, item) in fields {
                    write::str_bytes(&mut self.out, &name);
                    self.write(item, stored.map(|(_, item)| *item), &[]);
                }
            }
            _ => {
                let same = stored.filter(|stored| to_json_value(stored.bytes()) == to_json_value(edited.bytes()));
                let original = same.or_else(|| self.non_json.get(&to_json(edited.bytes())).copied());
                write::raw(&mut self.out, original.map_or(edited.bytes(), Raw::bytes));
            }
        }
    }
}
