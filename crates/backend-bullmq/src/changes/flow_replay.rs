//! Sends the recorded adds of a flow again, in one transaction, as BullMQ's `FlowProducer` does.

use crate::changes::add::{self, StoredJob};
use crate::changes::script;
use crate::transport::keyspace::Keyspace;
use crate::transport::servers::Servers;
use crate::transport::value::{list, text};
use onceover_backend::scripted::loose_flag;
use onceover_backend::{AddResult, Decision, Error, ErrorKind, NOT_SENT_TOGETHER, OriginalAdd, random_uuid};
use redis::{Pipeline, Value};
use serde_json::{Value as Json, json};
use std::collections::{HashMap, HashSet};

/// The options that a child also stores in its `parent` field.
const FAILURE_OPTIONS: [&str; 4] = ["fpof", "rdof", "idof", "cpof"];

/// `adds` start with the root, and list each parent before its children.
pub async fn send(servers: &Servers, adds: &[OriginalAdd], is_dry_run: bool) -> Result<Vec<AddResult>, Error> {
    let incomplete = || Error::new(ErrorKind::Forbidden, NOT_SENT_TOGETHER);
    let parents: HashSet<&String> =
        adds.iter().filter_map(|add| add.node.as_ref()).flat_map(|node| &node.links).collect();
    let conn = servers.any().await?;
    let mut new_ids = HashMap::new();
    let mut commands = Pipeline::new();
    commands.cmd("MULTI");
    for OriginalAdd { request, node, .. } in adds {
        let keyspace = Keyspace::from(&request.queue);
        let job = StoredJob::from(request);
        let mut options: Json = job.options.parse().unwrap_or_default();
        let old_hash = node.as_ref().and_then(|node| node.name.clone()).ok_or_else(incomplete)?;
        let id = request.job.id.clone().map_or_else(random_uuid, Ok)?;
        let mut parent_field = Json::Null;
        if let Some(parent) = parent_hash(&options) {
            options["parent"]["id"] = json!(new_ids.get(&parent).ok_or_else(incomplete)?);
            parent_field = json!({ "id": options["parent"]["id"], "queueKey": options["parent"]["queue"] });
            for name in FAILURE_OPTIONS.into_iter().filter(|name| loose_flag(&options[name])) {
                parent_field[name] = true.into();
            }
        }
        let job = StoredJob { options: &options.to_string(), ..job };
        let has_children = if parents.contains(&old_hash) { "1" } else { "0" };
        let links = [&id, &parent_hash(&options).unwrap_or_default(), &parent_field.to_string(), has_children];
        if let Some(original) = request.replay_of() {
            commands.cmd("ONCEOVER").arg("REPLAY").arg(original);
        }
        add::append_linked(&mut commands, &conn, &keyspace, &job, links).await?;
        if request.replay_of().is_some() {
            commands.cmd("ONCEOVER").arg("REPLAY").arg(0);
        }
        new_ids.insert(old_hash, id);
    }
    if is_dry_run {
        return Ok(Vec::new());
    }
    commands.cmd("EXEC");
    let responses = script::check(&conn, conn.write(&commands).await?.pop().unwrap_or_default())?;
    let mut results = Vec::new();
    // `ONCEOVER REPLAY` returns an integer.
    for response in list(&responses).iter().filter(|response| !matches!(response, Value::Int(_))) {
        let response = script::check(&conn, response.clone())?;
        let [decision, job] = [0, 1].map(|index| list(&response).get(index).and_then(text).unwrap_or_default());
        results.push(AddResult::new(Decision::parse(&decision), job));
    }
    Ok(results)
}

pub fn parent_hash(options: &Json) -> Option<String> {
    Some(format!("{}:{}", options["parent"]["queue"].as_str()?, options["parent"]["id"].as_str()?))
}
