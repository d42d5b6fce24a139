//! Summarizes the options of listed jobs.

use crate::layout::fields::{self, Record, Selection};
use crate::layout::job_id;
use crate::transport::connection::Connection;
use crate::transport::keyspace::Keyspace;
use onceover_backend::{Error, Job, ListedOptions};
use serde_json::Value;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

type Options = BTreeMap<String, Value>;

/// Fills in the options of each job, unless they are too large to load.
pub async fn read(conn: &Connection, keyspace: &Keyspace, jobs: &mut [Job]) -> Result<(), Error> {
    let hashes: Vec<String> = jobs.iter().map(|job| keyspace.key(&job.id)).collect();
    let selection = Selection { short: &["priority"], values: &["opts", "name"], ..Selection::default() };
    for (job, record) in jobs.iter_mut().zip(fields::read(conn, &hashes, selection).await?) {
        let Some(options) = record.text("opts").and_then(|text| serde_json::from_str::<Options>(text).ok()) else {
            continue;
        };
        job.links.has_generated_id =
            Some(job_id::is_from_counter(&job.id, options.get("jobId").unwrap_or(&Value::Null)));
        job.links.options = summarize(options, &record);
    }
    Ok(())
}

fn summarize(mut options: Options, record: &Record) -> Option<ListedOptions> {
    // Bull stores the time of every add as an option.
    options.remove("timestamp");
    let mut hasher = DefaultHasher::new();
    // `changePriority` leaves the options as they were, and a row has only the size of a very long name.
    (&options, record.text("priority"), record.text("name")?).hash(&mut hasher);
    Some(ListedOptions { digest: hasher.finish(), ready_at: None })
}
