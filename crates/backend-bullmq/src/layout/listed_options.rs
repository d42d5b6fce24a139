//! Summarizes the options of listed jobs.

use crate::layout::fields::{self, Record, Selection};
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use onceover_backend::{Error, Job, ListedOptions};
use serde_json::Value;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Fills in the options of each job, unless they are too large to load.
pub async fn read(conn: &Connection, keyspace: &Keyspace, jobs: &mut [Job]) -> Result<(), Error> {
    let hashes: Vec<String> = jobs.iter().map(|job| keyspace.key(&job.id)).collect();
    let selection = Selection { short: &["priority"], values: &["opts", "name"], ..Selection::default() };
    for (job, record) in jobs.iter_mut().zip(fields::read(conn, &hashes, selection).await?) {
        job.links.options = summarize(&job.id, &record);
    }
    Ok(())
}

fn summarize(id: &str, record: &Record) -> Option<ListedOptions> {
    let mut options: BTreeMap<String, Value> = serde_json::from_str(record.text("opts")?).ok()?;
    // Bull stores the time of every add as an option.
    options.remove("timestamp");
    let mut hasher = DefaultHasher::new();
    // `changePriority` leaves the options as they were, and a row has only the size of a very long name.
    (&options, record.text("priority"), record.text("name")?).hash(&mut hasher);
    // A flow or a schedule chooses an ID without setting the option.
    let has_generated_id = options.get("jobId").is_none_or(Value::is_null) && id.parse::<u64>().is_ok();
    Some(ListedOptions { digest: hasher.finish(), has_generated_id, ready_at: None })
}
