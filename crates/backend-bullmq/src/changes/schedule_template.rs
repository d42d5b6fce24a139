//! Finds the add that runs a schedule once, out of turn.

use crate::layout::fields::{self, Record, Selection};
use crate::layout::flavor;
use crate::schedules::schedule_list;
use crate::transport::keyspace::{Flavor, Keyspace};
use crate::transport::servers::Servers;
use onceover_backend::{Error, ErrorKind, OriginalAdd, QueueName};
use serde_json::{Map, Value as Json};

/// The options that tie a job to its schedule and its time.
const RUN_OPTIONS: [&str; 7] = ["repeat", "jobId", "delay", "timestamp", "prevMillis", "repeatJobKey", "tm"];

/// A job scheduler stores its template. A repeatable job has none, so the job of its next run serves as one.
pub async fn read(servers: &Servers, queue: &QueueName, id: &str) -> Result<OriginalAdd, Error> {
    let refused = |reason: &str| Error::new(ErrorKind::Forbidden, format!("Schedule `{id}` {reason}"));
    let keyspace = Keyspace::from(queue);
    let conn = servers.for_queue(&keyspace).await?;
    let schedule = schedule_list::read_one(&conn, &keyspace, id).await?.ok_or_else(|| refused("no longer exists."))?;
    let mut hashes = vec![keyspace.key(&format!("repeat:{id}"))];
    hashes.extend(schedule.next_job.iter().map(|job| keyspace.key(job)));
    let selection = Selection { short: &["ic"], values: &["name", "data", "opts"], ..Selection::default() };
    let mut records: Vec<(Record, &String)> =
        fields::read(&conn, &hashes, selection).await?.into_iter().zip(&hashes).collect();
    let own = &records[0].0;
    let has_template = own.get("data").is_some() || own.get("opts").is_some();
    let is_empty_template =
        records.len() == 1 && own.get("ic").is_some() && !crate::schedules::schedule_state::is_digest(id);
    if !has_template && !is_empty_template {
        records.remove(0);
    }
    let (mut record, hash) = records
        .into_iter()
        .find(|(record, _)| !record.is_empty())
        .ok_or_else(|| refused("has no template and no next job to copy."))?;
    for (field, what) in [("name", "the job's name"), ("opts", "the job's options"), ("data", "the job's payload")] {
        record.load(&conn, hash, field, what).await?;
    }
    let mut options: Map<String, Json> =
        serde_json::from_str(record.text("opts").unwrap_or("{}")).map_err(|_| refused("has invalid job options."))?;
    options.retain(|name, _| !RUN_OPTIONS.contains(&name.as_str()));
    let defaults: &[&str] = match flavor::of(&conn, &keyspace).await? {
        Flavor::BullMq => &["attempts"],
        Flavor::Bull => &["delay", "timestamp"],
    };
    for name in defaults {
        options.entry(*name).or_insert(0.into());
    }
    let options = Json::Object(options);
    let name = record.text("name").ok_or_else(|| refused("has no job name."))?;
    let key = options["de"]["id"].as_str().or(options["debounce"]["id"].as_str());
    Ok(crate::changes::replay::original(
        queue,
        name,
        key,
        &options.to_string(),
        Some(record.text("data").unwrap_or("{}")),
    ))
}
