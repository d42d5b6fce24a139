//! Sends an add and infers its decision, because bunqueue responds with only a job ID.

use super::keys::owner_id;
use crate::{Client, Push};
use onceover_backend::{AddResult, Decision, Error};
use serde_json::json;

pub async fn send(client: &Client, push: &Push) -> Result<AddResult, Error> {
    let (fields, dedup) = (&push.fields, &push.fields["dedup"]);
    let (key, custom_id) = (fields["uniqueKey"].as_str(), fields["jobId"].as_str());
    let owner = match key {
        Some(key) => owner_id(client, fields["queue"].as_str().unwrap_or_default(), key).await?,
        None => None,
    };
    let is_id_in_use = match custom_id {
        Some(id) => client.job_id(id, 0).await?.is_some(),
        None => false,
    };
    // bunqueue takes the timestamp of an add, if it has one, as the creation time.
    let sent_at = match fields["timestamp"].as_i64() {
        Some(timestamp) => timestamp,
        None => client.now().await?,
    };
    let id = client.push(push).await?["id"].as_str().unwrap_or_default().to_owned();
    // The add has been applied, so a failed read must not become its result.
    let created_at = client.record(&id).await.ok().flatten().and_then(|record| record["createdAt"].as_f64());
    let was_seen = is_id_in_use || owner.as_ref() == Some(&id);
    // A job that was created in the same millisecond as the add is new only if it was not seen before.
    let is_new = created_at.map_or(!was_seen, |at| at > sent_at as f64 || (at == sent_at as f64 && !was_seen));
    let decision = match (is_new, owner) {
        (true, Some(owner)) if dedup["replace"] == true && is_gone(client, &owner).await => Decision::Replaced,
        (true, _) => Decision::Created,
        (false, _) if is_id_in_use || key.is_none() => Decision::ExistingJobId,
        (false, _) if dedup["extend"] == true && dedup["ttl"].as_f64() > Some(0.0) => Decision::Extended,
        (false, _) => Decision::ExistingKey,
    };
    Ok(AddResult::new(decision, id))
}

async fn is_gone(client: &Client, id: &str) -> bool {
    let response = client.connection().query(json!({ "cmd": "GetState", "id": id })).await;
    response.is_ok_and(|response| response["state"] == "unknown")
}
