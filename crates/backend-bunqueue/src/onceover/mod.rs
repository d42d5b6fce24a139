//! The parts of the backend that are specific to a remote Onceover server. Unlike bunqueue, it lists its keys, keeps an add log, and
//! reports each add's decision in the response.

pub mod adds;
pub mod keys;
pub mod logged_add;
pub mod records;
pub mod redis;
pub mod rules;

use crate::{Client, Push};
use onceover_backend::{AddResult, Decision, Error};

/// Sends an add, and reads its decision from the response.
pub async fn send(client: &Client, push: &Push) -> Result<Option<AddResult>, Error> {
    let Some(response) = client.push(push).await? else { return Ok(None) };
    let decision = match response["duplicate"].as_str() {
        Some("jobId") => Decision::ExistingJobId,
        Some("extend") => Decision::Extended,
        Some("keepLast") => Decision::Deferred,
        Some(_) => Decision::ExistingKey,
        None if response["replaced"].is_null() => Decision::Created,
        None => Decision::Replaced,
    };
    let added = AddResult::new(decision, response["id"].as_str().unwrap_or_default().to_owned());
    Ok(Some(AddResult { replaced: response["replaced"].as_str().map(str::to_owned), ..added }))
}
