//! Replays the add of a job with its stored name, payload and options.

use crate::add::{self, StoredJob};
use crate::bull;
use crate::fields::{self, Selection};
use crate::flavor::{self, Flavor};
use crate::keyspace::Keyspace;
use crate::servers::Servers;
use onceover_backend::{AddResult, Error, ErrorKind, Job, Refusal};
use serde_json::Value as Json;

/// Adds a job again. If `data` (JSON) is given, it replaces the payload.
pub async fn replay(servers: &Servers, job: &Job, data: Option<&str>, replace: bool) -> Result<AddResult, Error> {
    let keyspace = Keyspace::from(&job.queue);
    let conn = servers.for_queue(&keyspace).await?;
    let flavor = flavor::current(&conn, &keyspace).await?;
    // `deid` is the job's deduplication key.
    let (hash, values) = (keyspace.key(&job.id), ["name", "opts", "deid", "data"]);
    let values = &values[..values.len() - usize::from(data.is_some())];
    let selection = Selection { values, ..Selection::default() };
    let mut record = fields::read(&conn, std::slice::from_ref(&hash), selection).await?.pop().unwrap_or_default();
    for (field, what) in [("name", "the job's name"), ("opts", "the job's options"), ("data", "the job's payload")] {
        record.load(&conn, &hash, field, what).await?;
    }
    let [name, options, key, stored_data] = ["name", "opts", "deid", "data"].map(|field| record.text(field));
    let (Some(name), Some(options), Some(data)) = (name, options, data.or(stored_data)) else {
        let message = format!("Job {} no longer exists, or its payload is not UTF-8 text.", job.id);
        return Err(Error::new(ErrorKind::InvalidInput, message));
    };
    // These options remain after a job has been detached from its parent or schedule, and the script does not apply them.
    let mut parsed: Json = serde_json::from_str(options).unwrap_or_default();
    for (option, refusal) in [("parent", Refusal::InFlow), ("repeat", Refusal::Scheduled), ("group", Refusal::InGroup)]
    {
        if !parsed[option].is_null() {
            return Err(refusal.into());
        }
    }
    let changed = (replace && parsed["de"].is_object()).then(|| {
        parsed["de"]["replace"] = true.into();
        parsed.to_string()
    });
    let options = changed.as_deref().unwrap_or(options);
    let stored = StoredJob { name, data, options, key: key.unwrap_or_default() };
    match flavor {
        Flavor::BullMq => add::send(&conn, &keyspace, &stored).await,
        Flavor::Bull => bull::replay(&conn, &keyspace, &stored).await,
    }
}
