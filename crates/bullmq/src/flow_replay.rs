//! Sends the recorded adds of a flow again, in one transaction, as BullMQ's `FlowProducer` does.

use crate::add::{self, StoredJob};
use crate::keyspace::Keyspace;
use crate::script;
use crate::servers::Servers;
use crate::value::{list, text};
use onceover_backend::{Add, AddResult, Content, Decision, Error, ErrorKind};
use redis::Pipeline;
use serde_json::{Value as Json, json};
use std::collections::{HashMap, HashSet};

/// The options that a child also stores in its `parent` field.
const FAILURE_OPTIONS: [&str; 4] = ["fpof", "rdof", "idof", "cpof"];

/// `adds` start with the root, and list each parent before its children.
pub async fn send(servers: &Servers, adds: &[Add]) -> Result<Vec<AddResult>, Error> {
    let too_large = || Error::new(ErrorKind::InvalidInput, "A job of the flow was too large to be recorded.");
    let mut all_options = Vec::new();
    for add in adds {
        let options = add.options.as_ref().and_then(Content::text).and_then(|json| json.parse().ok());
        all_options.push(add::without_nulls(options.filter(Json::is_object).ok_or_else(too_large)?));
    }
    let parents: HashSet<String> = all_options.iter().filter_map(parent_hash).collect();
    let conn = servers.any().await?;
    let mut new_ids = HashMap::new();
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    for (add, mut options) in adds.iter().zip(all_options) {
        let keyspace = Keyspace::from(&add.queue);
        let old_hash = keyspace.key(add.unused_id.as_ref().or(add.job.as_ref()).ok_or_else(too_large)?);
        let id = add.requested_id.clone().map_or_else(random_uuid, Ok)?;
        let mut parent_field = Json::Null;
        if let Some(parent) = parent_hash(&options) {
            options["parent"]["id"] = json!(new_ids.get(&parent).ok_or_else(too_large)?);
            parent_field = json!({ "id": options["parent"]["id"], "queueKey": options["parent"]["queue"] });
            for name in FAILURE_OPTIONS.into_iter().filter(|name| options[name] == true) {
                parent_field[name] = true.into();
            }
        }
        let job = StoredJob {
            name: add.name.as_deref().ok_or_else(too_large)?,
            data: add.data.as_ref().and_then(Content::text).ok_or_else(too_large)?,
            options: &options.to_string(),
            key: add.key.as_deref().unwrap_or_default(),
        };
        let has_children = if parents.contains(&old_hash) { "1" } else { "0" };
        let links = [&id, &parent_hash(&options).unwrap_or_default(), &parent_field.to_string(), has_children];
        add::append_linked(&mut commands, &conn, &keyspace, &job, links).await?;
        new_ids.insert(old_hash, id);
    }
    commands.cmd("EXEC");
    let responses = script::check(&conn, conn.write(&commands).await?.pop().unwrap_or_default())?;
    let mut results = Vec::new();
    for response in list(&responses) {
        let response = script::check(&conn, response.clone())?;
        let [decision, job] = [0, 1].map(|index| list(&response).get(index).and_then(text).unwrap_or_default());
        results.push(AddResult { decision: Decision::parse(&decision), job });
    }
    Ok(results)
}

fn parent_hash(options: &Json) -> Option<String> {
    Some(format!("{}:{}", options["parent"]["queue"].as_str()?, options["parent"]["id"].as_str()?))
}

/// Returns a version 4 UUID, which is what BullMQ gives a flow's job without a `jobId`.
fn random_uuid() -> Result<String, Error> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)
        .map_err(|cause| Error::new(ErrorKind::Other, format!("Cannot generate a job ID: {cause}.")))?;
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let digits = format!("{:032x}", u128::from_be_bytes(bytes));
    Ok([&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-"))
}
