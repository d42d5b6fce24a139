//! Deduplication rules, which only Onceover has. Rules are passed as the JSON objects of the protocol.

use crate::Client;
use onceover_backend::Error;
use serde_json::{Value, json};

/// Reads and changes the rules of one broker.
pub struct RuleClient {
    client: Client,
}

impl RuleClient {
    pub fn new(client: Client) -> RuleClient {
        RuleClient { client }
    }

    /// Returns the rules of all queues.
    pub async fn rules(&self) -> Result<Vec<Value>, Error> {
        let mut response = self.client.connection().query(json!({ "cmd": "ListDeduplicationRules" })).await?;
        Ok(response["data"]["rules"].as_array_mut().map(std::mem::take).unwrap_or_default())
    }

    /// Returns one queue's rule, if it has one.
    pub async fn rule(&self, queue: &str) -> Result<Option<Value>, Error> {
        let request = json!({ "cmd": "GetDeduplicationRule", "queue": queue });
        Ok(Some(self.client.connection().query(request).await?["data"]["rule"].take()).filter(|rule| !rule.is_null()))
    }

    /// Sets or replaces a queue's rule, and returns the rule as stored.
    pub async fn set_rule(&self, mut rule: Value) -> Result<Value, Error> {
        rule["cmd"] = json!("SetDeduplicationRule");
        Ok(self.client.connection().execute(rule).await??["data"]["rule"].take())
    }

    /// Removes a queue's rule. Returns false if the queue had none.
    pub async fn remove_rule(&self, queue: &str) -> Result<bool, Error> {
        let command = json!({ "cmd": "RemoveDeduplicationRule", "queue": queue });
        Ok(self.client.connection().execute(command).await??["data"]["removed"] == true)
    }
}
