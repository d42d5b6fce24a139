//! Computes and reads the versions with which a script recognizes the work that was saved. See `scripts/versions.lua`.

use crate::transport::garbage;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::{list, text};
use onceover_backend::{Error, Job, JobState, digest};
use redis::cmd;

pub const FIELDS: [&str; 5] = ["data", "name", "opts", "timestamp", "priority"];

/// Computes the script's `content_version` from the values of [`FIELDS`].
pub fn content_version([data, name, options, timestamp, priority]: [Option<&str>; 5]) -> String {
    let mut version = digest(data.unwrap_or_default());
    // Bytes that are not UTF-8 are read as missing, or are replaced. Only the payload can be compared then.
    let is_exact = |text: &&str| !text.contains(char::REPLACEMENT_CHARACTER);
    if let (Some(name), Some(options)) = (name.filter(is_exact), options.filter(is_exact)) {
        version += &digest(&[name, options, digits(timestamp), digits(priority)].join(" "));
    }
    version
}

fn digits(field: Option<&str>) -> &str {
    field.filter(|text| text.bytes().all(|byte| byte.is_ascii_digit())).unwrap_or_default()
}

/// Reads the versions that `scripts/add.lua` compares.
pub async fn work_versions(servers: &Servers, jobs: &[Job]) -> Result<Vec<String>, Error> {
    let script = concat!(include_str!("../scripts/versions.lua"), include_str!("../scripts/read_versions.lua"));
    let mut versions = Vec::new();
    for job in jobs {
        let keyspace = Keyspace::from(&job.queue);
        let conn = servers.for_queue(&keyspace).await?;
        let mut hashes = Vec::new();
        if job.state != JobState::Gone {
            hashes.push(keyspace.key(&job.id));
        }
        if job.links.has_deferred_add {
            hashes.extend(job.key.as_deref().map(|key| keyspace.deferred_key(key)));
        }
        let script = garbage::collecting(&conn, script);
        let response = conn.query_one(cmd("EVAL").arg(&*script).arg(hashes.len()).arg(hashes)).await?;
        versions.extend(list(&response).iter().filter_map(text));
    }
    Ok(versions)
}
